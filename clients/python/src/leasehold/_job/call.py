"""A call of a job for one period: it finds out whether there is anything to do, and starts the period's run."""

import enum
import time
from collections.abc import Callable
from datetime import datetime
from typing import NamedTuple, NoReturn

from .. import _messages as messages
from .._errors import Final, Held, LeaseError, did_not_begin
from .._link.kafka import log
from .._reason import Reason
from .._run import Run
from .._wire import Json, fields, millis, reason_of
from .books import statement
from .calendar import Period
from .checks import period_format, readiness
from .period.attempt import PeriodAttempt
from .period.ending import PeriodEnding
from .period.facts import PeriodFacts
from .period.halts import Blocked, Closed, ForeignRows, Waiting
from .period.held_period import HeldPeriod
from .rules import period_decision
from .rules.period_decision import Action
from .shutdown import Stop, Stopped
from .spec import JobSpec
from .store import database_identity, leftovers, schema
from .store.job_row import PERIOD, JobRow, PeriodState
from .store.job_store import JobStore
from .transactions import Transactions

SKEW_S = 10  # A host whose clock is ahead by at most this much waits, because it may get only this one call.


class Outcome(enum.Enum):
    """What a call of a job found. None of these is an error."""

    FINISHED = "finished"
    ALREADY_FINISHED = "has already finished"
    ELSEWHERE = "is being worked on elsewhere"
    STOPPED = "was cancelled or paused by an operator"
    NOT_READY = "is not ready"

    @property
    def exit_status(self) -> int:
        """For a process that a scheduler launches: 0 if nothing is owed, 69 for STOPPED, and 75 to try again later."""
        if self in (Outcome.FINISHED, Outcome.ALREADY_FINISHED):
            return 0
        return 69 if self is Outcome.STOPPED else 75


class Host(NamedTuple):
    """What a call needs from its client. The functions connect on first use."""

    holder: Callable[[], str]
    start: Callable[[Period, Json, Callable[[Json], bool], str | None], Run]
    """Starts a period's run. It also takes further fields, a `gives_up` function, and the period's stored basis."""
    report: Callable[[str, Json], Json]
    """Sends a report about the period with that name, and returns the coordinator's answer."""
    stop: Stop


class _PeriodStart:
    """Asks for a period's lease, and decides how long to queue for it."""

    def __init__(
        self, job: JobSpec, period: Period, host: Host, transactions: Transactions, stored_basis: str | None
    ) -> None:
        self._lease = job.kind, f"{job.name}/{period}"
        self._period = period
        self._host = host
        self._holder = host.holder()
        self._stored_basis = stored_basis
        self._first_seen_grant: tuple[object, object] | None = None
        self.database = database_identity.find(transactions)

    def request(self, *, again: bool = False) -> Run:
        payload = {"place": self.database} if self.database else None
        data = fields(again=again or None, payload=payload)
        return self._host.start(self._period, data, self._gives_up, self._stored_basis)

    def is_period_held(self, refusal: Json) -> bool:
        """Whether the period's own lease is in the way, and not another run over the same rows."""
        blocker = refusal.get("held_by", {})
        return (blocker.get("kind"), blocker.get("lease")) == self._lease

    def _gives_up(self, refusal: Json) -> bool:
        """A holder of the period that renews its lease is alive, and will do the work. A crashed one is waited out."""
        if self._host.stop.is_asked:
            return True
        if not self.is_period_held(refusal):
            return refusal.get("reason") == "paused"
        blocker = refusal["held_by"]
        grant = blocker.get("fence"), blocker.get("until")
        self._first_seen_grant = self._first_seen_grant or grant
        return blocker.get("holder") == self._holder or grant != self._first_seen_grant


