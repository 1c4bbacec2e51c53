"""A job's transactions, in the framework that its database belongs to. One object serves one thread."""

import contextlib
import math
import sys
from collections.abc import Iterator
from typing import Any, NamedTuple

from .. import _backend, _frameworks
from .._attempt import block, managed
from .._attempt.attempt import Attempt, Terms
from .._db import sql
from .._db.database import Source, check_source
from .._errors import NotCommitted
from .._wire import Json, fields


class OpenTransaction(NamedTuple):
    connection: Any
    """The connection that the user's function gets: Django's, SQLAlchemy's or the driver's."""
    driver: Any
    """The driver's own connection. Its statements pass no hook of a framework."""
    handle: Any
    """The object by which the module `managed` knows the transaction."""


def stand_in(grant: Json) -> Attempt:
    """Returns an attempt that never expires. It stands for one in another process, or for none if `grant` is empty."""
    blank = fields(kind="", lease="", holder="", fence=0, claim_id="", token="")
    return Attempt(blank | grant, math.inf, Terms(ttl=1, timeout=1, on_lost=None))


def is_in_test(source: Source, driver: Any) -> bool:
    """Whether the job's transactions are savepoints in one that a test will roll back."""
    if not _backend.current.may_share_transaction:
        return False
    if isinstance(source, str):
        return len(sys.modules["django.db"].connections[source].atomic_blocks) > 1
    return block.is_in_test(driver) or _connection_of_test(source) is not None


def _connection_of_test(engine: Source) -> Any:
    for connection in _backend.current.enclosed:
        if getattr(connection, "engine", None) is engine:
            return connection
    return None


class Transactions:
    def __init__(self, source: Source) -> None:
        check_source(source)
        if hasattr(source, "sync_engine"):
            raise TypeError("a job's functions block, so its database must be an Engine, not an AsyncEngine")
        _frameworks.present()
        self.source = source
        self._own: Any = None
        """The connection that this object has opened, if its source is a function."""
        self._own_driver: Any = None
        """It is kept, because a connection that was lost no longer tells its driver."""

    @property
    def sees_writes(self) -> bool:
        """Whether the client sees the user's statements. Those on a bare driver pass no hook."""
        return isinstance(self.source, str) or hasattr(self.source, "raw_connection")

    @property
    def is_sqlite(self) -> bool:
        with self.begin() as opened:
            return sql.is_from(opened.driver, "sqlite3")

    def close(self) -> None:
        if self._own is not None and not block.is_in_test(self._own_driver):
            sql.quietly(self._own.close)

    def begin(self, attempt: Attempt | None = None) -> contextlib.AbstractContextManager[OpenTransaction]:
        """Begins a transaction. If an attempt is given, the commit needs its lease and an unchanged basis."""
        if isinstance(self.source, str):
            return self._of_django(attempt)
        if hasattr(self.source, "raw_connection"):
            return self._of_sqlalchemy(attempt)
        return self._of_driver(attempt)

    @contextlib.contextmanager
    def on_driver(self) -> Iterator[Any]:
        """Begins a transaction for the client's own statements, and yields its driver. No lease is checked."""
        with self.begin() as opened:
            yield opened.driver

    @contextlib.contextmanager
    def reading(self) -> Iterator[Any]:
        """Yields a driver. Unlike `begin`, it may be nested in a Django transaction."""
        if not isinstance(self.source, str):
            with self.begin() as opened:
                yield opened.driver
            return
        db = sys.modules["django.db"].connections[self.source]
        with sys.modules["django.db.transaction"].atomic(using=self.source), db.wrap_database_errors:
            yield sql.driver_of(db)

    @contextlib.contextmanager
    def _of_django(self, attempt: Attempt | None) -> Iterator[OpenTransaction]:
        db = sys.modules["django.db"].connections[self.source]
        if _frameworks.is_in_transaction(db):
            raise ValueError("a job commits its own chunks, so call it outside atomic() and ATOMIC_REQUESTS")
        with _working(attempt), sys.modules["django.db.transaction"].atomic(using=self.source), db.wrap_database_errors:
            yield OpenTransaction(db, sql.driver_of(db), db)
            if db.needs_rollback:
                raise NotCommitted("a transaction of the job was marked for rollback, or caught a database error")

    @contextlib.contextmanager
    def _of_sqlalchemy(self, attempt: Attempt | None) -> Iterator[OpenTransaction]:
        of_test = _connection_of_test(self.source)
        with contextlib.nullcontext(of_test) if of_test else self.source.connect() as connection:
            if not of_test and sql.is_autocommit(connection.connection.dbapi_connection):
                is_sqlite = connection.dialect.name == "sqlite"
                connection.execution_options(isolation_level="SERIALIZABLE" if is_sqlite else "READ COMMITTED")
            begin = connection.begin_nested if of_test else connection.begin
            with _working(attempt), begin() as transaction:
                try:
                    yield OpenTransaction(connection, sql.driver_of(connection), connection)
                except Exception as error:
                    _frameworks.leave_read_only(self.source, error)
                    raise
                if not transaction.is_active:
                    raise NotCommitted("a function of the job has ended its transaction, which only the job may do")

    @contextlib.contextmanager
    def _of_driver(self, attempt: Attempt | None) -> Iterator[OpenTransaction]:
        self._own = self._own or self.source()
        self._own_driver = driver = sql.driver_of(self._own)
        try:
            with _working(attempt), block.transaction(attempt or stand_in({}), driver):
                yield OpenTransaction(self._own, driver, driver)
        except Exception as error:
            if sql.is_read_only(error):
                # The server is no longer the primary. Closing the driver keeps a pool from reusing the connection.
                own, self._own = self._own, None
                sql.quietly(driver.close)
                sql.quietly(own.close)
            raise


@contextlib.contextmanager
def _working(attempt: Attempt | None) -> Iterator[None]:
    with managed.including(attempt) if attempt else contextlib.nullcontext():
        yield
