"""The rehearsal's second half: it edits one input at a time, and compares with a run that began on the edited data."""

import contextlib
from collections import Counter
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from typing import Any, NamedTuple, Protocol

from .. import _messages as messages
from .._db.database import Source
from . import _inputs
from ._inputs import Input, Protection
from ._queries import Queries
from ._snapshot import Snapshot, describe_rows

Rows = dict[str, Counter[str]]


class Plays(Protocol):
    """Each play resets the database, and returns the tables; or None if the job does not finish."""

    def play_after(self, edit: Callable[[], object]) -> Snapshot | None: ...

    def play_around(self, place: Any, edit: Callable[[], object], starts_over: bool) -> Snapshot | None: ...

    def learn_again(self) -> None: ...


class Baseline(NamedTuple):
    source: Source
    before: Snapshot
    after: Snapshot
    ignored: Mapping[str, Collection[str]]

    def find_columns(self, is_written: bool) -> list[tuple[str, str]]:
        """Those that the job changes, or those that it leaves as they are."""
        return [
            (name, column)
            for name, table in self.after.items()
            for column in (table.columns if name in self.before else ())
            if column not in self.ignored[name]
            and is_written == (table.values(column) != self.before[name].values(column))
        ]


class Edits:
    def __init__(self, plays: Plays, baseline: Baseline, protection: Protection, caches: list[Any]) -> None:
        self._plays, self._baseline, self._protection, self._caches = plays, baseline, protection, caches
        self._written = baseline.find_columns(is_written=True)
        self.followed: list[Input] = []
        self.unfollowed: list[Input] = []
        """Those whose edit has not changed the result."""

    def rehearse(self, one: Input, places: list[Any], can_discard: bool) -> None:
        for change in one.changes:
            watched: list[object] = []
            if (expected := self._play_cold(one, change, watched)) is None:
                continue  # a constraint or the job's own check refuses such data
            if expected == self._rows_of(self._baseline.after):
                self.unfollowed.append(one)
                return
            self.followed.append(one)
            is_protected = one.table in self._protection.named or watched[0] != watched[1]
            is_protected |= not self._protection.is_certain
            for place in places if can_discard or not is_protected else ():  # or it waits for an operator
                self._interrupt(one, change, place, is_protected, expected)
            return

    def refuse_kept_queries(self, first: Queries, last: Queries) -> list[str]:
        """A field that outlives every run hides each edit. Returns doubts about tables that may never change."""
        doubts = []
        for text in sorted(first.texts - last.texts):
            words, has_all = _inputs.words_of(text), "*" in text.replace("(*)", "")
            for one in self.unfollowed:
                if one.table.lower() in words and (has_all or one.column.lower() in words):
                    doubts.append(fact := f"the job reads {one} only in its first run: {text[:200]}")
                    if one.table in self._protection.named:
                        raise AssertionError(f"{fact}\n  likely cause: {messages.INPUT_CACHED('functools.cache')}")
        return doubts

    def doubt_reads(self, tables: Iterable[str]) -> list[str]:
        """Of tables that the chunks read. A child that the amounts depend on is taken for guarded, but one that is
        only loaded is easily overlooked."""
        followed, read = {one.table for one in self.followed}, set(tables) - {table for table, _ in self._written}
        guarded = self._protection.named - (self._protection.children - followed)
        return [
            messages.UNPROTECTED_READ_REHEARSED(table, f'exempt=["{table}"]', f'watch="SELECT * FROM {table}"')
            for table in sorted(read - guarded)
        ]

    def clear_caches(self) -> None:
        for cache in self._caches:
            cache.cache_clear()

    def _interrupt(self, one: Input, change: tuple[str, str], place: Any, is_protected: bool, expected: Rows) -> None:
        """Without a start-over, a result from the old data alone is right too, and a new process has no cache."""

        def is_wrong() -> bool:
            return bool(tables) and found != expected and (is_protected or found != self._rows_of(self._baseline.after))

        def edit_after_crash() -> None:
            edit()
            if not is_protected:
                self.clear_caches()

        with self._editing(one, change) as edit:
            tables = self._plays.play_around(place, edit_after_crash, is_protected)
        found = self._rows_of(tables) if tables else {}
        if not is_wrong():
            return
        self.clear_caches()
        self._plays.learn_again()
        found, expected = self._rows_of(tables or {}), self._play_cold(one, change, []) or {}
        if is_wrong() and expected == self._play_cold(one, change, []):
            lines = [
                line
                for name in expected
                if expected[name] != found[name]
                for line in describe_rows(name, expected[name], found[name], "if it begins after the edit")
            ]
            cause = messages.INPUT_CACHED("functools.cache") if is_protected else messages.INPUT_UNPROTECTED(one.table)
            event = f"after a crash after {place.chunk}, and an edit ({one} {change[0]})"
            raise AssertionError("\n".join([f"the job's result is wrong {event}", *lines, f"  likely cause: {cause}"]))

    def _play_cold(self, one: Input, change: tuple[str, str], watched: list[object]) -> Rows | None:
        """Adds the watched rows before and after the edit."""

        def edit_and_watch() -> None:
            watched.append(self._protection.read_watches())
            edit()
            watched.append(self._protection.read_watches())

        with self._editing(one, change) as edit:
            tables = self._plays.play_after(edit_and_watch)
        return self._rows_of(tables) if tables else None

    @contextlib.contextmanager
    def _editing(self, one: Input, change: tuple[str, str]) -> Iterator[Callable[[], None]]:
        """The block begins without caches. Its edit is undone, because a reset need not restore the inputs."""
        where = self._baseline.source, self._baseline.before[one.table].quoted, one.column

        def edit() -> None:
            _inputs.change(*where, change[0])
            undoing.callback(_inputs.change, *where, change[1])

        self.clear_caches()
        with contextlib.ExitStack() as undoing:
            undoing.callback(self.clear_caches)
            yield edit

    def _rows_of(self, tables: Snapshot) -> Rows:
        """Only what the job writes."""
        kept = {(name, column) for name, column in self._written if column not in self._baseline.ignored[name]}
        return {
            name: tables[name].without([column for column in tables[name].columns if (name, column) not in kept])
            for name in sorted({name for name, _ in kept})
        }
