"""Why a finished period's amounts may be wrong, beside what coverage.py finds."""

from typing import Any

from ... import _say as say
from ..calendar import period_in
from ..output.entries import label_of, tables_of
from ..spec import Job
from ..output.output import Output
from ..store.job_store import Record, Row


def find_changed_input(job: Job, period: str, driver: Any, own_writes: frozenset[str]) -> str | None:
    """Describes the earlier job's output if its count is not the recorded one, unless this job writes it too."""
    if not job.after or job.is_release:
        return None
    plan = (Record(job.run_of(period, job.after)).read_period(driver) or Row()).plan
    if not (entries := plan.get("output")) or tables_of(entries) & own_writes:
        return None
    for entry, count in Output(entries, period_in(plan, period)).count(driver).items():
        if count != (recorded := plan.get("rows", {}).get(entry, count)):
            return say.INPUT_CHANGED(job.after, recorded, label_of(entry), count)
    return None
