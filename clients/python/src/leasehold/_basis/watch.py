"""Watched queries: an order-independent digest of their rows, which is compared with the first."""

import copy
import hashlib
import re
import sys
import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from functools import partial
from typing import Any

from .. import _messages as messages
from .._attempt.checks import Route
from .._db import sql, statements
from .._db.database import Database, Source, impatient
from .._db.sources import sources_of
from .._errors import LeaseError, NotCommitted
from .._link.link import clock
from .._types import DatabaseSource, Query
from . import columns, digest, fast_digest
from .selects import as_literal, bind_times, has_time

LAG_RETRY_S = 0.2
DEADLOCK_S = 1
_GONE = (1054, 1146, 1356)  # MySQL's unknown column, missing table and broken view
_NAME = re.compile("[\x01-\uffff]{1,64}")  # MySQL refuses to compare a table's name with any other text
_TABLES = {
    sql.POSTGRESQL: """SELECT relname::text AS name, nspname::text AS schema
                         FROM pg_class JOIN pg_namespace n ON n.oid = relnamespace
                        WHERE relname = ANY (ARRAY[{}]::text[]::name[])
                          AND pg_table_is_visible(pg_class.oid)""",
    sql.MYSQL: """SELECT table_name, table_schema FROM information_schema.tables
                   WHERE table_name IN ({}) AND table_schema = DATABASE()""",
}


@dataclass(frozen=True)
class Watch:
    """A query whose result must not change during a run: SQL text, a Django QuerySet or a SQLAlchemy select().

    `database` is where the run reads it; the default is a QuerySet's own, or else the run's. If that is a replica,
    `primary` names its primary.
    """

    query: Query
    parameters: Any = None
    database: DatabaseSource = None
    primary: DatabaseSource = None


type Watches = Query | Watch | Sequence[Query | Watch] | None


