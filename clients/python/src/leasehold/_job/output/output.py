"""The tables that a job declares as its output: counting and deleting a period's rows."""

import re
from collections.abc import Sequence
from datetime import datetime
from typing import Any

from ... import _say as say
from ..._db import sql
from ..calendar import Period
from .entries import Condition, Name, Value, label_of, parse, parse_kept, values_of
from ..transactions import Transactions

_CONVERSIONS = (1292, 1366, 1525)  # MySQL's warnings that it has compared something else than the period's name
_NOT_A_NUMBER = "22P02"  # PostgreSQL's error instead
_DASHED = re.compile(r"\d{4}(-\d\d){1,2}")

Counts = dict[str, int]


class Output:
    """That of one period. A method that takes a driver is part of its open transaction."""

    def __init__(self, entries: Sequence[str], period: Period, kept: Sequence[str] = ()) -> None:
        self.entries = parse(entries)
        self._kept = {one: parse_kept(entries, one) for one in kept}
        self._period, self._values = period, values_of(period)

    def count(self, driver: Any) -> Counts:
        return {entry: self._count(driver, entry) for entry in self.entries}

    def check(self, driver: Any) -> Counts:
        """Counts, and raises ValueError if an entry names no column that can hold the period's name."""
        counts = Counts()
        for entry in self.entries:
            try:
                counts[entry] = self._count(driver, entry)
                problem = self._find_conversion(driver, entry) if sql.dialect(driver) == sql.MYSQL else None
            except Exception as error:
                problem = sql.message_of(error).partition("\n")[0]
            if problem is not None:
                raise ValueError(f"cannot use the output {label_of(entry)} for the period {self._period}: {problem}")
        return counts

    def find_wrong_format(self, transactions: Transactions) -> str | None:
        """Describes a column that cannot hold a name such as 2026-11. Any other fault is left to `check`."""
        name = self._period.name
        for entry, (table, column, rows) in self.entries.items():
            if not (column and _DASHED.fullmatch(name)):
                continue
            try:
                with transactions.begin() as (_, driver, _):
                    self._execute(driver, ["SELECT 1 FROM ", table, " WHERE ", *rows, "\nLIMIT 0"])
                    is_wrong = sql.dialect(driver) == sql.MYSQL and bool(self._find_conversion(driver, entry))
            except Exception as error:
                is_wrong = sql.sqlstate(error) == _NOT_A_NUMBER
            if is_wrong:
                return say.PERIOD_FORMAT(label_of(entry), name, name.replace("-", ""))
        return None

    def find_kept(self, driver: Any, locks: bool) -> str | None:
        """Describes rows that must not be discarded. With `locks`, none of the others becomes one until the commit."""
        lock = " FOR UPDATE" if locks and sql.dialect(driver) else ""
        for text, (table, rows, condition) in self._kept.items():
            head = f"SELECT count(kept) FROM (SELECT CASE WHEN ({condition}\n) THEN 1 END AS kept FROM "
            if count := int(self._execute(driver, [head, table, " WHERE ", *rows, f"{lock}) marked"])[0][0]):
                return say.MUST_KEEP(count, label_of(text))
        return None

    def delete(self, driver: Any) -> None:
        """The last entry first, because it may refer to the earlier ones."""
        for table, _, rows in reversed(self.entries.values()):
            self._execute(driver, ["DELETE FROM ", table, " WHERE ", *rows])

    def render(self, pieces: Condition, dialect: str | None, mark: str) -> tuple[str, list[object]]:
        """PostgreSQL gives text the column's type, and ignores a time's offset if that has no zone."""
        text, parameters = "", list[object]()
        for piece in pieces:
            if isinstance(piece, Name):
                words = re.sub('["`]', "`" if dialect == sql.MYSQL else '"', ".".join(piece.parts))
            elif isinstance(piece, Value):
                if isinstance(value := self._values[piece.name], datetime):
                    value = str(value if dialect == sql.POSTGRESQL else value.replace(tzinfo=None))
                text += mark
                parameters.append(value)
                continue
            else:
                words = piece
            text += words.replace("%", "%%") if mark == "%s" else words
        return text, parameters

    def _count(self, driver: Any, entry: str) -> int:
        table, _, rows = self.entries[entry]
        return int(self._execute(driver, ["SELECT count(*) FROM ", table, " WHERE ", *rows])[0][0])

    def _find_conversion(self, driver: Any, entry: str) -> str | None:
        """MySQL only warns if it takes 2026-06 for the number 2026, and not even that in an empty table."""
        (table, column, _), warnings = self.entries[entry], sql.rows(driver, "SHOW WARNINGS")
        if column:
            value: Condition = ["SELECT COALESCE((SELECT ", column, " FROM ", table, " WHERE false), 0)"]
            self._execute(driver, [*value, " = ", Value("period")])
            warnings += sql.rows(driver, "SHOW WARNINGS")
        return next((text for _, code, text in warnings if code in _CONVERSIONS), None)

    def _execute(self, driver: Any, pieces: Condition) -> list[tuple[Any, ...]]:
        return sql.rows(driver, *self.render(pieces, sql.dialect(driver), sql.mark_of(driver)))
