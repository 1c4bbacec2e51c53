"""Chooses the finished periods that a call of a job compares with their present input, within a share of its time."""

from .. import _backend
from .._link.kafka import log
from .._link.link import clock
from .calendar import Calendar, Period, read_name
from .checks.late_changes import LateChangeCheck, Report, holding_jobs
from .spec import JobSpec
from .store.calendar_row import CalendarRow
from .store.job_row import PeriodState
from .store.job_store import JobStore
from .transactions import Transactions

# A search that takes longer than FREE_S is followed by a pause of PAUSE_FACTOR times its length.
FREE_S, PAUSE_FACTOR = 0.1, 100
PAUSE_MAX_S = 86400  # A pause that seems longer was noted by a clock that ran ahead.


class LateChangeSearch:
    """An error only warns, because it must not keep the call from settling what it owes."""

    def __init__(
        self, job: JobSpec, calendar: Calendar, row: CalendarRow, transactions: Transactions, report: Report
    ) -> None:
        self._job = job
        self._calendar = calendar
        self._row = row
        self._transactions = transactions
        self._check = LateChangeCheck(job, transactions, report)
        self.just_compared: str | None = None
        """The period that this call has completed last, and that so needs no search."""

    def serve_release(self) -> None:
        """A release in this process repeats the job's queries itself. One in another process asks the job to."""
        if not self._job.holds_on_change:
            holding_jobs.pop(self._job.label, None)
            return
        holding_jobs[self._job.label] = self._job
        question = self._row.note.asked
        if question == self._row.note.answered:
            return
        try:
            self._check.compare([self._recorded_period(question.rpartition(" ")[0])])
            self._row.update(answered=question)
        except Exception as error:
            self._warn(error)

    def run(self, states: dict[str, PeriodState]) -> None:
        """Compares the recent periods, and one older period in turn. `states` has at least the recent ones."""
        now_s = _backend.current.now().timestamp()
        began = clock()
        reads_by_period = callable(self._job.watch) or self._job.after
        is_pausing = 0 < self._row.note.compare_at - now_s <= PAUSE_MAX_S
        if is_pausing or not reads_by_period:
            return
        finished = [name for name, state in states.items() if state is PeriodState.FINISHED]
        numbers = sorted(
            number for number in map(self._calendar._number, finished) if number is not None and number >= 0
        )
        recent = numbers[-self._calendar._recent :]
        periods = [period for period in map(self._calendar._period, recent) if period.name != self.just_compared]
        try:
            older = self._take_turn(recent)
            self._check.compare(periods + self._read_before_first(finished, len(recent)), older)
            spent_s = clock() - began
            if spent_s > FREE_S:
                self._row.update(compare_at=int(now_s + min(PAUSE_FACTOR * spent_s, PAUSE_MAX_S)))
        except Exception as error:
            self._warn(error)

    def run_after_finish(self, number: int, finished_before: list[int], finished: list[int]) -> None:
        """Compares what should not wait for its turn: the period after a redo, or the one that is no longer recent."""
        if not callable(self._job.watch):
            return
        later = [other for other in finished_before if other > number]
        no_longer_recent = finished[: -self._calendar._recent]
        numbers = [other for other in later[:1] or no_longer_recent[-1:] if other in finished_before]
        try:
            self._check.compare([self._calendar._period(other) for other in numbers])
        except Exception as error:
            self._warn(error)

    def _take_turn(self, recent: list[int]) -> Period | None:
        """The turns go back in time. Each is stored first, so that a period whose query fails holds up no other."""
        if not recent or self._job.is_release:
            return None
        look_back = self._calendar.look_back
        older = range(0 if look_back is None else max(0, recent[-1] + 1 - look_back), recent[0])
        if not older:
            return None
        last_turn = self._row.note.turn
        turn = last_turn - 1 if last_turn - 1 in older else older[-1]
        if turn != last_turn:
            self._row.update(turn=turn)
        return self._calendar._period(turn)

    def _read_before_first(self, finished: list[str], own_count: int) -> list[Period]:
        """Returns the periods of an earlier calendar that are still recent, because this one has finished only few."""
        count = self._calendar._recent - own_count
        if count <= 0:
            return []
        dated = sorted((days.first, name) for name in finished if (days := read_name(name)))
        names = [name for day, name in dated if day < self._calendar._first_day][-count:]
        return [self._recorded_period(name) for name in names]

    def _recorded_period(self, name: str) -> Period:
        return JobStore(self._job.run_of(name)).read_period(self._transactions).plan.period(name)

    def _warn(self, error: Exception) -> None:
        log.warning("%s cannot look for late changes: %s", self._job.label, error)
