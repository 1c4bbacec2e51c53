"""What a worker does with one batch of keys. The rules are in tests/clients/rules/deletions.txt.

One transaction checks the keys. The worker then changes the store, and a second transaction records each key's fate.
"""

import contextlib
import json
import math
import random
import time
from collections import defaultdict
from collections.abc import Callable, Iterator
from functools import partial
from typing import Any, NamedTuple

from .. import _backend
from .. import _messages as messages
from .._batch import Batch, Entry
from .._db import bridge, outbox, sql
from .._errors import LeaseError
from .._link.kafka import log
from . import legacy_quarantine, purge_search, successors, usage
from .aliases import Aliases
from .calls import Loop, require_done, result_of, transaction_on_loop
from .columns import all_uses
from .context import KEYS_IN_MEMORY
from .engine import DeleterEngine
from .outage import FAILURES_IN_A_ROW
from .quarantine import PURGE, Fate
from .store import Spelling
from .store_check import StoreCheckFailed

_ERROR_LENGTH_MAX = 300


class _Pause(NamedTuple):
    """The wait of a batch whose store is down."""

    delay: float
    reason: str


class BatchDeletion:
    def __init__(self, engine: DeleterEngine, batch: Batch, loop: Loop) -> None:
        self._engine = engine
        self._options = engine.options
        self._batch = batch
        self._loop = loop
        self._lease = batch._lease
        self._kind = batch._lease.kind
        self._table = outbox.current()
        self._keys = [entry.name for entry in batch.items]
        self._purges = {entry.name for entry in batch.items if entry.payload == PURGE}
        self._aliases: Aliases | None = None
        self._sent: set[str] = set()
        """The keys that this database's outbox has sent."""
        self._used: dict[str, str | None] = {}
        """The keys that are in use, each with its reason."""
        self._begun: set[str] = set()
        """The keys whose deletion has begun. Any other unused key was queued again with a new delay."""
        self._postponed: dict[str, str] = {}
        """The purges whose files an undeclared column may need, each with its reason."""
        self._successors: dict[str, list[str]] = {}
        self._fates: dict[str, Fate] = {}

    def run(self) -> None:
        self._require_working_store()
        self._aliases = self._engine.recent_aliases(self._kind, self._earliest_survey())
        self._search_before_purges()
        with self._transaction() as connection:
            self._check_keys(connection)
            self._begin_deletions(connection)
            self._read_successors(connection)
            self._batch.check()
        pause = self._process_all()
        if self._fates:
            with self._transaction() as connection:
                self._call(connection, self._record_fates)
        if pause:
            log.warning("%s is put off: %s", self._lease, pause.reason)
            self._lease.later(pause.delay, pause.reason)
        if self._is_single_kept_item():
            self._lease.finish({"kept": True})

    def _require_working_store(self) -> None:
        try:
            self._engine.check_store(self._kind, self._keys, self._loop)
        except StoreCheckFailed as fault:
            log.error("%s: %s", self._kind, fault)
            if delay := self._engine.outages.delay_for(self._lease.name, time.monotonic()):
                self._lease.later(delay, str(fault))
            raise  # Dead items raise an alert even if the kind has no brake.

    def _earliest_survey(self) -> float:
        """Without a quarantine, no second check follows. So the survey must have begun after the keys were sent."""
        store = self._options.store
        if self._options.has_quarantine or _backend.current.outboxes:
            return -math.inf
        if not store or store._spelling() is Spelling.EXACT:
            return -math.inf
        with self._transaction() as connection:
            seconds = self._call(connection, outbox.seconds_since_sent, self._kind, self._keys)
            return time.monotonic() - seconds

    def _search_before_purges(self) -> None:
        search, quarantine = self._engine.purge_search, self._engine.quarantine
        if not (search and quarantine and self._purges):
            return
        purges = sorted(self._purges)
        query = partial(self._engine.query, loop=self._loop)

        def upcoming() -> list[str]:
            return query(lambda connection: outbox.upcoming_purges(connection, self._kind, KEYS_IN_MEMORY))

        if _backend.current.outboxes:  # In the test kit, a month passes at once.
            found = search.run(purges, query, self._batch.check)
        else:
            found = search.recent(purges, upcoming, query, self._batch.check)
        for key, reason in found.items():
            self._adopt_legacy_copy(key)
            if quarantine.copies_of(key):
                self._postponed[key] = reason

    def _check_keys(self, connection: sql.Connection) -> None:
        self._sent = set(self._call(connection, self._table.lock_sent, self._kind, sorted(self._keys)))
        self._used = self._find_used(connection, sorted(self._sent))

    def _find_used(self, connection: sql.Connection, keys: list[str]) -> dict[str, str | None]:
        def in_use(asked: list[str]) -> Any:
            return result_of(self._options.in_use(connection, asked), self._loop)

        if not self._aliases:
            return usage.find_used(keys, in_use)
        return self._aliases.find_used(keys, in_use, lambda: all_uses(self._options.in_use, connection))

    def _begin_deletions(self, connection: sql.Connection) -> None:
        unused = self._sent.difference(self._used)
        if not self._options.has_quarantine:
            unused -= self._purges
        if unused:
            self._begun = set(self._call(connection, self._table.begin_work, self._kind, sorted(unused)))
        deleted_for_good = self._begun
        if self._options.has_quarantine:
            deleted_for_good = self._begun.intersection(self._purges).difference(self._postponed)
        if self._options.forget and deleted_for_good:
            require_done("forget", self._options.forget(connection, sorted(deleted_for_good)), self._loop)

    def _read_successors(self, connection: sql.Connection) -> None:
        """A use without a reason may be a lenient collation's match, which must not hide a renamed row."""
        keys = self._begun | {key for key, reason in self._used.items() if not reason}
        if keys and self._options.store and not self._options.is_async:
            self._successors = self._table.successors(connection, self._kind, sorted(keys))

    def _process_all(self) -> _Pause | None:
        """Stops and returns a pause if the store is down.

        After a failure, the other keys are tried in random order, so that a folder of bad files is not taken for an
        outage.
        """
        remaining = list(reversed(self._batch.items))
        failures_in_a_row = 0
        may_pause = True
        is_shuffled = False
        while remaining:
            self._batch.check()
            self._restore_early()
            entry = remaining.pop()
            outcome = self._process(entry)
            self._engine.count(outcome)
            if outcome in ("deleted", "quarantined", "restored"):
                failures_in_a_row = 0
                self._engine.outages.note_success(time.monotonic())
                continue
            error, will_retry = entry._failure or ("", False)
            if not will_retry:
                continue
            if not is_shuffled:
                random.shuffle(remaining)
                is_shuffled = True
            failures_in_a_row += 1
            if failures_in_a_row == FAILURES_IN_A_ROW and may_pause:
                if delay := self._engine.outages.delay_for(self._lease.name, time.monotonic()):
                    return _Pause(delay, messages.STORE_DOWN(failures_in_a_row, error[:_ERROR_LENGTH_MAX]))
                may_pause = False
        return None

    def _restore_early(self) -> None:
        is_possible = self._options.has_quarantine and not self._options.is_async and not _backend.current.outboxes
        if is_possible and self._engine.early_restore.is_due():
            with self._engine.context(self._kind, self._aliases) as context:
                restored = self._engine.early_restore.run(context, self._keys)
            for _ in range(restored):
                self._engine.count("restored")

    def _process(self, entry: Entry) -> str:
        """Returns the outcome under which the key is counted."""
        label = f"{self._kind}/{entry.name}"
        if entry.name not in self._sent:
            log.error("%s was %s", label, messages.NOT_FROM_OUTBOX())
            entry.fail(messages.NOT_FROM_OUTBOX(), retry=False)
            return "unknown"
        try:
            fate = self._keep_or_remove(entry)
        except Exception as error:
            log.warning("%s was not deleted: %r", label, error)
            self._fail(entry, error)
            return "failed"
        if not fate:
            log.info("%s is kept: it has a new delay", label)
            return "kept"
        self._log(label, fate)
        self._fates[entry.name] = fate
        return fate.name

    def _keep_or_remove(self, entry: Entry) -> Fate | None:
        """Returns None for a key with a new delay, on which a later item decides."""
        key = entry.name
        if key in self._purges and not self._options.has_quarantine:
            raise LeaseError(messages.QUARANTINE_OFF.reason())
        self._adopt_legacy_copy(key)
        if fate := self._keep_for_successor(key):
            return fate
        if key in self._used:
            return self._keep(key, self._used[key])
        if key not in self._begun:
            return None
        if key in self._postponed:
            return Fate("quarantined", self._postponed[key], is_postponed=True)
        fate = self._remove(key)
        if fate.name == "deleted":
            self._call_after(entry)
        return fate

    def _adopt_legacy_copy(self, key: str) -> None:
        store = self._options.store
        if store and self._options.has_quarantine and store._legacy_place(key):
            with self._engine.context(self._kind, self._aliases) as context:
                legacy_quarantine.adopt(context, key)

    def _keep_for_successor(self, key: str) -> Fate | None:
        if key not in self._successors:
            return None
        with self._engine.context(self._kind, self._aliases) as context:
            need = successors.find_need(context, key, self._successors[key])
        if not need:
            return None
        fate = self._keep(key, need.reason)
        if need.doubtful_successor:
            return fate._replace(needs_purge=False, successor=need.doubtful_successor)
        return fate

    def _keep(self, key: str, reason: str | None) -> Fate:
        quarantine = self._engine.quarantine
        if not quarantine:
            return Fate("kept", reason)
        if not self._options.has_quarantine:
            return quarantine.leave(key, reason)
        return quarantine.keep(key, reason, is_purge=key in self._purges)

    def _remove(self, key: str) -> Fate:
        if self._engine.quarantine and self._options.has_quarantine:
            return self._engine.quarantine.remove(key, is_purge=key in self._purges)
        store = self._options.store
        with contextlib.suppress(FileNotFoundError):
            file = store.canonical_key(key) if store else key
            require_done("delete", self._options.delete(file), self._loop)
        return Fate("deleted")

    def _call_after(self, entry: Entry) -> None:
        """If the hook fails, the item fails too, but its fate must still say that the file is gone."""
        try:
            self._engine.call_after(entry.name, self._loop)
        except Exception as error:
            log.warning(messages.AFTER_FAILED(entry.name, repr(error)))
            self._fail(entry, error)

    def _fail(self, entry: Entry, error: Exception) -> None:
        entry.fail(error, retry=not isinstance(error, self._options.permanent))

    def _log(self, label: str, fate: Fate) -> None:
        if fate.is_lost:
            if not self._engine.has_logged_lost_file:
                self._engine.has_logged_lost_file = True
                log.warning("%s: %s", label, fate.reason)
        elif fate.successor or fate.is_postponed:
            log.warning("%s is kept: %s", label, fate.reason)
        elif fate.name in ("kept", "restored"):
            log.info("%s is %s: %s", label, fate.name, fate.reason or "it is in use")

    def _record_fates(self, connection: sql.Connection) -> None:
        """Locks the outbox's rows, and then the fates."""
        keys_by_fate = defaultdict[Fate, list[str]](list)
        for key, fate in self._fates.items():
            keys_by_fate[fate].append(key)
        if len(keys_by_fate) > 1:  # Each call below locks its keys in order, but several calls together do not.
            self._table.lock_sent(connection, self._kind, sorted(self._fates))
        self._queue_next_checks(connection)
        restored_first = sorted(keys_by_fate, key=lambda fate: fate.name != "restored")
        for fate in restored_first:
            name = "deleted" if fate.is_lost else fate.name
            self._table.remember(connection, self._kind, keys_by_fate[fate], name, fate.reason)

    def _queue_next_checks(self, connection: sql.Connection) -> None:
        purges = sorted(key for key, fate in self._fates.items() if fate.needs_purge)
        self._table.store(connection, self._kind, purges, json.dumps(PURGE), self._options.quarantine or 0)
        postponed = sorted(key for key, fate in self._fates.items() if fate.is_postponed)
        recheck_s = min(purge_search.RECHECK_S, self._options.quarantine or 0)
        self._table.store(connection, self._kind, postponed, json.dumps(PURGE), recheck_s)
        in_doubt = {key: fate.successor for key, fate in self._fates.items() if fate.successor}
        if in_doubt:
            payload = json.dumps(successors.RECHECK)
            self._table.store(connection, self._kind, sorted(in_doubt), payload, successors.RECHECK_S)
            # Writing the records again keeps them from expiring while the doubt lasts.
            self._table.add_successors(connection, self._kind, set(in_doubt.items()))

    def _is_single_kept_item(self) -> bool:
        if self._lease._is_bundle or self._batch.items[0]._failure:
            return False
        return not self._begun or any(fate.successor for fate in self._fates.values())

    def _call[T](self, connection: sql.Connection, function: Callable[..., T], *arguments: object) -> T:
        """Calls a function that needs a blocking connection, even if this connection is made for asyncio."""
        if not self._options.is_async:
            return function(connection, *arguments)
        result: T = result_of(bridge.call(connection, lambda blocking: function(blocking, *arguments)), self._loop)
        return result

    @contextlib.contextmanager
    def _transaction(self) -> Iterator[sql.Connection]:
        if self._loop and self._options.is_async:
            with transaction_on_loop(self._options.database, self._loop) as connection:
                yield connection
        else:
            with self._engine.transactions() as transactions, transactions.begin(self._lease._attempt) as transaction:
                yield transaction.connection
