"""The numbers in a test's database that a job may compute from, and which of them production protects."""

import contextlib
import re
from collections import Counter
from collections.abc import Collection, Iterable, Iterator
from decimal import Decimal
from typing import Any, NamedTuple

from .._basis.watch import Watch, spell
from .._db import sql
from .._db.database import Source
from .._db.sources import sources_of
from .._job.output import table_usage
from .._job.transactions import Transactions
from ._snapshot import Key, Snapshot

_NO_AMOUNT = re.compile(
    r"(.*_)?(id|no|seq|idx|key|at|time|ms|version|fence|code|cd|type|kind|status|state|year|month|day|date|period|order)",
    re.IGNORECASE,
)
# Such a column is no flag, even if the test's data has only 0 and 1.
_AMOUNT = re.compile(
    r"(?!is_|has_|use_)(.*_)?"
    r"(rate|ratio|pct|percent|percentage|bps|fee|amount|amt|price|cost|share|commission|quantity|qty|points|factor)",
    re.IGNORECASE,
)


class Input(NamedTuple):
    table: str
    column: str
    changes: list[tuple[str, str]]
    """Each has an operation on the column, and the one that undoes it exactly. A constraint may refuse some."""

    def __str__(self) -> str:
        return f"{self.table}.{self.column}"


def find_inputs(before: Snapshot, unchanged: Iterable[tuple[str, str]], keys: list[Key]) -> Iterator[Input]:
    """Those of the columns that hold amounts, as opposed to keys, flags and codes."""
    for name, column in unchanged:
        at = before[name].columns.index(column)
        values = {row[at] for row in before[name].rows} - {None}
        is_key = _NO_AMOUNT.fullmatch(column) or any(key[:2] == (name, column) for key in keys)
        if is_key or not values or not all(type(value) in (int, float, Decimal) for value in values):
            continue
        if any(isinstance(value, float) for value in values):
            yield Input(name, column, [("* 0.5", "* 2"), ("* 2", "* 0.5")])
        elif any(isinstance(value, Decimal) for value in values) or not values <= {0, 1} or _AMOUNT.fullmatch(column):
            unit = Decimal(1).scaleb(min(int(Decimal(value).as_tuple().exponent) for value in values))
            step = max(unit, max(map(abs, values)) // (8 * unit) * unit)
            pairs = [(f"+ {one:f}", f"- {one:f}") for one in dict.fromkeys([step, unit])]
            yield Input(name, column, [one for pair in pairs for one in (pair, (pair[1], pair[0]))])


def change(source: Source, table: str, column: str, operation: str) -> None:
    """The table's name is quoted."""
    with _driver_of(source) as driver:
        quote = "`" if sql.dialect(driver) == sql.MYSQL else '"'
        quoted = quote + column.replace(quote, quote * 2) + quote
        sql.rows(driver, f"UPDATE {table} SET {quoted} = {quoted} {operation}")


class Protection:
    """What guards and watches cover in production. A test's database seldom has the guards, so it may have to guess."""

    def __init__(self, source: Source, types: Collection[str], watch: Any) -> None:
        self._source, self._types = source, types
        listed = watch if isinstance(watch, list | tuple) else [] if watch is None else [watch]
        watches = [one if isinstance(one, Watch) else Watch(one) for one in listed]
        self._watches = [spell(one.query, one.parameters, one.database or source) for one in watches]
        self.named: set[str] = set()
        """The tables that are known to be guarded or watched, and the children that may be."""
        self.children: set[str] = set()
        """Those of them that a guard may just as well leave out."""
        self.is_certain = bool(types or watches)
        """Whether no other table is. A job that declares no basis claims that nothing changes."""

    def learn(self, tables_now: Snapshot, keys: list[Key], guarded: Collection[str] | None) -> None:
        watched = {table for text, _ in self._watches for table in sources_of(text or "")}
        self.named = {name for name in tables_now if table_usage.bare_name(name) in watched}
        self._learn_guards(tables_now, keys, guarded)

    def _learn_guards(self, tables_now: Snapshot, keys: list[Key], guarded: Collection[str] | None) -> None:
        if guarded is not None:
            if unknown := sorted(set(guarded) - tables_now.keys()):
                raise ValueError(f"the rehearsal's guarded names {unknown[0]}, but there is no such table")
            self.named, self.is_certain = self.named | set(guarded), True
            return
        sure = set(self.named)
        for kind in self._types:
            installed = self._find_guarded(kind)
            found = {name for name in tables_now if table_usage.bare_name(name) in installed}
            sure |= found or _named_like(kind, tables_now)
            found = found or _guess(kind, tables_now, keys)
            self.named, self.is_certain = self.named | found, self.is_certain and bool(found)
        self.children = self.named - sure

    def read_watches(self) -> object:
        """A value that changes with their rows, also through a view. It is always new if they cannot be read here."""
        try:
            with _driver_of(self._source) as driver:
                return [Counter(map(repr, sql.rows(driver, text, values))) for text, values in self._watches if text]
        except Exception:
            return object()

    def _find_guarded(self, kind: str) -> frozenset[str]:
        with contextlib.suppress(Exception), _driver_of(self._source) as driver:  # it has no guards
            return table_usage.find_guarded(driver, {kind})
        return frozenset()


def words_of(statement: str) -> set[str]:
    return set(re.findall(r"[\w$]+", statement.lower()))


def _named_like(kind: str, tables_now: Snapshot) -> set[str]:
    word = re.sub(r"[\W_]", "", kind.lower())
    endings = (word, f"{word}s", f"{word}es", f"{word[:-1]}ies")
    return {name for name in tables_now if re.sub(r"[\W_]", "", name.lower()).endswith(endings)}


def _guess(kind: str, tables_now: Snapshot, keys: list[Key]) -> set[str]:
    """The tables that are named like the type, and all that lead to them."""
    word, found = re.sub(r"[\W_]", "", kind.lower()), _named_like(kind, tables_now)
    for _ in tables_now if found else ():
        links = {f"{name.lower().rpartition('_')[2].removesuffix('s')}_id" for name in found} | {f"{word}_id"}
        found |= {key.table for key in keys if key.target in found}
        found |= {name for name, table in tables_now.items() if links & set(map(str.lower, table.columns))}
    return found


@contextlib.contextmanager
def _driver_of(source: Source) -> Iterator[Any]:
    with contextlib.closing(Transactions(source)) as transactions, transactions.on_driver() as driver:
        yield driver
