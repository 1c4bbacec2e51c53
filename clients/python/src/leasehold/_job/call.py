"""A call of a job for one period: it finds out whether there is anything to do, and starts the period's run."""

import enum
import time
from collections.abc import Callable
from typing import NamedTuple, NoReturn

from .. import _say as say
from .._errors import Final, Held, LeaseError
from .._link.kafka import log
from .._run import Run
from .._wire import Json, fields, millis, parse_time, reason_of
from .rules import period_decision as decision
from .store import database_identity as place
from .calendar import Period
from .rules.period_decision import Action
from .period.facts import Findings
from .spec import Job
from .output.output import Output
from .store.job_store import PERIOD, PeriodState, Record, Row
from .period.attempt import Blocked, Closed, Foreign, Settlement, Waiting
from .shutdown import Stop, Stopped
from .transactions import Transactions

SKEW_S = 10  # a host whose clock is ahead by no more waits, because it may have only this one call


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
        return 0 if self in (Outcome.FINISHED, Outcome.ALREADY_FINISHED) else 69 if self is Outcome.STOPPED else 75


_OF_RECORD: dict[object, Outcome] = {
    PeriodState.FINISHED: Outcome.ALREADY_FINISHED,
    PeriodState.CLOSED: Outcome.STOPPED,
}


class Host(NamedTuple):
    """What a call needs from its client. The functions connect on first use."""

    holder: Callable[[], str]
    start: Callable[[Period, Json, Callable[[Json], bool], str | None], Run]
    """Takes the start's further fields, a `gives_up` function, and the basis in the period's record."""
    report: Callable[[str, Json], Json]
    """Takes the period's name."""
    stop: Stop


class Patience:
    """Ends the wait for the period's own lease once its holder has renewed it. A crashed holder is waited out."""

    def __init__(self, kind: str, name: str, holder: str) -> None:
        self._own, self._holder = (kind, name), holder
        self._seen: tuple[object, object] | None = None

    def is_own(self, result: Json) -> bool:
        blocker = result.get("held_by", {})
        return (blocker.get("kind"), blocker.get("lease")) == self._own

    def has_ended(self, result: Json) -> bool:
        if not self.is_own(result):
            return result.get("reason") == "paused"
        blocker = result["held_by"]
        self._seen = self._seen or (blocker.get("fence"), blocker.get("until"))
        return blocker.get("holder") == self._holder or self._seen != (blocker.get("fence"), blocker.get("until"))