def spell(query: Any, parameters: Any, source: Source) -> tuple[str | None, Any]:
    """None stands for a query that Django knows to be empty."""
    if isinstance(query, str):
        return query, parameters
    if hasattr(query, "raw_query"):
        return query.raw_query, query.params
    if hasattr(query, "query"):
        alias = source if isinstance(source, str) else query.db
        try:
            statement, parameters = query.query.chain().get_compiler(using=alias).as_sql()
        except sys.modules["django.core.exceptions"].EmptyResultSet:
            return None, None
        return (statement, parameters) if parameters else (statement.replace("%%", "%"), None)
    if not hasattr(source, "dialect"):
        raise TypeError("to watch a SQLAlchemy statement, the database must be an engine")
    return as_literal(query, source), None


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
        self._is_of_django = hasattr(self._query, "query")
        self._spelled = spell(self._query, self._parameters, source)
        is_select = not (self._is_of_django or isinstance(self._query, str))
        self._statement, self._parameters = (is_select and bind_times(self._query, source)) or self._spelled
        self._scopes: dict[Database, str | None] = {}
        self.names: set[tuple[str | None, str]] = set()
        self._tables: dict[str, str] = {}  # the schema of each table that the query does not qualify
        self._is_fast = False
        self.text = ""
        self.columns: list[str] = []
        """The names of the result's columns, as `take` or `read_now` has found them."""
        self.first_digest_s = 0.0

    def __str__(self) -> str:
        text = " ".join((self._spelled[0] or "").split())
        return text if len(text) <= 200 else f"{text[:197]}..."

    @property
    def sources(self) -> set[str]:
        return sources_of(self._statement or "")

    @property
    def key(self) -> str:
        """The same for the same statement and parameters."""
        return hashlib.sha256(f"{self._statement}\n{self._parameters!r}".encode()).hexdigest()

    @property
    def is_unfiltered(self) -> bool:
        return self._statement is not None and not self._parameters and not re.search(r"(?i)\bwhere\b", self._statement)

    def prefer_fast_form(self) -> None:
        """Makes the following digests fast, if each of the query's servers has that form."""
        self._is_fast = all(database.call(fast_digest.is_available) for database in {self._primary, self._source})

    def read_now(self) -> str:
        """The digest of its present rows, outside any attempt."""
        return self._primary.read(self._primary.scope_of_work(), self._digest_with_columns)

    def narrowed_to(self, wanted: list[str]) -> Watcher | None:
        """Returns the query for these of its columns. None if it lacks one."""
        narrowed = copy.copy(self)
        narrowed._statement = self._statement and columns.narrow(self._statement, self.columns, wanted)
        return narrowed if narrowed._statement else None

    def as_before(self) -> Watcher:
        """With its times as literals. Release 0.5.0 stored a finished period's digest under that one's key."""
        earlier = copy.copy(self)
        earlier._statement, earlier._parameters = self._spelled
        return earlier

    def depends_on_session(self, bound: datetime) -> bool:
        """Whether it would give other rows if PostgreSQL's session had the bound's zone. Django converts by itself."""

        def compare(driver: Any) -> bool:
            if sql.dialect(driver) != sql.POSTGRESQL:
                return False
            (own_s,) = sql.select(driver, "SELECT extract(timezone FROM %s::timestamptz)::int", bound.isoformat())
            if (offset := bound.utcoffset() or timedelta()) == timedelta(seconds=own_s):
                return False
            own = self._digest(driver)
            sql.rows(driver, f"SET LOCAL TIME ZONE {offset / timedelta(hours=1)}")
            return self._digest(driver) != own

        is_due = has_time(self._parameters) and not self._is_of_django
        return is_due and self._read(self._primary, compare, level="REPEATABLE READ")

    def passes_local_time(self, bound: datetime) -> bool:
        """Whether MySQL gets the bound as its own zone spells it. The drivers drop a time's zone."""
        values = self._parameters.values() if isinstance(self._parameters, Mapping) else self._parameters or ()
        times = [value.replace(tzinfo=None) for value in values if isinstance(value, datetime)]
        return bound.replace(tzinfo=None) in times and not self._is_of_django and self._read(self._primary, _is_mysql)

    def explain[T](self, ask: Callable[[Any], T]) -> T | None:
        """None if it is known to be empty, or if the server refuses, as MySQL does for a view without SHOW VIEW."""

        def work(driver: Any) -> T:
            sql.rows(driver, f"EXPLAIN {self._statement}", self._parameters)
            return ask(driver)

        try:
            return self._read(self._primary, work) if self._statement else None
        except Exception as error:
            if sql.number_of(error) not in (1142, 1345):
                raise
            return None

    def take(self, until: float) -> bool:
        """Takes the first digest. False if the replica still differs from the primary at `until`."""
        self._scopes = {one: one.scope_of_work() for one in (self._primary, self._source)}
        while True:
            self.text = self._read(self._primary, self._first_digest)
            if self._source is self._primary or self._read(self._source, self._digest) == self.text:
                return True
            if clock() >= until:
                return False
            time.sleep(LAG_RETRY_S)

    def old_form(self) -> bytes:
        """That of release 0.3.0, for the rows of the first digest. It matches none if they have changed since."""

        def read(driver: Any) -> bytes:
            old = digest.old_of_query(driver, self._statement, self._parameters)
            return old if self._digest(driver) == self.text else b"changed"

        return self._read(self._primary, read, level="REPEATABLE READ")

    def is_unchanged(self, patience: float) -> bool:
        return all(self._matches(partial(self._read, one, self._digest, patience)) for one in self._scopes)

    def is_unchanged_in(self, route: Route, found: sql.Description) -> bool:
        """As an open transaction sees it: with its own writes, and in a snapshot that may be older than the run."""
        return not self.is_read_by(route, found) or self._matches(lambda: self._digest(route.driver))

    def allows_commit(self, route: Route, found: sql.Description, may_share: bool, is_completion: bool) -> bool:
        """A transaction with a snapshot needs two digests: one of what it has read, and one of what is committed.

        A job's completion computes no output, so the second is enough there.
        """
        if not (self.is_read_by(route, found) and may_share):
            return self._matches(lambda: self._read(self._primary, self._digest))
        if found.sees_commits and found.server == self._primary.description.server:
            return self._matches(lambda: self._digest(route.driver))
        if not is_completion and not self._matches(lambda: self._digest(route.driver)):
            return False
        return self._matches(lambda: self._read(self._primary, self._digest_beside_work))

    def is_read_by(self, route: Route, found: sql.Description) -> bool:
        """Whether the query reads the same tables on that connection. Raises if it would read others."""
        for database, scope in self._scopes.items():
            if found.server == database.description.server and found.scope == scope:
                return True
        if not any(found.server == one.description.server for one in self._scopes):
            return False
        if sql.dialect(route.driver) == sql.MYSQL and not self.is_home(route):
            return False
        tables = self._tables_in(route.driver)
        self.check_names({(schema, name) for name, schema in tables.items() if name in self._tables})
        return sql.dialect(route.driver) == sql.POSTGRESQL and self._tables.keys() <= tables.keys()

    def check_names(self, names: set[tuple[str | None, str]]) -> None:
        """Raises if the work reads a watched table in another schema."""
        for schema, name in names:
            watched = {one or self._tables.get(name) for one, other in self.names if other.lower() == name.lower()} - {
                None
            }
            if watched and schema not in watched:
                raise LeaseError(
                    f"the run reads {schema}.{name}, but watches {watched.pop()}.{name}: "
                    f"name the schema in the watched query, or choose it before the run starts: {self}"
                )

    def is_compared_in(self, site: sql.Description) -> bool:
        """A site without a scope stands for any."""
        return any(
            site.server == one.description.server and site.scope in (None, (scope or "").lower())
            for one, scope in self._scopes.items()
        )

    def is_home(self, route: Route) -> bool:
        """False for a connection to another database, whose tables may have the same names."""
        is_mysql = sql.dialect(route.driver) == sql.MYSQL
        homes = {one.home or (one.description.scope if is_mysql else None) for one in self._scopes}
        return route.home is None or bool(homes & {route.home, None})

    def _tables_in(self, driver: Any) -> dict[str, str]:
        names = [name for schema, name in self.names if schema is None and _NAME.fullmatch(name)]
        if not names or not (dialect := sql.dialect(driver)):
            return {}
        found = sql.rows(driver, _TABLES[dialect].format(", ".join(["%s"] * len(names))), names)
        return {sql.text_of(name): sql.text_of(schema) for name, schema in found}

    def _matches(self, read: Callable[[], str]) -> bool:
        try:
            return read() == self.text
        except Exception as error:
            if sql.sqlstate(error) in ("42P01", "42703", "42883") or sql.number_of(error) in _GONE:
                return False  # a migration has removed what it read
            raise

    def _read[T](
        self, database: Database, read: Callable[[Any], T], patience: float = 0, level: str = "READ COMMITTED"
    ) -> T:
        """On a connection of the client's own, where names mean what they meant to the work at the start."""
        return database.read(self._scopes[database], read, patience, level)

    def _first_digest(self, driver: Any) -> str:
        self.names = statements.names(self._statement or "", sql.dialect(driver))
        self._tables = self._tables_in(driver)
        began = clock()
        text = self._digest_with_columns(driver)
        self.first_digest_s = clock() - began
        return text

    def _digest_with_columns(self, driver: Any) -> str:
        self.columns = []
        if sql.dialect(driver) != sql.POSTGRESQL:
            return digest.of_query(driver, self._statement, self._parameters, self.columns)
        if self._statement:
            self.columns = columns.read(driver, self._statement, self._parameters)
        return self._digest(driver)

    def _digest_beside_work(self, driver: Any) -> str:
        """The work's open transaction has read the tables, so whoever locks them waits for it, and for this query."""
        try:
            with impatient(driver, DEADLOCK_S):
                return self._digest(driver)
        except Exception as error:
            if sql.number_of(error) != 1205 and sql.sqlstate(error) != "55P03":
                raise
            raise NotCommitted(messages.MIGRATION_FIRST(self)) from error

    def _digest(self, driver: Any) -> str:
        of_query = fast_digest.of_query if self._is_fast else digest.of_query
        return of_query(driver, self._statement, self._parameters)


def _is_mysql(driver: Any) -> bool:
    return sql.dialect(driver) == sql.MYSQL


class Watchers:
    """Makes watchers, and owns the client's connections to the databases that they read."""

    def __init__(self, default: Source) -> None:
        self._default = default or None
        self._databases: dict[Source, Database] = {}

    def of(self, watch: Any) -> list[Watcher]:
        """For none, one or a list."""
        queries = watch if isinstance(watch, list | tuple) else [] if watch is None else [watch]
        return [Watcher(one, self._default, self.database_of) for one in queries]

    def database_of(self, source: Source) -> Database:
        if source not in self._databases:
            self._databases[source] = Database(source)
        return self._databases[source]

    def close(self) -> None:
        for database in self._databases.values():
            database.close()
