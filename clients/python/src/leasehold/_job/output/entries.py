"""The entries of a job's declared output, and the rows that each stands for. See tests/clients/rules/outputs.txt."""

import re
from collections.abc import Iterable, Mapping, Sequence
from datetime import timedelta
from typing import Any, NamedTuple

from ... import _messages as messages
from ..calendar import Calendar, Period, read_name
from . import model_columns
from .table_usage import bare_name, bare_names

_NAME = re.compile(r'[^\W\d][\w$]*|"[^"`]+"|`[^"`]+`')
_PATH = rf"(?:(?:{_NAME.pattern})\.){{0,2}}(?:{_NAME.pattern})"
_ENTRY = re.compile(rf"(?is)(?P<path>{_PATH})(?:\s+WHERE\s+(?P<where>\S.*)|\s+REFERENCES\s+(?P<target>{_PATH}))?")
_QUALIFIER = re.compile(rf"({_NAME.pattern})\.")
_VALUES = ("period", "year", "month", "day", "first_day", "last_day", "start", "end")
_QUOTED_OR_VALUE = re.compile(rf"""'[^']*'|"[^"]*"|`[^`]*`|(?<![:\w\]]):({"|".join(_VALUES)})\b""")


class Value(NamedTuple):
    """A parameter that the period fills in, such as :period or :first_day."""

    name: str


class Name(NamedTuple):
    """The dotted name of a table or a column. It is kept in parts, because each server has its own quotes."""

    parts: Sequence[str]

    @property
    def bare(self) -> str:
        return bare_name(self.parts[-1])


Sql = list[str | Value | Name]
"""A statement or a part of one. `Output.render` makes a server's text and parameters of it."""


class OutputEntry(NamedTuple):
    table: Name
    period_column: Name | None
    """The column that holds the period's name. An entry with a foreign key or its own condition has none."""
    condition: Sql
    """Selects the period's rows."""


class KeptRows(NamedTuple):
    """One entry of a job's option `keep`."""

    table: Name
    of_period: Sql
    """Selects the period's rows in that table."""
    condition: str
    """Selects those of them that must never be discarded."""


def entries_of(output: Any, calendar: Calendar | None) -> tuple[str, ...]:
    """Checks a job's option `output`, and returns its entries as text."""
    if output is None:
        return ()
    entries = list[str]()
    for declared in as_list(output):
        entry = declared if isinstance(declared, str) else _entry_of_column(declared, entries)
        entries.append(entry)
        values = {piece.name for piece in parse(entries)[entry].condition if isinstance(piece, Value)}
        if values - {"period"} and not calendar:
            raise ValueError(f"invalid output {entry!r}: without a calendar, a period has only :period")
        if values & {"start", "end"} and not (calendar and calendar.column_zone):
            raise ValueError(f"invalid output {entry!r}: :start and :end need the calendar's column_zone")
    return tuple(entries)


def as_list(option: Any) -> list[Any]:
    """Reads an option that takes either one value or several."""
    return list(option) if isinstance(option, list | tuple) else [option]


def parse(entries: Sequence[str]) -> dict[str, OutputEntry]:
    """Parses the entries in order, because each may refer to those before it."""
    parsed = dict[str, OutputEntry]()
    for entry in entries:
        parsed[entry] = _parse_entry(entry, parsed.values())
    return parsed


def _parse_entry(entry: str, earlier: Iterable[OutputEntry]) -> OutputEntry:
    """A line break follows the user's condition, in case that ends with a comment."""
    match = _ENTRY.fullmatch(entry)
    if not match:
        raise _invalid(entry)
    path = _NAME.findall(match["path"])
    where = _split_at_values(match["where"] or "")
    if any(isinstance(piece, Value) for piece in where):
        return OutputEntry(Name(path), None, ["(", *where, "\n)"])
    if len(path) == 1:
        raise _invalid(entry)
    table, column = Name(path[:-1]), Name(path)
    if not match["target"]:
        condition: Sql = [column, " = ", Value("period")]
        if match["where"]:
            condition += [" AND (", *where, "\n)"]
        return OutputEntry(table, column, condition)
    target = _NAME.findall(match["target"])
    parent = Name(target[:-1])
    parent_rows = condition_in(earlier, parent) if parent.parts else []
    if not parent_rows:
        raise ValueError(messages.OUTPUT_WITHOUT_PARENT(repr(entry)))
    parent_keys: Sql = ["SELECT ", Name(target), " FROM ", parent, " WHERE ", *parent_rows]
    return OutputEntry(table, None, [column, " IN (", *parent_keys, ")"])


