"""The store and the database of one kind, as the report, the restore and the erasure use them."""

from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager
from dataclasses import dataclass
from functools import partial
from typing import Any

from .. import _messages as messages
from .._db import outbox, sql
from .._errors import LeaseError
from .aliases import Aliases
from .columns import Columns, all_uses
from .owners import MARKS
from .quarantine import Quarantine, original_of
from .spool import pages
from .store import OnUnreadable, Spelling, Store
from .usage import KEYS_PER_QUESTION

KEYS_IN_MEMORY = 100_000
"""The most keys that one pass over the columns looks for."""


@dataclass
class DeleterContext:
    kind: str
    quarantine: Quarantine
    has_quarantine: bool
    in_use: Callable[[Any, list[str]], Any]
    begin: Callable[[], AbstractContextManager[sql.Connection]]
    """Begins a transaction in the application's database."""
    aliases: Aliases | None

    @property
    def store(self) -> Store:
        return self.quarantine.store

    @property
    def columns(self) -> Columns | None:
        """The checked columns, or None if the application checks with a function of its own."""
        return self.in_use if isinstance(self.in_use, Columns) else None

    def survey(self, files_max: int | None = None) -> Aliases:
        """Reads the links of the store, and all unusual names in the columns."""
        aliases = Aliases(self.store, files_max)
        if self.columns and self.store._spelling() is not Spelling.EXACT:
            with self.begin() as connection:
                aliases.learn(self.columns._spellings(connection, self.store))
        return aliases

    def find_used(self, keys: list[str]) -> dict[str, str | None]:
        """Returns each key that the worker would keep, with the reason."""
        used: dict[str, str | None] = {}
        page_size = len(keys) if self.columns else KEYS_PER_QUESTION
        for page in pages(keys, page_size):
            self.aliases = self.aliases or self.survey()
            with self.begin() as connection:
                in_use = partial(self.in_use, connection)
                used |= self.aliases.find_used(page, in_use, partial(all_uses, self.in_use, connection))
        return used

    def successors(self, keys: list[str]) -> dict[str, list[str]]:
        """There are none before the set-up, when a report may run already."""
        table = outbox.current()
        with self.begin() as connection:
            return table.successors(connection, self.kind, keys) if table.is_installed(connection) else {}

    def sample(self, prefix: str) -> list[str]:
        """Returns some keys that the store should have. It leaves out placeholders, which may be served elsewhere."""
        if not self.columns:
            return []
        with self.begin() as connection:
            keys = list(self.columns._sample(connection, prefix))
        placeholders = self.columns._named_in_code(keys)
        return [key for key in keys if key not in placeholders]

    def have_begun(self, keys: list[str]) -> bool:
        with self.begin() as connection:
            return outbox.have_begun(connection, self.kind, keys)

    def listing(self, folder: str, on_unreadable: OnUnreadable) -> Iterator[tuple[str, str | None, int, float]]:
        """Yields each object's key, its original key if it is in the quarantine, its size and its time of change."""
        store = self.store
        try:
            for key, size, changed in store._readable(folder, on_unreadable):
                prefix = store._prefix_of(key)
                original = original_of(key, prefix)
                if original != prefix + MARKS:
                    yield key, original, size, changed.timestamp()
        except Exception as error:
            raise LeaseError(messages.STORE_UNLISTED.reason(repr(error))) from error
