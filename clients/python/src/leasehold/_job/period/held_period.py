"""What the steps of one attempt share."""

from collections.abc import Callable

from ..._run import Run
from ..calendar import Period
from ..checks.basis_digests import BasisDigests
from ..checks.warnings import Warnings
from ..chunks import Chunk, Part
from ..output.output import Output
from ..spec import JobSpec
from ..store.job_store import JobStore
from ..transactions import OpenTransaction, Transactions
from .halts import HaltSignal
from .record import PeriodRecord


class HeldPeriod:
    """A period whose lease this process holds. No attribute is replaced after the grant."""

    def __init__(
        self, run: Run, job: JobSpec, period: Period, transactions: Transactions, warn: Callable[[str], None]
    ) -> None:
        """`warn` tells operators why the period's total may be wrong."""
        self.run = run
        self.attempt = run._attempt
        self.basis = run._attempt.basis
        self.job = job
        self.period = period
        self.transactions = transactions
        self.store = JobStore(self.label, run.fence)
        self.output = Output(job.output, period, job.keep)
        self.parts = [self._part(step, number) for step, count in job.planned_steps for number in range(count)]
        self.record = PeriodRecord()
        self.digests = BasisDigests(job, self.basis)
        self.warnings = Warnings(job, period, self.attempt, transactions, warn)
        self.halts = HaltSignal(run, job, self.record)

    @property
    def label(self) -> str:
        return self.job.run_of(self.period.name)

    def chunk_in(self, opened: OpenTransaction) -> Chunk:
        """Returns the argument for a function that concerns the whole period, such as `check` or `discard`."""
        return Chunk(self.parts[0], None, opened.connection, self.period)

    def mark_to_start_over(self, *, is_outdated: bool = False) -> None:
        with self.transactions.on_driver() as driver:
            self.store.mark_to_start_over(driver, is_outdated=is_outdated)
        self.record.must_start_over = True

    def _part(self, step: str, number: int) -> Part:
        return Part(
            kind=self.run.kind,
            name=self.run.name,
            period=self.period.name,
            fence=self.run.fence,
            claim_id=self.run.claim_id,
            has_pin=self.run._has_pin,
            step=step,
            number=number,
            count=self.job.part_counts[step],
            start=self.job.start,
        )
