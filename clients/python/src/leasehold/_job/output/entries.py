"""The entries of a job's declared output, and the rows that each stands for. See tests/clients/rules/outputs.txt."""

import re
from collections.abc import Iterable, Mapping, Sequence
from datetime import timedelta
from typing import Any, NamedTuple

from ... import _say as say
from ..calendar import Calendar, Period, read_name
from .table_usage import bare

_NAME = re.compile(r'[^\W\d][\w$]*|"[^"`]+"|`[^"`]+`')
_PATH = rf"(?:(?:{_NAME.pattern})\.){{0,2}}(?:{_NAME.pattern})"
_ENTRY = re.compile(rf"(?is)({_PATH})(?:\s+WHERE\s+(\S.*)|\s+REFERENCES\s+({_PATH}))?")
_QUALIFIER = re.compile(rf"({_NAME.pattern})\.")
_VALUES = ("period", "year", "month", "day", "first_day", "last_day", "start", "end")
_QUOTED_OR_VALUE = re.compile(rf"""'[^']*'|"[^"]*"|`[^`]*`|(?<![:\w\]]):({"|".join(_VALUES)})\b""")


class Value(NamedTuple):
    name: str


class Name(NamedTuple):
    """Of a table or a column. Each server has its own quotes."""

    parts: Sequence[str]


Condition = list[str | Value | Name]


class Entry(NamedTuple):
    table: Name
    column: Name | None
    """The one that holds the period's name."""
    condition: Condition


def entries_of(output: Any, calendar: Calendar | None) -> tuple[str, ...]:
    """From text, a Django model's field, a SQLAlchemy column, or a list of those. Raises if one is invalid."""
    entries = list[str]()
    for one in output if isinstance(output, list | tuple) else [] if output is None else [output]:
        entries.append(one if isinstance(one, str) else _text_of(one, entries))
        used = {piece.name for piece in parse(entries)[entries[-1]].condition if isinstance(piece, Value)}
        if used - {"period"} and not calendar:
            raise ValueError(f"invalid output {entries[-1]!r}: without a calendar, a period has only :period")
        if used & {"start", "end"} and not (calendar and calendar.column_zone):
            raise ValueError(f"invalid output {entries[-1]!r}: :start and :end need the calendar's column_zone")
    return tuple(entries)


def parse(entries: Sequence[str]) -> dict[str, Entry]:
    """Each may refer to those before it."""
    parsed = dict[str, Entry]()
    for entry in entries:
        parsed[entry] = _parse_one(entry, parsed.values())
    return parsed


def _parse_one(entry: str, earlier: Iterable[Entry]) -> Entry:
    if not (found := _ENTRY.fullmatch(entry)):
        raise _invalid(entry)
    names, condition = _NAME.findall(found[1]), _split(found[2] or "")
    if any(isinstance(piece, Value) for piece in condition):
        return Entry(Name(names), None, ["(", *condition, "\n)"])
    if len(names) == 1:
        raise _invalid(entry)
    table, column = Name(names[:-1]), Name(names)
    if not found[3]:
        further = [" AND (", *condition, "\n)"] if found[2] else []
        return Entry(table, column, [column, " = ", Value("period"), *further])
    key = _NAME.findall(found[3])
    if not (parents := rows_in(earlier, "".join(key[-2:-1]))[1]):
        raise ValueError(say.OUTPUT_WITHOUT_PARENT(repr(entry)))
    return Entry(table, None, [column, " IN (SELECT ", Name(key), " FROM ", Name(key[:-1]), " WHERE ", *parents, ")"])


def parse_kept(entries: Sequence[str], kept: str) -> tuple[Name, Condition, str]:
    """Returns its table, the period's rows there, and the condition for keeping one."""
    found = _ENTRY.fullmatch(kept)
    names = _NAME.findall(found[1]) if found and not found[3] else [""]
    if not (found and (rows := rows_in(parse(entries).values(), names[-1])[1])):
        raise ValueError(say.KEEP_INVALID(repr(kept)))
    return Name(names), rows, found[2] or "1 = 1"


