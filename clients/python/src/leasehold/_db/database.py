"""Connections of the client's own to an application's database, which see only what is committed."""

import contextlib
import functools
import inspect
import sys
import threading
import time
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

from .. import _async
from .._errors import LeaseError
from . import sql
from .bridge import Bridge

Source = Any
"""A `DatabaseSource` inside the client, where `check_source` and duck typing tell its forms apart."""

LOCK_S = 30  # how long a read waits for a table lock, which the run's own transaction may hold
RETRY_S = 0.2
_VENDORS = ("postgresql", "mysql")


class Session(NamedTuple):
    driver: Any
    close: Callable[[], object]
    is_bare: bool = True  # false behind a proxy, which a pool may close in one case and keep in the next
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
    """Leaves Django's pool alone, because the work may need all of it."""
    db = sys.modules["django.db"].connections.create_connection(alias)
    options = {name: value for name, value in db.settings_dict["OPTIONS"].items() if name != "pool"}
    db.settings_dict = db.settings_dict | {"OPTIONS": options}
    db.is_of_leasehold = True  # so what it sends while it connects is not taken for the work's
    db.inc_thread_sharing()
    db.ensure_connection()
    return Session(db.connection if db.vendor in _VENDORS else db, db.close)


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
    driver = sql.driver_of(connection)
    if is_detached := bool(sql.dialect(driver)) and hasattr(connection, "detach"):
        connection.detach()  # its pool opens another for the work
    return Session(driver, connection.close, is_detached or driver is connection)


def _bridged(connect: Callable[[], Any]) -> Session:
    loop = _async.own_loop()
    return Session(bridge := Bridge(_async.on_loop(loop, connect), loop), bridge.close)


def _open(source: Source) -> Session:
    """Its `close` restores the connection first, because that may return to a pool."""
    opener = _open_django if isinstance(source, str) else _open_sqlalchemy if _is_engine(source) else _open_own
    driver, close, is_bare, _ = opener(source)
    with contextlib.ExitStack() as closing:
        closing.callback(close)
        if sql.dialect(driver) and not sql.is_autocommit(driver):
            driver.commit()
            sql.set_autocommit(driver, True)
            closing.callback(sql.set_autocommit, driver, False)
        if sql.dialect(driver) == sql.MYSQL:
            (seconds,) = sql.select(driver, "SELECT @@SESSION.lock_wait_timeout")
            sql.rows(driver, f"SET SESSION lock_wait_timeout = {LOCK_S}")
            closing.callback(sql.rows, driver, f"SET SESSION lock_wait_timeout = {int(seconds)}")
        return Session(driver, closing.pop_all().close, is_bare)


def _is_closed(driver: Any) -> bool:
    return bool(getattr(driver, "closed", False) or not getattr(driver, "open", True))


def begin(driver: Any, level: str = "READ COMMITTED") -> None:
    """Begins a transaction that reads what is committed, whatever the session's default."""
    if sql.dialect(driver) == sql.POSTGRESQL:
        sql.rows(driver, f"BEGIN ISOLATION LEVEL {level}")
        sql.rows(driver, f"SET LOCAL lock_timeout = '{LOCK_S}s'")
    elif sql.dialect(driver) == sql.MYSQL:
        sql.rows(driver, f"SET TRANSACTION ISOLATION LEVEL {level}")
        sql.rows(driver, "START TRANSACTION")


@contextlib.contextmanager
def impatient(driver: Any, seconds: int) -> Iterator[None]:
    """Shortens the wait for a table's lock, in a transaction of the client's own. An error closes its connection."""
    statements = {sql.POSTGRESQL: "SET LOCAL lock_timeout = '{}s'", sql.MYSQL: "SET SESSION lock_wait_timeout = {}"}
    if statement := statements.get(sql.dialect(driver) or ""):
        sql.rows(driver, statement.format(seconds))
    yield
    if statement:
        sql.rows(driver, statement.format(LOCK_S))


