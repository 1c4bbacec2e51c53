"""Finds out whether a Sender's `record` writes into the job's output, so that a redo can report what it has discarded.

The rows are compared around the first `record` of a period, in transactions of their own. The period's note then has
`marked`, the tables that have changed, and `marked_since`, the first fence of the computation that wrote those rows.
"""

import contextlib
import json
from collections.abc import Iterator

from .. import _say as say
from .._basis import digest
from .._db import sql
from .._job.calendar import period_in
from .._job.output.entries import Condition
from .._job.output.output import Output
from .._job.store.job_store import PERIOD, PeriodState, Record, Row
from .._job.seal import Sealed
from .._job.output.table_usage import bare
from .._job.transactions import Transactions
from .._link.kafka import log
from .._wire import Json, parse_object
from .released import note_record_of, read_note

ROWS_MAX = 100_000  # Only the sealed table names the payee. Another is read whole, while a transfer waits.


@contextlib.contextmanager
def watching(transactions: Transactions, run: str, key: str, note: Json) -> Iterator[None]:
    """Encloses the transaction of `record`. It costs nothing once the period's note has the answer."""
    before = None
    if note and "marked" not in note:
        with _only_warning(run):
            before = _read_output(transactions, run, key)
    yield
    if before:
        with _only_warning(run):
            since, digests = before
            after = _read_output(transactions, run, key)
            if after and after[0] == since:
                _store(transactions, run, since, sorted({table for table, _ in after[1] - digests}))


def describe_loss(driver: object, run: str, plan: Json) -> str | None:
    """The report for a period that has been computed anew since `record` wrote into its output."""
    note = read_note(driver, run)
    if note.get("marked") and note["marked_since"] != plan["since"]:
        return say.PAID_MARKS_LOST(", ".join(note["marked"]))
    return None


def _read_output(transactions: Transactions, run: str, key: str) -> tuple[int, set[tuple[str, str]]] | None:
    """The plan's first fence, and each table with a digest. None while the period is being redone."""
    with transactions.begin() as (_, driver, _):
        row = Record(run).read_period(driver) or Row()
        if row.state is not PeriodState.FINISHED or "sealing" not in (plan := row.plan):
            return None
        period = period_in(plan, run.split("/", 2)[2])
        output, sealed_table = Output(plan["output"], period), plan["sealing"]["table"]
        digests = {(sealed_table, digest.of_query(driver, *Sealed(driver, run, plan, period).rows_of(key)))}
        for text, entry in output.entries.items():
            (table,) = bare(entry.table.parts[-1:])
            if table != sealed_table and plan.get("rows", {}).get(text, 0) <= ROWS_MAX:
                query: Condition = ["SELECT * FROM ", entry.table, " WHERE ", *entry.condition]
                rendered = output.render(query, sql.dialect(driver), sql.mark_of(driver))
                digests.add((table, digest.of_query(driver, *rendered)))
        return plan["since"], digests


def _store(transactions: Transactions, run: str, since: int, tables: list[str]) -> None:
    record = note_record_of(run)
    row = record.read(transactions)[PERIOD]
    note = parse_object(row.position)
    if not note.get("marked"):
        text = json.dumps(note | {"marked": tables, "marked_since": since}, ensure_ascii=False)
        record.replace(transactions, row, PeriodState.FINISHED, text)


@contextlib.contextmanager
def _only_warning(run: str) -> Iterator[None]:
    """A payment must be booked even if this login may not read the output."""
    try:
        yield
    except Exception as error:
        log.warning(say.PAID_MARKS_UNSEEN(run, sql.message_of(error).partition("\n")[0]))
