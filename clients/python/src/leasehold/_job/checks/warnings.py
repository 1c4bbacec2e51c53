"""Runs the checks that only warn, and keeps what they find for the period's doubts."""

from collections.abc import Callable

from ... import _messages as messages
from ..._attempt.attempt import Attempt
from ..._link.kafka import log
from ..._reason import Reason
from ..calendar import Period
from ..spec import JobSpec
from ..store.part_note import PartNote
from ..transactions import Transactions
from . import input_count, time_zone
from .replica_reads import ReplicaReadCheck
from .table_protection import TableProtectionCheck, listed


class Warnings:
    """The warnings of one attempt."""

    def __init__(
        self, job: JobSpec, period: Period, attempt: Attempt, transactions: Transactions, report: Callable[[str], None]
    ) -> None:
        """`report` tells operators why the period's total may be wrong."""
        self._job = job
        self._period = period
        self._attempt = attempt
        self._transactions = transactions
        self._report = report
        self._replica_reads = ReplicaReadCheck()
        attempt.before_read = self._replica_reads.before_read
        self._by_code: dict[str | None, Reason] = {}
        self.has_failed_check = False
        """Whether the attempt could not tell if its tables are protected."""

    @property
    def reported(self) -> list[Reason]:
        return list(self._by_code.values())

    def add(self, reason: Reason | None) -> None:
        """Reports a doubt, unless one with the same code has been reported."""
        if reason and reason.code not in self._by_code:
            self._by_code[reason.code] = reason
            self._report(str(reason))

    def check_input(self, own_writes: frozenset[str] = frozenset()) -> list[str]:
        """Returns the doubts about the earlier job's rows. The login may not read them all, so an error only warns."""
        try:
            with self._transactions.on_driver() as driver:
                change = input_count.find_change(self._job, self._period.name, driver, own_writes)
        except Exception as error:
            log.warning(messages.INPUT_UNCOUNTED(self._attempt, self._job.after, error))
            return []
        self.add(change)
        return [str(change)] if change else []

    def check_work(self, note: PartNote) -> None:
        """Checks what all parts have done. An error here must not keep the period from finishing."""
        try:
            self._check_tables(TableProtectionCheck(self._job, note))
        except Exception as error:
            self.has_failed_check = True
            log.warning(messages.TABLES_UNCHECKED(self._attempt, error))

    def _check_tables(self, protection: TableProtectionCheck) -> None:
        basis = self._attempt.basis
        updated_apart = protection.find_updated_apart(self._attempt.updated_apart)
        unprotected = protection.find_unprotected(
            self._period.name, basis, self._transactions, self._attempt.named_reads
        )
        misread_bounds = time_zone.find_misread_bounds(self._job, self._period, basis)
        self.add(updated_apart)
        if unprotected:
            self.add(messages.UNPROTECTED_READ.reason(listed(unprotected)))
        self.add(misread_bounds)
        self.add(self._replica_reads.find(self._job, basis, self._transactions))
