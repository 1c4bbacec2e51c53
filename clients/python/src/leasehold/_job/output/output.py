"""The tables that a job declares as its output: counting and deleting a period's rows."""

import re
from collections.abc import Sequence
from datetime import datetime
from typing import Any

from ... import _messages as messages
from ..._db import sql
from ..._reason import Reason
from ..calendar import Period
from .entries import Name, OutputEntry, Sql, Value, label_of, parse, parse_kept, values_of

_CONVERSION_WARNINGS = (1292, 1366, 1525)  # With these, MySQL has compared something else than the period's name.

Counts = dict[str, int]
"""The number of a period's rows for each entry of the output."""


class Output:
    """The output of one period. A method that takes a driver runs in that driver's open transaction."""

    def __init__(self, entries: Sequence[str], period: Period, keep: Sequence[str] = ()) -> None:
        self.entries = parse(entries)
        self._kept = {text: parse_kept(entries, text) for text in keep}
        self._period = period
        self._values = values_of(period)

    def count(self, driver: Any) -> Counts:
        return {text: self._count(driver, entry) for text, entry in self.entries.items()}

    def check_and_count(self, driver: Any) -> Counts:
        """Counts the rows, and raises ValueError if an entry names no column that can hold the period's name."""
        counts = Counts()
        for text, entry in self.entries.items():
            try:
                counts[text] = self._count(driver, entry)
                problem = self.find_conversion(driver, entry)
            except Exception as error:
                problem = sql.message_of(error).partition("\n")[0]
            if problem is not None:
                raise ValueError(f"cannot use the output {label_of(text)} for the period {self._period}: {problem}")
        return counts

    def find_conversion(self, driver: Any, entry: OutputEntry) -> str | None:
        """After a query of the entry, returns MySQL's warning if it has taken a name such as 2026-06 for 2026."""
        if sql.dialect(driver) != sql.MYSQL:
            return None
        warnings = sql.rows(driver, "SHOW WARNINGS")
        if entry.period_column:  # An empty table gives no warning, so compare a value of the column's type as well.
            no_row: Sql = ["SELECT ", entry.period_column, " FROM ", entry.table, " WHERE false"]
            self.execute(driver, ["SELECT COALESCE((", *no_row, "), 0) = ", Value("period")])
            warnings += sql.rows(driver, "SHOW WARNINGS")
        return next((text for _, code, text in warnings if code in _CONVERSION_WARNINGS), None)

    def find_kept(self, driver: Any, *, locks: bool) -> Reason | None:
        """Describes rows that must not be discarded. With `locks`, no other row can become one until the commit."""
        lock = " FOR UPDATE" if locks and sql.dialect(driver) else ""
        for text, kept in self._kept.items():
            mark = f"CASE WHEN ({kept.condition}\n) THEN 1 END"
            marked: Sql = [f"SELECT {mark} AS kept FROM ", kept.table, " WHERE ", *kept.of_period, lock]
            if count := int(self.execute(driver, ["SELECT count(kept) FROM (", *marked, ") marked"])[0][0]):
                return messages.MUST_KEEP.reason(count, label_of(text))
        return None

    def delete(self, driver: Any) -> None:
        """Deletes the last entry's rows first, because they may refer to those of earlier entries."""
        for entry in reversed(self.entries.values()):
            self.execute(driver, ["DELETE FROM ", entry.table, " WHERE ", *entry.condition])

    def execute(self, driver: Any, statement: Sql) -> list[tuple[Any, ...]]:
        return sql.rows(driver, *self.render(statement, sql.dialect(driver), sql.mark_of(driver)))

    def render(self, statement: Sql, dialect: str | None, mark: str) -> tuple[str, list[object]]:
        """Returns the statement's text and its parameters. `mark` is the driver's placeholder."""
        quote = "`" if dialect == sql.MYSQL else '"'
        percent = "%%" if mark == "%s" else "%"
        text = ""
        parameters = list[object]()
        for piece in statement:
            if isinstance(piece, Value):
                text += mark
                parameters.append(self._parameter(piece, dialect))
            elif isinstance(piece, Name):
                text += re.sub('["`]', quote, ".".join(piece.parts)).replace("%", percent)
            else:
                text += piece.replace("%", percent)
        return text, parameters

    def _parameter(self, value: Value, dialect: str | None) -> object:
        """A time is passed as text. PostgreSQL gives it the column's type, and drops the offset if that has no zone."""
        parameter = self._values[value.name]
        if not isinstance(parameter, datetime):
            return parameter
        return str(parameter if dialect == sql.POSTGRESQL else parameter.replace(tzinfo=None))

    def _count(self, driver: Any, entry: OutputEntry) -> int:
        return int(self.execute(driver, ["SELECT count(*) FROM ", entry.table, " WHERE ", *entry.condition])[0][0])


def find_loss(expected: Counts, counts: Counts) -> str | None:
    """Describes the first entry that has fewer rows than expected."""
    for entry, count in counts.items():
        if count < expected.get(entry, 0):
            return f"its output {label_of(entry)} had {expected[entry]} rows of this period, and has {count} now"
    return None
