"""Finds protected tables that a job's code reads in another database than theirs, such as a replica."""

import contextlib
import re
from collections import Counter
from typing import NamedTuple

from ... import _messages as messages
from ..._attempt.checks import Basis, Route
from ..._db import sql
from ..._reason import Reason
from ..output.table_usage import bare_names, find_guarded
from ..spec import JobSpec
from ..transactions import Transactions

QUERIES_MAX = 1000  # After this many different queries, the counts begin again.
_TABLES = """SELECT table_name FROM information_schema.tables
              WHERE table_schema NOT IN ('information_schema', 'pg_catalog', 'mysql', 'performance_schema', 'sys')"""


class _Reads(NamedTuple):
    """A database to which the job's code has sent queries, and all words of those queries."""

    site: sql.Description
    words: set[str]

    def are_in(self, home: sql.Description) -> bool:
        """On MySQL, a query can also name another database of its server."""
        return self.site.server == home.server and (self.site.scope == home.scope or home.scope in self.words)


class ReplicaReadCheck:
    """Collects the queries of one attempt. It is thread-safe."""

    def __init__(self) -> None:
        self._executions = Counter[tuple[str, str]]()
        self._reads: dict[str, _Reads] = {}

    def before_read(self, route: Route, query: str) -> None:
        """Notes where a query outside the job's transactions goes, at its 1st, 2nd, 4th, 8th execution and so on."""
        if len(self._executions) >= QUERIES_MAX:
            self._executions = Counter()
        self._executions[route.name, query] += 1
        if self._executions[route.name, query].bit_count() != 1 or not sql.dialect(route.driver):
            return
        words = set(re.findall(r"(?!\d+\b)[\w$]+", query.lower()))
        # A query without FROM may be SELECT FOUND_ROWS(), whose answer a query of ours would change.
        if "from" in words and not sql.is_aborted(route.driver):
            site = _site_of(route.driver)
            self._reads.setdefault(repr(site), _Reads(site, set())).words.update(words)

    def find(self, job: JobSpec, basis: Basis, transactions: Transactions) -> Reason | None:
        if not self._reads:
            return None
        with transactions.on_driver() as driver:
            homes = [_site_of(driver)]
        with contextlib.closing(Transactions(job.guard_database)) as of_guards, of_guards.on_driver() as driver:
            homes.append(_site_of(driver))
            elsewhere = [reads for reads in list(self._reads.values()) if not any(map(reads.are_in, homes))]
            if not (elsewhere and sql.dialect(driver)):
                return None
            guarded = find_guarded(driver, basis.guarded_types())
            existing = bare_names(sql.text_of(name) for (name,) in sql.rows(driver, _TABLES))
        watched = existing & bare_names(basis.watched_names())
        protected = (guarded | watched) - bare_names(job.exempt)
        tables = set[str]()
        for reads in elsewhere:
            tables |= (reads.words & protected) - bare_names(basis.names_watched_in(reads.site))
        if not tables:
            return None
        remedy = "Read in the job's own database, as with using() or chunk.session. Or watch those rows on the replica"
        return messages.READ_IN_REPLICA.reason(", ".join(sorted(tables)), remedy)


def _site_of(driver: object) -> sql.Description:
    """Returns a connection's server and database. On PostgreSQL, the server's description includes the database."""
    description = sql.describe(driver)
    database = (description.scope or "").lower() if sql.dialect(driver) == sql.MYSQL else None
    return sql.Description(description.server, database)
