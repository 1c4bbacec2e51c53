"""Why a finished period's amounts may be wrong, beside what coverage.py finds."""

from typing import Any

from .calendar import period_in
from .entries import label_of, tables_of
from .job import Job
from .output import Output
from .record import Record, Row

UNCOMPARED = (
    "its guarded rows changed before it had finished, and it could not compare all of them after its last chunk. Its "
    "amounts are right unless that change fired no trigger, as by replication, and came while chunks ran"
)
BLIND = (
    "it started over, and could not see which tables its chunks had written. Whatever its discard has left, such as "
    "a balance, was written twice: check that. Its log says how to let the job see that on this server"
)
UNCHECKED = "it could not tell whether the tables that it reads are protected; its log says why"


def find_changed_input(job: Job, period: str, driver: Any, own_writes: frozenset[str]) -> str | None:
    """Describes the earlier job's output if its count is not the recorded one, unless this job writes it too."""
    if not job.after or job.is_release:
        return None
    plan = (Record(job.run_of(period, job.after)).read_period(driver) or Row()).plan
    if not (entries := plan.get("output")) or tables_of(entries) & own_writes:
        return None
    for entry, count in Output(entries, period_in(plan, period)).count(driver).items():
        if count != (recorded := plan.get("rows", {}).get(entry, count)):
            return f"the job {job.after} finished with {recorded} rows in {label_of(entry)}, and this job found {count}"
    return None
