"""The tables that a job declares as its output: counting and deleting a period's rows."""

import re
from dataclasses import dataclass
from typing import Any

from .._db import sql

_NAME = re.compile(r'[^\W\d][\w$]*|"[^"`]+"|`[^"`]+`')
_ENTRY = re.compile(rf"(?is)((?:(?:{_NAME.pattern})\.){{1,2}}(?:{_NAME.pattern}))(?:\s+WHERE\s+(\S.*))?")
_COUNT = "SELECT count(*) FROM {table} WHERE {column} = {period}{condition}"
_DELETE = "DELETE FROM {table} WHERE {column} = {period}{condition}"
_COMPARE = "SELECT COALESCE((SELECT {column} FROM {table} WHERE false), 0) = {period}"
_CONVERSIONS = (1292, 1366, 1525)  # MySQL's warnings that it has compared something else than the period's name

Counts = dict[str, int]


def entries_of(output: Any) -> tuple[str, ...]:
    """From text, a Django model's field, a SQLAlchemy column, or a list of those."""
    entries = tuple(map(_entry_of, output if isinstance(output, list | tuple) else [] if output is None else [output]))
    for entry in entries:
        _split(entry)
    return entries


def _entry_of(one: Any) -> str:
    if isinstance(one, str):
        return one
    if hasattr(field := getattr(one, "field", None), "model"):
        names = [field.model._meta.db_table.strip('"'), field.column]  # type: ignore[union-attr]
    elif hasattr(column := getattr(one, "expression", None), "table"):
        names = [column.table.schema, column.table.name, column.name]  # type: ignore[union-attr]
    else:
        raise TypeError(f"invalid output {one!r}: give the period's column, as Payout.period or 'payout.period'")
    return ".".join(f'"{name}"' for name in names if name)


def _split(entry: str) -> tuple[list[str], str | None]:
    if not (found := _ENTRY.fullmatch(entry)):
        raise ValueError(
            f"invalid output {entry!r}: name a table and its period column, such as payout.period, optionally "
            "followed by WHERE and a condition"
        )
    return _NAME.findall(found[1]), found[2]


def table_of(entry: str) -> str:
    return _split(entry)[0][-2]


def label_of(entry: str) -> str:
    return entry.replace('"', "")


@dataclass(frozen=True)
class Output:
    """That of one period. A method that takes a driver is part of its open transaction."""

    entries: tuple[str, ...]
    period: str

    def count(self, driver: Any) -> Counts:
        return {entry: int(self._execute(driver, _COUNT, entry)[0][0]) for entry in self.entries}

    def check(self, driver: Any) -> Counts:
        """Counts, and raises ValueError if an entry names no column that can hold the period's name."""
        counts = Counts()
        for entry in self.entries:
            try:
                counts |= Output((entry,), self.period).count(driver)
                problem = self._find_conversion(driver, entry) if sql.dialect(driver) == sql.MYSQL else None
            except Exception as error:
                problem = sql.message_of(error).partition("\n")[0]
            if problem is not None:
                raise ValueError(f"cannot use the output {label_of(entry)} for the period {self.period}: {problem}")
        return counts

    def delete(self, driver: Any) -> None:
        """The last entry first, because it may refer to the earlier ones."""
        for entry in reversed(self.entries):
            self._execute(driver, _DELETE, entry)

    def _find_conversion(self, driver: Any, entry: str) -> str | None:
        """MySQL only warns if it takes 2026-06 for the number 2026, and not even that in an empty table."""
        warnings = sql.rows(driver, "SHOW WARNINGS")
        self._execute(driver, _COMPARE, entry)
        return next(
            (text for _, code, text in warnings + sql.rows(driver, "SHOW WARNINGS") if code in _CONVERSIONS), None
        )

    def _execute(self, driver: Any, template: str, entry: str) -> list[tuple[Any, ...]]:
        quote, is_sqlite = "`" if sql.dialect(driver) == sql.MYSQL else '"', sql.is_from(driver, "sqlite3")
        parts, condition = _split(entry if is_sqlite else entry.replace("%", "%%"))
        names = [re.sub('["`]', quote, name) for name in parts]
        statement = template.format(
            table=".".join(names[:-1]),
            column=".".join(names),
            period="?" if is_sqlite else "%s",
            condition=f" AND ({condition}\n)" if condition else "",
        )
        return sql.rows(driver, statement, [self.period])