def parse_kept(entries: Sequence[str], kept: str) -> KeptRows:
    match = _ENTRY.fullmatch(kept)
    if match and not match["target"]:
        table = Name(_NAME.findall(match["path"]))
        if of_period := condition_in(parse(entries).values(), table):
            return KeptRows(table, of_period, match["where"] or "1 = 1")
    raise ValueError(messages.KEEP_INVALID(repr(kept)))


def condition_in(entries: Iterable[OutputEntry], table: Name) -> Sql:
    """Returns the condition for the rows of all entries in that table. It is empty if the table has no entry."""
    return joined(" OR ", [["(", *entry.condition, ")"] for entry in entries if entry.table.bare == table.bare])


def joined(separator: str, terms: Iterable[Sql]) -> Sql:
    pieces = Sql()
    for term in terms:
        if pieces:
            pieces.append(separator)
        pieces += term
    return pieces


def table_of_columns(entries: Sequence[str], columns: str) -> str:
    """Returns the output table by which the columns are qualified, or else the first one."""
    qualifiers = bare_names(_QUALIFIER.findall(columns))
    tables = [entry.table.bare for entry in parse(entries).values()]
    return next((table for table in tables if table in qualifiers), tables[0])


def expression_of(text: str) -> str | Name:
    """Returns a plain column as a Name, so that it gets each server's quotes. Other SQL stays as it is."""
    return Name(_NAME.findall(text)) if re.fullmatch(_PATH, text) else text


def tables_of(entries: Sequence[str]) -> frozenset[str]:
    return frozenset(entry.table.bare for entry in parse(entries).values())


def values_of(period: Period) -> Mapping[str, object]:
    """Returns what each Value stands for. Days are in the calendar's zone, and times are in its column zone."""
    days = read_name(period.name)
    if period._bounds is None or days is None:
        return {"period": period.name}
    day_count = round((period.end.timestamp() - period.start.timestamp()) / 86400)
    return {
        "period": period.name,
        "year": days.first.year,
        "month": days.first.month,
        "day": days.first.day,
        "first_day": str(days.first),
        "last_day": str(days.first + timedelta(days=day_count - 1)),
        "start": period.start,
        "end": period.end,
    }


def label_of(entry: str) -> str:
    return entry.replace('"', "")


def _split_at_values(condition: str) -> Sql:
    pieces = Sql()
    end = 0
    for match in _QUOTED_OR_VALUE.finditer(condition):
        if value := match[1]:
            pieces += [condition[end : match.start()], Value(value)]
            end = match.end()
    return [*pieces, condition[end:]]


def _entry_of_column(attribute: Any, earlier: list[str]) -> str:
    """A foreign key to an earlier entry's table refers to that entry, unless the key itself is the period's name."""
    name = model_columns.name_of(attribute)
    if name is None:
        raise TypeError(f"invalid output {attribute!r}: give the period's column, as Payout.period or 'payout.period'")
    for target in model_columns.targets_of(attribute):
        *_, table, column = map(bare_name, _NAME.findall(target))
        parents = [entry for entry in parse(earlier).values() if entry.table.bare == table]
        period_columns = {parent.period_column.bare for parent in parents if parent.period_column}
        if parents and column not in period_columns:
            return f"{name} REFERENCES {target}"
    return name


def _invalid(entry: str) -> ValueError:
    return ValueError(messages.OUTPUT_INVALID(repr(entry), ", :".join(_VALUES)))
