"""SQLAlchemy's transactions. It has no event after a commit, so the methods of its transaction class are wrapped.

Every read begins a transaction that is usually rolled back, so only one that writes or passes the gate is joined.
"""

import contextlib
import functools
import importlib
import sys
import weakref
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from .._attempt import managed as _managed
from .._attempt.ledger import Transaction
from .._db import sql as _sql

if TYPE_CHECKING:
    from .._lease import Lease

MODULE = "sqlalchemy"

_sessions: weakref.WeakKeyDictionary["Lease", weakref.WeakSet[Any]] = weakref.WeakKeyDictionary()
_has_queried: weakref.WeakKeyDictionary["Lease", weakref.WeakKeyDictionary[Any, bool]] = weakref.WeakKeyDictionary()
_statement_checks: weakref.WeakKeyDictionary[Any, contextlib.ExitStack] = weakref.WeakKeyDictionary()


def install() -> None:
    engine, event, orm = (importlib.import_module(f"sqlalchemy.{name}") for name in ("engine", "event", "orm"))
    _managed.wrap(engine.RootTransaction, commit=_commit, rollback=_rollback, close=_rollback)
    _managed.wrap(engine.NestedTransaction, commit=_release, rollback=_rollback_nested, close=_rollback_nested)
    event.listen(engine.Engine, "begin", _note_begin)
    event.listen(engine.Engine, "rollback_savepoint", _before_rollback_to)
    event.listen(engine.Engine, "handle_error", _note_error)
    event.listen(engine.Engine, "before_cursor_execute", _before_execute)
    event.listen(engine.Engine, "after_cursor_execute", _after_execute)
    event.listen(orm.Session, "after_attach", _note_session)
    event.listen(orm.Session, "after_transaction_create", _note_session)
    event.listen(orm.Session, "do_orm_execute", lambda state: _note_session(state.session, None))


def is_connection(connection: object) -> bool:
    return _sql.is_sqlalchemy(connection)


def join(lease: "Lease", connection: Any) -> Transaction | None:
    connection = _sql.sqlalchemy_connection(connection)
    return None if _is_test_alone(connection) else _join(lease, connection)


async def join_async_sessions(lease: "Lease") -> None:
    """`join_open` must run on the loop if it may have to connect an AsyncSession."""
    extension = sys.modules.get("sqlalchemy.ext.asyncio")
    if extension and any(map(extension.async_session, _sessions.get(lease, ()))):
        await sys.modules["sqlalchemy.util"].greenlet_spawn(join_open, lease)


def join_open(lease: "Lease") -> None:
    """A session that the work used may hold changes that it has not sent yet."""
    for session in list(_sessions.pop(lease, ())):
        for mapped in {type(one) for one in (*session.new, *session.dirty, *session.deleted)}:
            connection = session.connection(bind_arguments={"mapper": sys.modules[MODULE].inspect(mapped)})
            if not _is_autocommit(connection):
                _join(lease, connection).has_written = True


def _join(lease: "Lease", connection: Any) -> Transaction:
    return _managed.join(connection, lease, f"SQLAlchemy database {connection.engine.url.database}")


def _is_autocommit(connection: Any) -> bool:
    level = connection.get_execution_options().get("isolation_level", connection.default_isolation_level)
    return level == "AUTOCOMMIT" or _is_test_alone(connection) or _is_driver_on(connection)


def _is_test_alone(connection: Any) -> bool:
    return connection in _managed.test_connections and not connection.in_nested_transaction()


def _is_driver_on(connection: Any) -> bool:
    """With SQLite's driver in autocommit mode, SQLAlchemy's manual has an event send the BEGIN."""
    driver = _driver_of(connection)
    return _sql.is_autocommit(driver) and not getattr(driver, "in_transaction", False)


def _driver_of(connection: Any) -> Any:
    return connection.connection.dbapi_connection


def _note_session(session: Any, _: object) -> None:
    for lease in _managed.leases():
        _sessions.setdefault(lease, weakref.WeakSet()).add(session)


def _note_begin(connection: Any) -> None:
    for lease in _managed.leases():
        _has_queried.setdefault(lease, weakref.WeakKeyDictionary())[connection] = False


def _before_execute(connection: Any, _cursor: object, statement: str, *_: object) -> None:
    if not (leases := _managed.leases()):
        return
    is_write, is_autocommit = _managed.is_write(statement), _is_autocommit(connection)
    for lease in () if is_write and is_autocommit else leases:
        if lease._has_checks and (is_write or _managed.is_read(statement)):
            _before_query(lease, connection, is_write)
    enclose = _managed.in_autocommit if is_autocommit else _managed.in_transaction
    _statement_checks[connection] = held = contextlib.ExitStack()
    held.enter_context(enclose(statement, _driver_of(connection)))


def _before_query(lease: "Lease", connection: Any, is_write: bool) -> None:
    driver, progress = _driver_of(connection), _has_queried.setdefault(lease, weakref.WeakKeyDictionary())
    has_queried, progress[connection] = progress.get(connection), True
    if has_queried is None and connection.in_transaction():  # it began before the run
        lease._check_snapshot(driver)
    if is_write or (not has_queried and not _is_autocommit(connection) and lease._verifies_first(driver)):
        _join(lease, connection).before_write(driver)


def _note_error(context: Any) -> None:
    if context.connection is not None:
        _managed.note_error(context.connection, context.original_exception)
        _end_statement(context.connection)


def _end_statement(connection: Any) -> None:
    if _statement_checks and (held := _statement_checks.pop(connection, None)):
        held.close()


def _before_rollback_to(connection: Any, savepoint: str, _context: object) -> None:
    if _managed.is_aborted(connection):  # else "no such savepoint" would hide the cause. The commit is refused anyway
        connection.dialect.do_savepoint(connection, savepoint)


def _after_execute(connection: Any, _cursor: object, statement: str, *_: object) -> None:
    _end_statement(connection)
    if (leases := _managed.leases()) and _managed.is_write(statement) and not _is_autocommit(connection):
        for lease in leases:
            _join(lease, connection).has_written = True


def _commit(original: Callable[..., Any], transaction: Any) -> None:
    connection = transaction.connection
    if not transaction.is_active or connection.invalidated:  # SQLAlchemy refuses the call
        original(transaction)
        return
    for lease in _managed.leases():
        _join(lease, connection)
    driver = _driver_of(connection)
    _managed.commit(connection, driver, lambda: original(transaction), driver.rollback)


def _stands_for_root(savepoint: Any) -> bool:
    return savepoint.connection in _managed.test_connections and savepoint.is_active and not savepoint._previous_nested


def _release(original: Callable[..., Any], savepoint: Any) -> None:
    if not _stands_for_root(savepoint):
        original(savepoint)
        return
    connection = savepoint.connection
    undo = functools.partial(connection.dialect.do_rollback_to_savepoint, connection, savepoint._savepoint)
    _managed.commit(connection, _driver_of(connection), lambda: original(savepoint), undo)


def _rollback_nested(original: Callable[..., Any], savepoint: Any) -> None:
    is_root = _stands_for_root(savepoint)
    try:
        original(savepoint)
    finally:
        if is_root:
            _managed.rolled_back(savepoint.connection)


def _rollback(original: Callable[..., Any], transaction: Any) -> None:
    is_current = transaction.connection.get_transaction() is transaction
    try:
        original(transaction)
    finally:
        if is_current:
            _managed.rolled_back(transaction.connection)
