"""Connections of the client's own to an application's database, which see only what is committed."""

import contextlib
import inspect
import sys
import threading
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple, TypeVar

from .. import _async
from .._errors import LeaseError
from . import sql as _sql
from .bridge import Bridge

T = TypeVar("T")

Source = Any
"""A Django alias, a SQLAlchemy engine, or a function that opens a connection."""

LOCK_S = 30  # how long a read waits for a table lock, which the run's own transaction may hold


class Session(NamedTuple):
    driver: Any
    close: Callable[[], object]
    epoch: int = 0  # of its Database when it was opened


def check_source(source: Source) -> None:
    if isinstance(source, str):
        django = sys.modules.get("django.db")
        if not django or source not in django.connections:  # the text may be a URL with a password
            raise ValueError(
                "a database given as text must be an alias in Django's DATABASES; for a URL, pass a lambda"
            )
    elif not _is_engine(source) and (not callable(source) or hasattr(source, "cursor") or hasattr(source, "kw")):
        raise TypeError(
            "a database is a Django alias, a SQLAlchemy engine or a function that opens a connection, "
            f"not {type(source).__name__}"
        )


def _is_engine(source: Source) -> bool:
    return hasattr(source, "raw_connection")


def _open_django(alias: str) -> Session:
    db = sys.modules["django.db"].connections.create_connection(alias)
    db.inc_thread_sharing()
    db.ensure_connection()
    return Session(db.connection if db.vendor in ("postgresql", "mysql") else db, db.close)


def _open_sqlalchemy(engine: Any) -> Session:
    """Leaves the engine's pool alone: the work may need all of it, and must not inherit autocommit."""

    def connect() -> Any:
        pooled = engine.pool.recreate().connect()
        driver = pooled.driver_connection
        pooled.detach()
        return driver

    if not hasattr(engine, "sync_engine"):
        return Session(driver := connect(), driver.close)
    if engine.dialect.name != "postgresql":
        raise TypeError("an AsyncEngine must use asyncpg or psycopg; for another database, pass a blocking engine")
    return _bridged(lambda: sys.modules["sqlalchemy.util"].greenlet_spawn(connect))


def _open_own(factory: Callable[[], Any]) -> Session:
    connection = factory()
    if inspect.isawaitable(connection):
        return _bridged(lambda: connection)
    return Session(_sql.driver_of(connection), connection.close)


def _bridged(connect: Callable[[], Any]) -> Session:
    loop = _async.own_loop()
    return Session(bridge := Bridge(_async.on_loop(loop, connect), loop), bridge.close)


def _open(source: Source) -> Session:
    opener = _open_django if isinstance(source, str) else _open_sqlalchemy if _is_engine(source) else _open_own
    driver, close, _ = opener(source)
    with contextlib.ExitStack() as closing:
        closing.callback(close)
        if _sql.dialect(driver) and not _sql.is_autocommit(driver):
            driver.commit()
            _sql.set_autocommit(driver, True)
            closing.callback(_sql.set_autocommit, driver, False)  # it may return to a pool
        if _sql.dialect(driver) == _sql.MYSQL:
            _sql.rows(driver, f"SET SESSION lock_wait_timeout = {LOCK_S}")
        return Session(driver, closing.pop_all().close)


def _discard(session: Session) -> None:
    with contextlib.suppress(Exception):  # it may be broken
        session.close()


def begin(driver: Any) -> None:
    """Begins a transaction that reads what is committed, whatever the session's default."""
    if _sql.dialect(driver) == _sql.POSTGRESQL:
        _sql.rows(driver, "BEGIN ISOLATION LEVEL READ COMMITTED")
        _sql.rows(driver, f"SET LOCAL lock_timeout = '{LOCK_S}s'")
    elif _sql.dialect(driver) == _sql.MYSQL:
        _sql.rows(driver, "SET TRANSACTION ISOLATION LEVEL READ COMMITTED")
        _sql.rows(driver, "START TRANSACTION")


def roll_back(driver: Any) -> None:
    if _sql.dialect(driver):
        _sql.rows(driver, "ROLLBACK")
    else:
        driver.rollback()


class Database:
    """Thread-safe. It opens a connection for each concurrent use, and keeps them until `close`."""

    def __init__(self, source: Source) -> None:
        check_source(source)
        self._source = source
        self._description: _sql.Description | None = None
        self._lock = threading.Lock()
        self._idle: list[Session] = []
        self._epoch = 0
        self._is_closed = False

    @property
    def description(self) -> _sql.Description:
        self._description = self._description or self.call(_sql.describe)
        return self._description

    def call(self, work: Callable[[Any], T]) -> T:
        """`work` gets a driver's connection in autocommit mode. It is repeated if a kept connection fails."""
        session, result = _async.blocking(lambda: self._borrow(work))
        self._give_back(session)
        return result

    @contextlib.contextmanager
    def holding(self, work: Callable[[Any], object]) -> Iterator[None]:
        """Runs `work` in a transaction, and keeps its locks until the block ends."""

        def take(driver: Any) -> None:
            begin(driver)
            work(driver)

        def release() -> None:
            try:
                roll_back(session.driver)
            except Exception:  # a broken connection has rolled back
                _discard(session)
            else:
                self._give_back(session)

        session, _ = _async.blocking(lambda: self._borrow(take))
        try:
            yield
        finally:
            _async.blocking(release)

    def reconnect(self) -> None:
        """Later calls use new connections. After a failover, the present ones may lead to the former primary."""
        with self._lock:
            idle, self._idle = self._idle, []
            self._epoch += 1
        for session in idle:
            _discard(session)

    def close(self) -> None:
        """Later calls still work, each on a connection of its own."""
        with self._lock:
            self._is_closed = True
        self.reconnect()

    def _borrow(self, work: Callable[[Any], T]) -> tuple[Session, T]:
        while True:
            with self._lock:
                kept, epoch = self._idle.pop() if self._idle else None, self._epoch
            session = kept or _open(self._source)._replace(epoch=epoch)
            try:
                return session, work(session.driver)
            except BaseException as error:
                _discard(session)
                if not kept or isinstance(error, LeaseError) or not isinstance(error, Exception):
                    raise

    def _give_back(self, session: Session) -> None:
        with self._lock:
            if not self._is_closed and session.epoch == self._epoch:
                return self._idle.append(session)
        _discard(session)
