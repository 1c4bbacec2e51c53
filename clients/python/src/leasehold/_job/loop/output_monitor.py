"""Counts the output and finds the used tables while a part's chunks run, at a bounded cost."""

import contextlib
import dataclasses
from collections.abc import Iterator
from typing import Any

from ... import _backend
from ..._db import sql
from ..._link.link import clock
from ..output import table_usage
from ..output.output import Counts, Output, find_loss
from ..output.table_usage import TableUsage
from ..store.part_note import PartNote

# A part spends this long on each of the two measurements, or this share of its time if that is more.
LEAST_S, SHARE = 0.2, 0.015
_CHANGES_POSTGRESQL = "SELECT coalesce(sum(n_tup_ins + n_tup_upd + n_tup_del), 0) FROM pg_stat_xact_user_tables"
_CHANGES_MYSQL = """SHOW SESSION STATUS WHERE Variable_name IN ('Handler_write', 'Handler_update', 'Handler_delete',
    'Com_insert', 'Com_insert_select', 'Com_replace', 'Com_replace_select', 'Com_load', 'Com_update',
    'Com_update_multi', 'Com_delete', 'Com_delete_multi')"""


class OutputMonitor:
    """Keeps one part's note up to date. Its methods run in the chunk's transaction."""

    def __init__(self, job: str, output: Output) -> None:
        self._job = job
        self._output = output
        self._count_budget = _Budget()
        self._usage_budget = _Budget()
        self._server_shows_usage = True
        self._changes_before: list[int] | None = None
        self._first_counts = Counts()
        self._latest_counts = Counts()
        self.loss: str | None = None
        """Describes output rows that have vanished between the last two counts."""

    def before_work(self, driver: Any, note: PartNote) -> None:
        if self._output.entries and not note.has_written:
            self._changes_before = _count_changes(driver)

    def after_work(self, driver: Any, note: PartNote, targets: set[str], *, is_last: bool) -> PartNote:
        """Returns the part's new note. `targets` are the tables that the text of the chunk's statements writes."""
        has_written = note.has_written or self._may_have_written(driver)
        usage = note.usage.merge(self._find_usage(driver, targets, is_last))
        is_first_write = has_written and not note.has_written
        must_count = is_last or is_first_write or self._count_budget.is_left
        counts = self._count(driver) if must_count else note.row_counts
        return dataclasses.replace(note, has_written=has_written, usage=usage, row_counts=counts)

    def _may_have_written(self, driver: Any) -> bool:
        if self._changes_before is None:
            return True
        changes_after = _count_changes(driver) or ()
        return all(before < after for before, after in zip(self._changes_before, changes_after, strict=False))

    def _find_usage(self, driver: Any, targets: set[str], is_last: bool) -> TableUsage:
        if self._server_shows_usage:
            if not (is_last or self._usage_budget.is_left):
                return TableUsage()
            with self._usage_budget.spending():
                usage = table_usage.find_usage(driver, self._job)
            if usage is not None:
                return usage
            self._server_shows_usage = False
        if _backend.current.may_share_transaction:
            return TableUsage()
        return TableUsage.of_statements(targets)

    def _count(self, driver: Any) -> Counts:
        with self._count_budget.spending():
            counts = self._output.count(driver)
        # A step may delete rows of an earlier step. So only a table that has grown under this part can lose rows.
        grown = {entry: count for entry, count in self._latest_counts.items() if count > self._first_counts[entry]}
        self.loss = find_loss(grown, counts)
        self._first_counts = self._first_counts or counts
        self._latest_counts = counts
        return counts


class _Budget:
    def __init__(self) -> None:
        self._began = clock()
        self._spent_s = 0.0

    @property
    def is_left(self) -> bool:
        return self._spent_s <= max(LEAST_S, SHARE * (clock() - self._began))

    @contextlib.contextmanager
    def spending(self) -> Iterator[None]:
        began = clock()
        yield
        self._spent_s += clock() - began


def _count_changes(driver: Any) -> list[int] | None:
    """Returns numbers that all grow when the session changes a row, or None for an unknown database."""
    if sql.dialect(driver) == sql.POSTGRESQL:
        return [int(sql.rows(driver, _CHANGES_POSTGRESQL)[0][0])]
    if sql.dialect(driver) == sql.MYSQL:
        # The changed rows include those of the server's own temporary tables, so a statement must have written too.
        status = {sql.text_of(name): int(value) for name, value in sql.rows(driver, _CHANGES_MYSQL)}
        rows = sum(value for name, value in status.items() if name.startswith("Handler"))
        statements = sum(value for name, value in status.items() if name.startswith("Com"))
        return [rows, statements]
    return [driver.total_changes] if sql.is_from(driver, "sqlite3") else None
