"""The handler that deletes an outbox's keys, unless they are in use."""

import asyncio
import contextlib
import inspect
import threading
from collections import Counter
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Iterator
from typing import Any, TypeVar

from . import _async, _frameworks
from ._batch import Batch, Entry
from ._db import bridge, outbox, sql
from ._db.database import Source, check_source
from ._item import is_undone
from ._job.transactions import Transactions
from ._link.kafka import log

T = TypeVar("T")
Loop = asyncio.AbstractEventLoop | None

_UNKNOWN = (
    "not deleted: the outbox in the worker's database has not sent this key. It was withdrawn, or it comes from a copy "
    "of the database, from another application or from before a restore"
)


class Deleter:
    """A handler for `Client.worker` that checks each key of an `Outbox` again before it deletes its object.

    `in_use(connection, keys)` returns those of the keys that are referenced. `forget(connection, keys)` gets the
    others in the same transaction, and gets them again on a retry. After the commit, `delete(key)` is called for each;
    it must accept a missing object. Its errors are retried, except those of the classes in `permanent`.

    `database` is a Django alias, a SQLAlchemy engine or a function that opens a connection; in Django it is optional.
    The functions may be coroutine functions. If `in_use` is one, the engine or connection must be for asyncio too.
    """

    def __init__(
        self,
        in_use: Callable[[Any, list[str]], Iterable[object] | Awaitable[Iterable[object]]],
        delete: Callable[[str], object],
        *,
        forget: Callable[[Any, list[str]], object] | None = None,
        database: Source = None,
        permanent: tuple[type[Exception], ...] = (),
    ) -> None:
        self._database = _frameworks.default_database() if database is None else database
        if self._database is None:
            raise ValueError("a Deleter needs the database of the outbox: pass database=")
        check_source(self._database)
        self._in_use, self._delete, self._forget, self._permanent = in_use, delete, forget, permanent
        self._is_async = inspect.iscoroutinefunction(in_use)
        if isinstance(self._database, str) and (self._is_async or inspect.iscoroutinefunction(forget)):
            raise TypeError("Django's transactions block, so in_use and forget must be plain functions")
        if hasattr(self._database, "raw_connection") and hasattr(self._database, "sync_engine") != self._is_async:
            raise TypeError("in_use must be a coroutine function for an AsyncEngine, and a plain one for an Engine")
        self._needs_loop = any(map(inspect.iscoroutinefunction, (in_use, delete, forget)))
        self._counts, self._lock = Counter[str](), threading.Lock()

    @property
    def counts(self) -> Counter[str]:
        """Keys that were `deleted`, `kept` because they are in use, `unknown` to the outbox, or whose call `failed`."""
        with self._lock:
            return self._counts.copy()

    def _handle(self, batch: Batch, loop: Loop) -> None:
        kind = batch._lease.kind
        sent, unused = self._check(batch, loop)
        for entry in batch.items:
            if entry.name not in sent:
                log.error("%s/%s was %s", kind, entry.name, _UNKNOWN)
                entry.fail(_UNKNOWN, retry=False)
                outcome = "unknown"
            elif entry.name not in unused:
                log.info("%s/%s is kept, because it is in use or has a new delay", kind, entry.name)
                if not batch._lease._is_bundle:
                    batch._lease.finish({"kept": True})
                outcome = "kept"
            else:
                batch.check()
                outcome = self._delete_one(kind, entry, loop)
            with self._lock:
                self._counts[outcome] += 1

    def _check(self, batch: Batch, loop: Loop) -> tuple[set[str], set[str]]:
        """The keys that this database has sent, and those of them whose deletion has now begun."""
        kind, table = batch._lease.kind, outbox.current()

        def call(routine: Callable[[sql.Connection, str, list[str]], T], keys: list[str]) -> T:
            if loop and self._is_async:
                result: T = _finished(bridge.call(connection, lambda one: routine(one, kind, keys)), loop)
                return result
            return routine(connection, kind, keys)

        with self._transaction(batch, loop) as connection:
            sent = call(table.lock_sent, sorted(entry.name for entry in batch.items))
            unused = _unused(sorted(sent), lambda keys: _finished(self._in_use(connection, keys), loop))
            unused = unused and sorted(call(table.begin_work, unused))
            if unused and self._forget:
                _require_done(_finished(self._forget(connection, list(unused)), loop), "forget")
            batch.check()
        return set(sent), set(unused)

    def _delete_one(self, kind: str, entry: Entry, loop: Loop) -> str:
        try:
            with contextlib.suppress(FileNotFoundError):
                _require_done(_finished(self._delete(entry.name), loop), "delete")
        except Exception as error:
            log.warning("%s/%s was not deleted: %r", kind, entry.name, error)
            entry.fail(error, retry=not isinstance(error, self._permanent))
            return "failed"
        return "deleted"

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
            async with connection.begin():
                yield connection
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


def _unused(keys: list[str], in_use: Callable[[list[str]], Any]) -> list[str]:
    """A key is unused only if it was in a list for which `in_use` found nothing.

    So no file is lost to an answer that is cut off, has another type, or is spelled as a lenient collation has it.
    """
    unused, questions = [], [keys]
    while questions:
        if not (asked := questions.pop()):
            continue
        answer = in_use(list(asked))
        if not isinstance(answer, Iterable) or isinstance(answer, str):
            raise TypeError(f"in_use must return the keys that are in use, not {type(answer).__name__}")
        found = {str(sql.text_of(one[0] if isinstance(one, tuple) else one)) for one in answer}
        rest = [key for key in asked if key not in found]
        if not found:
            unused += asked
        elif len(rest) < len(asked):
            questions.append(rest)
        elif len(asked) > 1:
            questions += [asked[: len(asked) // 2], asked[len(asked) // 2 :]]
    return sorted(unused)
