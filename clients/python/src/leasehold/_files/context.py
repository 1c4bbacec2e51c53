"""A Deleter's parts, for its report, its restore and its erasure."""

from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager
from typing import NamedTuple

from .. import _say as say
from .._db import sql
from .._errors import LeaseError
from .columns import Columns
from .quarantine import Quarantine, original_of
from .store import Skip, Store

PAGE = 100_000
"""The most keys that are in memory for a search, or for a restore's pass over the columns."""


class DeleterContext(NamedTuple):
    store: Store
    quarantine: Quarantine
    begin: Callable[[], AbstractContextManager[sql.Connection]]
    find_used: Callable[[list[str]], dict[str, str | None]]
    """Each key that the worker would keep, with the reason."""
    columns: Columns | None
    has_quarantine: bool

    def sample(self, prefix: str) -> list[str]:
        """Keys that the store should have. A placeholder may be served from elsewhere."""
        if not self.columns:
            return []
        with self.begin() as connection:
            keys = list(self.columns._sample(connection, prefix))
        placeholders = self.columns._named_in_code(keys)
        return [key for key in keys if key not in placeholders]

    def listing(self, folder: str, skip: Skip) -> Iterator[tuple[str, str | None, int, float]]:
        """Each object's key, the key that it had if it is in the quarantine, its size and its time."""
        try:
            for key, size, changed in self.store._readable(folder, skip):
                yield key, original_of(key, self.store._prefix_of(key)), size, changed.timestamp()
        except Exception as error:
            raise LeaseError(say.STORE_UNLISTED(repr(error))) from error