class Call:
    def __init__(self, job: Job, period: Period, host: Host, transactions: Transactions) -> None:
        self._job, self._period, self._host, self._transactions = job, period, host, transactions
        self._label = job.run_of(period.name)
        self._record = Record(self._label)
        self.is_closed = False
        """Whether the coordinator has said that an operator closed the period."""
        self.has_compared = False
        """Whether this call has finished the period, and has found its basis unchanged when it did."""

    def settle(self, is_table_new: bool = False) -> Outcome:
        rows = self._record.read_or_create(self._transactions)
        if rows and self._record.find_leftovers(self._transactions):
            self._warn(say.RECORD_LEFT_OVER(), "blocked")
            raise LeaseError(f"{self._label} did not begin: {say.RECORD_LEFT_OVER()}")
        period = (rows or {}).get(PERIOD, Row())
        if outcome := _OF_RECORD.get(period.state):
            return self._logged(outcome)
        if not rows:
            self._check_format()
        try:
            return self._ask(rows or {}) or self._attempt(is_table_new or rows is None, period.basis)
        except Waiting as waiting:
            self._report("waiting", str(waiting))
            return self._logged(Outcome.NOT_READY, f": {waiting}")
        except Foreign as foreign:
            self._report("foreign", str(foreign))
            raise LeaseError(say.FOREIGN_ROWS_REFUSAL(self._label, foreign)) from None
        except Blocked as blocked:
            self._warn(str(blocked), "blocked")
            raise LeaseError(f"{self._label} did not begin: {blocked}") from None
        except Closed:
            return self._logged(Outcome.STOPPED)
        except Stopped:
            log.warning("%s has stopped, because its process or client is ending", self._label)
            return Outcome.STOPPED

    def _check_format(self) -> None:
        """Comes before the period has a record or a lease, because afterwards it cannot get another name."""
        if reason := Output(self._job.output, self._period).find_wrong_format(self._transactions):
            self._warn(reason, "blocked")
            raise ValueError(reason)

    def _ask(self, rows: dict[str, Row]) -> Outcome | None:
        """Finds out without a lease, and so without freezing a row, whether the period must wait or is cancelled."""
        findings = Findings(self._job, self._period, rows)
        findings.add_readiness(self._transactions)
        action, cause = decision.at_beginning(findings)
        reason = findings.explain(cause) if cause and action is Action.WAIT else None
        if not (reason or self._job.calendar or self._job.after):
            return None
        answer = self._report(reason and "waiting", reason)
        if answer.get("state") == "cancelled":
            self.is_closed = answer.get("code") in ("paid_elsewhere", "abandoned")
            return Outcome.STOPPED if self.is_closed else self._logged(Outcome.STOPPED)
        if reason and answer.get("state") not in ("finished", "failed"):  # those need more than patience
            return self._logged(Outcome.NOT_READY, f": {reason}")
        if self._job.calendar and "time" in answer:
            self._await_end(self._period.end.timestamp() + self._job.calendar.delay.total_seconds(), answer["time"])
        return None

    def _await_end(self, due_at: float, coordinators_time: str) -> None:
        if (early_s := due_at - parse_time(coordinators_time).timestamp()) > SKEW_S:
            reason = say.CLOCK_AHEAD(round(early_s))
            log.warning("%s does not begin, because %s", self._label, reason)
            raise Waiting(reason)
        time.sleep(max(0, early_s))

    def _attempt(self, is_table_new: bool, stored_basis: str | None) -> Outcome:
        patience = Patience(self._job.kind, f"{self._job.name}/{self._period}", self._host.holder())
        # A new SQLite file is a new trial of a program, and declared output shows that it has no payouts.
        is_trial = is_table_new and self._job.deletes_output and self._transactions.is_sqlite
        here = place.find(self._transactions)

        def gives_up(result: Json) -> bool:
            return self._host.stop.is_asked or patience.has_ended(result)

        def start(**more: bool) -> Settlement:
            stop, data = self._host.stop, more | fields(payload=here and {"place": here})
            run = self._host.start(self._period, data, gives_up, stored_basis)
            return Settlement(run, self._job, self._period, self._transactions, stop, self._warn)

        try:
            settlement = start()
        except Held as refusal:
            if self._host.stop.is_asked:
                raise Stopped from refusal
            if not patience.is_own(refusal.result) and refusal.reason != "paused":
                raise
            return self._logged(Outcome.STOPPED if refusal.reason == "paused" else Outcome.ELSEWHERE)
        except Final as refusal:
            if (state := refusal.result.get("state")) == "cancelled":
                return self._logged(Outcome.STOPPED)
            row = self._record.read(self._transactions).get(PERIOD, Row())
            if state == "finished" and row.state in (PeriodState.COMPLETE, PeriodState.FINISHED):
                self._record.mark_finished(self._transactions)
                return self._logged(Outcome.ALREADY_FINISHED)
            if state != "finished" and not is_trial:
                raise LeaseError(say.NEEDS_OPERATOR(self._label)) from refusal
            if self._job.is_release:  # it has been reopened, or a restore has lost its record
                return self._finish(start(again=True), False)
            if here and (there := refusal.result.get("place", here)) != here:
                self._leave_alone(say.FINISHED_IN_COPY(there, here))
            settlement = start(again=True)
            if not is_trial:
                settlement.disown("has finished")
            log.warning("%s had ended, but its SQLite file is new, so it begins again", self._label)
        return self._finish(settlement, is_table_new and not is_trial and not self._job.is_release)

    def _finish(self, settlement: Settlement, is_table_new: bool) -> Outcome:
        settlement.settle(is_table_new)
        self.has_compared = settlement.has_compared
        for doubt in settlement.doubts:
            self._warn(doubt, "changed")
        return self._logged(Outcome.FINISHED)

    def _leave_alone(self, reason: str) -> NoReturn:
        """The lease stays finished. The record remembers, because the coordinator forgets it after 30 days."""
        self._record.mark(self._transactions, PeriodState.MUST_START_OVER)
        self._warn(reason, "blocked")
        raise LeaseError(f"{self._label} did not begin: {reason}") from None

    def _report(self, code: str | None, reason: str | None) -> Json:
        data = fields(code=code, reason=reason and reason_of(reason), after=self._job.after)
        data |= fields(approve_ms=millis(self._job.approve_within))
        return self._host.report(self._period.name, data)

    def _warn(self, reason: str, code: str = "unprotected") -> None:
        log.warning("%s: %s", self._label, reason)
        try:
            self._report(code, reason)
        except LeaseError as error:
            log.warning(say.REPORT_LOST(self._label, error))

    def _logged(self, outcome: Outcome, detail: str = "") -> Outcome:
        (log.warning if outcome is Outcome.STOPPED else log.info)("%s %s%s", self._label, outcome.value, detail)
        return outcome
