"""A call of a job that has a calendar: it settles the periods that are owed, oldest first."""

import json
from typing import NoReturn

from .. import _backend
from .. import _say as say
from .._errors import LeaseError
from .._link.kafka import log
from .._link.link import clock
from .._wire import Json, fields, millis, parse_object, reason_of
from .checks import late_changes
from .checks import period_boundaries as seams
from .calendar import Calendar, Period, days_after, read_name
from .call import Call, Host, Outcome
from .period.facts import hash_of
from .inherited_calendar import terms_of
from .spec import Job
from .store.job_store import PERIOD, PeriodState, Record, Row
from .transactions import Transactions

REMINDER_S = 86400  # the calendar is reported this often, in case the coordinator has lost it
FREE_S, PAUSE_FACTOR = 0.1, 100  # a search for late changes that takes longer is followed by a pause
PAUSE_MAX_S = 86400  # a pause that seems longer was noted by a clock that ran ahead
_SETTLED = (PeriodState.FINISHED, PeriodState.CLOSED)


class CatchUp:
    def __init__(self, job: Job, calendar: Calendar, host: Host, transactions: Transactions) -> None:
        self._job, self._calendar, self._host, self._transactions = job, calendar, host, transactions
        self._record = Record(f"{job.kind}/{job.name}")
        self._states: dict[str, PeriodState] = {}
        self._row: Row | None = None
        self._just_compared: str | None = None  # the period whose completion was this call's last work

    def settle(self) -> Outcome:
        self._calendar._count_due(_backend.current.now())  # which refuses a first period in the far future
        rows = self._record.read_or_create(self._transactions)
        self._row, self._states = (rows or {}).get(PERIOD), self._record.read_states(self._transactions)
        self._refuse_leftovers()
        self._refuse_other_names()
        self._accept()
        if (self._job.sealing or self._job.after) and self._stored.get("terms") != terms_of(self._calendar):
            self._store(terms=terms_of(self._calendar))  # for a release that names no calendar
        outcome = Outcome.ALREADY_FINISHED
        while owed := self._find_owed():
            if self._host.stop.is_asked:
                return Outcome.STOPPED
            # An earlier file may have settled any period that was due when this one was new.
            is_of_trial = owed[0] < (self._calendar._number(self._stored.get("trial_until", "")) or 0)
            of_oldest = self._settle_oldest(owed, rows is None or is_of_trial)
            if of_oldest is Outcome.NOT_READY:
                self._look_back()
            if of_oldest not in (Outcome.FINISHED, Outcome.ALREADY_FINISHED):
                return of_oldest
            outcome = of_oldest if of_oldest is Outcome.FINISHED else outcome
        if self._is_news(following := self._name_next(), self._describe()):
            self._try_report(following, {})
        self._look_back()
        return outcome

    @property
    def _stored(self) -> Json:
        return parse_object(self._row and self._row.position or None)

    def _settle_oldest(self, owed: list[int], is_table_new: bool) -> Outcome:
        period = self._calendar._period(owed[0])
        misfit = self._check_bounds(period, is_first=owed[0] == 0)
        call = Call(self._job, period, self._host._replace(report=self._report), self._transactions)
        try:
            outcome = call.settle(is_table_new)
            if call.has_compared:
                self._just_compared = period.name
            if call.is_closed:
                log.info("%s was closed by an operator", run := self._job.run_of(period.name))
                Record(run).mark(self._transactions, PeriodState.CLOSED)
                self._states[period.name], outcome = PeriodState.CLOSED, Outcome.ALREADY_FINISHED
            elif outcome in (Outcome.FINISHED, Outcome.ALREADY_FINISHED):
                self._states[period.name] = PeriodState.FINISHED
            if misfit and outcome is Outcome.FINISHED:
                log.warning("%s has finished, but %s", self._job.run_of(period.name), misfit)
                self._try_report(period.name, {"code": "changed", "reason": reason_of(misfit)})
            return outcome
        finally:
            if self._states.get(period.name) not in _SETTLED and len(owed) > 1:
                log.info("%s holds up %d later periods", self._job.run_of(period.name), len(owed) - 1)

    def _find_owed(self) -> list[int]:
        due = range(self._calendar._count_due(_backend.current.now()))
        return [number for number in due if self._states.get(self._calendar._name(number)) not in _SETTLED]

    def _numbers(self, *states: PeriodState) -> list[int]:
        """Those of the recorded periods from the first on that have one of the states."""
        numbers = (self._calendar._number(name) for name, state in self._states.items() if state in states)
        return sorted(number for number in numbers if number is not None and number >= 0)

    def _name_next(self) -> str:
        return self._calendar._name(max(self._numbers(*_SETTLED), default=-1) + 1)

    # ---- refusals ----

    def _refuse_leftovers(self) -> None:
        for name in sorted(self._record.find_leftovers(self._transactions, of_periods=True)):
            if (number := self._calendar._number(name)) is not None and number >= 0:
                self._refuse(say.RECORD_LEFT_OVER(), name)

    def _check_bounds(self, period: Period, is_first: bool) -> str | None:
        """Returns what to report of the first period, where a calendar may begin anywhere."""
        if period.name in self._states and seams.has_moved(self._job, period, self._transactions):
            self._refuse(say.BOUNDS_MOVED())
        misfit = seams.find_misfit(self._job, period, self._states, self._transactions)
        if misfit and not is_first:
            self._refuse(say.ZONE_CHANGED(misfit, period.name))
        return misfit

    def _accepted(self) -> Calendar | None:
        """The calendar of the job's first call. Only its names have a meaning."""
        stored = self._stored
        return Calendar(stored["every"], first=stored["first"], zone="UTC") if "every" in stored else None

    def _refuse_other_names(self) -> None:
        """The same days under another name would be paid twice. 2026-06-01 may have been a week or a month."""
        own, earlier = self._calendar, self._accepted()
        for name in self._states:
            if not (reading := read_name(name)):
                continue
            day, every = reading
            was_other = False
            if earlier and earlier.every != own.every and day >= earlier._first_day:
                was_other = earlier._number(name) is not None
            every = earlier.every if earlier and earlier._number(name) is not None else every
            if (was_other or own._number(name) is None) and days_after(day, every, 1) > own._first_day:
                self._refuse(say.PERIOD_RESPELLED(name, own.first))

    def _accept(self) -> None:
        """Bounds the first call, so that a mistyped first period does not pay years."""
        own, earlier = self._calendar, self._accepted()
        if earlier and earlier.every == own.every and earlier._first_day <= own._first_day:
            return
        odd = next((name for name in self._states if not read_name(name)), None) if own.catch_up is None else None
        limit, owed = 0 if odd else own._recent if own.catch_up is None else own.catch_up, len(self._find_owed())
        if owed > limit:
            self._refuse(say.TOO_MANY_PERIODS(owed, own.first, "catch_up", limit, say.DAYS_UNKNOWN(odd) if odd else ""))
        is_trial = not (self._row or self._states) and self._job.deletes_output and self._transactions.is_sqlite
        terms = terms_of(own) if self._job.sealing or self._job.after else None
        more = fields(trial_until=own._name(owed) if is_trial else None, terms=terms)
        self._store(every=own.every, first=own.first, **more)

    def _refuse(self, reason: str, name: str | None = None) -> NoReturn:
        name = name or next(map(self._calendar._name, self._find_owed()), None) or self._name_next()
        self._try_report(name, {"code": "blocked", "reason": reason_of(reason)})
        raise LeaseError(f"{self._job.run_of(name)} did not begin: {reason}")

    # ---- reports ----

    def _describe(self) -> Json:
        own = self._calendar
        times = {"delay_ms": millis(own.delay.total_seconds()), "late_ms": millis(own.late_after.total_seconds())}
        return times | fields(
            every=own.every, first=own.first, zone=own.zone, next=self._name_next(), after=self._job.after
        )

    def _is_news(self, name: str, data: Json) -> bool:
        age_s = abs(_backend.current.now().timestamp() - self._stored.get("reported_at", 0))
        return self._stored.get("reported") != _digest(name, data) or age_s >= REMINDER_S

    def _report(self, name: str, data: Json) -> Json:
        """Each report carries the calendar, from which the coordinator knows what is late when no host calls."""
        answer = self._host.report(name, data := data | self._describe())
        if self._is_news(name, data):
            self._store(reported=_digest(name, data), reported_at=int(_backend.current.now().timestamp()))
        return answer

    def _try_report(self, name: str, data: Json) -> None:
        try:
            self._report(name, data)
        except LeaseError as error:
            log.warning(say.REPORT_LOST(self._job.run_of(name), error))

    def _store(self, **members: object) -> None:
        """Hosts write the job's row without a lease. If another was faster, a later call repeats the write."""
        text = json.dumps(self._stored | members)
        self._record.replace(self._transactions, self._row, PeriodState.CALENDAR, text)
        self._row = self._record.read(self._transactions).get(PERIOD)

    def _look_back(self) -> None:
        """A failure only warns, because the call has done what it owes."""
        now_s, began = _backend.current.now().timestamp(), clock()
        if (
            not (callable(self._job.watch) or self._job.after)
            or 0 < self._stored.get("compare_at", 0) - now_s <= PAUSE_MAX_S
        ):
            return
        periods = list(map(self._calendar._period, self._numbers(PeriodState.FINISHED)[-self._calendar._recent :]))
        periods = [period for period in periods if period.name != self._just_compared]
        try:
            late_changes.compare(self._job, periods, self._transactions, self._report)
            if (spent_s := clock() - began) > FREE_S:
                self._store(compare_at=int(now_s + min(PAUSE_FACTOR * spent_s, PAUSE_MAX_S)))
        except Exception as error:
            log.warning("%s/%s cannot look for late changes: %s", self._job.kind, self._job.name, error)


def _digest(name: str, data: Json) -> str:
    return hash_of(json.dumps([name, data], sort_keys=True))
