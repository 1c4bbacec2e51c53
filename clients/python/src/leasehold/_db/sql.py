"""Calls on the application's own connections: a driver's, Django's or SQLAlchemy's."""

import contextlib
import functools
import itertools
import re
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

from .. import _async
from .bridge import Bridge

Connection = Any

IDLE, OPEN, ABORTED = 0, 2, 3  # libpq's transaction statuses
POSTGRESQL, MYSQL = "PostgreSQL", "MySQL"
_BEGUN = 2  # psycopg2's status of a connection on which it has sent BEGIN
SIGNALLED = 1644  # MySQL's number for the errors that routines and triggers raise
_ROLLED_BACK = (1020, 1213)  # a snapshot conflict and a deadlock, after which InnoDB has ended the transaction

_READ_ONLY = (1290, 1792, 1836)  # MySQL's server, transaction and storage
_DIALECTS = {
    POSTGRESQL: {"psycopg", "psycopg2", "asyncpg", "pg8000", "leasehold"},
    MYSQL: {"pymysql", "MySQLdb", "mysql", "mariadb"},
}
_DESCRIBE_POSTGRESQL = """
    SELECT current_database() || ' ' || extract(epoch FROM pg_postmaster_start_time()) AS a,
           array_to_string(ARRAY(SELECT quote_ident(unnest(current_schemas(false)))), ',') AS b,
           pg_is_in_recovery() AS c,
           current_setting('transaction_isolation') IN ('read committed', 'read uncommitted') AS d,
           current_setting('transaction_read_only') = 'on' AS e, txid_current_if_assigned() IS NOT NULL AS f"""
_DESCRIBE_MYSQL = """
    SELECT @@hostname, @@port, @@server_id, DATABASE(),
           CAST(@@read_only AS CHAR) NOT IN ('0', 'OFF') OR CAST(@@innodb_read_only AS CHAR) NOT IN ('0', 'OFF')"""


class Description(NamedTuple):
    """A connection's database and transaction. What a server cannot tell has the value that causes more checks."""

    server: object = None
    """On PostgreSQL, with the database."""
    scope: str | None = None
    """Where an unqualified name is looked up: PostgreSQL's search path, or MySQL's current database."""
    is_replica: bool = False
    sees_commits: bool = False
    is_read_only: bool = False
    may_have_written: bool = True


@functools.cache
def _modules(driver: type) -> set[str]:
    return {part for base in driver.__mro__ for part in base.__module__.split(".")}


def is_from(driver: Any, module: str) -> bool:
    return module in _modules(driver.__class__)  # unlike type(), this sees through the proxies of tracing libraries


def dialect(driver: Any) -> str | None:
    return next((name for name, modules in _DIALECTS.items() if modules & _modules(driver.__class__)), None)


def is_sqlalchemy(connection: object) -> bool:
    """A Connection, Session or scoped_session."""
    return hasattr(connection, "begin_nested")


def sqlalchemy_connection(connection: Connection) -> Connection:
    connection = connection.connection() if callable(connection.connection) else connection
    if not connection.in_transaction():
        connection.begin()  # SQLAlchemy does not see the driver's cursor, and would otherwise skip the commit
    return connection


def refuse_async(connection: Connection) -> None:
    if _async.is_async(connection):
        name = type(connection).__name__
        raise TypeError(f"{name} is an asyncio connection: use aonce, agate, atransaction or aenqueue")


def driver_of(connection: Connection) -> Any:
    refuse_async(connection)
    if isinstance(connection, Bridge):
        return connection
    if is_sqlalchemy(connection):
        return sqlalchemy_connection(connection).connection.dbapi_connection
    with contextlib.closing(connection.cursor()) as cursor:
        return getattr(cursor, "connection", connection)


def rows(
    connection: Connection, query: str, parameters: Any = None, names: list[str] | None = None
) -> list[tuple[Any, ...]]:
    """Runs a statement whose placeholders are %s. `names` gets those of its columns."""
    if is_sqlalchemy(connection):
        connection = driver_of(connection)
    if parameters and (is_from(connection, "asyncpg") or (isinstance(connection, Bridge) and connection.is_asyncpg)):
        numbers = itertools.count(1)
        query = re.sub("%[s%]", lambda found: "%" if found[0] == "%%" else f"${next(numbers)}", query)
    if isinstance(connection, Bridge):
        return list(map(values_of, connection.rows(query, parameters or None, names)))
    with contextlib.closing(connection.cursor()) as cursor:
        cursor.execute(query, *[parameters] if parameters else [])
        found = list(map(values_of, cursor.fetchall())) if cursor.description else []
        if names is not None:
            names += [column[0] for column in cursor.description]
        while query.startswith("CALL") and cursor.nextset():  # an error may follow the procedure's result
            pass
    return found


def mark_of(driver: Any) -> str:
    return "?" if is_from(driver, "sqlite3") else "%s"


def texts(driver: Any, query: str, *values: object) -> list[list[Any]]:
    """Runs a statement on one of Leasehold's tables, also on SQLite."""
    return [list(map(text_of, row)) for row in rows(driver, query.replace("%s", mark_of(driver)), values)]


def named(driver: Any, query: str, *values: object) -> dict[str, Any]:
    """The same for one row, by the names of its columns."""
    names: list[str] = []
    (row,) = rows(driver, query.replace("%s", mark_of(driver)), values, names)
    return dict(zip(names, map(text_of, row), strict=True))


