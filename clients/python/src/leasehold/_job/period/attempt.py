"""One attempt at a period, from its grant to its ending. It only calls the steps: begin, work, complete and end."""

from ..._errors import BasisChanged
from ..._link.kafka import log
from ..shutdown import Stop
from ..store.job_row import PERIOD, JobRow
from .beginning import PeriodBeginning
from .completion import Completed, MustStartOver, PeriodCompletion
from .ending import FailureEnding, Finished, PeriodEnding
from .held_period import HeldPeriod
from .work import PeriodWork


class PeriodAttempt:
    def __init__(self, held: HeldPeriod, stop: Stop) -> None:
        self._held = held
        self._beginning = PeriodBeginning(held)
        self._work = PeriodWork(held, stop)
        self._completion = PeriodCompletion(held)
        self._ending = PeriodEnding(held)

    def execute(self, *, is_table_new: bool) -> Finished:
        """Finishes the period, or ends its run and raises. `is_table_new` says that leasehold_job was just created."""
        held = self._held
        try:
            if is_table_new and self._beginning.has_lost_record():
                self._ending.fail_without_record("has had an attempt")
            result = self._settle(self._beginning.take_over())
            if isinstance(result, MustStartOver):  # The period gets one more pass under the same lease.
                log.warning("%s cannot finish: %s", held.run, result.reason)
                result = self._settle(held.store.read(held.transactions))
            if isinstance(result, MustStartOver):
                raise BasisChanged.of(held.run, result.reason)
            held.basis.confirm_primary()
        except BaseException as error:
            FailureEnding(held, error).end()
            raise
        return self._ending.finish(result)

    def _settle(self, rows: dict[str, JobRow]) -> Completed | MustStartOver:
        has_work = self._beginning.begin(rows)
        if has_work:
            self._work.run_steps()
        self._held.warnings.check_work(self._held.record.note)
        if not has_work:
            return Completed(rows[PERIOD].plan, has_compared=False)
        return self._completion.complete()
