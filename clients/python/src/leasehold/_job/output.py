"""The tables that a job declares as its output: counting and deleting a period's rows, and what the record expects."""

import contextlib
import json
import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Any, NamedTuple

from .._db import sql
from .._link.link import clock
from .._wire import Json

LEAST_S, SHARE = 0.25, 0.02  # a part counts for this long, or for this share of its time if that is more
_NAME = re.compile(r'[^\W\d][\w$]*|"[^"`]+"|`[^"`]+`')
_ENTRY = re.compile(rf"(?is)((?:(?:{_NAME.pattern})\.){{1,2}}(?:{_NAME.pattern}))(?:\s+WHERE\s+(\S.*))?")
_COUNT = "SELECT count(*) FROM {table} WHERE {column} = {period}{condition}"
_DELETE = "DELETE FROM {table} WHERE {column} = {period}{condition}"
_COMPARE = "SELECT COALESCE((SELECT {column} FROM {table} WHERE false), 0) = {period}"
_CONVERSIONS = (1292, 1366, 1525)  # MySQL's warnings that it has compared something else than the period's name
_CHANGES_POSTGRESQL = "SELECT coalesce(sum(n_tup_ins + n_tup_upd + n_tup_del), 0) FROM pg_stat_xact_user_tables"
_CHANGES_MYSQL = """SHOW SESSION STATUS WHERE Variable_name IN ('Handler_write', 'Handler_update', 'Handler_delete',
    'Com_insert', 'Com_insert_select', 'Com_replace', 'Com_replace_select', 'Com_load', 'Com_update',
    'Com_update_multi', 'Com_delete', 'Com_delete_multi')"""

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


class Note(NamedTuple):
    """What a part's row says about declared output."""

    wrote: bool
    """Whether its chunks have changed any row."""
    rows: Counts
    """When it last counted them."""

    @classmethod
    def of(cls, text: str | None, commits: int) -> "Note":
        """A part that committed before the output was declared may have written."""
        stored = parse_object(text)
        return cls(stored.get("wrote", commits > 0), stored.get("rows", {}))

    @classmethod
    def highest(cls, notes: Iterable["Note"]) -> "Note":
        wrote, rows = False, Counts()
        for note in notes:
            wrote |= note.wrote
            rows |= {entry: max(count, rows.get(entry, 0)) for entry, count in note.rows.items()}
        return cls(wrote, rows)

    @property
    def text(self) -> str:
        return json.dumps(self._asdict(), ensure_ascii=False)


def parse_object(text: str | None) -> Json:
    with contextlib.suppress(ValueError):
        if isinstance(found := json.loads(text or ""), dict):
            return found
    return {}


def find_loss(expected: Mapping[str, int], counts: Counts) -> str | None:
    for entry, count in counts.items():
        if count < expected.get(entry, 0):
            return f"its output {label_of(entry)} had {expected[entry]} rows of this period, and has {count} now"
    return None


class Sampler:
    """Keeps a part's note up to date, in its chunks' transactions and at a bounded cost."""

    def __init__(self, output: Output) -> None:
        self._output, self._began, self._spent_s = output, clock(), 0.0
        self._changes: list[int] | None = None
        self._first, self._latest = Counts(), Counts()

    def before_work(self, driver: Any, last: Note) -> None:
        if not last.wrote:
            self._changes = _count_changes(driver)

    def after_work(self, driver: Any, last: Note, is_last: bool) -> tuple[Note, str | None]:
        """Also returns what is gone of the rows that the part has added. A step may delete those of an earlier one."""
        wrote = last.wrote or self._changes is None or all(map(int.__lt__, self._changes, _count_changes(driver) or ()))
        is_due = is_last or self._spent_s < max(LEAST_S, SHARE * (clock() - self._began))
        if not is_due and wrote == last.wrote:
            return last, None
        began, counts = clock(), self._output.count(driver)
        self._spent_s += clock() - began
        grown = {entry: count for entry, count in self._latest.items() if count > self._first[entry]}
        self._first, self._latest = self._first or counts, counts
        return Note(wrote, counts), find_loss(grown, counts)


def _count_changes(driver: Any) -> list[int] | None:
    """Numbers that all grow when the session changes a row. MySQL also counts the rows of its own temporary tables."""
    if sql.dialect(driver) == sql.POSTGRESQL:
        return [int(sql.rows(driver, _CHANGES_POSTGRESQL)[0][0])]
    if sql.dialect(driver) == sql.MYSQL:
        found = {sql.text_of(name): int(value) for name, value in sql.rows(driver, _CHANGES_MYSQL)}
        return [sum(value for name, value in found.items() if name.startswith(kind)) for kind in ("Handler", "Com")]
    return [driver.total_changes] if sql.is_from(driver, "sqlite3") else None