def change(driver: Any, statement: str, *values: object) -> int:
    """The same, and returns the number of changed rows."""
    with contextlib.closing(driver.cursor()) as cursor:
        cursor.execute(statement.replace("%s", mark_of(driver)), values)
        return int(cursor.rowcount)


def values_of(row: Any) -> tuple[Any, ...]:
    return tuple(row.values() if isinstance(row, dict) else row)


def text_of(value: Any) -> Any:
    """MySQL's drivers return the text of binary columns as bytes."""
    return value.decode() if isinstance(value, bytes | bytearray) else value


def select(connection: Connection, query: str, *parameters: object) -> tuple[Any, ...]:
    return rows(connection, query, parameters)[0]


def describe(driver: Any) -> Description:
    if dialect(driver) == POSTGRESQL:
        return Description(*select(driver, _DESCRIBE_POSTGRESQL))
    if dialect(driver) == MYSQL:
        *server, scope, is_replica = select(driver, _DESCRIBE_MYSQL)
        return Description(server, text_of(scope), bool(is_replica))
    return Description(object())


def status(driver: Any) -> int | None:
    """None if the driver does not tell."""
    inner = driver.connection if isinstance(driver, Bridge) else getattr(driver, "driver_connection", driver)
    if hasattr(inner, "is_in_transaction"):  # asyncpg
        return OPEN if inner.is_in_transaction() else IDLE
    if is_from(driver, "sqlite3"):
        return OPEN if driver.in_transaction else IDLE
    if is_from(driver, "pymysql"):
        return OPEN if driver.server_status & 1 else IDLE
    return getattr(getattr(driver, "info", None), "transaction_status", None)


def has_left_transaction(driver: Any) -> bool:
    """Whether a statement such as COMMIT has ended a transaction behind its owner's back, so that later ones commit."""
    if dialect(driver) == MYSQL:
        return is_autocommit(driver)
    has_begun = driver.status == _BEGUN if is_from(driver, "psycopg2") else getattr(driver, "_transaction", None)
    return bool(has_begun) and status(driver) == IDLE  # `_transaction` is that of SQLAlchemy's adapter for asyncpg


def quietly(call: Callable[[], object]) -> None:
    """For a rollback or the like, which a broken connection no longer needs."""
    with contextlib.suppress(Exception):
        call()


def is_aborted(driver: Any) -> bool:
    """Whether PostgreSQL would answer a commit with a rollback."""
    if dialect(driver) != POSTGRESQL:
        return False
    if getattr(driver, "info", None) is not None:
        return status(driver) == ABORTED
    try:
        rows(driver, "SELECT 1")
    except Exception as error:
        if sqlstate(error) == "25P02":
            return True
        raise
    return False


def is_autocommit(driver: Any) -> bool:
    if hasattr(driver, "get_autocommit"):
        return bool(driver.get_autocommit())
    is_legacy_sqlite = is_from(driver, "sqlite3") and getattr(driver, "autocommit", -1) == -1
    return driver.isolation_level is None if is_legacy_sqlite else getattr(driver, "autocommit", False) is True


def set_autocommit(driver: Any, is_on: bool) -> None:
    if callable(driver.autocommit):
        driver.autocommit(is_on)
    else:
        driver.autocommit = is_on


def require_transaction(driver: Any, rule: str = "the gate must share a transaction with the effect") -> None:
    if is_autocommit(driver) and status(driver) not in (OPEN, ABORTED):
        raise ValueError(f"{rule}, but autocommit is on")


def is_missing_routine(error: BaseException) -> bool:
    return sqlstate(error) in ("3F000", "42883") or number_of(error) == 1305


def is_refusal(error: BaseException) -> bool:
    """Whether the server refused a commit, for a constraint or a conflict. After other errors it may have happened."""
    return (sqlstate(error) or "").startswith(("23", "40001", "40P01", "LE"))


def has_rolled_back(error: BaseException) -> bool:
    """Whether MySQL ended the transaction with this error. Later statements would then commit without the earlier."""
    return number_of(error) in _ROLLED_BACK


def is_read_only(error: BaseException) -> bool:
    """Whether the server refused a write. After a failover, only a new connection may lead to the primary."""
    return sqlstate(error) == "25006" or number_of(error) in _READ_ONLY


def causes(error: BaseException) -> Iterator[BaseException]:
    """The error, and those that frameworks have wrapped in it."""
    seen: set[int] = set()
    cause: BaseException | None = error
    while cause is not None and id(cause) not in seen:
        seen.add(id(cause))
        yield cause
        cause = cause.__cause__


def number_of(error: BaseException) -> int | None:
    """MySQL's error number."""
    firsts = (one.args[0] for one in causes(error) if one.args and dialect(one) == MYSQL)
    return next((first for first in firsts if isinstance(first, int)), None)


def is_denied(error: BaseException) -> bool:
    return sqlstate(error) == "42501" or number_of(error) in (1044, 1142, 1143, 1370)


def message_of(error: BaseException) -> str:
    """The server's own text."""
    *_, first = causes(error)
    return str(first.args[1] if number_of(first) and len(first.args) > 1 else first)


def sqlstate(error: BaseException) -> str | None:
    codes = (getattr(cause, name, None) for cause in causes(error) for name in ("sqlstate", "pgcode"))
    code: str | None = next(filter(None, codes), None)
    if code is None and number_of(error) == SIGNALLED:  # mysqlclient drops the SQLSTATE
        message = message_of(error)
        if re.match(r"(stale|changed|expired|superseded|revoked|ended|lost|incomplete)\b(:|$| )", message):
            return "LE101"
        if " is in use by " in message:
            return "LE010"
    return code
