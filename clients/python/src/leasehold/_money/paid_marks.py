"""Finds out whether a Sender's `record` writes into the job's output, so that a redo can report what it has discarded.

The rows are compared around the first `record` of a period, in transactions of their own. The period's ReleaseNote
then has the tables that have changed, and _job/checks/paid_marks.py reports their loss.
"""

import contextlib
from collections.abc import Iterator
from typing import NamedTuple

from .. import _messages as messages
from .._basis import digest
from .._db import sql
from .._job.output.entries import Sql
from .._job.sealing.sealed_rows import SealedRows
from .._job.store import release_note
from .._job.store.job_row import PeriodState
from .._job.store.job_store import JobStore
from .._job.store.release_note import ReleaseNote
from .._job.transactions import Transactions
from .._link.kafka import log

ROWS_MAX = 100_000  # Only the sealed table names the payee. Any other table is read whole, while a transfer waits.


class _Snapshot(NamedTuple):
    first_fence: int | None
    """The plan's first fence, which a redo changes."""
    digests: set[tuple[str, str]]
    """Each output table with a digest of its rows."""


@contextlib.contextmanager
def watching(transactions: Transactions, run: str, key: str, note: ReleaseNote) -> Iterator[None]:
    """Encloses the transaction of `record`. It costs nothing once the period's note has the answer."""
    before = None
    if note.exists and note.marked is None:
        with _only_warning(run):
            before = _take_snapshot(transactions, run, key)
    yield
    if before is None:
        return
    with _only_warning(run):
        after = _take_snapshot(transactions, run, key)
        if after and after.first_fence == before.first_fence:
            changed_tables = sorted({table for table, _ in after.digests - before.digests})
            release_note.add_marked(transactions, run, changed_tables, before.first_fence)


def _take_snapshot(transactions: Transactions, run: str, key: str) -> _Snapshot | None:
    """Returns None while the period is being redone."""
    with transactions.on_driver() as driver:
        row = JobStore(run).read_period_in(driver)
        plan = row.plan
        if row.state is not PeriodState.FINISHED or not plan.seal_columns:
            return None
        sealed = SealedRows(driver, run, plan)
        digests = {(sealed.columns.table, digest.of_query(driver, *sealed.query_of_transfer(key)))}
        for text, entry in sealed.output.entries.items():
            if entry.table.bare != sealed.columns.table and plan.row_counts.get(text, 0) <= ROWS_MAX:
                query: Sql = ["SELECT * FROM ", entry.table, " WHERE ", *entry.condition]
                digests.add((entry.table.bare, digest.of_query(driver, *sealed.render(query))))
        return _Snapshot(plan.first_fence, digests)


@contextlib.contextmanager
def _only_warning(run: str) -> Iterator[None]:
    """A payment must be booked even if this login may not read the output."""
    try:
        yield
    except Exception as error:
        log.warning(messages.PAID_MARKS_UNSEEN(run, sql.message_of(error).partition("\n")[0]))
