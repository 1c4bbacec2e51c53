"""Finds changes of what a calendar job's finished periods have read, and keeps each until an operator answers it."""

import contextlib
from collections.abc import Callable
from dataclasses import replace
from datetime import UTC, datetime

from ... import _messages as messages
from ..._basis.watch import Watchers
from ..._link.kafka import log
from ..._reason import Reason
from ..._wire import Json
from ..calendar import Period
from ..spec import JobSpec
from ..store.job_row import JobRow, PeriodState
from ..store.job_store import JobStore
from ..store.late_note import LateNote
from ..store.plan import Plan
from ..transactions import Transactions
from .basis_digests import digest_of_finished, digests_in
from .watched_digests import EARLIER_JOB, WatchedDigests

Report = Callable[[str, Json], Json]
"""Sends a report about the period with that name, and returns the coordinator's answer."""

holding_jobs: dict[str, JobSpec] = {}
"""The jobs that hold on a change, and that this process has called, by label. Their releases repeat their queries."""


class LateChangeCheck:
    def __init__(self, job: JobSpec, transactions: Transactions, report: Report) -> None:
        self._job = job
        self._transactions = transactions
        self._report = report

    def compare(self, periods: list[Period], older: Period | None = None) -> None:
        """`older` is one more period, which is no longer recent."""
        with contextlib.closing(Watchers(self._job.guard_database)) as watchers:
            for period in periods:
                self._compare_period(period, watchers, is_recent=True)
            if older:
                self._compare_period(older, watchers, is_recent=False)

    def _compare_period(self, period: Period, watchers: Watchers, *, is_recent: bool) -> None:
        store = JobStore(self._job.run_of(period.name))
        row = store.read_period(self._transactions)
        if row.state is not PeriodState.FINISHED or not (row.plan.watched_digests or row.plan.late):
            return
        # A change is stored before it is reported, so that the approver sees it while Kafka is unavailable too.
        plan = self._find_changes(period, row, watchers, is_recent=is_recent)
        if plan != row.plan:
            store.replace(self._transactions, row, PeriodState.FINISHED, plan.to_text())
        if plan.late and plan.late.unanswered:
            report_unanswered(store, period.name, self._transactions, self._report)

    def _find_changes(self, period: Period, row: JobRow, watchers: Watchers, *, is_recent: bool) -> Plan:
        late = row.plan.late or _note_of_earlier_client(row)
        digests = WatchedDigests(self._job, period, row.plan, is_recent=is_recent)
        for change in (digests.find_change(watchers), self._compare_earlier_job(period, digests.present)):
            if change:
                log.warning("%s has finished, but %s", self._job.run_of(period.name), change)
                # The time tells this change from an earlier one with the same words.
                now = datetime.now(UTC).isoformat(timespec="milliseconds")
                late = late.with_change(change.with_suffix(messages.NOTICED_AT(now)))
        plan = replace(row.plan, watched_columns=digests.columns)
        if not late.changes and digests.present == plan.watched_digests:
            return plan
        late = replace(late, former=digests.former, holds=self._job.holds_on_change)
        return replace(plan, watched_digests=digests.present, late=late)

    def _compare_earlier_job(self, period: Period, digests: dict[str, str]) -> Reason | None:
        if not self._job.after or EARLIER_JOB not in digests:
            return None
        present = digest_of_finished(JobStore(self._job.earlier_run_of(period.name)).read_period(self._transactions))
        if not present or present == digests[EARLIER_JOB]:
            return None
        digests[EARLIER_JOB] = present
        return messages.EARLIER_REDONE.reason(self._job.after)


def store_change(store: JobStore, transactions: Transactions, change: Reason, *, holds: bool) -> None:
    """Keeps another finding about a finished period like a late change, so that the approver sees it too."""
    row = store.read_period(transactions)
    if row.state is PeriodState.FINISHED:
        late = replace((row.plan.late or LateNote()).with_change(change), holds=holds)
        store.replace(transactions, row, PeriodState.FINISHED, replace(row.plan, late=late).to_text())


def report_unanswered(
    store: JobStore, period: str, transactions: Transactions, report: Report, *, is_release: bool = False
) -> LateNote:
    """Reports the period's unanswered changes, and stores the answers that the coordinator has. Returns the note."""
    row = store.read_period(transactions)
    stored = row.plan.late or LateNote()
    late = stored.before_release() if is_release else stored
    for change in late.unanswered:
        answer = report(period, {"code": "changed", "reason": str(change), "again": True})
        if "dismissed_by" in answer:
            late = late.with_answer(change, answer["dismissed_by"])
    if late != stored and row.state is PeriodState.FINISHED:
        store.replace(transactions, row, PeriodState.FINISHED, replace(row.plan, late=late).to_text())
    return late


def _note_of_earlier_client(row: JobRow) -> LateNote:
    """A client of 0.8.0 or earlier has reported a change once, and has then only replaced the digest."""
    if set(row.plan.watched_digests.values()) <= set(digests_in(row.basis)):
        return LateNote()
    change = messages.LATE_ROWS.reason("the database")
    return LateNote().with_change(change).with_answer(change, "")