def roll_back(driver: Any) -> None:
    if sql.dialect(driver):
        sql.rows(driver, "ROLLBACK")
    else:
        driver.rollback()


class Database:
    """Thread-safe. It opens a connection for each concurrent use, and keeps them until `close`.

    A function may draw on the pool that the work needs. Its connections are kept only once one was seen to close.
    """

    def __init__(self, source: Source) -> None:
        check_source(source)
        self.home: str | None = source.url.database if _is_engine(source) else None
        """The database that the source's settings name."""
        if isinstance(source, str):
            self.home = sys.modules["django.db"].connections.settings[source]["NAME"] or None
        self._source = source
        self._description: sql.Description | None = None
        self._lock = threading.Lock()
        self._idle: list[Session] = []
        self._epoch = 0
        self._may_keep = isinstance(source, str) or _is_engine(source)
        self._is_closed = False

    @property
    def description(self) -> sql.Description:
        self._description = self._description or self.call(sql.describe)
        return self._description

    def scope_of_work(self) -> str | None:
        """That of the connection which Django gives this thread. Other sources cannot name the work's connection."""
        db = sys.modules["django.db"].connections[self._source] if isinstance(self._source, str) else None
        if db is None or db.needs_rollback or db.vendor not in _VENDORS:
            return self.description.scope
        with contextlib.ExitStack() as restoring:
            if db.connection is None:
                restoring.callback(db.close)
            with db.cursor():  # django-tenants sets the search path here
                return sql.describe(db.connection).scope

    def call[T](self, work: Callable[[Any], T], patience: float = 0) -> T:
        """`work` gets a driver's connection in autocommit mode. It is repeated if a kept connection fails.

        While no connection is available, the call is repeated for `patience` seconds.
        """
        session, result = _async.blocking(lambda: self._borrow(work, time.monotonic() + patience))
        self._give_back(session)
        return result

    def read[T](
        self, scope: str | None, read: Callable[[Any], T], patience: float = 0, level: str = "READ COMMITTED"
    ) -> T:
        """Like `call`, in a transaction where names mean what they do in that `scope_of_work`."""
        is_moved = scope != self.description.scope

        def work(driver: Any) -> T:
            begin(driver, level)
            if is_moved and sql.dialect(driver) == sql.POSTGRESQL:
                sql.select(driver, "SELECT set_config('search_path', %s, true)", scope)
            elif is_moved and scope:  # only Django's connections get here, and they return to no pool
                sql.rows(driver, "USE `{}`".format(scope.replace("`", "``")))
            result = read(driver)
            roll_back(driver)
            return result

        return self.call(work, patience)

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
                sql.quietly(session.close)
            else:
                self._give_back(session)

        session, _ = _async.blocking(lambda: self._borrow(take, 0))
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
            sql.quietly(session.close)

    def close(self) -> None:
        """Later calls still work, each on a connection of its own."""
        with self._lock:
            self._is_closed = True
        self.reconnect()

    def _borrow[T](self, work: Callable[[Any], T], until: float) -> tuple[Session, T]:
        while True:
            with self._lock:
                session = kept = self._idle.pop() if self._idle else None
                epoch = self._epoch
            try:
                session = kept or _open(self._source)._replace(epoch=epoch)
                return session, work(session.driver)
            except BaseException as error:
                if session:
                    sql.quietly(functools.partial(roll_back, session.driver))
                    sql.quietly(session.close)
                is_unavailable = not session or (sql.sqlstate(error) or "").startswith("08")
                is_repeated = kept or (is_unavailable and time.monotonic() < until)
                if not is_repeated or isinstance(error, LeaseError) or not isinstance(error, Exception):
                    raise
            time.sleep(0 if kept else RETRY_S)

    def _give_back(self, session: Session) -> None:
        with self._lock:
            if self._may_keep and not self._is_closed and session.epoch == self._epoch:
                return self._idle.append(session)
        sql.quietly(session.close)
        self._may_keep = self._may_keep or (session.is_bare and _is_closed(session.driver))
