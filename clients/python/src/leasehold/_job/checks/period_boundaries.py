"""Compares a period's bounds with those that its job has recorded, which a change of the calendar can move."""

from collections.abc import Iterable
from datetime import datetime

from ..calendar import Period, read_name
from ..spec import Job
from ..store.job_store import PERIOD, PeriodState, Record, Row
from ..transactions import Transactions


def find_misfit(job: Job, period: Period, names: Iterable[str], transactions: Transactions) -> str | None:
    """Describes an overlap or a gap with a neighbor. `names` are those of the job's recorded periods."""
    days = {name: reading[0] for name in {*names, period.name} if (reading := read_name(name))}
    ordered = sorted(days, key=lambda name: (days[name], name))
    at = ordered.index(period.name)
    for name in ordered[max(0, at - 1) : at] + ordered[at + 1 : at + 2]:
        is_earlier = days[name] < days[period.name]
        if bounds := _bounds_of(Record(job.run_of(name)).read(transactions).get(PERIOD, Row())):
            end, start = (bounds[1], period.start) if is_earlier else (period.end, bounds[0])
            if hours := (start.timestamp() - end.timestamp()) / 3600:
                return (
                    f"it {'leaves a gap of' if hours > 0 else 'overlaps'} {abs(hours):g} hours with the period {name}"
                )
    return None


def has_moved(job: Job, period: Period, transactions: Transactions) -> bool:
    """Whether chunks have committed for other bounds, and would be continued."""
    rows = Record(job.run_of(period.name)).read(transactions)
    own = rows.pop(PERIOD, Row())
    if own.state is not PeriodState.WORKING or not any(row.commits for row in rows.values()):
        return False
    bounds = _bounds_of(own) or (period.start, period.end)
    return [one.timestamp() for one in bounds] != [period.start.timestamp(), period.end.timestamp()]


def _bounds_of(row: Row) -> tuple[datetime, datetime] | None:
    """None for a period that has no output of the job's, or had no calendar."""
    if "start" not in (plan := row.plan) or row.state in (PeriodState.CLOSED, PeriodState.MUST_START_OVER):
        return None
    return datetime.fromisoformat(plan["start"]), datetime.fromisoformat(plan["end"])
