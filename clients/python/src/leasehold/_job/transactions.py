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


class Open(NamedTuple):
    connection: Any
    """What the user's function gets: Django's, SQLAlchemy's or the driver's."""
    driver: Any
    handle: Any
    """What `managed` knows the transaction by."""


def stand_in(grant: Json) -> Attempt:
    """An attempt that never expires here: another process's, or none at all."""
    blank = fields(kind="", lease="", holder="", fence=0, claim_id="", token="")
    return Attempt(blank | grant, math.inf, Terms(1, 1, None))


def is_in_test(source: Source, driver: Any) -> bool:
    """Whether the job's transactions are savepoints in one that a test will roll back."""
    if not _backend.current.may_share_transaction:
        return False
    if isinstance(source, str):
        return len(sys.modules["django.db"].connections[source].atomic_blocks) > 1
    return block.is_in_test(driver) or _connection_of_test(source) is not None


def _connection_of_test(engine: Source) -> Any:
    return next((one for one in _backend.current.enclosed if getattr(one, "engine", None) is engine), None)


class Transactions:
    def __init__(self, source: Source) -> None:
        check_source(source)
        if hasattr(source, "sync_engine"):
            raise TypeError("a job's functions block, so its database must be an Engine, not an AsyncEngine")
        _frameworks.present()
        self.source = source
        self._own: Any = None

    @property
    def sees_writes(self) -> bool:
        """False for a bare driver, whose statements pass no hook."""
        return isinstance(self.source, str) or hasattr(self.source, "raw_connection")

    @property
    def is_sqlite(self) -> bool:
        with self.begin() as opened:
            return sql.is_from(opened.driver, "sqlite3")

    def close(self) -> None:
        if self._own is not None and not block.is_in_test(sql.driver_of(self._own)):
            self._own.close()

    def begin(self, attempt: Attempt | None = None) -> contextlib.AbstractContextManager[Open]:
        """The attempt checks the commit. Without one, nothing does."""
        if isinstance(self.source, str):
            return self._of_django(attempt)
        return self._of_sqlalchemy(attempt) if hasattr(self.source, "raw_connection") else self._of_driver(attempt)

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
    def _of_django(self, attempt: Attempt | None) -> Iterator[Open]:
        db = sys.modules["django.db"].connections[self.source]
        if _frameworks.is_in_transaction(db):
            raise ValueError("a job commits its own chunks, so call it outside atomic() and ATOMIC_REQUESTS")
        with _working(attempt), sys.modules["django.db.transaction"].atomic(using=self.source), db.wrap_database_errors:
            yield Open(db, sql.driver_of(db), db)
            if db.needs_rollback:
                raise NotCommitted("a transaction of the job was marked for rollback, or caught a database error")

    @contextlib.contextmanager
    def _of_sqlalchemy(self, attempt: Attempt | None) -> Iterator[Open]:
        of_test = _connection_of_test(self.source)
        with contextlib.nullcontext(of_test) if of_test else self.source.connect() as connection:
            if not of_test and sql.is_autocommit(connection.connection.dbapi_connection):
                is_sqlite = connection.dialect.name == "sqlite"
                connection.execution_options(isolation_level="SERIALIZABLE" if is_sqlite else "READ COMMITTED")
            with _working(attempt), connection.begin_nested() if of_test else connection.begin() as transaction:
                try:
                    yield Open(connection, sql.driver_of(connection), connection)
                except Exception as error:
                    _frameworks.leave_read_only(self.source, error)
                    raise
                if not transaction.is_active:
                    raise NotCommitted("a function of the job has ended its transaction, which only the job may do")

    @contextlib.contextmanager
    def _of_driver(self, attempt: Attempt | None) -> Iterator[Open]:
        self._own = self._own or self.source()
        driver = sql.driver_of(self._own)
        try:
            with _working(attempt), block.transaction(attempt or stand_in({}), driver):
                yield Open(self._own, driver, driver)
        except Exception as error:
            if sql.is_read_only(error):  # the function may have taken it from a pool
                own, self._own = self._own, None
                sql.quietly(driver.close)
                sql.quietly(own.close)
            raise


@contextlib.contextmanager
def _working(attempt: Attempt | None) -> Iterator[None]:
    with managed.including(attempt) if attempt else contextlib.nullcontext():
        yield
