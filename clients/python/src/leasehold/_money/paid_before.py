"""Finds a new job that would pay a period again, as a renamed job does. contradictions.txt has the rules."""

from decimal import Decimal
from typing import Any

from .. import _messages as messages
from .._job.calendar import read_name
from .._job.sealing.seal_faults import fault_of_payment
from .._job.sealing.sealed_rows import SealedRows
from .._job.store import job_table, release_note
from .._job.store.plan import Plan
from .._reason import Reason
from .released import ReleasedPeriod


def find(driver: Any, run: str, plan: Plan) -> Reason | None:
    """Two jobs may pay the same people for one month, but hardly most of them the same amounts."""
    for other in _read_same_days(driver, run, plan):
        released = ReleasedPeriod(driver, other)
        if released.read_seal() is None:
            continue
        sealed = SealedRows(driver, run, plan)
        rows = sealed.read_payable()
        due = {key: Decimal(amount) for key, amount in rows if not fault_of_payment(key, amount) and Decimal(amount)}
        paid = released.read_amounts()
        repeated = sum(paid.get(key) == amount for key, amount in due.items())
        if 2 * repeated > len(due):
            return messages.PAID_BEFORE.reason(repeated, len(due), other)
    return None


def _read_same_days(driver: Any, run: str, plan: Plan) -> list[str]:
    """Returns the released runs of other jobs for the same days, if they had finished before this job began."""
    kind, name, period = run.split("/", 2)
    own_job, days = f"{kind}/{name}", read_name(period)
    if days is None or plan.start is None:
        return []
    runs = {}
    for job in job_table.read_calendars(driver).keys() - {own_job}:
        for other in job_table.read_finished_periods(driver, release_note.run_of(job)):
            if read_name(other) == days:
                runs[f"{job}/{other}"] = job_table.read_finished_periods(driver, job, other).get(other)
    if not runs:
        return []
    own_fences = [row.fence for row in job_table.read_finished_periods(driver, own_job).values()]
    first_fence = min([plan.first_fence or 0, *own_fences])
    return sorted(other for other, row in runs.items() if row and row.fence < first_fence)
