"""A Deleter's options, and the state that its threads share from one batch to the next."""

import contextlib
import inspect
import threading
from collections import Counter
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import cached_property
from typing import Any

from .. import _backend
from .._db import sql
from .._db.database import Source
from .._job.transactions import Transactions
from .._link.kafka import log
from .alias_cache import AliasCache
from .aliases import Aliases
from .calls import Loop, require_done
from .context import DeleterContext
from .early_restore import EarlyRestore
from .outage import OutageDetector
from .quarantine import Quarantine
from .store import Store
from .store_check import Evidence, NoEvidence, StoreCheck, StoreCheckFailed


@dataclass
class DeleterOptions:
    """The arguments of `Deleter`, which describes them."""

    in_use: Callable[[Any, list[str]], Any]
    delete: Callable[[str], object]
    store: Store | None
    forget: Callable[[Any, list[str]], object] | None
    database: Source
    permanent: tuple[type[Exception], ...]
    quarantine: float | None
    after: Callable[[str], object] | None

    @property
    def has_quarantine(self) -> bool:
        return self.quarantine is not None

    @cached_property
    def is_async(self) -> bool:
        """Whether the database's connections are made for asyncio."""
        return inspect.iscoroutinefunction(self.in_use)


class DeleterEngine:
    def __init__(self, options: DeleterOptions) -> None:
        self.options = options
        self.quarantine = Quarantine(options.store) if options.store else None
        """Every store has one, because files may remain there after the quarantine was switched off."""
        self.outages = OutageDetector()
        self.early_restore = EarlyRestore()
        self.has_logged_lost_file = False
        self._store_check = StoreCheck(self.quarantine, options.has_quarantine) if self.quarantine else None
        self._alias_cache = AliasCache(options.quarantine)
        self._counts = Counter[str]()
        self._counts_lock = threading.Lock()

    def count(self, outcome: str) -> None:
        with self._counts_lock:
            self._counts[outcome] += 1

    def counts(self) -> Counter[str]:
        with self._counts_lock:
            return self._counts.copy()

    def call_after(self, key: str, loop: Loop = None) -> None:
        if self.options.after:
            require_done("after", self.options.after(key), loop)

    def transactions(self) -> contextlib.closing[Transactions]:
        return contextlib.closing(Transactions(self.options.database))

    @contextlib.contextmanager
    def context(self, kind: str, aliases: Aliases | None = None) -> Iterator[DeleterContext]:
        """A context that gets no aliases surveys them when it first needs them."""
        if not self.quarantine or self.options.is_async:
            raise TypeError("this needs a Deleter with a Store, and an in_use that is no coroutine function")

        @contextlib.contextmanager
        def begin() -> Iterator[sql.Connection]:
            with transactions.begin() as transaction:
                yield transaction.connection

        with self.transactions() as transactions:
            yield DeleterContext(
                kind=kind,
                quarantine=self.quarantine,
                has_quarantine=self.options.has_quarantine,
                in_use=self.options.in_use,
                begin=begin,
                aliases=aliases,
            )

    def recent_aliases(self, kind: str, not_before: float) -> Aliases | None:
        """Returns None if the Deleter has no store."""
        store = self.options.store
        if not store:
            return None

        def survey() -> Aliases:
            if self.options.is_async:
                return Aliases(store)
            with self.context(kind) as context:
                return context.survey()

        if _backend.current.cluster is not None:  # In the test kit, a week passes at once.
            return survey()
        return self._alias_cache.recent(survey, not_before)

    def check_store(self, kind: str, due_keys: list[str]) -> str | None:
        """Logs and returns what is wrong with the store. Without keys, it tests each of the store's storages."""
        store = self.options.store
        if not (store and self._store_check) or _backend.current.outboxes is not None:
            return None
        prefixes = sorted(set(map(store._prefix_of, due_keys))) or store._prefixes()
        try:
            with self._evidence(kind) as evidence:
                for prefix in prefixes:
                    keys = [key for key in due_keys if store._prefix_of(key) == prefix]
                    self._store_check.require(prefix, keys, evidence)
        except StoreCheckFailed as fault:
            log.error("%s: %s", kind, fault)
            return str(fault)
        return None

    def _evidence(self, kind: str) -> contextlib.AbstractContextManager[Evidence]:
        if self.options.is_async:
            return contextlib.nullcontext(NoEvidence())
        return self.context(kind)
