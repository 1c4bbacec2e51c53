"""A Deleter's options, and the state that its threads share from one batch to the next."""

import contextlib
import inspect
import threading
from collections import Counter
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import cached_property, partial
from typing import Any

from .. import _backend
from .._db import bridge, outbox, sql
from .._db.database import Source
from .._job.transactions import Transactions
from .._link.kafka import Kafka
from .alias_cache import AliasCache
from .aliases import Aliases
from .calls import Loop, Query, require_done, result_of, transaction_on_loop
from .columns import Columns
from .context import DeleterContext
from .early_restore import EarlyRestore
from .outage import OutageDetector
from .owners import Applicant, StoreOwners
from .purge_search import PurgeSearch
from .quarantine import Quarantine
from .store import Store
from .store_check import Evidence, NoEvidence, StoreCheck

_NEEDS_STORE = "this needs a Deleter with a Store, and an in_use that is no coroutine function"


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
    declared: Columns
    """The checked and the ignored columns. A check function of the application's own has only ignored ones."""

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
        self._owners = StoreOwners(self.quarantine, options.has_quarantine) if self.quarantine else None
        self.kafka: Kafka | None = None
        """The Kafka of the client that has started the worker."""
        self.purge_search = None
        if options.store and options.quarantine is not None:
            self.purge_search = PurgeSearch(options.store, options.declared, options.quarantine)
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

    def query[T](self, function: Callable[[sql.Connection], T], loop: Loop = None) -> T:
        """Calls a function with a blocking connection, in a transaction that needs no lease."""
        if loop and self.options.is_async:
            with transaction_on_loop(self.options.database, loop) as connection:
                result: T = result_of(bridge.call(connection, function), loop)
                return result
        with self.transactions() as transactions, transactions.begin() as transaction:
            return function(transaction.connection)

    @contextlib.contextmanager
    def context(self, kind: str, aliases: Aliases | None = None) -> Iterator[DeleterContext]:
        """A context that gets no aliases surveys them when it first needs them."""
        if not self.quarantine or self.options.is_async:
            raise TypeError(_NEEDS_STORE)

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

    def check_store(self, kind: str, due_keys: list[str], loop: Loop = None) -> None:
        """Raises StoreCheckFailed if the worker must not use the store. Without keys, it tests each of its storages."""
        store = self.options.store
        if not (store and self._store_check and self._owners) or _backend.current.outboxes is not None:
            return
        prefixes = store._prefixes_of(due_keys) if due_keys else store._prefixes()
        with self._evidence(kind) as evidence:
            for prefix in prefixes:
                keys = [key for key in due_keys if store._prefix_of(key) == prefix]
                self._store_check.require(prefix, keys, evidence)
        if not self.kafka or (self.options.is_async and not loop):  # The start may be running on the event loop.
            return
        for prefix in prefixes:
            if not self._owners.is_confirmed(prefix):
                applicant = _applicant(partial(self.query, loop=loop), self.kafka.installation)
                self._owners.require(prefix, applicant, may_mark=self._store_check.has_passed(prefix))

    def require_own_store(self, keys: list[str]) -> None:
        """Tests the owner before a command changes these keys, or without keys any storage."""
        store = self.options.store
        if store and self._owners and _backend.current.outboxes is None:
            for prefix in store._prefixes_of(keys) if keys else store._prefixes():
                self._owners.require(prefix, _applicant(self.query, None), may_mark=False)

    def claim_store(self, share: bool) -> None:
        store = self.options.store
        if not (store and self._owners) or self.options.is_async:
            raise TypeError(_NEEDS_STORE)
        place = self.query(outbox.place)
        for prefix in store._prefixes():
            self._owners.claim(prefix, place, share=share)

    def _evidence(self, kind: str) -> contextlib.AbstractContextManager[Evidence]:
        if self.options.is_async:
            return contextlib.nullcontext(NoEvidence())
        return self.context(kind)


def _applicant(query: Query, installation: str | None) -> Applicant:
    def is_copy() -> bool:
        try:
            query(outbox.require_original)
        except Exception as error:
            if not outbox.is_held(error):
                raise
            return True
        return False

    return Applicant(query(outbox.place), installation, is_copy)
