"""Finds records that a restore has left over.

A dump that is older than leasehold_job replaces every other table, and leaves the record ahead of the output. So each
attempt notes when the tables were created. Its record is left over if all of the application's tables are newer now.
"""

from typing import Any

from ..._db import sql
from ..transactions import Transactions
from . import job_table

# A table's `age` is a number that grows with each table that is created.
_TABLES: dict[str | None, str] = {
    sql.MYSQL: "SELECT table_name AS name, UNIX_TIMESTAMP(create_time) AS age FROM information_schema.tables "
    "WHERE table_schema = DATABASE() AND table_type = 'BASE TABLE'",
    sql.POSTGRESQL: "SELECT relname AS name, oid::bigint AS age FROM pg_class WHERE relkind = 'r' "
    "AND relnamespace = (SELECT relnamespace FROM pg_class WHERE oid = to_regclass('leasehold_job'))",
}
_AGES = (
    "SELECT MAX(CASE WHEN name = 'leasehold_job' THEN age END) AS own, "
    "MIN(CASE WHEN LEFT(name, 10) <> 'leasehold_' THEN age END) AS oldest, MAX(age) AS newest FROM ({}) t"
)


def note_table_ages(driver: Any, run: str) -> None:
    if tables := _TABLES.get(sql.dialect(driver)):
        own, _, newest = sql.rows(driver, _AGES.format(tables))[0]
        update = f"UPDATE {job_table.name()} SET own_table = %s, newest_table = %s WHERE run = %s AND part = ''"
        sql.change(driver, update, own, newest, job_table.key_of(run))


def is_left_over(transactions: Transactions, run: str) -> bool:
    return bool(_find_runs(transactions, "run = %s", job_table.key_of(run)))


def find_periods(transactions: Transactions, job: str) -> list[str]:
    """Returns the names of the job's periods whose records are left over, in order."""
    runs = _find_runs(transactions, job_table.OF_JOB, job_table.pattern_of(job))
    return sorted(run.removeprefix(f"{job_table.key_of(job)}/") for run in runs)


def _find_runs(transactions: Transactions, condition: str, parameter: str) -> list[str]:
    with transactions.on_driver() as driver:
        tables = _TABLES.get(sql.dialect(driver))
        if tables is None:
            return []
        query = (
            f"SELECT run FROM {job_table.name()}, ({_AGES.format(tables)}) a WHERE part = '' AND own_table = a.own "
            f"AND newest_table < a.oldest AND {condition}"
        )
        return [run for (run,) in sql.texts(driver, query, parameter)]
