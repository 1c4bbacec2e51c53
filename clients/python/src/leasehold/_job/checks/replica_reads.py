"""Finds protected tables that a job's code reads in another database than theirs, such as a replica."""

import contextlib
import re
from collections import Counter

from ... import _say as say
from ..._attempt.checks import Basis, Route
from ..._db import sql
from ..output import table_usage as tables
from ..spec import Job
from ..transactions import Transactions

QUERIES = 1000  # the counts begin again after so many different ones
_TABLES = """SELECT table_name FROM information_schema.tables
              WHERE table_schema NOT IN ('information_schema', 'pg_catalog', 'mysql', 'performance_schema', 'sys')"""


class Detours:
    """That of one attempt. Thread-safe."""

    def __init__(self) -> None:
        self._counts = Counter[tuple[str, str]]()
        self._sites: dict[str, tuple[sql.Description, set[str]]] = {}  # with the words of the queries that went there

    def note(self, route: Route, text: str) -> None:
        """Comes before a query outside the job's own transactions. It asks at its 1st, 2nd, 4th, 8th execution."""
        if len(self._counts) >= QUERIES:
            self._counts = Counter()
        self._counts[route.name, text] += 1
        if self._counts[route.name, text].bit_count() != 1 or not sql.dialect(route.driver):
            return
        words = set(re.findall(r"(?!\d+\b)[\w$]+", text.lower()))
        if "from" in words and not sql.is_aborted(route.driver):  # not before FOUND_ROWS()
            site = _site_of(route.driver)
            self._sites.setdefault(repr(site), (site, set()))[1].update(words)

    def describe(self, job: Job, basis: Basis, transactions: Transactions) -> str | None:
        if not self._sites:
            return None
        with transactions.begin() as (_, driver, _):
            homes = [_site_of(driver)]
        with contextlib.closing(Transactions(job.guard_database)) as guards, guards.begin() as (_, driver, _):
            homes.append(_site_of(driver))
            away = [pair for pair in list(self._sites.values()) if not any(_reads(home, *pair) for home in homes)]
            if not (away and sql.dialect(driver)):
                return None
            guarded = tables.find_guarded(driver, basis.guarded_types())
            existing = tables.bare(sql.text_of(name) for (name,) in sql.rows(driver, _TABLES))
        watched, found = existing & tables.bare(basis.watched_names()), set[str]()
        for site, words in away:
            found |= words & (guarded | watched) - tables.bare(basis.names_watched_in(site)) - tables.bare(job.exempt)
        if not found:
            return None
        remedy = "Read in the job's own database, as with using() or chunk.session. Or watch those rows on the replica"
        return say.READ_IN_REPLICA(", ".join(sorted(found)), remedy)


def _site_of(driver: object) -> sql.Description:
    """On PostgreSQL, the server includes the database."""
    found = sql.describe(driver)
    return sql.Description(found.server, (found.scope or "").lower() if sql.dialect(driver) == sql.MYSQL else None)


def _reads(home: sql.Description, site: sql.Description, words: set[str]) -> bool:
    """A query on MySQL can name another database of its server."""
    return site.server == home.server and (site.scope == home.scope or home.scope in words)
