"""The handler that deletes an outbox's keys, unless they are in use."""

import asyncio
import contextlib
import inspect
import json
import random
import threading
import time
from collections import Counter, defaultdict
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Iterator
from functools import cache, partial
from typing import Any, NamedTuple, TypeVar

from . import _async, _backend, _frameworks
from . import _say as say
from ._batch import Batch, Entry
from ._db import bridge, outbox, sql
from ._db.database import Source, check_source
from ._errors import LeaseError
from ._files.aliases import Aliases, AliasCache
from ._files.columns import Columns
from ._files.erasure import Erasure
from ._files.finding import Finding
from ._files.legacy_quarantine import adopt
from ._files.outage import FAILURES, OutageDetector
from ._files.store_check import StoreCheck, StoreCheckFailed
from ._files.quarantine import PURGE, Fate, Quarantine
from ._files.report import Report
from ._files.restore import EarlyRestore, restore
from ._files.context import DeleterContext
from ._files.store import Spelling, Store
from ._files.successors import RECHECK_S, doubt_about
from ._files.usage import KEYS_PER_QUESTION, find_used
from ._item import is_undone
from ._job.transactions import Transactions
from ._link.kafka import log
from ._outbox import check_delay
from ._types import DatabaseSource

T = TypeVar("T")
Loop = asyncio.AbstractEventLoop | None


class _Check(NamedTuple):
    sent: set[str]
    """The keys that this database has sent."""
    used: dict[str, str | None]
    begun: set[str]
    """Those whose deletion has now begun. The rest have a new delay."""
    remembers: bool
    aliases: Aliases | None


