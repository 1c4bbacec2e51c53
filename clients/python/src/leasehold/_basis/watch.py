"""Watched queries: an order-independent digest of their rows, which is compared with the first."""

import contextlib
import hashlib
import importlib
import sys
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Any

from .._db import database as _database
from .._db import sql as _sql
from .._db.database import Database, Source
from .._link.link import clock

FETCH_ROWS = 1000
LAG_RETRY_S = 0.2
_GONE = (1054, 1146, 1356)  # MySQL's unknown column, missing table and broken view

# The server adds up the rows' SHA-256 in four parts, so no row is sent. A record's text tells NULL from empty.
_PARTS = (f"sum(('x' || substr(hash, {at}, 16))::bit(64)::bigint)::text AS s{at}" for at in range(1, 64, 16))
_BEFORE = f"""SELECT count(*), {", ".join(_PARTS)}
                FROM (SELECT encode(sha256(convert_to(ROW(watched.*)::text, 'UTF8')), 'hex') AS hash FROM (\n"""
_AFTER = "\n) watched OFFSET 0) hashes"


@dataclass(frozen=True)
class Watch:
    """A query whose result must not change during a run: SQL text, a Django QuerySet or a SQLAlchemy select().

    `database` is where the run reads it; the default is a QuerySet's own, or else the run's. If that is a replica,
    `primary` names its primary.
    """

    query: Any
    parameters: Any = None
    database: Source = None
    primary: Source = None


class Watcher:
    """One watched query of one attempt."""

    def __init__(self, watch: Any, default: Source, database_of: Callable[[Source], Database]) -> None:
        watch = watch if isinstance(watch, Watch) else Watch(watch)
        self._query, self._parameters = watch.query, watch.parameters
        source, primary = watch.database or default, watch.primary
        if hasattr(self._query, "query"):
            source = watch.database or self._query.db
            if not (watch.database or primary or self._query._db):  # the routers have chosen where it reads
                primary = sys.modules["django.db"].router.db_for_write(self._query.model)
        elif not isinstance(self._query, str) and not hasattr(self._query, "compile"):
            raise TypeError(f"cannot watch a {type(self._query).__name__}: pass SQL, a QuerySet, a select() or a Watch")
        if source is None:
            raise ValueError("a watched query needs a database: pass database= to the client, the run or the Watch")
        self._source, self._primary = database_of(source), database_of(primary or source)
        if self._primary.description.is_replica:
            raise ValueError("a watched query reads a replica, which may lag: pass Watch(query, primary=...)")
        self._identities = self._source.description.identity, self._primary.description.identity
        self._statement, self._parameters = self._compile(source)
        self.digest = b""

    def __str__(self) -> str:
        return " ".join((self._statement or "").split())[:200]

    def take(self, until: float) -> bool:
        """Takes the first digest. False if the replica still differs from the primary at `until`."""
        while True:
            self.digest = self._primary.call(self._committed)
            if self._source is self._primary or self._source.call(self._committed) == self.digest:
                return True
            if clock() >= until:
                return False
            time.sleep(LAG_RETRY_S)

    def is_unchanged(self) -> bool:
        return all(map(self._is_unchanged_at, dict.fromkeys([self._primary, self._source])))

    def is_unchanged_in(self, driver: Any, found: _sql.Description) -> bool:
        """As an open transaction sees it: with its own writes, and in a snapshot that may be older than the run."""
        return found.identity not in self._identities or self._matches(lambda: self._digest(driver))

    def allows_commit(self, driver: Any, found: _sql.Description) -> bool:
        is_enough = found.sees_commits and found.identity == self._identities[1]
        return self.is_unchanged_in(driver, found) and (is_enough or self._is_unchanged_at(self._primary))

    def _is_unchanged_at(self, database: Database) -> bool:
        return self._matches(lambda: database.call(self._committed))

    def _matches(self, digest: Callable[[], bytes]) -> bool:
        try:
            return digest() == self.digest
        except Exception as error:
            if _sql.sqlstate(error) in ("42P01", "42703", "42883") or _sql.number_of(error) in _GONE:
                return False  # a migration has removed what it read
            raise

    def _compile(self, source: Source) -> tuple[str | None, Any]:
        """None stands for a query that Django knows to be empty."""
        if isinstance(self._query, str):
            return self._query.rstrip("; \t\r\n"), self._parameters
        if hasattr(self._query, "raw_query"):
            return self._query.raw_query.rstrip("; \t\r\n"), self._query.params
        if hasattr(self._query, "query"):
            alias = source if isinstance(source, str) else self._query.db
            try:
                statement, parameters = self._query.query.chain().get_compiler(using=alias).as_sql()
            except sys.modules["django.core.exceptions"].EmptyResultSet:
                return None, None
            return (statement, parameters) if parameters else (statement.replace("%%", "%"), None)
        if not hasattr(source, "dialect"):
            raise TypeError("to watch a SQLAlchemy statement, the database must be an engine")
        statement = str(self._query.compile(dialect=source.dialect, compile_kwargs={"literal_binds": True}))
        return statement.replace("%%", "%") if source.dialect.paramstyle.endswith("format") else statement, None

    def _committed(self, driver: Any) -> bytes:
        _database.begin(driver)
        digest = self._digest(driver)
        _database.roll_back(driver)
        return digest

    def _digest(self, driver: Any) -> bytes:
        if self._statement is None:
            sums: object = None
        elif _sql.dialect(driver) == _sql.POSTGRESQL:
            sums = _sql.rows(driver, _BEFORE + self._statement + _AFTER, self._parameters)
        else:
            count = total = 0
            for row in _stream(driver, self._statement, self._parameters):
                count += 1
                total += int.from_bytes(hashlib.sha256(b"".join(map(_encode, row))).digest(), "big")
            sums = count, total % 2**256
        return hashlib.sha256(repr(sums).encode()).digest()


def _stream(driver: Any, statement: str, parameters: Any) -> Iterator[tuple[Any, ...]]:
    buffering = (name for name in ("pymysql", "MySQLdb") if _sql.is_from(driver, name))
    unbuffered = [importlib.import_module(f"{name}.cursors").SSCursor for name in buffering]
    with contextlib.closing(driver.cursor(*unbuffered[:1])) as cursor:
        cursor.execute(statement, *[parameters] if parameters else [])
        while part := cursor.fetchmany(FETCH_ROWS):
            yield from map(_sql.values_of, part)


def _encode(value: Any) -> bytes:
    if value is None:
        return b"-"
    if hasattr(value, "read"):  # a large object
        value = value.read()
    data = (
        bytes(value) if isinstance(value, bytes | bytearray | memoryview) else str(value).encode(errors="surrogatepass")
    )
    return b"%d:%b" % (len(data), data)
