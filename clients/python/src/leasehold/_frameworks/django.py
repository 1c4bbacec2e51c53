"""Django's transactions. It has no hook before a commit, so the methods of its connection class are wrapped."""

import contextlib
import copy
import functools
import importlib
import itertools
import sys
from collections.abc import Callable, Iterator
from typing import Any

from .._attempt import managed
from .._attempt.attempt import Attempt
from .._attempt.checks import Route
from .._attempt.ledger import Outcome
from .._db import sql, statements
from . import hooks

MODULE, OLDEST = "django.db", (5, 2)
_PASSED_ON = (*hooks.COPIES, "stream", "executescript")  # the methods that Django leaves to the driver's cursor


def install() -> None:
    wrapper = importlib.import_module("django.db.backends.base.base").BaseDatabaseWrapper
    cursors = importlib.import_module("django.db.backends.utils")
    hooks.wrap(wrapper, commit=_commit, rollback=_rollback, close=_close, savepoint_rollback=_savepoint_rollback)
    hooks.wrap(cursors.CursorWrapper, execute=_execute, executemany=_execute, callproc=_callproc)
    hooks.wrap(cursors.CursorWrapper, __getattr__=_attribute)
    hooks.wrap(cursors.CursorDebugWrapper, __getattribute__=_attribute)  # its subclasses define some of them
    hooks.wrap(importlib.import_module("django.db.transaction").Atomic, __exit__=_exit)
    hooks.wrap(importlib.import_module("django.db.utils").DatabaseErrorWrapper, __exit__=_note_error)


def is_connection(connection: object) -> bool:
    return hasattr(connection, "in_atomic_block")


def route_of(connection: Any) -> Route | None:
    """None in a test's own transaction."""
    with connection.cursor() as cursor:  # `django.db.connection` is only a proxy
        return None if _is_test(cursor.db) and not _depth(cursor.db) else _route(cursor.db)


def default_alias() -> str | None:
    settings = sys.modules["django.conf"].settings
    return "default" if settings.configured and sys.modules[MODULE].connections["default"].vendor != "unknown" else None


def is_in_transaction(db: Any) -> bool:
    return bool(_depth(db)) or not (db.in_atomic_block or db.get_autocommit())


def join_open(attempt: Attempt) -> None:
    for db in filter(_depth, _connections()):
        managed.join(_route(db), attempt)


def savepoints(attempt: Attempt) -> list[Callable[[], None]]:
    """For a run that begins inside atomic(). Returns the calls that undo its work, so that the block can go on."""
    usable = []
    for db in filter(_depth, _connections()):
        managed.join(_route(db), attempt).is_older = True
        if not db.needs_rollback:
            with attempt.refusing():
                attempt.basis.check_snapshot(_route(db))
            usable.append(db)
    return [functools.partial(_undo, attempt, db, db.savepoint(), len(db.run_on_commit)) for db in usable]


def drop_unusable() -> None:
    """Comes before an item, as no request ends on a worker's thread. Django reopens a connection on its next use."""
    for db in _connections():
        if db.connection is not None and not db.in_atomic_block and (_is_read_only(db) or not db.is_usable()):
            _drop(db)


def close(*, only_pooled: bool) -> None:
    for db in _connections():
        if not only_pooled or (db.settings_dict["OPTIONS"].get("pool") and not db.in_atomic_block):
            _drop(db)


def _note_error(original: Callable[..., Any], errors: Any, kind: object, error: Any, trace: object) -> Any:
    if error is not None and sql.is_read_only(error):
        errors.wrapper.leasehold_read_only = errors.wrapper.connection
    return original(errors, kind, error, trace)


def _is_read_only(db: Any) -> bool:
    return db.connection is not None and getattr(db, "leasehold_read_only", None) is db.connection


def _drop(db: Any) -> None:
    if _is_read_only(db) and db.settings_dict["OPTIONS"].get("pool"):  # which would lend it again
        sql.quietly(db.connection.close)
    db.close()