class PeriodCall:
    """tests/clients/rules/calls.txt has the outcome for each state of the record and of the lease."""

    def __init__(self, job: JobSpec, period: Period, host: Host, transactions: Transactions) -> None:
        self._job = job
        self._period = period
        self._host = host
        self._transactions = transactions
        self._label = job.run_of(period.name)
        self._store = JobStore(self._label)
        self.is_closed = False
        """Whether the coordinator has said that an operator closed the period."""
        self.has_compared = False
        """Whether this call has finished the period, and has found its basis unchanged when it did."""

    def settle(self, *, is_table_new: bool = False) -> Outcome:
        """`is_table_new` says that the caller has created leasehold_job, so that it cannot show earlier attempts."""
        rows = self._store.read_or_create(self._transactions)
        if rows is None:
            rows = {}
            is_table_new = True
        if not rows:
            self._check_format()
        elif leftovers.is_left_over(self._transactions, self._label):
            self._refuse(messages.RECORD_LEFT_OVER.reason())
        row = rows.get(PERIOD, JobRow())
        if row.state is PeriodState.FINISHED:
            return self._logged(Outcome.ALREADY_FINISHED)
        if row.state is PeriodState.CLOSED:
            return self._logged(Outcome.STOPPED)
        try:
            return self._decide_without_lease(rows) or self._start_and_attempt(is_table_new, row.basis)
        except Waiting as waiting:
            self._report("waiting", waiting.reason)
            return self._logged(Outcome.NOT_READY, f": {waiting.reason}")
        except ForeignRows as foreign:
            self._report("foreign", foreign.reason)
            raise LeaseError(messages.FOREIGN_ROWS_REFUSAL.reason(self._label, foreign.reason)) from None
        except Blocked as blocked:
            self._refuse(blocked.reason)
        except Closed:
            return self._logged(Outcome.STOPPED)
        except Stopped:
            log.warning("%s has stopped, because its process or client is ending", self._label)
            return Outcome.STOPPED

    # ---- before the start ----

    def _check_format(self) -> None:
        """This comes before the period has a record or a lease, because afterwards it cannot get another name."""
        if reason := period_format.find_wrong_format(self._job, self._period, self._transactions):
            self._warn(reason, "blocked")
            raise ValueError(reason)

    def _decide_without_lease(self, rows: dict[str, JobRow]) -> Outcome | None:
        """Returns the outcome if the period must wait or is cancelled, so that no guarded row is frozen in vain."""
        job = self._job
        obstacle = self._find_reason_to_wait(rows)
        if not (obstacle or job.calendar or job.after):
            return None
        answer = self._report("waiting", obstacle) if obstacle else self._report()
        state = answer.get("state")
        if state == "cancelled":
            self.is_closed = answer.get("code") in ("paid_elsewhere", "abandoned")
            if answer.get("code") == "abandoned":
                self._give_entries_back()
            return Outcome.STOPPED if self.is_closed else self._logged(Outcome.STOPPED)
        # Waiting does not help a run that has ended. Its start is refused, and the call then finds out what it needs.
        if obstacle and state not in ("finished", "failed"):
            return self._logged(Outcome.NOT_READY, f": {obstacle}")
        if job.calendar and "time" in answer:
            self._wait_until_due(self._period.end.timestamp() + job.calendar.delay.total_seconds(), answer["time"])
        return None

    def _give_entries_back(self) -> None:
        run = self._job.earlier_run_of(self._period.name) if self._job.is_release else self._label
        with self._transactions.on_driver() as driver:
            statement.give_back(driver, run)

    def _find_reason_to_wait(self, rows: dict[str, JobRow]) -> Reason | None:
        facts = PeriodFacts(self._job, rows)
        facts.add_readiness(readiness.check(self._job, self._period, self._transactions))
        action, cause = period_decision.at_beginning(facts)
        return facts.explain(cause) if cause and action is Action.WAIT else None

    def _wait_until_due(self, due_at: float, coordinators_time: str) -> None:
        early_s = due_at - datetime.fromisoformat(coordinators_time).timestamp()
        if early_s > SKEW_S:
            reason = messages.CLOCK_AHEAD.reason(round(early_s))
            log.warning("%s does not begin, because %s", self._label, reason)
            raise Waiting(reason)
        time.sleep(max(0, early_s))

    # ---- the start and its refusals ----

    def _start_and_attempt(self, is_table_new: bool, stored_basis: str | None) -> Outcome:
        if self._job.minimums or self._job.accounts:
            schema.create_tables(self._transactions, schema.BOOKS, self._label)
        # A new SQLite file is a new trial of a program, and its declared output shows that nothing is paid in it.
        is_trial = is_table_new and self._job.deletes_output and self._transactions.is_sqlite
        start = _PeriodStart(self._job, self._period, self._host, self._transactions, stored_basis)
        try:
            run = start.request()
        except Held as refusal:
            if self._host.stop.is_asked:
                raise Stopped from refusal
            if refusal.reason == "paused":
                return self._logged(Outcome.STOPPED)
            if start.is_period_held(refusal.result):
                return self._logged(Outcome.ELSEWHERE)
            raise
        except Final as refusal:
            if outcome := self._outcome_of_ended_run(refusal, is_trial):
                return outcome
            run = self._start_again(start, refusal, is_trial)
        # Neither a trial nor a release pays twice if its record is lost.
        return self._attempt(run, is_table_new=is_table_new and not (is_trial or self._job.is_release))

    def _outcome_of_ended_run(self, refusal: Final, is_trial: bool) -> Outcome | None:
        """Returns None if this database lacks the result of the run."""
        state = refusal.result.get("state")
        if state == "cancelled":
            return self._logged(Outcome.STOPPED)
        row = self._store.read_period(self._transactions)
        if state == "finished" and row.state in (PeriodState.COMPLETE, PeriodState.FINISHED):
            self._store.mark_finished(self._transactions)
            return self._logged(Outcome.ALREADY_FINISHED)
        if state != "finished" and not is_trial:
            raise LeaseError(messages.NEEDS_OPERATOR(self._label)) from refusal
        return None

    def _start_again(self, start: _PeriodStart, refusal: Final, is_trial: bool) -> Run:
        """Only a release or a trial may repeat a run that has ended. Any other job might pay the period twice."""
        if self._job.is_release:  # Its period has been redone, or a restore has lost its record.
            return start.request(again=True)
        finished_in = refusal.result.get("place", start.database)
        if start.database and finished_in != start.database:
            # The lease stays finished. The record keeps the refusal, because the coordinator forgets after 30 days.
            self._store.set_state(self._transactions, PeriodState.MUST_START_OVER)
            self._refuse(messages.FINISHED_IN_COPY.reason(finished_in, start.database))
        run = start.request(again=True)
        if not is_trial:
            PeriodEnding(self._held(run)).fail_without_record("has finished")
        log.warning("%s had ended, but its SQLite file is new, so it begins again", self._label)
        return run

    def _attempt(self, run: Run, *, is_table_new: bool) -> Outcome:
        finished = PeriodAttempt(self._held(run), self._host.stop).execute(is_table_new=is_table_new)
        self.has_compared = finished.has_compared
        for report in finished.reports:
            self._warn(report, "changed")
        return self._logged(Outcome.FINISHED)

    def _held(self, run: Run) -> HeldPeriod:
        return HeldPeriod(run, self._job, self._period, self._transactions, warn=self._warn)

    # ---- reports ----

    def _refuse(self, reason: Reason) -> NoReturn:
        self._warn(str(reason), "blocked")
        raise did_not_begin(self._label, reason) from None

    def _warn(self, reason: str, code: str = "unprotected") -> None:
        log.warning("%s: %s", self._label, reason)
        try:
            self._report(code, reason)
        except LeaseError as error:
            log.warning(messages.REPORT_LOST(self._label, error))

    def _report(self, code: str | None = None, reason: str | Reason | None = None) -> Json:
        """A report without a code takes the period's earlier report back."""
        data = fields(code=code, reason=reason_of(reason) if reason else None, after=self._job.after)
        if self._job.release:
            data |= fields(approve_ms=millis(self._job.release.approve_within_s))
        return self._host.report(self._period.name, data)

    def _logged(self, outcome: Outcome, detail: str = "") -> Outcome:
        write = log.warning if outcome is Outcome.STOPPED else log.info
        write("%s %s%s", self._label, outcome.value, detail)
        return outcome
