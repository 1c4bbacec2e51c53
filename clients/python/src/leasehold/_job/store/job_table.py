"""Queries of leasehold_job that span several runs. A `job` is named with its kind, as in settlement/royalties."""

import re
from typing import Any

from ... import _backend
from ..._db import sql
from ..transactions import Transactions
from .job_row import JobRow, PeriodState
from .plan import Plan

OF_JOB = "run LIKE %s ESCAPE '!'"
"""The condition for the rows of a job's periods. `pattern_of` gives its parameter."""


def name() -> str:
    return _backend.current.job_table


def name_of(table: str) -> str:
    """Returns the whole name of a table in shared_sql.py. The test kit has its own tables."""
    return name().removesuffix("job") + table


def key_of(run: str) -> str:
    """Returns a run's value in the column `run`. The test kit gives each test its own prefix."""
    return _backend.current.job_prefix + run


def pattern_of(job: str) -> str:
    return re.sub("[!%_]", r"!\g<0>", key_of(job)) + "/%"


def read_finished_periods(driver: Any, job: str, only: str | None = None) -> dict[str, JobRow]:
    """Returns the rows by the periods' names. Each has only its state, its basis and its fence."""
    condition, value = ("run = %s", key_of(f"{job}/{only}")) if only else (OF_JOB, pattern_of(job))
    query = f"SELECT run, basis, fence FROM {name()} WHERE part = '' AND state = 'finished' AND {condition}"
    return {
        run.removeprefix(f"{key_of(job)}/"): JobRow(state=PeriodState.FINISHED, basis=basis, fence=fence)
        for run, basis, fence in sql.texts(driver, query, value)
    }


def read_period_states(transactions: Transactions, job: str) -> dict[str, PeriodState]:
    with transactions.on_driver() as driver:
        rows = sql.texts(driver, f"SELECT run, state FROM {name()} WHERE part = '' AND {OF_JOB}", pattern_of(job))
    prefix = f"{key_of(job)}/"  # It is compared again, because SQLite's LIKE ignores case.
    return {run.removeprefix(prefix): PeriodState(state) for run, state in rows if run.startswith(prefix)}


def read_periods(driver: Any, job: str) -> dict[str, JobRow]:
    """Returns the rows by the periods' names. Each has only its state and its plan."""
    query = f"SELECT run, state, last_position, fences FROM {name()} WHERE part = '' AND {OF_JOB}"
    prefix = f"{key_of(job)}/"
    return {
        run.removeprefix(prefix): JobRow(state=PeriodState(state), position=plan, fences=fences)
        for run, state, plan, fences in sql.texts(driver, query, pattern_of(job))
        if run.startswith(prefix)
    }


def read_latest_plan(driver: Any, job: str) -> Plan | None:
    """Returns the plan of the period that has finished last."""
    rows = f"{name()} WHERE part = '' AND state = 'finished' AND {OF_JOB}"
    found = sql.texts(driver, f"SELECT last_position, fences FROM {rows} ORDER BY fence DESC LIMIT 1", pattern_of(job))
    return JobRow(position=found[0][0], fences=found[0][1]).plan if found else None


def has_attempts(transactions: Transactions, job: str) -> bool:
    """Whether any period of the job has been written under a fence."""
    query = f"SELECT 1 FROM {name()} WHERE part = '' AND fence > 0 AND {OF_JOB} LIMIT 1"
    with transactions.on_driver() as driver:
        return bool(sql.texts(driver, query, pattern_of(job)))


def read_calendars(driver: Any) -> dict[str, str | None]:
    """Returns the JSON of each job that has a calendar's row."""
    rows = sql.texts(driver, f"SELECT run, last_position FROM {name()} WHERE part = '' AND state = 'calendar'")
    prefix = key_of("")
    return {run.removeprefix(prefix): text for run, text in rows if run.startswith(prefix)}


def read_highest_fence(transactions: Transactions) -> int:
    with transactions.on_driver() as driver:
        return int(sql.rows(driver, f"SELECT MAX(fence) FROM {name()}")[0][0] or 0)
