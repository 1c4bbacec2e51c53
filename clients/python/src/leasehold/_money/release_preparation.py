"""What each call of a release does first: it checks the outbox, creates its tables, and reopens redone periods."""

from .. import _messages as messages
from .._db import outbox, sql
from .._errors import LeaseError
from .._job.checks.basis_digests import digest_of_finished, digests_in
from .._job.early_failures import EarlyFailureReporter
from .._job.store import job_table, schema, shared_sql
from .._job.store.job_row import PeriodState
from .._job.store.job_store import JobStore
from .._job.transactions import Transactions
from . import approval_row, tables


class ReleasePreparation:
    def __init__(self, label: str, sealed_job: str, transfer_kind: str) -> None:
        """`label` and `sealed_job` include the kind, as in settlement/royalties."""
        self._label = label
        self._sealed_job = sealed_job
        self._transfer_kind = transfer_kind

    def prepare(self, transactions: Transactions, failures: EarlyFailureReporter) -> None:
        self._require_outbox(transactions, failures)
        schema.create_tables(transactions, shared_sql.COLUMNS, self._label)
        with transactions.on_driver() as driver:
            tables.require_current_table(driver)
        JobStore(self._label).read_or_create(transactions)
        with transactions.on_driver() as driver:
            approval_row.register_release(driver, self._sealed_job, self._label.partition("/")[2], self._transfer_kind)

    def _require_outbox(self, transactions: Transactions, failures: EarlyFailureReporter) -> None:
        """A copy of the database has a held outbox. It is refused here, before the coordinator hears of it."""
        try:
            with transactions.begin() as opened:
                outbox.current().lock_sent(opened.connection, self._transfer_kind, [])
        except Exception as error:
            if sql.is_denied(error):
                raise LeaseError(messages.OUTBOX_DENIED.reason(self._label, sql.message_of(error))) from error
            if outbox.is_held(error):
                failures.end_preparation()
                raise LeaseError(messages.OUTBOX_HELD.reason(self._label, self._transfer_kind)) from error
            raise

    def reopen_redone_periods(self, transactions: Transactions, only: str | None = None) -> None:
        """Makes a released period owed again if the sealed job has finished it anew."""
        with transactions.on_driver() as driver:
            released = job_table.read_finished_periods(driver, self._label, only)
            sealed = job_table.read_finished_periods(driver, self._sealed_job, only)
        for period in released.keys() & sealed.keys():
            if digest_of_finished(sealed[period]) in digests_in(released[period].basis):
                continue
            store = JobStore(f"{self._label}/{period}")
            row = store.read_period(transactions)
            is_unchanged = row.state is PeriodState.FINISHED and row.fence == released[period].fence
            # A period that the user's own code has sent has no record of its transfers, and would be paid again.
            if is_unchanged and row.plan.is_release:
                store.replace(transactions, row, PeriodState.MUST_START_OVER, row.position)
