"""Reads what rests on the result that a period had before its redo. It writes nothing."""

from datetime import date
from typing import Any, NamedTuple

from .._job.calendar import read_name
from .._job.store import job_table, release_note
from .._job.store.job_store import JobStore
from .._job.store.plan import Plan


class LaterPeriod(NamedTuple):
    run: str
    has_watched: bool
    """Whether it has certainly read an earlier period's output. Otherwise it may have read only its own."""


def is_corrected(driver: Any, run: str) -> bool:
    """Whether a correction makes up for a change of the period. `leasectl start-over` has then added this row."""
    return bool(JobStore(run.replace("/", "/~corrected/", 1)).read_in(driver))


def read_later_periods(driver: Any, run: str, plan: Plan) -> list[LaterPeriod]:
    """Returns the later periods that may have read the period's earlier output, and still count, in order."""
    kind, name, period = run.split("/", 2)
    job = f"{kind}/{name}"
    finished = job_table.read_finished_periods(driver, job)
    older = {other for other, row in finished.items() if row.fence < (plan.first_fence or 0)}
    released = job_table.read_finished_periods(driver, release_note.run_of(job))
    later = []
    for other in sorted((one for one in older.union(released) if _order_of(one) > _order_of(period)), key=_order_of):
        # The fact is missing while that period is redone, or if an earlier client has finished it.
        use = JobStore(f"{job}/{other}").read_period_in(driver).plan.output_use or plan.output_use
        if use != "none":
            later.append(LaterPeriod(f"{job}/{other}", has_watched=use == "watched"))
    return later


def _order_of(period: str) -> tuple[date, str]:
    days = read_name(period)
    return days.first if days else date.min, period
