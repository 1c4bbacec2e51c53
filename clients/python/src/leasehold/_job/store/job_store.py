"""Reads and writes one run's rows in leasehold_job.

Each write of an attempt names the fence that it expects, so the database refuses an attempt that has a successor.
"""

import dataclasses
from collections.abc import Iterable
from typing import Any

from ... import _messages as messages
from ..._db import sql
from ..._errors import LeaseLost, NotCommitted
from ..._wire import fields
from ..transactions import Transactions
from . import job_table, leftovers, schema
from .job_row import PERIOD, JobRow, PartState, PeriodState
from .part_note import PartNote
from .plan import Plan


class JobStore:
    """A method that takes a driver runs in its open transaction. One that takes `transactions` commits by itself."""

    def __init__(self, run: str, fence: int = 0) -> None:
        """`fence` is the attempt's, or 0 for a caller without a lease."""
        self._run = run
        self._fence = fence
        self._table = job_table.name()
        self._key = job_table.key_of(run)

    # ---- reading ----

    def read(self, transactions: Transactions) -> dict[str, JobRow]:
        """Returns the period's row under the key PERIOD, and the rows of its parts under theirs."""
        with transactions.on_driver() as driver:
            return self.read_in(driver)

    def read_in(self, driver: Any) -> dict[str, JobRow]:
        return self._read_where(driver, "run = %s")

    def read_period(self, transactions: Transactions) -> JobRow:
        with transactions.on_driver() as driver:
            return self.read_period_in(driver)

    def read_period_in(self, driver: Any) -> JobRow:
        """Returns the period's row, or an empty one if it has none."""
        return self._read_where(driver, "run = %s AND part = ''").get(PERIOD, JobRow())

    def read_or_create(self, transactions: Transactions) -> dict[str, JobRow] | None:
        """Like `read`, but creates the table if it is missing, and then returns None."""
        try:
            return self.read(transactions)
        except Exception as error:
            if not schema.is_missing(error):
                raise
        schema.create_table(transactions, self._table, schema.JOB_COLUMNS, self._run)
        return self.read(transactions) or None  # Another host may have begun the period meanwhile.

    # ---- an attempt's writes to the period ----

    def take_over(self, transactions: Transactions) -> dict[str, JobRow]:
        """Gives all rows this attempt's fence, and returns them. Afterwards no earlier attempt can commit a chunk."""
        is_new = PERIOD not in self.read(transactions)
        with transactions.on_driver() as driver:
            if is_new:
                self._insert(driver, PERIOD)
            elif not self._claim(driver, PERIOD):
                raise self._taken_over()
            leftovers.note_table_ages(driver, self._run)
        parts = self.read(transactions).keys() - {PERIOD}
        with transactions.on_driver() as driver:
            # An update of the whole range would wait for the marker row of a paused holder's open chunk.
            for part in sorted(parts):
                self._claim(driver, part)
        rows = self.read(transactions)
        if PERIOD not in rows or any(row.fence != self._fence for row in rows.values()):
            raise self._taken_over()
        return rows

    def update_period(
        self,
        driver: Any,
        state: PeriodState | None = None,
        plan: Plan | None = None,
        *,
        basis: str | None = None,
        fences: str | None = None,
    ) -> None:
        """Writes the values that are given. Raises LeaseLost if the attempt has a successor."""
        values = fields(
            state=state.value if state else None,
            last_position=plan.to_text() if plan else None,
            basis=basis,
            fences=fences,
        )
        self._update(driver, PERIOD, values)

    def touch_period(self, driver: Any) -> None:
        """Locks the period's row and counts a commit in it. Raises LeaseLost if the attempt has a successor."""
        self.update_period(driver)

    def mark_to_start_over(self, driver: Any, *, is_outdated: bool = False) -> None:
        """`is_outdated` says that a changed basis is the only cause. An operator may then accept the output instead."""
        plan = None
        if is_outdated:
            row = self.read_period_in(driver)
            if row.plan.exists and row.state is not PeriodState.MUST_START_OVER:
                plan = dataclasses.replace(row.plan, is_outdated=True)
        self.update_period(driver, PeriodState.MUST_START_OVER, plan)

    def reset(self, driver: Any, basis: str, plan: Plan, parts: Iterable[str]) -> None:
        """Records that the period's output begins with this attempt, and deletes the rows of the parts."""
        plan = dataclasses.replace(plan, first_fence=self._fence)
        self.update_period(driver, PeriodState.WORKING, plan, basis=basis, fences=str(self._fence))
        for part in parts:
            self.delete(driver, part)

    # ---- an attempt's writes to the parts ----

    def add_parts(self, driver: Any, parts: list[str]) -> None:
        self.touch_period(driver)
        for part in parts:
            self._insert(driver, part)

    def add_chunk_marker(self, driver: Any, part: str, last: JobRow) -> None:
        """Adds a row that `advance` deletes. It remains only if the chunk's own code commits, and then fails."""
        self._insert(driver, self._marker_of(part, last), commits=1, state=PartState.COMMITTED_ITSELF)

    def advance(self, driver: Any, part: str, last: JobRow, following: JobRow) -> None:
        """Records a chunk. Raises unless the part's row is still `last`, as it was when the chunk began."""
        if not self.delete(driver, self._marker_of(part, last)):
            raise NotCommitted(messages.CHUNK_AFTER_ROLLBACK(self._run))
        values = {"state": following.state.value, "last_position": following.position, "basis": following.basis}
        self._update(driver, part, values, f" AND commits = {last.commits}")

    def write_note(self, driver: Any, part: str, note: PartNote) -> None:
        """Replaces a part's note, unless the attempt has a successor."""
        update = f"UPDATE {self._table} SET basis = %s WHERE run = %s AND part = %s AND fence = %s"
        sql.change(driver, update, note.to_text(), self._key, part, self._fence)

    # ---- writes without a lease ----

    def replace(self, transactions: Transactions, last: JobRow | None, state: PeriodState, text: str | None) -> None:
        """Writes the period's state and JSON, unless its row has changed since it was `last`. None inserts the row."""
        update = (
            f"UPDATE {self._table} SET commits = commits + 1, state = %s, last_position = %s "
            "WHERE run = %s AND part = '' AND commits = %s AND fence = %s"
        )
        expected = last or JobRow()
        try:
            with transactions.on_driver() as driver:
                if last is None:
                    self._insert(driver, PERIOD)
                sql.change(driver, update, state.value, text, self._key, expected.commits, expected.fence)
        except Exception:
            is_inserted_by_another = last is None and PERIOD in self.read(transactions)
            if not is_inserted_by_another:
                raise

    def set_state(self, transactions: Transactions, state: PeriodState) -> None:
        last = self.read(transactions).get(PERIOD)
        self.replace(transactions, last, state, last.position if last else None)

    def mark_finished(self, transactions: Transactions) -> None:
        """Marks a complete period. The fence does not matter, because the coordinator has finished the run."""
        update = f"UPDATE {self._table} SET state = 'finished' WHERE run = %s AND part = '' AND state = 'complete'"
        with transactions.on_driver() as driver:
            sql.change(driver, update, self._key)

    # ---- statements ----

    def _read_where(self, driver: Any, condition: str) -> dict[str, JobRow]:
        query = f"SELECT part, commits, state, last_position, basis, fences, fence FROM {self._table} WHERE {condition}"
        rows = {}
        for part, commits, state_text, position, basis, fences, fence in sql.texts(driver, query, self._key):
            state = PeriodState(state_text) if part == PERIOD else PartState(state_text)
            rows[part] = JobRow(commits, state, position=position, basis=basis, fences=fences, fence=fence)
        return rows

    def _claim(self, driver: Any, part: str) -> bool:
        update = f"UPDATE {self._table} SET fence = %s WHERE run = %s AND part = %s AND fence < %s"
        return sql.change(driver, update, self._fence, self._key, part, self._fence) == 1

    def _marker_of(self, part: str, last: JobRow) -> str:
        return f"{part} @{self._fence}.{last.commits}"

    def _insert(self, driver: Any, part: str, commits: int = 0, state: PartState = PartState.WORKING) -> None:
        insert = f"INSERT INTO {self._table} (run, part, fence, commits, state) VALUES (%s, %s, %s, %s, %s)"
        sql.change(driver, insert, self._key, part, self._fence, commits, state.value)

    def delete(self, driver: Any, part: str) -> int:
        return sql.change(driver, f"DELETE FROM {self._table} WHERE run = %s AND part = %s", self._key, part)

    def _update(self, driver: Any, part: str, values: dict[str, Any], condition: str = "") -> None:
        changes = "".join(f", {column} = %s" for column in values)
        update = f"UPDATE {self._table} SET commits = commits + 1{changes} WHERE run = %s AND part = %s AND fence = %s"
        if sql.change(driver, update + condition, *values.values(), self._key, part, self._fence) != 1:
            raise self._taken_over()

    def _taken_over(self) -> LeaseLost:
        return LeaseLost(messages.RECORD_TAKEN_OVER(self._run, self._fence, self._table))
