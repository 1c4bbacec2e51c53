"""Whether a period may begin: the earlier job must have finished it, and the job's `ready` must agree."""

from typing import Any, NamedTuple

from ... import _messages as messages
from ..._reason import Reason
from ..calendar import Period
from ..chunks import Chunk, Part, Work, call_function, require_boolean
from ..spec import JobSpec
from ..store.job_row import PeriodState
from ..store.job_store import JobStore
from ..transactions import Transactions
from .basis_digests import digest_of_finished


class Readiness(NamedTuple):
    obstacle: Reason | None = None
    """Why the period must wait."""
    earlier_digest: str | None = None
    """The digest of the earlier job's period, if that has finished."""


def check(job: JobSpec, period: Period, transactions: Transactions) -> Readiness:
    if not (job.after or job.ready):
        return Readiness()
    with transactions.begin() as opened:
        earlier = check_earlier_job(job, period, opened.driver)
        if job.ready and not earlier.obstacle:
            chunk = Chunk(_part_without_lease(job, period), None, opened.connection, period)
            return earlier._replace(obstacle=_ask(job.ready, chunk))
    if job.release and not earlier.obstacle:
        return earlier._replace(obstacle=job.release.find_obstacle(period.name, transactions))
    return earlier


def check_earlier_job(job: JobSpec, period: Period, driver: Any, expected_digest: str | None = None) -> Readiness:
    """`expected_digest` is that of the earlier job's period when this attempt began its work."""
    if job.after is None:
        return Readiness()
    row = JobStore(job.earlier_run_of(period.name)).read_period_in(driver)
    digest = digest_of_finished(row)
    if row.state is PeriodState.CLOSED:
        return Readiness(messages.EARLIER_CLOSED.reason(job.after))
    if expected_digest is not None and digest != expected_digest:
        return Readiness(messages.EARLIER_STARTED_OVER.reason(job.after), digest)
    if digest is None:
        return Readiness(messages.EARLIER_UNFINISHED.reason(job.after))
    return Readiness(earlier_digest=digest)


def _ask(ready: Work, chunk: Chunk) -> Reason | None:
    is_ready = require_boolean(call_function(ready, chunk), "ready")
    return None if is_ready else Reason("its readiness function says no")


def _part_without_lease(job: JobSpec, period: Period) -> Part:
    return Part(
        kind=job.kind,
        name=f"{job.name}/{period}",
        period=period.name,
        fence=0,
        claim_id="",
        has_pin=False,
        step="",
        number=0,
        count=1,
        start="",
    )
