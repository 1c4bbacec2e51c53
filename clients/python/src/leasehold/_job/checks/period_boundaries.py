"""Compares a period's bounds with those that its job has recorded, which a change of the calendar can move."""

from collections.abc import Iterable
from datetime import datetime

from ..calendar import Period, read_name
from ..spec import JobSpec
from ..store.job_row import PERIOD, JobRow, PeriodState, part_rows_in
from ..store.job_store import JobStore
from ..transactions import Transactions


def find_misfit(job: JobSpec, period: Period, recorded: Iterable[str], transactions: Transactions) -> str | None:
    """Describes an overlap or a gap between the period and its neighbors among the recorded periods."""
    first_days = {name: days.first for name in {*recorded, period.name} if (days := read_name(name))}
    ordered = sorted(first_days, key=lambda name: (first_days[name], name))
    index = ordered.index(period.name)
    before, after = ordered[:index], ordered[index + 1 :]
    for neighbor in before[-1:] + after[:1]:
        bounds = _bounds_of(JobStore(job.run_of(neighbor)).read_period(transactions))
        if bounds is None:
            continue
        start, end = bounds
        is_earlier = first_days[neighbor] < first_days[period.name]
        gap = _hours_between(end, period.start) if is_earlier else _hours_between(period.end, start)
        if gap > 0:
            return f"it leaves a gap of {gap:g} hours with the period {neighbor}"
        if gap < 0:
            return f"it overlaps {-gap:g} hours with the period {neighbor}"
    return None


def have_moved(job: JobSpec, period: Period, transactions: Transactions) -> bool:
    """Whether chunks have committed for other bounds than the period has now, and would be continued."""
    rows = JobStore(job.run_of(period.name)).read(transactions)
    row = rows.get(PERIOD, JobRow())
    has_commits = any(part.commits for part in part_rows_in(rows).values())
    if row.state is not PeriodState.WORKING or not has_commits or row.plan.bounds is None:
        return False
    start, end = row.plan.bounds
    return (start.timestamp(), end.timestamp()) != (period.start.timestamp(), period.end.timestamp())


def _bounds_of(row: JobRow) -> tuple[datetime, datetime] | None:
    """Returns None for a period whose output does not count, or that had no calendar."""
    if row.state in (PeriodState.CLOSED, PeriodState.MUST_START_OVER):
        return None
    return row.plan.bounds


def _hours_between(earlier: datetime, later: datetime) -> float:
    return (later.timestamp() - earlier.timestamp()) / 3600
