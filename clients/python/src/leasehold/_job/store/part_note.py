"""A part's note on what its chunks have done: the output's counts, and the tables that they have used."""

import contextlib
import json
from collections.abc import Iterable, Iterator, Mapping
from typing import Any, NamedTuple

from ... import _backend
from ..._db import sql
from ..._link.link import clock
from ..._wire import fields, parse_object
from ..output import table_usage as tables
from ..output.entries import label_of
from ..output.output import Counts, Output
from ..output.table_usage import Touched

LEAST_S, SHARE = 0.2, 0.015  # a part spends this long on each kind of sample, or this share of its time if that is more
_CHANGES_POSTGRESQL = "SELECT coalesce(sum(n_tup_ins + n_tup_upd + n_tup_del), 0) FROM pg_stat_xact_user_tables"
_CHANGES_MYSQL = """SHOW SESSION STATUS WHERE Variable_name IN ('Handler_write', 'Handler_update', 'Handler_delete',
    'Com_insert', 'Com_insert_select', 'Com_replace', 'Com_replace_select', 'Com_load', 'Com_update',
    'Com_update_multi', 'Com_delete', 'Com_delete_multi')"""


class Note(NamedTuple):
    wrote: bool
    """Whether its chunks have changed any row."""
    rows: Counts
    """Of the declared output, when it last counted them."""
    touched: Touched = Touched()
    repeat: str | None = None
    """Why it may have written rows twice."""
    uncompared: bool = False
    """Whether one of its chunks has committed without reading the watched queries again."""

    @classmethod
    def of(cls, text: str | None, commits: int) -> "Note":
        """A part that committed without declared output may have written."""
        stored = parse_object(text)
        touched = Touched(frozenset(stored.get("reads", ())), frozenset(stored.get("writes", ())))
        wrote = stored.get("wrote", commits > 0)
        return cls(wrote, stored.get("rows", {}), touched, stored.get("repeat"), "uncompared" in stored)

    @classmethod
    def highest(cls, notes: Iterable["Note"]) -> "Note":
        wrote, rows, touched, repeat = False, Counts(), Touched(), None
        uncompared = False
        for note in notes:
            uncompared |= note.uncompared
            wrote, touched, repeat = wrote or note.wrote, touched.merge(note.touched), repeat or note.repeat
            rows |= {entry: max(count, rows.get(entry, 0)) for entry, count in note.rows.items()}
        return cls(wrote, rows, touched, repeat, uncompared)

    @property
    def text(self) -> str:
        names = {key: sorted(value) for key, value in self.touched._asdict().items() if value}
        facts = fields(wrote=self.wrote, rows=self.rows, repeat=self.repeat, uncompared=self.uncompared or None)
        return json.dumps(facts | names, ensure_ascii=False)


def find_loss(expected: Mapping[str, int], counts: Counts) -> str | None:
    for entry, count in counts.items():
        if count < expected.get(entry, 0):
            return f"its output {label_of(entry)} had {expected[entry]} rows of this period, and has {count} now"
    return None


class _Budget:
    def __init__(self) -> None:
        self._began, self._spent_s = clock(), 0.0

    @property
    def is_left(self) -> bool:
        return self._spent_s <= max(LEAST_S, SHARE * (clock() - self._began))

    @contextlib.contextmanager
    def spending(self) -> Iterator[None]:
        began = clock()
        yield
        self._spent_s += clock() - began


class Sampler:
    """Keeps a part's note up to date, in its chunks' transactions and at a bounded cost."""

    def __init__(self, job: str, output: Output) -> None:
        self._job, self._output = job, output
        self._counting, self._asking, self._can_ask = _Budget(), _Budget(), True
        self._changes: list[int] | None = None
        self._first, self._latest = Counts(), Counts()

    def before_work(self, driver: Any, last: Note) -> None:
        if self._output.entries and not last.wrote:
            self._changes = _count_changes(driver)

    def after_work(self, driver: Any, last: Note, is_last: bool, targets: set[str]) -> tuple[Note, str | None]:
        """Also returns what is gone of the rows that the part has added. A step may delete those of an earlier one."""
        wrote = last.wrote or self._changes is None or all(map(int.__lt__, self._changes, _count_changes(driver) or ()))
        note = last._replace(wrote=wrote)
        if self._can_ask and (is_last or self._asking.is_left):
            with self._asking.spending():
                touched = tables.find_touched(driver, self._job)
            self._can_ask, note = touched is not None, note._replace(touched=note.touched.merge(touched or Touched()))
        if not (self._can_ask or _backend.current.may_share_transaction):
            note = note._replace(touched=note.touched.merge(Touched.of_statements(targets)))
        if not (is_last or self._counting.is_left or wrote != last.wrote):
            return note, None
        with self._counting.spending():
            counts = self._output.count(driver)
        grown = {entry: count for entry, count in self._latest.items() if count > self._first[entry]}
        self._first, self._latest = self._first or counts, counts
        return note._replace(rows=counts), find_loss(grown, counts)


def _count_changes(driver: Any) -> list[int] | None:
    """Numbers that all grow when the session changes a row. MySQL also counts the rows of its own temporary tables."""
    if sql.dialect(driver) == sql.POSTGRESQL:
        return [int(sql.rows(driver, _CHANGES_POSTGRESQL)[0][0])]
    if sql.dialect(driver) == sql.MYSQL:
        found = {sql.text_of(name): int(value) for name, value in sql.rows(driver, _CHANGES_MYSQL)}
        return [sum(value for name, value in found.items() if name.startswith(kind)) for kind in ("Handler", "Com")]
    return [driver.total_changes] if sql.is_from(driver, "sqlite3") else None
