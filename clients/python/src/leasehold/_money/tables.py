"""The tables of transfers. docs/reference/transfer-record.md describes them."""

import time
from typing import Any, NamedTuple

from .. import _messages as messages
from .._db import sql
from .._errors import LeaseError
from .._job.store import job_table, release_note, schema
from .._job.store.job_row import JobRow
from .._job.store.job_table import name_of
from .._job.store.plan import Plan
from .._job.store.release_note import ReleaseNote
from .states import State
from .transfer_row import NOTICE_ID_CHARACTERS, ReturnNotice, TransferRow

FIRST_LIST = "first"
"""The `seal` of the first list that a redo has replaced. leasehold_due has it under the run of the release note."""
_CLOCKS = {sql.POSTGRESQL: "SELECT extract(epoch FROM clock_timestamp())", sql.MYSQL: "SELECT UNIX_TIMESTAMP()"}


class StoredTransfer(NamedTuple):
    due: str | None
    """The amount that is due under the seal that was asked for."""
    row: TransferRow | None
    has_notices: bool


class TransferTables:
    """The transfers of one sealed period, in the driver's open transaction. The column `payee` has their keys."""

    def __init__(self, driver: Any, run: str) -> None:
        self._driver = driver
        self._run = job_table.key_of(run)
        self._run_of_note = job_table.key_of(release_note.run_of(run))
        self._job_of_notes = release_note.run_of(run).rpartition("/")[0]
        self._due = name_of("due")
        self._records = name_of("transfer")
        self._returns = name_of("return")

    def read_plan_and_note(self) -> tuple[Plan, ReleaseNote]:
        """Each transfer needs both, so one query reads them. The plan is empty unless the period is finished."""
        query = (
            f"SELECT run, last_position, fences FROM {job_table.name()} "
            "WHERE run IN (%s, %s) AND part = '' AND state = 'finished'"
        )
        found = self._execute(query, self._run_of_note)
        rows = {run: JobRow(position=text, fences=fences) for run, text, fences in found}
        period_row = rows.get(self._run, JobRow())
        note_row = rows.get(self._run_of_note, JobRow())
        return period_row.plan, ReleaseNote.parse(note_row.position)

    def read_released_payee_columns(self) -> list[str]:
        """Returns the payees' columns of all periods that the job has released."""
        notes = job_table.read_periods(self._driver, self._job_of_notes).values()
        return sorted({column for row in notes if (column := ReleaseNote.parse(row.position).payee)})

    def read_seal(self) -> str | None:
        """Returns the seal of the amounts that the latest release has copied."""
        return self._execute(f"SELECT min(seal) FROM {self._due} WHERE run = %s")[0][0] or None

    def read(self, seal: str, key: str) -> StoredTransfer:
        query = (
            f"SELECT t.*, (SELECT amount FROM {self._due} WHERE run = %s AND seal = %s AND payee = %s) AS due "
            f"FROM (SELECT 1 AS one) one LEFT JOIN {self._records} t ON t.run = %s AND t.payee = %s"
        )
        columns = sql.named(self._driver, query, self._run, seal, key, self._run, key)
        if "account" not in columns:
            raise LeaseError(messages.RECORD_OUTDATED.reason(self._records))
        row = None
        if columns["state"]:
            values = {name: columns[name] for name in TransferRow._fields}
            row = TransferRow(**values)._replace(state=State(columns["state"]))
        return StoredTransfer(columns["due"], row, has_notices=bool(columns["noticed"]))

    def read_first_due(self, key: str) -> str | None:
        """Returns the transfer's amount in the first list that a redo has replaced."""
        query = f"SELECT amount FROM {self._due} WHERE run = %s AND seal = %s AND payee = %s"
        rows = sql.texts(self._driver, query, self._run_of_note, FIRST_LIST, key)
        return rows[0][0] if rows else None

    def write(self, key: str, last: TransferRow | None, row: TransferRow) -> bool:
        """Returns False unless the record is still `last`. If that is None but a record exists, the insert raises."""
        values = row._asdict() | {"state": row.state.value}
        if last is None:
            marks = ", ".join("%s" for _ in values)
            insert = f"INSERT INTO {self._records} (run, payee, {', '.join(values)}) VALUES (%s, %s, {marks})"
            self._execute(insert, key, *values.values())
            return True
        # An export changes other columns, and neither the state nor the fence.
        changed = {name: value for name, value in values.items() if getattr(row, name) != getattr(last, name)}
        if not changed:
            return True
        assignments = ", ".join(f"{name} = %s" for name in changed)
        update = f"UPDATE {self._records} SET {assignments} WHERE run = %s AND payee = %s AND fence = %s AND state = %s"
        return sql.change(self._driver, update, *changed.values(), self._run, key, last.fence, last.state.value) == 1

    def keep_returned(self, key: str, returned_at: str) -> None:
        """Keeps the facts of the record's present payment, before the record goes on with the next one."""
        columns = "run, payee, payment, amount, receipt, verdict, resolved_by, seal, sent_at, account"
        select = f"SELECT {columns}, %s FROM {self._records} WHERE run = %s AND payee = %s"
        insert = f"INSERT INTO {name_of('returned')} ({columns}, returned_at) {select}"
        unless_present = schema.unless_present(self._driver, "returned_at")
        sql.change(self._driver, f"{insert} {unless_present}", returned_at, self._run, key)

    def read_notices(self, key: str) -> list[ReturnNotice]:
        query = (
            f"SELECT payment, receipt, reason, noticed_by, sequel FROM {self._returns} "
            "WHERE run = %s AND payee = %s ORDER BY payment, receipt"
        )
        return [
            ReturnNotice(
                payment=payment,
                receipt=receipt,
                reason=reason,
                is_certain=noticed_by is not None,
                next_state=State(sequel) if sequel else State.RETURNED,
            )
            for payment, receipt, reason, noticed_by, sequel in self._execute(query, key)
        ]

    def add_notice(self, key: str, payment: int, receipt: str, reason: str) -> None:
        unless_present = schema.unless_present(self._driver, "reason")
        insert = f"INSERT INTO {self._returns} (run, payee, payment, receipt, reason) VALUES (%s, %s, %s, %s, %s)"
        self._execute(f"UPDATE {self._records} SET noticed = 1 WHERE run = %s AND payee = %s", key)
        self._execute(f"{insert} {unless_present}", key, payment, receipt, reason)

    def _execute(self, statement: str, *values: object) -> list[list[Any]]:
        """The statement's first parameter is the run, and the values follow."""
        return sql.texts(self._driver, statement, self._run, *values)


