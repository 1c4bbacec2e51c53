"""SQLAlchemy's transactions. It has no event after a commit, so the methods of its transaction class are wrapped.

Every read begins a transaction that is usually rolled back, so only one that writes or passes the gate is joined.
"""

import contextlib
import functools
import importlib
import sys
import weakref
from collections.abc import Callable
from typing import Any

from .. import _backend
from .._attempt import managed
from .._attempt.attempt import Attempt
from .._attempt.checks import Route, chunk_scope
from .._attempt.ledger import Event
from .._db import sql, statements
from . import hooks

MODULE = "sqlalchemy"

_sessions: weakref.WeakKeyDictionary[Attempt, weakref.WeakSet[Any]] = weakref.WeakKeyDictionary()
_executing: weakref.WeakKeyDictionary[Any, contextlib.ExitStack] = weakref.WeakKeyDictionary()
# For each connection, the attempts that have met its transaction, and whether that is older than they are.
_met: weakref.WeakKeyDictionary[Any, dict[Attempt, bool]] = weakref.WeakKeyDictionary()


def install() -> None:
    engine, event, orm = (importlib.import_module(f"sqlalchemy.{name}") for name in ("engine", "event", "orm"))
    pooled = importlib.import_module("sqlalchemy.pool.base")._ConnectionFairy
    pooled.commit = _commit_pooled
    hooks.wrap(pooled, cursor=_cursor)
    hooks.wrap(engine.RootTransaction, commit=_commit, rollback=_rollback, close=_rollback)
    hooks.wrap(engine.NestedTransaction, commit=_release, rollback=_rollback_nested, close=_rollback_nested)
    event.listen(engine.Engine, "begin", _note_begin)
    event.listen(engine.Engine, "rollback_savepoint", _before_rollback_to)
    event.listen(engine.Engine, "handle_error", _note_error)
    event.listen(engine.Engine, "before_cursor_execute", _before_execute)
    event.listen(engine.Engine, "after_cursor_execute", _after_execute)
    event.listen(orm.Session, "after_attach", _note_session)
    event.listen(orm.Session, "after_transaction_create", _note_session)
    event.listen(orm.Session, "do_orm_execute", lambda state: _note_session(state.session, None))


def is_connection(connection: object) -> bool:
    return sql.is_sqlalchemy(connection)


def route_of(connection: Any) -> Route | None:
    """None in a test's own transaction."""
    connection = sql.sqlalchemy_connection(connection)
    return None if _is_test_alone(connection) else _route(connection)


async def join_async_sessions(attempt: Attempt) -> None:
    """`join_open` must run on the loop if it may have to connect an AsyncSession."""
    extension = sys.modules.get("sqlalchemy.ext.asyncio")
    if extension and any(map(extension.async_session, _sessions.get(attempt, ()))):
        await sys.modules["sqlalchemy.util"].greenlet_spawn(join_open, attempt)


def join_open(attempt: Attempt) -> None:
    """A session that the work used may hold changes that it has not sent yet."""
    for session in list(_sessions.pop(attempt, ())):
        for mapped in {type(one) for one in (*session.new, *session.dirty, *session.deleted)}:
            connection = session.connection(bind_arguments={"mapper": sys.modules[MODULE].inspect(mapped)})
            if not _is_autocommit(connection):
                managed.join(_route(connection), attempt).events.add(Event.WROTE)


def leave_read_only(engine: Any, error: BaseException) -> None:
    """The pool then replaces each connection that it has now, before it lends it again."""
    if sql.is_read_only(error):
        engine.pool._invalidate(None, _checkin=False)


def _route(connection: Any) -> Route:
    home = connection.engine.url.database
    return Route(connection, connection.connection.dbapi_connection, f"SQLAlchemy database {home}", home)


def _is_autocommit(connection: Any) -> bool:
    level = connection.get_execution_options().get("isolation_level", connection.default_isolation_level)
    return level == "AUTOCOMMIT" or _is_test_alone(connection) or _is_driver_on(connection.connection.dbapi_connection)


def _is_test_alone(connection: Any) -> bool:
    return connection in _backend.current.enclosed and not connection.in_nested_transaction()


def _is_driver_on(driver: Any) -> bool:
    """With SQLite's driver in autocommit mode, SQLAlchemy's manual has an event send the BEGIN."""
    return sql.is_autocommit(driver) and not getattr(driver, "in_transaction", False)


def _note_session(session: Any, _: object) -> None:
    for attempt in managed.current():
        _sessions.setdefault(attempt, weakref.WeakSet()).add(session)
    if scope := chunk_scope.get():
        scope.others[session] = lambda: session.new or session.deleted or any(map(session.is_modified, session.dirty))


def _note_begin(connection: Any) -> None:
    if (attempts := managed.current()) or connection in _met:
        _met[connection] = dict.fromkeys(attempts, False)


