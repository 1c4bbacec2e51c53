"""Holds a period's release until an operator has dismissed its doubts, and the application has approved its seal."""

from collections.abc import Callable

from .. import _messages as messages
from .._job.checks.late_changes import LateChangeCheck, holding_jobs, report_unanswered
from .._job.chunks import require_boolean
from .._job.result import PeriodResult
from .._job.sealing.sealed_rows import SealedRows
from .._job.store import job_table, release_note
from .._job.store.calendar_row import CalendarRow
from .._job.store.job_row import PeriodState
from .._job.store.job_store import JobStore
from .._job.store.plan import Plan
from .._job.transactions import Transactions
from .._reason import Reason
from .._wire import Json, reason_of
from . import differences, redo_doubts
from .approval_row import ApprovalRow

LATER_MAX = 31  # The application is asked about so many later periods, which is a month of days.


class ReleaseApproval:
    def __init__(
        self,
        sealed_job: str,
        approved: Callable[[PeriodResult], bool],
        report: Callable[[str, Json], Json],
        *,
        keeps_order: bool,
    ) -> None:
        """`sealed_job` includes the kind. `report` takes a lease's name, which does not."""
        self._sealed_job = sealed_job
        self._approved = approved
        self._report = report
        self._keeps_order = keeps_order
        self.seen_counts: dict[str, int] = {}
        """Each period's count of decisions before the application was last asked. approval_row.py explains it."""

    def find_obstacle(self, period: str, transactions: Transactions) -> Reason | None:
        run = f"{self._sealed_job}/{period}"
        with transactions.on_driver() as driver:
            plan = JobStore(run).read_period_in(driver).plan
            row = ApprovalRow(driver, run)
        self.seen_counts[period] = row.count
        obstacle = self._decide(period, plan, transactions)
        # The wait for a comparison ends by itself, so the approval page must not call the money held.
        code = (obstacle.code or "") if obstacle and obstacle != messages.RELEASE_UNCOMPARED.reason(run) else ""
        if code != row.read_obstacle(plan):
            with transactions.on_driver() as driver:
                ApprovalRow(driver, run).write_obstacle(plan, code)
        return obstacle

    def _decide(self, period: str, plan: Plan, transactions: Transactions) -> Reason | None:
        run = f"{self._sealed_job}/{period}"
        if plan.seal is None or plan.seal_fault:
            return None  # The first step will fail, so nobody should be asked to approve the period.
        if late_doubt := self._find_late_doubt(period, plan, transactions):
            return late_doubt
        if plan.doubts and not _are_doubts_dismissed(self.report_on(period, {})):
            return messages.RELEASE_IN_DOUBT.reason(run)
        is_approved = self._is_approved(period, plan, transactions)
        # The comparison comes second, so that it finds each change from before the approval.
        hold = self._find_hold(period, plan, transactions, may_ask_job=is_approved)
        if plan.has_statement and self._pays_debtor(period, transactions, takes_back=is_approved):
            hold = messages.RELEASE_OUTDATED.reason(run)
        if not is_approved:
            return _find_edit(run, plan, transactions) or self._explain_wait(period, plan.seal, transactions)
        return hold

    def _explain_wait(self, period: str, seal: str, transactions: Transactions) -> Reason:
        """Waiting is normal, unless somebody has approved a later period, and expects its money to leave."""
        run = f"{self._sealed_job}/{period}"
        states = job_table.read_period_states(transactions, self._sealed_job) if self._keeps_order else {}
        finished = sorted(name for name, state in states.items() if name > period and state is PeriodState.FINISHED)
        for later in finished[-LATER_MAX:]:
            later_run = f"{self._sealed_job}/{later}"
            with transactions.on_driver() as driver:
                plan = JobStore(later_run).read_period_in(driver).plan
                is_unreleased = plan.seal and not release_note.read(driver, later_run).exists
            if is_unreleased and self._is_approved(later, plan, transactions):
                return messages.APPROVAL_SKIPPED.reason(later_run, run, seal)
        return messages.AWAITING_APPROVAL.reason(run, seal)

    def _is_approved(self, period: str, plan: Plan, transactions: Transactions) -> bool:
        with transactions.on_driver() as driver:
            if ApprovalRow(driver, f"{self._sealed_job}/{period}").lacks_approver(plan.seal):
                return False
        with transactions.begin():
            return require_boolean(self._approved(PeriodResult._of(period, plan)), "approved")

    def _find_hold(self, period: str, plan: Plan, transactions: Transactions, *, may_ask_job: bool) -> Reason | None:
        run = f"{self._sealed_job}/{period}"
        if self._has_holding_change(period, transactions):
            return messages.RELEASE_OUTDATED.reason(run)
        if job := holding_jobs.get(self._sealed_job):
            LateChangeCheck(job, transactions, self.report_on).compare([plan.period(period)])
        elif may_ask_job and not self._has_job_compared(period, plan, transactions):
            return messages.RELEASE_UNCOMPARED.reason(run)
        return messages.RELEASE_OUTDATED.reason(run) if self._has_holding_change(period, transactions) else None

    def _pays_debtor(self, period: str, transactions: Transactions, *, takes_back: bool) -> bool:
        """A released period takes no further entry, so a redo could not deduct the debt there."""
        run = f"{self._sealed_job}/{period}"
        with transactions.on_driver() as driver:
            debtors = None if release_note.read(driver, run).exists else differences.find_debtors(driver, run)
        if debtors:
            answer = self.report_on(period, {"code": "changed", "reason": reason_of(debtors), "again": True})
            return "dismissed_by" not in answer
        if takes_back:
            differences.take_back(period, messages.PAYS_DEBTOR.reason("", 0), self.report_on)
        return False

    def _has_job_compared(self, period: str, plan: Plan, transactions: Transactions) -> bool:
        """Only the job's own process has its watched queries, so this asks the job's next call to repeat them."""
        if not plan.watched_digests:
            return True
        row = CalendarRow(self._sealed_job, transactions)
        question = f"{period} {plan.first_fence}"
        if not row.note.holds or row.note.answered == question:
            return True
        if row.note.asked != question:
            row.update(asked=question)
        return False

    def _has_holding_change(self, period: str, transactions: Transactions) -> bool:
        store = JobStore(f"{self._sealed_job}/{period}")
        late = report_unanswered(store, period, transactions, self.report_on, is_release=True)
        return late.holds and bool(late.unanswered)

    def _find_late_doubt(self, period: str, plan: Plan, transactions: Transactions) -> Reason | None:
        """A payment may have been recorded since the redo finished."""
        run = f"{self._sealed_job}/{period}"
        known_codes = {Reason.parse(doubt).code for doubt in plan.doubts}
        with transactions.on_driver() as driver:
            new_doubts = [doubt for doubt in redo_doubts.find(driver, run, plan) if doubt.code not in known_codes]
        for doubt in new_doubts:
            reason = doubt if doubt.code == messages.MAY_BE_PAID.code else messages.REDO_IN_DOUBT.reason(doubt)
            if not _are_doubts_dismissed(self.report_on(period, {"code": "blocked", "reason": reason_of(reason)})):
                return messages.RELEASE_IN_DOUBT.reason(run).with_suffix(f"; {reason.text}")
            self.report_on(period, {})  # A report without a code takes the last one back.
        return None

    def report_on(self, period: str, data: Json) -> Json:
        _, _, job = self._sealed_job.partition("/")
        return self._report(f"{job}/{period}", data)


def _find_edit(run: str, plan: Plan, transactions: Transactions) -> Reason | None:
    """Rows that differ from the seal give the approver no list, so the period would wait for good."""
    with transactions.on_driver() as driver:
        rows = SealedRows(driver, run, plan)
        is_edited = plan.is_seal_checked and rows.digest() != plan.seal
    return messages.PAYOUTS_EDITED.reason(run, rows.columns.table) if is_edited else None


def _are_doubts_dismissed(answer: Json) -> bool:
    return "doubts_dismissed_by" in answer