def rows_in(entries: Iterable[Entry], table: str) -> tuple[Name, Condition]:
    """That table as they spell it, and the rows of all its entries. Empty if it has none."""
    own = [one for one in entries if bare(one.table.parts[-1:]) == bare([table])]
    rows: Condition = [piece for one in own for piece in (" OR ", "(", *one.condition, ")")]
    return own[0].table if own else Name([]), rows[1:]


def table_in(entries: Sequence[str], columns: str) -> str:
    """The table by which the columns are qualified, or else the first one."""
    named, tables = bare(_QUALIFIER.findall(columns)), [one.table.parts[-1] for one in parse(entries).values()]
    return next(iter(bare([next((one for one in tables if bare([one]) <= named), tables[0])])))


def expression_of(text: str) -> str | Name:
    """A column gets each server's own quotes."""
    return Name(_NAME.findall(text)) if re.fullmatch(_PATH, text) else text


def tables_of(entries: Sequence[str]) -> frozenset[str]:
    return bare(entry.table.parts[-1] for entry in parse(entries).values())


def values_of(period: Period) -> Mapping[str, object]:
    """Days are those of the calendar's zone, which the name has. Times are in the column zone."""
    if period._bounds is None or not (reading := read_name(period.name)):
        return {"period": period.name}
    first, seconds = reading[0], period.end.timestamp() - period.start.timestamp()
    last = first + timedelta(days=round(seconds / 86400) - 1)
    found = (period.name, first.year, first.month, first.day, str(first), str(last), period.start, period.end)
    return dict(zip(_VALUES, found, strict=True))


def label_of(entry: str) -> str:
    return entry.replace('"', "")


def _split(condition: str) -> Condition:
    pieces, end = Condition(), 0
    for found in _QUOTED_OR_VALUE.finditer(condition):
        if found[1]:
            pieces += [condition[end : found.start()], Value(found[1])]
            end = found.end()
    return [*pieces, condition[end:]]


def _text_of(one: Any, earlier: list[str]) -> str:
    """A foreign key refers to an earlier entry, unless it holds the period's name."""
    if hasattr(field := getattr(one, "field", None), "model"):
        text, targets = _of_field(field), [_of_field(field.target_field)] if field.is_relation else []  # type: ignore[union-attr]
    elif hasattr(column := getattr(one, "expression", None), "table"):
        text, targets = _of_column(column), [_of_column(key.column) for key in getattr(column, "foreign_keys", ())]
    else:
        raise TypeError(f"invalid output {one!r}: give the period's column, as Payout.period or 'payout.period'")
    parsed = parse(earlier).values()
    for target in targets:
        *_, table, name = _NAME.findall(target)
        parents = [entry.column for entry in parsed if bare(entry.table.parts[-1:]) == bare([table])]
        if parents and not any(parent and bare(parent.parts[-1:]) == bare([name]) for parent in parents):
            return f"{text} REFERENCES {target}"
    return text


def column_text(one: Any) -> str:
    """Of a Django model's field or a SQLAlchemy column."""
    if hasattr(field := getattr(one, "field", None), "model"):
        return _of_field(field)
    if hasattr(column := getattr(one, "expression", None), "table"):
        return _of_column(column)
    raise TypeError(f"invalid column {one!r}: give it as Payout.amount, or as SQL such as 'SUM(amount)'")


def _of_field(field: Any) -> str:
    return _quoted(field.model._meta.db_table.strip('"'), field.column)


def _of_column(column: Any) -> str:
    return _quoted(column.table.schema, column.table.name, column.name)


def _quoted(*names: str | None) -> str:
    return ".".join(f'"{name}"' for name in names if name)


def _invalid(entry: str) -> ValueError:
    return ValueError(say.OUTPUT_INVALID(repr(entry), ", :".join(_VALUES)))
