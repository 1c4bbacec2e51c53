"""Holds a period's release until an operator has dismissed its doubts, and the application has approved its seal."""

from collections.abc import Callable
from typing import Any

from .. import _messages as messages
from .._db import sql
from .._job.checks.readiness import Unready
from .._job.chunks import Chunk, require_boolean
from .._job.result import PeriodResult
from .._job.store.job_store import JobStore
from .._job.store.plan import Plan
from .._link.kafka import log
from .._reason import Reason
from .._wire import Json, reason_of
from . import redo_doubts


class ReleaseApproval:
    def __init__(
        self,
        label: str,
        sealed_job: str,
        approved: Callable[[PeriodResult], bool] | None,
        report: Callable[[str, Json], Json],
    ) -> None:
        """`label` and `sealed_job` include the kind. `report` takes a lease's name, which does not."""
        if approved is None:
            log.warning(messages.NO_APPROVAL(label))
        elif not callable(approved):
            raise TypeError(f"approved is a function that gets a period's result, not {approved!r}")
        self._sealed_job = sealed_job
        self._approved = approved
        self._report = report

    def is_ready(self, chunk: Chunk) -> bool:
        """This is the release's readiness function. Instead of returning False, it raises Unready with the reason."""
        driver = sql.driver_of(chunk.connection)
        run = f"{self._sealed_job}/{chunk.period}"
        plan = JobStore(run).read_period_in(driver).plan
        if plan.seal is None or plan.seal_fault:
            return True  # The first step will fail, so nobody should be asked to approve the period.
        self._refuse_late_doubt(driver, run, plan)
        if plan.doubts and not _are_doubts_dismissed(self._report_on(run)):
            raise Unready(messages.RELEASE_IN_DOUBT.reason(run))
        if not self._is_approved(chunk.period, plan):
            raise Unready(messages.AWAITING_APPROVAL.reason(run, plan.seal))
        return True

    def _is_approved(self, period: str, plan: Plan) -> bool:
        if self._approved is None:
            return True
        return require_boolean(self._approved(PeriodResult._of(period, plan)), "approved")

    def _refuse_late_doubt(self, driver: Any, run: str, plan: Plan) -> None:
        """A payment may have been recorded since the redo finished, or an older client may have finished it."""
        known_codes = {Reason.parse(doubt).code for doubt in plan.doubts}
        new_doubts = [doubt for doubt in redo_doubts.find(driver, run, plan) if doubt.code not in known_codes]
        if not new_doubts:
            return
        reason = messages.REDO_IN_DOUBT.reason(new_doubts[0])
        answer = self._report_on(run, code="blocked", reason=reason_of(reason))
        if not _are_doubts_dismissed(answer):
            raise Unready(messages.RELEASE_IN_DOUBT.reason(run).with_suffix(f"; {reason.text}"))
        self._report_on(run)  # A report without a code takes the last one back.

    def _report_on(self, run: str, **data: str) -> Json:
        _, _, lease = run.partition("/")
        return self._report(lease, data)


def _are_doubts_dismissed(answer: Json) -> bool:
    return "doubts_dismissed_by" in answer
