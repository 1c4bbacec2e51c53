"""A call of a job that has a calendar: it settles the periods that are owed, oldest first."""

import hashlib
import json
from collections.abc import Callable
from typing import NoReturn

from .. import _backend
from .. import _messages as messages
from .._errors import LeaseError, did_not_begin
from .._link.kafka import log
from .._reason import Reason
from .._wire import Json, fields, millis, reason_of
from .calendar import Calendar, Period
from .call import Host, Outcome, PeriodCall
from .checks import period_boundaries, period_names
from .checks.late_changes import store_change
from .late_change_search import LateChangeSearch
from .settled_mark import SettledMark
from .spec import JobSpec
from .store import job_table, leftovers
from .store.calendar_row import CalendarRow, terms_of
from .store.job_row import PeriodState
from .store.job_store import JobStore
from .transactions import Transactions

REMINDER_S = 86400  # The calendar is reported this often, in case the coordinator has lost it.
_SETTLED = (PeriodState.FINISHED, PeriodState.CLOSED)


class CalendarCall:
    def __init__(self, job: JobSpec, calendar: Calendar, host: Host, transactions: Transactions) -> None:
        calendar._count_due(_backend.current.now())  # This refuses a first period in the far future.
        self._job = job
        self._calendar = calendar
        self._host = host
        self._transactions = transactions
        self._row = CalendarRow(job.label, transactions)
        self._states: dict[str, PeriodState] = {}
        """The state of each recorded period, by its name. While the SettledMark holds, it has only the recent ones."""
        self._search = LateChangeSearch(job, calendar, self._row, transactions, self._report)

    def settle(self, reopen_periods: Callable[[Transactions], None] | None) -> Outcome:
        """`reopen_periods` is a release's step before it reads what it owes."""
        self._search.serve_release()
        if self._row.was_removed:
            self._accept_return()
        mark = SettledMark(self._job, self._calendar, self._transactions)
        if mark.holds():
            self._states = dict.fromkeys(mark.recent_periods, PeriodState.FINISHED)
            self._store_terms()
            self._report_and_compare()
            return Outcome.ALREADY_FINISHED
        if reopen_periods:
            reopen_periods(self._transactions)
        self._states = job_table.read_period_states(self._transactions, self._job.label)
        self._refuse_leftovers()
        self._accept_calendar()
        self._store_terms()
        if not self._find_owed():
            mark.write(self._states)
        return self._settle_owed()

    def _settle_owed(self) -> Outcome:
        finished_before = self._numbers_in(PeriodState.FINISHED)
        if self._job.seal_columns and self._find_owed() and PeriodState.FINISHED not in self._states.values():
            self._row.update(began_at=int(_backend.current.now().timestamp()))
        has_finished_any = False
        while owed := self._find_owed():
            if self._host.stop.is_asked:
                return Outcome.STOPPED
            outcome = self._settle_oldest(owed)
            if outcome is Outcome.NOT_READY:
                self._search.run(self._states)
            if outcome is Outcome.FINISHED:
                has_finished_any = True
                self._search.run_after_finish(owed[0], finished_before, self._numbers_in(PeriodState.FINISHED))
            elif outcome is not Outcome.ALREADY_FINISHED:
                return outcome
        self._report_and_compare()
        return Outcome.FINISHED if has_finished_any else Outcome.ALREADY_FINISHED

    def _report_and_compare(self) -> None:
        if self._is_worth_reporting(self._next_name(), self._describe_calendar()):
            self._try_report(self._next_name(), {})
        self._search.run(self._states)

    def _settle_oldest(self, owed: list[int]) -> Outcome:
        oldest, *later = owed
        period = self._calendar._period(oldest)
        run = self._job.run_of(period.name)
        misfit = self._check_bounds(period, is_first=oldest == 0)
        # In a trial, an earlier SQLite file may have settled any period that was due when the present one was new.
        is_of_trial = oldest < (self._calendar._number(self._row.note.trial_until) or 0)
        try:
            outcome = self._call(period, is_table_new=self._row.is_table_new or is_of_trial)
        finally:
            if later and self._states.get(period.name) not in _SETTLED:
                log.info("%s holds up %d later periods", run, len(later))
        if misfit and outcome is Outcome.FINISHED:
            log.warning("%s has finished, but %s", run, misfit)
            store_change(JobStore(run), self._transactions, Reason(misfit), holds=self._job.holds_on_change)
            self._try_report(period.name, {"code": "changed", "reason": reason_of(misfit)})
        return outcome

    def _call(self, period: Period, *, is_table_new: bool) -> Outcome:
        call = PeriodCall(self._job, period, self._host._replace(report=self._report), self._transactions)
        outcome = call.settle(is_table_new=is_table_new)
        if call.has_compared:
            self._search.just_compared = period.name
        if call.is_closed:
            run = self._job.run_of(period.name)
            log.info("%s was closed by an operator", run)
            JobStore(run).set_state(self._transactions, PeriodState.CLOSED)
            self._states[period.name] = PeriodState.CLOSED
            return Outcome.ALREADY_FINISHED
        if outcome in (Outcome.FINISHED, Outcome.ALREADY_FINISHED):
            self._states[period.name] = PeriodState.FINISHED
        return outcome

    def _find_owed(self) -> list[int]:
        due = range(self._calendar._count_due(_backend.current.now()))
        return [number for number in due if self._states.get(self._calendar._name(number)) not in _SETTLED]

    def _numbers_in(self, *states: PeriodState) -> list[int]:
        """Returns the numbers of the calendar's periods that have one of the states, in order."""
        numbers = (self._calendar._number(name) for name, state in self._states.items() if state in states)
        return sorted(number for number in numbers if number is not None and number >= 0)

    def _next_name(self) -> str:
        """Returns the name of the period that follows the latest settled one."""
        return self._calendar._name(max(self._numbers_in(*_SETTLED), default=-1) + 1)

    # ---- refusals ----

    def _refuse_leftovers(self) -> None:
        for name in leftovers.find_periods(self._transactions, self._job.label):
            number = self._calendar._number(name)
            if number is not None and number >= 0:
                self._refuse_period(name, messages.RECORD_LEFT_OVER.reason())

    def _accept_return(self) -> None:
        """Other code may have paid while Leasehold was removed. A new `first` says where the job must go on."""
        self._states = job_table.read_period_states(self._transactions, self._job.label)
        has_old_first = self._states.get(self._calendar.first) in _SETTLED
        if has_old_first and not self._job.is_release and (owed := self._find_owed()):
            self._refuse(messages.BACK_AFTER_REMOVAL.reason(self._calendar._name(owed[0])))
        self._row.forget_removal()

    def _accept_calendar(self) -> None:
        """Checks the calendar against the one that the job has had so far, and stores what is new."""
        calendar, note = self._calendar, self._row.note
        # Only the names of the accepted calendar matter, so any zone will do.
        accepted = Calendar(note.every, first=note.first, zone="UTC") if note.every else None
        if respelled := period_names.find_respelled(calendar, accepted, self._states):
            self._refuse(respelled)
        if not accepted or accepted.every != calendar.every or calendar._first_day < accepted._first_day:
            self._accept_new_periods(self._terms_to_store())

    def _terms_to_store(self) -> Json | None:
        return terms_of(self._calendar) if self._job.seal_columns or self._job.after else None

    def _store_terms(self) -> None:
        terms = self._terms_to_store()
        note = self._row.note
        if terms and (note.terms, note.holds) != (terms, self._job.holds_on_change):
            self._row.update(terms=terms, holds=self._job.holds_on_change)

    def _accept_new_periods(self, terms: Json | None) -> None:
        calendar = self._calendar
        owed_count = len(self._find_owed())
        if too_many := period_names.find_too_many(calendar, owed_count, self._states):
            self._refuse(too_many)
        is_new_job = not (self._row.exists or self._states)
        is_trial = is_new_job and self._job.deletes_output and self._transactions.is_sqlite
        trial_until = calendar._name(owed_count) if is_trial else None
        self._row.update(every=calendar.every, first=calendar.first, trial_until=trial_until, terms=terms)

    def _check_bounds(self, period: Period, *, is_first: bool) -> str | None:
        """Refuses a gap or an overlap. A calendar may begin anywhere, so that of its first period is only returned."""
        if period.name in self._states and period_boundaries.have_moved(self._job, period, self._transactions):
            self._refuse(messages.BOUNDS_MOVED.reason())
        misfit = period_boundaries.find_misfit(self._job, period, self._states, self._transactions)
        if misfit and not is_first:
            self._refuse(messages.ZONE_CHANGED.reason(misfit, period.name))
        return misfit

    def _refuse(self, reason: Reason) -> NoReturn:
        """Refuses the period that the job would settle next."""
        owed = self._find_owed()
        self._refuse_period(self._calendar._name(owed[0]) if owed else self._next_name(), reason)

    def _refuse_period(self, name: str, reason: Reason) -> NoReturn:
        self._try_report(name, {"code": "blocked", "reason": reason_of(reason)})
        raise did_not_begin(self._job.run_of(name), reason)

    # ---- reports ----

    def _report(self, name: str, data: Json) -> Json:
        """Each report carries the calendar, from which the coordinator knows what is late when no host calls."""
        data = data | self._describe_calendar()
        answer = self._host.report(name, data)
        if "again" not in data and self._is_worth_reporting(name, data):
            self._row.update(reported=_digest_of(name, data), reported_at=int(_backend.current.now().timestamp()))
        return answer

    def _try_report(self, name: str, data: Json) -> None:
        try:
            self._report(name, data)
        except LeaseError as error:
            log.warning(messages.REPORT_LOST(self._job.run_of(name), error))

    def _describe_calendar(self) -> Json:
        return fields(
            delay_ms=millis(self._calendar.delay.total_seconds()),
            late_ms=millis(self._calendar.late_after.total_seconds()),
            every=self._calendar.every,
            first=self._calendar.first,
            zone=self._calendar.zone,
            next=self._next_name(),
            after=self._job.after,
        )

    def _is_worth_reporting(self, name: str, data: Json) -> bool:
        """Whether a report differs from the job's last one, or that one is old."""
        note = self._row.note
        age_s = abs(_backend.current.now().timestamp() - note.reported_at)
        return note.reported != _digest_of(name, data) or age_s >= REMINDER_S


def _digest_of(name: str, data: Json) -> str:
    return hashlib.sha256(json.dumps([name, data], sort_keys=True).encode()).hexdigest()
