"""Spares a call with nothing to do the rows of all past periods. No period is ever settled on the strength of the mark.

The mark is the `basis` of a calendar's row: when a call last found nothing owed, the row's commits at that time, and
what that answer depends on. `leasectl start-over` deletes it.
"""

from .. import _backend
from .._db import sql
from .._link.kafka import log
from .calendar import Calendar
from .spec import JobSpec
from .store import job_table, leftovers
from .store.job_row import JobRow, PeriodState
from .store.job_store import JobStore
from .transactions import Transactions

PERIODS_MIN = 13  # The rows of fewer periods are read as quickly as the mark.
LASTS_S = 24 * 3600  # A record that was changed by hand is noticed after this long.


class SettledMark:
    def __init__(self, job: JobSpec, calendar: Calendar, transactions: Transactions) -> None:
        """Create it before reading any period's row, so that `write` fails if one is started over in between."""
        now = _backend.current.now()
        self._job = job
        self._transactions = transactions
        self._now_s = int(now.timestamp())
        self._row = JobRow()
        self._condition: str | None = None
        """It is None if the job can have no mark."""
        due_count = calendar._count_due(now)
        self.recent_periods = [calendar._name(number) for number in range(due_count)[-calendar._recent :]]
        """These are all finished while the mark holds."""
        # Where leasectl cannot open the database, nothing would delete the mark.
        if due_count < PERIODS_MIN or _backend.current.outboxes or transactions.is_sqlite:
            return
        self._row = JobStore(job.label).read_period(transactions)
        followed = JobStore(f"{job.kind}/{job.after}").read_period(transactions).basis if job.is_release else "none"
        if followed:
            self._condition = f"{calendar.every} {calendar.first} {due_count} {followed}"

    def holds(self) -> bool:
        if not self._row.basis:
            return False
        written_s, _, condition = self._row.basis.split(" ", 2)
        if condition != self._condition or not 0 <= self._now_s - int(written_s) < LASTS_S:
            return False
        return not leftovers.is_left_over(self._transactions, self._job.run_of(self.recent_periods[-1]))

    def write(self, states: dict[str, PeriodState]) -> None:
        """Takes the states of all periods, of which none is owed."""
        if not self._condition or any(states.get(name) is not PeriodState.FINISHED for name in self.recent_periods):
            return
        mark = f"{self._now_s} {self._row.commits} {self._condition}"
        update = f"UPDATE {job_table.name()} SET basis = %s WHERE run = %s AND part = '' AND commits = %s"
        try:
            with self._transactions.on_driver() as driver:
                sql.change(driver, update, mark, job_table.key_of(self._job.label), self._row.commits)
        except Exception as error:  # At a strict isolation level, another host's write fails this one.
            log.info("%s will read all of its periods again: %s", self._job.label, error)
