"""Finds what a period that is about to finish contradicts in its job's record. contradictions.txt has the rules.

In a sealed period, each of these is a doubt. Any other period reports them after its finish.
"""

from datetime import date
from typing import Any

from ... import _messages as messages
from ..._basis import fast_digest
from ..._reason import Reason
from ..calendar import read_name
from ..output.output import Output, find_loss
from ..spec import JobSpec
from ..store import job_table
from ..store.job_row import JobRow
from ..store.job_store import JobStore
from ..store.plan import Plan
from .basis_digests import digests_in, version_in

CODES = {
    message.code
    for message in (messages.CODE_CHANGED, messages.OLDER_VERSION, messages.REDO_OTHER_RATES, messages.OUTPUT_GONE)
}
_FORMER = "former"


class ContradictionCheck:
    """It runs in the transaction that completes the period."""

    def __init__(self, driver: Any, job: JobSpec, period: str, plan: Plan) -> None:
        self._driver = driver
        self._job = job
        self._period = period
        self._plan = plan

    def find(self, basis: str | None, rate_sources: dict[int, str]) -> list[Reason]:
        """`rate_sources` describes each source of the basis that all periods share, by its place in the basis."""
        if self._job.is_release:
            return []
        finished = {}
        if self._job.calendar or self._job.seal_columns:
            finished = job_table.read_finished_periods(self._driver, self._job.label)
        found = [
            messages.CODE_CHANGED.reason() if len(self._plan.builds) > 1 else None,
            self._find_higher_version(finished),
            self._compare_with_former_result(digests_in(basis), rate_sources),
            self._find_lost_output(finished),
        ]
        return [reason for reason in found if reason]

    def _find_higher_version(self, finished: dict[str, JobRow]) -> Reason | None:
        """Only the period that has finished last counts, so a rollback is reported once."""
        if not finished:
            return None
        last = max(finished, key=lambda period: finished[period].fence)
        version = version_in(finished[last].basis)
        return messages.OLDER_VERSION.reason(self._job.version, version, last) if version > self._job.version else None

    def _compare_with_former_result(self, digests: list[str], rate_sources: dict[int, str]) -> Reason | None:
        """`leasectl start-over` keeps the row of the result that it replaces, unless new rates are meant."""
        store = JobStore(self._job.run_of(self._period).replace("/", "/~former/", 1))
        former = store.read_in(self._driver).get(_FORMER)
        if former is None or (self._plan.seal and self._plan.seal == former.plan.seal):
            return None
        before = digests_in(former.basis)
        # After a change of the list of watches, only the guarded rows are known to have kept their place.
        places = [place for place in rate_sources if place == 0 or len(before) == len(digests)]
        changes = [rate_sources[place] for place in places if _differ(before[place], digests[place])]
        was_code_at_fault = former.plan.doubts or former.plan.seal_fault
        has_new_code = former.plan.builds and former.plan.builds != self._plan.builds
        if not was_code_at_fault and (has_new_code or version_in(former.basis) != self._job.version):
            changes.append("its code")
        return messages.REDO_OTHER_RATES.reason(" and ".join(changes)) if changes else None

    def _find_lost_output(self, finished: dict[str, JobRow]) -> Reason | None:
        """A period that reads its job's output may take a balance over from the period before it."""
        if self._plan.output_use not in ("watched", "read"):
            return None
        own_order = _order_of(self._period, self._plan.first_fence or 0)
        earlier = {_order_of(name, row.fence): name for name, row in finished.items()}
        orders = [order for order in earlier if order < own_order]
        if not orders:
            return None
        previous = earlier[max(orders)]
        plan = JobStore(self._job.run_of(previous)).read_period_in(self._driver).plan
        if plan.output != self._plan.output:  # Its tables may no longer exist.
            return None
        loss = find_loss(plan.row_counts, Output(plan.output, plan.period(previous)).count(self._driver))
        return messages.OUTPUT_GONE.reason(previous, loss) if loss else None


def _differ(before: str, now: str) -> bool:
    """Digests of two forms cannot be compared."""
    return before != now and fast_digest.prefix_of(before) == fast_digest.prefix_of(now)


def _order_of(period: str, fence: int) -> tuple[date, int]:
    """Periods without a date are in the order in which they were settled."""
    days = read_name(period)
    return days.first if days else date.min, fence