def require_current_table(driver: Any) -> None:
    """Raises if leasehold_transfer is from an older release. Reading any transfer shows that."""
    TransferTables(driver, run="").read(seal="", key="")


def read_clock(driver: Any) -> int:
    """Returns the seconds on the database's clock, which all hosts share. SQLite has only one host."""
    query = _CLOCKS.get(sql.dialect(driver) or "")
    return int(sql.rows(driver, query)[0][0] if query else time.time())


def find_payments(driver: Any, receipt: str) -> dict[str, int]:
    """Returns the name and the payment of each transfer that has had this id. It reads both tables whole.

    A disputed record has the id of its previous payment.
    """
    query = (
        f"SELECT run, payee, CASE state WHEN 'disputed' THEN payment - 1 ELSE payment END FROM {name_of('transfer')} "
        "WHERE receipt = %s AND state IN ('sent', 'confirmed', 'disputed') "
        f"UNION SELECT run, payee, payment FROM {name_of('return')} WHERE receipt = %s ORDER BY 3"
    )
    rows = sql.texts(driver, query, receipt, receipt[:NOTICE_ID_CHARACTERS])
    prefix = job_table.key_of("")
    return {f"{run.removeprefix(prefix)}/{key}": payment for run, key, payment in rows if run.startswith(prefix)}