def _before_execute(connection: Any, _cursor: object, text: str, _values: object, context: Any, _many: bool) -> None:
    if not (managed.current() or managed.joined(connection)):
        return
    route, is_autocommit = _route(connection), _is_autocommit(connection)
    statement, met = statements.of(text, route.driver), _met.setdefault(connection, {})
    schemas = (context.execution_options.get("schema_translate_map") or {}).values() if context else ()
    for attempt in managed.current() if statement.is_query else ():
        if attempt not in met and connection.in_transaction() and not is_autocommit:
            met[attempt] = True
            with attempt.refusing():
                attempt.basis.check_snapshot(route)
        if schemas and attempt.basis.has_content:
            names = statements.names(text, sql.dialect(route.driver))
            with attempt.refusing():
                attempt.basis.check_names(route, {name for name in names if name[0] and name[0] in schemas})
    _executing[connection] = held = contextlib.ExitStack()
    held.enter_context(managed.executing(route, statement, is_autocommit))


def _after_execute(connection: Any, _cursor: object, text: str, values: object, *_: object) -> None:
    if _executing and (held := _executing.pop(connection, None)):
        try:
            held.close()
        except connection.dialect.loaded_dbapi.Error as error:  # as if the statement itself had raised it
            base = connection.dialect.loaded_dbapi.Error
            raise sys.modules[MODULE].exc.DBAPIError.instance(text, values, error, base) from error
        for attempt, transaction in managed.joined(connection).items():
            transaction.is_older = _met.get(connection, {}).get(attempt, False)


def _note_error(context: Any) -> None:
    if context.connection is not None:
        if managed.current():
            leave_read_only(context.engine, context.original_exception)
        managed.note_error(context.connection, context.original_exception)
        _fail_statement(context.connection, context.original_exception)


def _fail_statement(connection: Any, error: BaseException) -> None:
    if _executing and (held := _executing.pop(connection, None)):
        held.__exit__(type(error), error, error.__traceback__)


def _before_rollback_to(connection: Any, savepoint: str, _context: object) -> None:
    if managed.is_aborted(connection):  # else "no such savepoint" would hide the cause. The commit is refused anyway
        connection.dialect.do_savepoint(connection, savepoint)


def _cursor(original: Callable[..., Any], pooled: Any, *more: Any, **options: Any) -> Any:
    """SQLAlchemy has no COPY, so applications take the driver's cursor for it."""
    cursor = original(pooled, *more, **options)
    if managed.current() and sql.is_from(cursor, "psycopg2") and not more and "name" not in options:
        cursor.close()  # the class of its cursors cannot be changed
        return original(pooled, **options | {"cursor_factory": _copying(cursor.__class__)})
    if managed.current() and sql.is_from(cursor, "psycopg") and not sql.is_from(cursor, "sqlalchemy"):
        cursor.__class__ = _copying(cursor.__class__)
    return cursor


@functools.cache
def _copying(base: Any) -> type:
    def method(cursor: Any, name: str, *more: Any, **options: Any) -> Any:
        def enclose(text: object) -> contextlib.AbstractContextManager[None]:
            if not sql.is_autocommit(driver := cursor.connection):  # its commit is checked
                return contextlib.nullcontext()
            return managed.executing(_raw_route(driver), statements.of(text, driver), True)

        return hooks.enclosed(name, functools.partial(getattr(base, name), cursor), enclose)(*more, **options)

    methods = {name: functools.partialmethod(method, name) for name in hooks.COPIES if hasattr(base, name)}
    return type(base.__name__, (base,), {"__slots__": (), **methods})


def _raw_route(driver: Any) -> Route:
    return Route(driver, driver, "a raw connection of SQLAlchemy")


def _commit_pooled(pooled: Any) -> None:
    """That of `engine.raw_connection()`. SQLAlchemy's own transactions also end here, after their checks."""
    driver = pooled.dbapi_connection
    is_checked = "_leasehold_checked" in vars(pooled) or not managed.current()
    with contextlib.nullcontext() if is_checked else managed.committing(_raw_route(driver), driver.rollback):
        driver.commit()


def _commit(original: Callable[..., Any], transaction: Any) -> None:
    connection = transaction.connection
    if not transaction.is_active or connection.invalidated:  # SQLAlchemy refuses the call
        original(transaction)
        return
    route, marks = _route(connection), vars(connection.connection)
    with managed.committing(route, route.driver.rollback), contextlib.ExitStack() as unmarking:
        marks["_leasehold_checked"] = True
        unmarking.callback(marks.pop, "_leasehold_checked", None)
        original(transaction)


def _stands_for_root(savepoint: Any) -> bool:
    return savepoint.connection in _backend.current.enclosed and savepoint.is_active and not savepoint._previous_nested


def _release(original: Callable[..., Any], savepoint: Any) -> None:
    connection = savepoint.connection
    if not _stands_for_root(savepoint):
        original(savepoint)
        return
    undo = functools.partial(connection.dialect.do_rollback_to_savepoint, connection, savepoint._savepoint)
    with managed.committing(_route(connection), undo):
        original(savepoint)


def _rollback_nested(original: Callable[..., Any], savepoint: Any) -> None:
    is_root = _stands_for_root(savepoint)
    try:
        original(savepoint)
    finally:
        if is_root:
            managed.rolled_back(savepoint.connection)


def _rollback(original: Callable[..., Any], transaction: Any) -> None:
    _fail_statement(transaction.connection, GeneratorExit())  # no event follows if another listener has raised
    is_current = transaction.connection.get_transaction() is transaction
    try:
        original(transaction)
    finally:
        if is_current:
            managed.rolled_back(transaction.connection)
