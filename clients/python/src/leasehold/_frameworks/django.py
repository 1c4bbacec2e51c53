"""Django's transactions. It has no hook before a commit, so the methods of its connection class are wrapped."""

import contextlib
import functools
import importlib
import itertools
import sys
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from .._attempt import managed as _managed
from .._attempt.ledger import Outcome, Transaction

if TYPE_CHECKING:
    from .._lease import Lease

MODULE = "django.db"


def install() -> None:
    wrapper = importlib.import_module("django.db.backends.base.base").BaseDatabaseWrapper
    cursor = importlib.import_module("django.db.backends.utils").CursorWrapper
    _managed.wrap(wrapper, commit=_commit, rollback=_rollback, close=_close, savepoint_rollback=_savepoint_rollback)
    _managed.wrap(cursor, execute=_execute, executemany=_execute, callproc=_callproc)
    _managed.wrap(importlib.import_module("django.db.transaction").Atomic, __exit__=_exit)


def join(lease: "Lease", connection: Any) -> Transaction | None:
    with connection.cursor() as cursor:  # `django.db.connection` is only a proxy
        return _join(lease, cursor.db)


def is_connection(connection: object) -> bool:
    return hasattr(connection, "in_atomic_block")


def join_open(lease: "Lease") -> None:
    for db in _in_atomic_blocks():
        _join(lease, db)


def savepoints(lease: "Lease") -> list[Callable[[], None]]:
    """For a run that begins inside atomic(). Returns the calls that undo its work, so that the block can go on."""
    join_open(lease)
    usable = [db for db in _in_atomic_blocks() if not db.needs_rollback]
    for db in usable:
        lease._check_snapshot(db.connection)
    return [functools.partial(_undo, lease, db, db.savepoint(), len(db.run_on_commit)) for db in usable]


def drop_unusable() -> None:
    """Comes before an item, as no request ends on a worker's thread. Django reopens a connection on its next use."""
    for db in _connections():
        if db.connection is not None and not db.in_atomic_block and not db.is_usable():
            db.close()


def return_pooled() -> None:
    for db in _connections():
        if db.settings_dict["OPTIONS"].get("pool") and not db.in_atomic_block:
            db.close()


def _undo(lease: "Lease", db: Any, savepoint: str | None, hooks: int) -> None:
    if savepoint is None or lease not in _managed.joined(db) or _managed.is_aborted(db):
        return
    if not db.needs_rollback:  # else the whole block will roll back
        db.savepoint_rollback(savepoint)
        del db.run_on_commit[hooks:]
    lease._ledger.end(_managed.joined(db).pop(lease), Outcome.UNDONE)


def _connections() -> list[Any]:
    if not sys.modules["django.conf"].settings.configured:
        return []
    return list(sys.modules[MODULE].connections.all(initialized_only=True))


def _in_atomic_blocks() -> list[Any]:
    return [db for db in _connections() if _depth(db)]


def _is_test(db: Any) -> bool:
    """A TestCase never commits, so the outermost atomic() inside it stands for the transaction."""
    return any(block._from_testcase for block in db.atomic_blocks)


def _depth(db: Any) -> int:
    """The number of the application's own atomic blocks."""
    return sum(1 for _ in itertools.takewhile(lambda block: not block._from_testcase, reversed(db.atomic_blocks)))


def _join(lease: "Lease", db: Any) -> Transaction | None:
    is_outside = _is_test(db) and not _depth(db)
    return None if is_outside else _managed.join(db, lease, f"Django database {db.alias}")


def _execute(original: Callable[..., Any], cursor: Any, sql: object, *more: Any, **options: Any) -> Any:
    db, leases = cursor.db, _managed.leases()
    is_write = bool(leases) and _managed.is_write(sql)
    if leases and _is_autocommit(db):
        with _managed.in_autocommit(sql, db.connection):
            return original(cursor, sql, *more, **options)
    transactions = list(filter(None, (_join(lease, db) for lease in leases if is_write or db.in_atomic_block)))
    try:
        for transaction in () if db.needs_rollback else transactions:
            if is_write:
                transaction.before_write(db.connection)
            elif _managed.is_read(sql):
                transaction.before_read(db.connection)
        with _managed.in_transaction(sql, db.connection) if leases else contextlib.nullcontext():
            result = original(cursor, sql, *more, **options)
    except Exception as error:
        _managed.note_error(db, error)
        for transaction in transactions:
            transaction.has_error = True
        raise
    for transaction in transactions:
        transaction.has_written |= is_write
    return result


def _callproc(original: Callable[..., Any], cursor: Any, *more: Any, **options: Any) -> Any:
    enclose = _managed.in_autocommit if _is_autocommit(cursor.db) else _managed.in_transaction
    with enclose("CALL", cursor.db.connection):
        return original(cursor, *more, **options)


def _is_autocommit(db: Any) -> bool:
    return not _depth(db) and (db.autocommit or _is_test(db))


def _exit(original: Callable[..., Any], atomic: Any, *raised: Any) -> None:
    db = sys.modules["django.db.transaction"].get_connection(atomic.using)
    if not (_managed.joined(db) and _is_test(db) and _depth(db) == 1):
        original(atomic, *raised)
    elif raised[0] is None and not db.needs_rollback:
        _managed.commit(db, db.connection, lambda: original(atomic, *raised), lambda: original(atomic, *sys.exc_info()))
    else:
        try:
            original(atomic, *raised)
        finally:
            _managed.rolled_back(db)


def _commit(original: Callable[..., Any], db: Any) -> None:
    if db.in_atomic_block:  # Django refuses the call
        original(db)
    else:
        _managed.commit(db, db.connection, lambda: original(db), db.rollback)


def _rollback(original: Callable[..., Any], db: Any) -> None:
    if not db.in_atomic_block:
        _note_unnoticed(db)
    try:
        original(db)
    finally:
        if not db.in_atomic_block:
            _managed.rolled_back(db)


def _close(original: Callable[..., Any], db: Any) -> None:
    try:
        original(db)
    finally:
        _managed.rolled_back(db)


def _savepoint_rollback(original: Callable[..., Any], db: Any, sid: str) -> None:
    _note_unnoticed(db)
    if _managed.is_aborted(db):  # else "no such savepoint" would hide the cause. The commit is refused all the same
        db._savepoint(sid)
    original(db, sid)


def _note_unnoticed(db: Any) -> None:
    """atomic() rolls back without an exception after set_rollback(), or after an error that was caught inside it."""
    if sys.exc_info()[1] is None:
        for lease, transaction in _managed.joined(db).items():
            is_keyed = transaction.has_effects or transaction.has_duplicate  # then the keys tell what is missing
            if (transaction.has_written or transaction.has_error) and not is_keyed:
                lease._ledger.discard(transaction.name)