def _undo(attempt: Attempt, db: Any, savepoint: str | None, hooks_before: int) -> None:
    if savepoint is None or attempt not in managed.joined(db) or managed.is_aborted(db):
        return
    if not db.needs_rollback:  # else the whole block will roll back
        db.savepoint_rollback(savepoint)
        del db.run_on_commit[hooks_before:]
    attempt.ledger.end(managed.joined(db).pop(attempt), Outcome.UNDONE)


def _connections() -> list[Any]:
    if not sys.modules["django.conf"].settings.configured:
        return []
    hooks.require("Django", OLDEST)
    # Another thread may add a tenant's database meanwhile, so this goes through a copy of the aliases.
    connections = copy.copy(sys.modules[MODULE].connections)
    connections.settings = dict(connections.settings)
    return list(connections.all(initialized_only=True))


def _is_test(db: Any) -> bool:
    """A TestCase never commits, so the outermost atomic() inside it stands for the transaction."""
    return any(block._from_testcase for block in db.atomic_blocks)


def _depth(db: Any) -> int:
    """The number of the application's own atomic blocks."""
    return sum(1 for _ in itertools.takewhile(lambda block: not block._from_testcase, reversed(db.atomic_blocks)))


def _route(db: Any) -> Route:
    return Route(db, db.connection, f"Django database {db.alias}", db.settings_dict["NAME"] or None)


@contextlib.contextmanager
def _executing(db: Any, statement: object) -> Iterator[None]:
    if not (managed.current() or managed.joined(db)) or db.needs_rollback or hasattr(db, "is_of_leasehold"):
        yield
        return
    route, is_autocommit = _route(db), not _depth(db) and (db.autocommit or _is_test(db))
    for attempt in managed.current() if _depth(db) else ():
        managed.join(route, attempt)
    with db.wrap_database_errors, managed.executing(route, statements.of(statement, db.connection), is_autocommit):
        yield


def _execute(original: Callable[..., Any], cursor: Any, sql: object, *more: Any, **options: Any) -> Any:
    with _executing(cursor.db, sql):
        return original(cursor, sql, *more, **options)


def _callproc(original: Callable[..., Any], cursor: Any, *more: Any, **options: Any) -> Any:
    with _executing(cursor.db, "SELECT routine()" if cursor.db.vendor == "postgresql" else "CALL"):
        return original(cursor, *more, **options)


def _attribute(original: Callable[..., Any], cursor: Any, name: str) -> Any:
    found = original(cursor, name)
    return hooks.enclosed(name, found, functools.partial(_executing, cursor.db)) if name in _PASSED_ON else found


def _exit(original: Callable[..., Any], atomic: Any, *raised: Any) -> None:
    db = sys.modules["django.db.transaction"].get_connection(atomic.using)
    if not (managed.joined(db) and _is_test(db) and _depth(db) == 1):
        original(atomic, *raised)
    elif raised[0] is None and not db.needs_rollback:
        with managed.committing(_route(db), lambda: original(atomic, *sys.exc_info())):
            original(atomic, *raised)
    else:
        try:
            original(atomic, *raised)
        finally:
            managed.rolled_back(db)


def _commit(original: Callable[..., Any], db: Any) -> None:
    if db.in_atomic_block or db.connection is None:  # Django refuses the call, or has nothing to commit
        original(db)
    else:
        with db.wrap_database_errors, managed.committing(_route(db), db.rollback):
            original(db)


def _rollback(original: Callable[..., Any], db: Any) -> None:
    if not db.in_atomic_block:
        _note_unnoticed(db)
    try:
        original(db)
    finally:
        if not db.in_atomic_block:
            managed.rolled_back(db)


def _close(original: Callable[..., Any], db: Any) -> None:
    try:
        original(db)
    finally:
        managed.rolled_back(db)


def _savepoint_rollback(original: Callable[..., Any], db: Any, sid: str) -> None:
    _note_unnoticed(db)
    if managed.is_aborted(db):  # else "no such savepoint" would hide the cause. The commit is refused all the same
        db._savepoint(sid)
    original(db, sid)


def _note_unnoticed(db: Any) -> None:
    """atomic() rolls back without an exception after set_rollback(), or after an error that was caught inside it."""
    if sys.exc_info()[1] is None:
        for attempt, transaction in managed.joined(db).items():
            attempt.ledger.discard(transaction)