class Deleter:
    """A handler for `Client.worker` that checks each key of an `Outbox` again before it deletes its object.

    `in_use(connection, keys)` returns those of the keys that are referenced. `forget(connection, keys)` gets the
    others in the same transaction, and gets them again on a retry. After the commit, `delete(key)` is called for each;
    it must accept a missing object. Its errors are retried, except those of the classes in `permanent`.

    If `delete` is a `Store`, `quarantine` can give the seconds for which an unused file is only moved out of reach. It
    is then checked again, and only that check calls `forget`. `after(key)` follows each deletion, at least once.

    `database` is a Django alias, a SQLAlchemy engine or a function that opens a connection; in Django it is optional.
    The functions may be coroutine functions. If `in_use` is one, the engine or connection must be for asyncio too.
    """

    def __init__(
        self,
        in_use: Callable[[Any, list[str]], Iterable[object] | Awaitable[Iterable[object]]],
        delete: Callable[[str], object] | Store,
        *,
        forget: Callable[[Any, list[str]], object] | None = None,
        database: DatabaseSource = None,
        permanent: tuple[type[Exception], ...] = (),
        quarantine: float | None = None,
        after: Callable[[str], object] | None = None,
    ) -> None:
        self._database: Source = _frameworks.default_database() if database is None else database
        if self._database is None:
            raise ValueError("a Deleter needs the database of the outbox: pass database=")
        check_source(self._database)
        self._in_use, self._forget, self._permanent, self._after = in_use, forget, permanent, after
        self._store = delete if isinstance(delete, Store) else None
        self._delete = delete.delete if isinstance(delete, Store) else delete
        self._quarantine = None if quarantine is None else check_delay(quarantine)
        if quarantine is not None and not self._store:
            raise TypeError("a quarantine moves files, so pass a Store instead of a function that deletes")
        self._is_async = inspect.iscoroutinefunction(in_use)
        if isinstance(self._database, str) and (self._is_async or inspect.iscoroutinefunction(forget)):
            raise TypeError("Django's transactions block, so in_use and forget must be plain functions")
        if hasattr(self._database, "raw_connection") and hasattr(self._database, "sync_engine") != self._is_async:
            raise TypeError("in_use must be a coroutine function for an AsyncEngine, and a plain one for an Engine")
        self._needs_loop = any(map(inspect.iscoroutinefunction, (in_use, delete, forget, after)))
        self._counts, self._lock = Counter[str](), threading.Lock()
        self._steps = Quarantine(self._store) if self._store else None
        self._proof = StoreCheck(self._steps, quarantine is not None) if self._steps else None
        self._outage, self._lookout = OutageDetector(), EarlyRestore()
        self._survey = AliasCache(self._quarantine)
        self._has_told_of_loss = False

    @property
    def counts(self) -> Counter[str]:
        """Keys that were `deleted`, `quarantined`, `restored`, `kept`, `unknown` to the outbox, or that `failed`."""
        with self._lock:
            return self._counts.copy()

    def report(
        self,
        kind: str,
        *,
        queue: str | None = None,
        delay: float = 7 * 86400,
        progress: Callable[[str], object] = log.info,
        confirm: Callable[[int], bool] = lambda _: True,
    ) -> Iterator[Finding]:
        """Compares the `Store` with the database as you iterate, and changes nothing unless `queue` is given.

        `queue` is a prefix, or "" for all: at the end, its orphans that are older than `delay` are queued with it.
        Before that, `confirm` gets their number and can decline.
        """
        with self._context() as context:
            yield from Report(context, kind, check_delay(delay), progress).run(queue, confirm)

    def restore(self, kind: str, keys: Iterable[str] = ()) -> list[Finding]:
        """Brings these files back from the quarantine, and all that are in use."""
        if isinstance(keys, str):
            raise TypeError("keys must be a list of keys, not one string")
        with self._context() as context:
            return list(restore(context, kind, list(keys)))

    def erase(self, kind: str, key: str, *, actor: str, reason: str) -> Finding:
        """Deletes this file with its copies and versions now, even if it is in use, and records who asked and why."""
        if not (actor.strip() and reason.strip()):
            raise ValueError(say.ERASE_NEEDS_ACTOR())
        with self._context() as context:
            return Erasure(context, kind, key).run(actor, reason, lambda one: self._call_after(one, None))

    @contextlib.contextmanager
    def _context(self, aliases: Aliases | None = None) -> Iterator[DeleterContext]:
        """Without the aliases, it makes a survey of its own when it first needs one."""
        if not self._steps or self._is_async:
            raise TypeError("this needs a Deleter with a Store, and an in_use that is no coroutine function")
        columns = self._in_use if isinstance(self._in_use, Columns) else None

        @contextlib.contextmanager
        def begin() -> Iterator[sql.Connection]:
            with transactions.begin() as opened:
                yield opened.connection

        survey = cache(lambda: aliases or self._take_survey())

        def find_all(keys: list[str]) -> dict[str, str | None]:
            size, used = len(keys) if columns else KEYS_PER_QUESTION, dict[str, str | None]()
            for at in range(0, len(keys), size or 1):
                find = survey().find_used
                with begin() as connection:
                    used |= find(keys[at : at + size], lambda asked: self._in_use(connection, asked))
            return used

        with contextlib.closing(Transactions(self._database)) as transactions:
            yield DeleterContext(self._steps.store, self._steps, begin, find_all, columns, self._quarantine is not None)

    def _take_survey(self) -> Aliases:
        assert self._store
        aliases = Aliases(self._store)
        if isinstance(self._in_use, Columns) and self._store._spelling() is not Spelling.EXACT:
            with self._context(aliases) as context, context.begin() as connection:
                aliases.learn(self._in_use._spellings(connection, self._store))
        return aliases

    def _recent_aliases(self) -> Aliases | None:
        if not self._store:
            return None
        is_in_kit = _backend.current.cluster is not None  # where a week passes at once
        return self._take_survey() if is_in_kit else self._survey.recent(self._take_survey)

    def _handle(self, batch: Batch, loop: Loop) -> None:
        lease = batch._lease
        if fault := self._test_store(lease.kind, [entry.name for entry in batch.items]):
            if delay := self._outage.delay_for(lease.name, time.monotonic()):
                lease.later(delay, fault)
            raise StoreCheckFailed(fault)  # dead items raise an alert even if the kind has no brake
        check, fates = self._check(batch, loop), defaultdict[Fate, list[str]](list)
        outage = self._settle_all(batch, check, fates, loop)
        if fates and check.remembers:
            self._record(batch, fates, loop)
        if outage:
            log.warning("%s is put off: %s", lease, outage[1])
            lease.later(*outage)
        first = batch.items[0]
        is_kept = first.name not in check.begun or any(fate.successor for fate in fates)
        if is_kept and not (lease._is_bundle or first._failure):
            lease.finish({"kept": True})

    def _test_store(self, kind: str, keys: list[str]) -> str | None:
        """Logs and returns what is wrong with it. Without keys, as at a worker's start, it tests every part."""
        if not (self._store and self._proof) or _backend.current.outboxes is not None:
            return None

        def sample(prefix: str) -> list[str]:
            with self._context() as context:
                return context.sample(prefix)

        def have_begun(own: list[str]) -> bool:
            with self._context() as context, context.begin() as connection:
                return outbox.have_begun(connection, kind, own)

        try:
            for prefix in sorted(set(map(self._store._prefix_of, keys))) or self._store._prefixes():
                own = [key for key in keys if self._store._prefix_of(key) == prefix]
                evidence = (
                    (list, lambda: True) if self._is_async else (partial(sample, prefix), partial(have_begun, own))
                )
                self._proof.require(prefix, own, *evidence)
        except StoreCheckFailed as fault:
            log.error("%s: %s", kind, fault)
            return str(fault)
        except Exception as error:
            if keys:
                raise
            log.warning("%s: the store is tested later, because the columns cannot be read: %s", kind, error)
        return None

    def _settle_all(
        self, batch: Batch, check: _Check, fates: dict[Fate, list[str]], loop: Loop
    ) -> tuple[float, str] | None:
        """Returns a delay and its reason if the store is down. After a failure, the rest are tried in random order, so
        that a folder of bad files is not taken for an outage."""
        rest, failures, may_wait, is_shuffled = list(reversed(batch.items)), 0, True, False
        while rest:
            batch.check()
            self._restore_ahead(batch, check)
            if fate := self._settle(batch._lease.kind, entry := rest.pop(), check, loop):
                fates[fate].append(entry.name)
            if fate and fate.name != "kept":
                failures = 0
                self._outage.note_success(time.monotonic())
            elif entry._failure and entry._failure[1]:
                if not is_shuffled:
                    is_shuffled = True
                    random.shuffle(rest)
                if (failures := failures + 1) == FAILURES and may_wait:
                    if delay := self._outage.delay_for(batch._lease.name, time.monotonic()):
                        return delay, say.STORE_DOWN(FAILURES, entry._failure[0][:300])
                    may_wait = False
        return None

    def _restore_ahead(self, batch: Batch, check: _Check) -> None:
        if (
            self._quarantine is not None
            and not (self._is_async or _backend.current.outboxes)
            and self._lookout.is_due()
        ):
            with self._context(check.aliases) as context:
                restored = self._lookout.restore(context, batch._lease.kind, [entry.name for entry in batch.items])
            with self._lock:
                self._counts += Counter(restored=restored)

    def _check(self, batch: Batch, loop: Loop) -> _Check:
        kind, table, purges = batch._lease.kind, outbox.current(), {one.name for one in batch.items if _is_purge(one)}
        aliases = self._recent_aliases()
        find = aliases.find_used if aliases else find_used
        with self._transaction(batch, loop) as connection:
            keys = sorted(entry.name for entry in batch.items)
            sent = self._call(connection, loop, lambda one: table.lock_sent(one, kind, keys))
            if not (remembers := self._call(connection, loop, table.remembers)) and self._quarantine is not None:
                raise LeaseError(say.OUTBOX_TOO_OLD())
            used = find(sorted(sent), lambda keys: _finished(self._in_use(connection, keys), loop))
            unused = sorted(set(sent).difference(used, purges if self._quarantine is None else ()))
            begun = unused and sorted(self._call(connection, loop, lambda one: table.begin_work(one, kind, unused)))
            if self._forget and (last := [key for key in begun if self._quarantine is None or key in purges]):
                _require_done(_finished(self._forget(connection, last), loop), "forget")
            batch.check()
        return _Check(set(sent), used, set(begun), remembers, aliases)

    def _settle(self, kind: str, entry: Entry, check: _Check, loop: Loop) -> Fate | None:
        """None if nothing was decided."""
        key, fate = entry.name, None
        if key not in check.sent:
            log.error("%s/%s was %s", kind, key, say.NOT_FROM_OUTBOX())
            entry.fail(say.NOT_FROM_OUTBOX(), retry=False)
            outcome = "unknown"
        else:
            try:
                fate = self._act(kind, entry, check, loop)
                outcome = fate.name if fate else "kept"
                self._log(f"{kind}/{key}", fate or Fate(outcome, "it has a new delay"))
            except Exception as error:
                log.warning("%s/%s was not deleted: %r", kind, key, error)
                entry.fail(error, retry=not isinstance(error, self._permanent))
                outcome = "failed"
        with self._lock:
            self._counts[outcome] += 1
        return fate

    def _act(self, kind: str, entry: Entry, check: _Check, loop: Loop) -> Fate | None:
        key, steps = entry.name, self._steps if self._quarantine is not None else None
        if _is_purge(entry) and not steps:
            raise LeaseError(say.QUARANTINE_OFF())
        if steps and steps.store._former_place(key):
            with self._context(check.aliases) as context:
                adopt(context, kind, key)
        if key in check.used:
            return self._keep(entry, check.used[key])
        if key not in check.begun:
            return None
        if (successor := outbox.successor_in(entry.payload)) and self._store and not self._is_async:
            with self._context(check.aliases) as context:
                if doubt := doubt_about(context, kind, key, successor):
                    return self._keep(entry, doubt)._replace(reason=doubt, needs_purge=False, successor=successor)
        fate = steps.remove(key, _is_purge(entry)) if steps else Fate("deleted")
        if not steps:
            with contextlib.suppress(FileNotFoundError):
                file = self._store.canonical_key(key) if self._store else key
                _require_done(_finished(self._delete(file), loop), "delete")
        if fate.name == "deleted":
            try:
                self._call_after(key, loop)
            except Exception as error:  # the file is gone all the same, which its fate must say
                log.warning(say.AFTER_FAILED(key, repr(error)))
                entry.fail(error, retry=not isinstance(error, self._permanent))
        return fate

    def _keep(self, entry: Entry, reason: str | None) -> Fate:
        if not self._steps:
            return Fate("kept", reason)
        if self._quarantine is None:
            return self._steps.leave(entry.name, reason)
        return self._steps.keep(entry.name, reason, _is_purge(entry))

    def _log(self, label: str, fate: Fate) -> None:
        if fate.is_lost:
            if not (fate.successor or self._has_told_of_loss):
                self._has_told_of_loss = True
                log.warning("%s: %s", label, fate.reason)
        elif fate.successor:
            log.warning("%s is kept: %s", label, fate.reason)
        elif fate.name in ("kept", "restored"):
            log.info("%s is %s: %s", label, fate.name, fate.reason or "it is in use")

    def _call_after(self, key: str, loop: Loop) -> None:
        if self._after:
            _require_done(_finished(self._after(key), loop), "after")

    def _record(self, batch: Batch, fates: dict[Fate, list[str]], loop: Loop) -> None:
        """Locks: the outbox's rows, then the fates. One fate's keys are in order, but those of several are not."""
        kind, table = batch._lease.kind, outbox.current()

        def write(connection: sql.Connection) -> None:
            if len(fates) > 1:
                table.lock_sent(connection, kind, sorted(key for keys in fates.values() for key in keys))
            purges = sorted(key for fate, keys in fates.items() if fate.needs_purge for key in keys)
            table.store(connection, kind, purges, json.dumps(PURGE), self._quarantine or 0)
            successors = {key: fate.successor for fate, keys in fates.items() if fate.successor for key in keys}
            outbox.store_replaced(connection, kind, successors, RECHECK_S)
            for fate in sorted(fates, key=lambda fate: fate.name != "restored"):
                table.remember(connection, kind, fates[fate], "deleted" if fate.is_lost else fate.name, fate.reason)

        with self._transaction(batch, loop) as connection:
            self._call(connection, loop, write)

    def _call(self, connection: sql.Connection, loop: Loop, routine: Callable[[sql.Connection], T]) -> T:
        result: T = _finished(bridge.call(connection, routine), loop) if self._is_async else routine(connection)
        return result

    @contextlib.contextmanager
    def _transaction(self, batch: Batch, loop: Loop) -> Iterator[sql.Connection]:
        if not (loop and self._is_async):
            with contextlib.closing(Transactions(self._database)) as all_, all_.begin(batch._lease._attempt) as opened:
                yield opened.connection
            return
        block = _async_transaction(self._database)
        connection = _async.on_loop(loop, block.__aenter__)
        try:
            yield connection
        except BaseException as error:
            raised = type(error), error, error.__traceback__
            _async.on_loop(loop, lambda: block.__aexit__(*raised))
            raise
        _async.on_loop(loop, lambda: block.__aexit__(None, None, None))


@contextlib.asynccontextmanager
async def _async_transaction(database: Source) -> AsyncIterator[sql.Connection]:
    if hasattr(database, "sync_engine"):
        async with database.connect() as connection:
            await connection.execution_options(isolation_level="READ COMMITTED")  # the engine may be in autocommit
            try:
                async with connection.begin():
                    yield connection
            except Exception as error:
                _frameworks.leave_read_only(database, error)
                raise
        return
    connection = await database()
    try:
        async with connection.transaction():
            yield connection
            # After a failed statement that the application has caught, the commit would silently roll back.
            await connection.execute("SELECT 1")
    finally:
        await connection.close()


def _finished(returned: Any, loop: Loop) -> Any:
    return _async.on_loop(loop or _async.own_loop(), lambda: returned) if inspect.isawaitable(returned) else returned


def _require_done(returned: object, name: str) -> None:
    if inspect.isgenerator(returned) or (not isinstance(returned, Iterator) and is_undone(returned)):
        raise TypeError(f"{name} must do its work before it returns, not return a {type(returned).__name__}")


def _is_purge(entry: Entry) -> bool:
    return entry.payload == PURGE
