"""Compares the earlier job's output with the counts that it recorded when it finished."""

from typing import Any

from ... import _messages as messages
from ..._reason import Reason
from ..output.entries import label_of, tables_of
from ..output.output import Output
from ..spec import JobSpec
from ..store.job_store import JobStore


def find_change(job: JobSpec, period: str, driver: Any, own_writes: frozenset[str]) -> Reason | None:
    """Describes a count that differs. A job that writes those tables is not checked, and a release has the seal."""
    if not job.after or job.is_release:
        return None
    plan = JobStore(job.earlier_run_of(period)).read_period_in(driver).plan
    if not plan.output or tables_of(plan.output) & own_writes:
        return None
    for entry, count in Output(plan.output, plan.period(period)).count(driver).items():
        recorded = plan.row_counts.get(entry, count)
        if count != recorded:
            return messages.INPUT_CHANGED.reason(job.after, recorded, label_of(entry), count)
    return None
