"""Runs a job with and without failures, and compares the tables. docs/testing/rehearsal.md describes it."""

import contextlib
import re
from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator
from dataclasses import dataclass, field
from decimal import Decimal
from typing import Any, NamedTuple

from .._backend import Backend
from .._db.database import Source
from .._errors import LeaseLost
from .._job.chunks import Part
from .._job.output.entries import tables_of
from .._job.output.table_usage import bare_name, bare_names, is_user_table
from .._job.spec import JobSpec
from .._link.kafka import log
from ._edits import Baseline, Edits
from ._inputs import Protection, find_inputs
from ._queries import Queries
from ._snapshot import Key, Snapshot, Table, describe_rows, find_retired, read_keys, read_tables

CHUNKS_LEAST = 3  # of the longest step, counting the one that ends it
CALLS = 3  # after a failure
_COMPARED = "the compared value"
_COUNTER = re.compile(r"(.*_)?(version|fence)", re.IGNORECASE)
_LIKE_A_KEY = re.compile(r"(.*_)?(id|no|seq|idx|key|at|time|ms)", re.IGNORECASE)

Run = tuple[str, str]


class Stage(NamedTuple):
    """What a rehearsal needs from the kit."""

    forget: Callable[[], None]
    force_start_over: Callable[[str, str], None]
    expire: Callable[[str, str], None]
    state: Callable[[str, str], str | None]


@dataclass(frozen=True)
class Rehearsal:
    """What a rehearsal that passed has covered. Read `ignored`: no amount of money belongs there."""

    failures: int
    tables: list[str]
    ignored: list[str]
    """Columns that were not compared, as table.column."""
    followed: list[str] = field(default_factory=list, compare=False)
    """The inputs whose edit changed the result, as table.column. Every rate that the job reads belongs there."""
    doubts: list[str] = field(default_factory=list, compare=False)
    """What it could not decide."""

    def __str__(self) -> str:
        return (
            f"the job survived {self.failures} failures; compared {', '.join(self.tables)}; "
            f"ignored {', '.join(self.ignored) or 'no column'}; "
            f"followed edits of {', '.join(self.followed) or 'no column'}"
        ) + "".join(f"; {doubt}" for doubt in self.doubts)


class _Place(NamedTuple):
    run: Run
    step: str
    number: int
    total: int
    is_inside: bool
    starts_over: bool

    @property
    def chunk(self) -> str:
        return f"chunk {self.number} of {self.total} (step {self.step} of {self.run[1]})"

    def __str__(self) -> str:
        event = "a failure inside" if self.is_inside else "a crash after"
        return f"after {event} {self.chunk}, and {'starting over' if self.starts_over else 'continuing'}"


class _Failure(Exception):
    """What a rehearsal raises inside a chunk."""


class Director(Backend):
    """That of one rehearsal. The kit passes on to it what a backend is told of jobs."""

    def __init__(
        self,
        stage: Stage,
        reset: Callable[[], object],
        job: Callable[[], object],
        ignore: Iterable[str],
        compare: Callable[[], object] | None,
    ) -> None:
        self._stage, self._reset, self._job, self._compare = stage, reset, job, compare
        self._named = set(ignore)
        self._ignored: dict[str, set[str]] = defaultdict(set)
        self._jobs: dict[Run, JobSpec] = {}
        self._basis: Any = None  # of the first period
        self._has_loop = False
        self._discarded: Snapshot | None = None
        self._expected = Snapshot()
        self._runs: list[Run] = []
        self._keys: list[Key] = []
        self._source: Source = None
        self._chunks = Counter[tuple[Run, str]]()
        self._place: _Place | None = None

    def rehearse(self, edits: bool, guarded: Collection[str] | None) -> Rehearsal:
        queries = Queries()
        self._expected = expected = self._run_undisturbed(queries if edits else None)
        self._runs, places = [run for run in self._jobs if self._is_finished(run)], list(self._choose_places())
        self._prepare()
        self._keys, before = read_keys(self._source), self._read()
        self._ignore_generated(before, expected, self._keys)
        self.learn_again()
        for place in places:
            found = self._run_disturbed(place)
            if self._differences(expected, found):
                self.learn_again()  # a time in seconds may have been the same twice
            if differences := self._differences(expected, found):
                causes = "\n".join(self._explain(place, name, *rows) for name, rows in differences.items())
                raise AssertionError(f"the job's result is wrong {place}\n{causes}")
        findings = self._edit(before, places, queries, guarded) if edits else ([], [])
        ignored = sorted(f"{name}.{column}" for name, columns in self._ignored.items() for column in columns)
        return Rehearsal(len(places), list(expected), ignored, *findings)

    # ---- editing ----

    def _edit(
        self, before: Snapshot, places: list[_Place], queries: Queries, guarded: Collection[str] | None
    ) -> tuple[list[str], list[str]]:
        """In the first period of the first job, because an edit comes too late for one that has finished."""
        run, job = next(iter(self._jobs.items()))
        before = {name: table for name, table in before.items() if name != _COMPARED}
        protection = Protection(self._source, self._basis.types, self._basis.watch)
        protection.learn(before, self._keys, guarded)
        baseline = Baseline(self._source, before, self._expected, self._ignored)
        edits = Edits(self, baseline, protection, queries.find_caches())
        steps = {one.step: one.total for one in places if one.run == run}
        middles = [_Place(run, step, max(1, total // 2), total, False, False) for step, total in steps.items()]
        harmless = bare_names(job.exempt) | tables_of(job.output)
        for one in find_inputs(before, baseline.find_columns(is_written=False), self._keys):
            if is_user_table(one.table) and bare_name(one.table) not in harmless:
                edits.rehearse(one, middles, job.can_discard)
        self._run_undisturbed(last := Queries())  # which also leaves the tables as a test expects them
        doubts = edits.refuse_kept_queries(queries, last)
        if not protection.is_certain and (assumed := {one.table for one in edits.followed} - protection.named):
            doubts.append(f"it assumed that {', '.join(sorted(assumed))} is guarded; pass guarded to check that")
        if protection.is_certain and not job.after:
            read = bare_names(queries.reads[job.name]) - harmless
            doubts += edits.doubt_reads(name for name in before if is_user_table(name) and bare_name(name) in read)
        for doubt in doubts:
            log.warning("the rehearsal has passed, but %s", doubt)
        return list(map(str, edits.followed)), doubts

    def play_after(self, edit: Callable[[], object]) -> Snapshot | None:
        self._prepare()
        try:
            edit()
            return self._finish("after an edit")
        except Exception as error:
            log.info("the rehearsal gives up an edit: %s", error)
            return None

    def play_around(self, place: _Place, edit: Callable[[], object], starts_over: bool) -> Snapshot | None:
        try:
            return self._run_disturbed(place._replace(starts_over=starts_over), edit)
        except AssertionError as error:  # as when its check has noticed the edit
            log.info("%s", error)
            return None

    # ---- running ----

    def note_period(self, run: Run, job: JobSpec, basis: Any, database: Source) -> None:
        self._jobs[run], self._source, self._basis = job, self._source or database, self._basis or basis

    def note_position(self) -> None:
        self._has_loop = True

    def note_discard(self) -> None:
        self._discarded = self._read()

    def before_commit(self, part: Part, connection: Any) -> None:
        self._chunks[(part.kind, part.name), part.step] += 1
        if (place := self._find_place(part)) and place.is_inside:
            self._place = None
            raise _Failure("the rehearsal has made this chunk fail")
        if place and hasattr(connection, "run_on_commit"):
            connection.run_on_commit = []  # a crash comes before Django's hooks

    def after_commit(self, part: Part) -> None:
        if place := self._find_place(part):
            self._place = None
            self._stage.expire(*place.run)
            raise LeaseLost("the rehearsal has made the job crash")

    def _find_place(self, part: Part) -> _Place | None:
        step = (part.kind, part.name), part.step
        return self._place if self._place and self._place[:3] == (*step, self._chunks[step]) else None

    def _prepare(self) -> None:
        self._stage.forget()
        self._chunks.clear()
        self._reset()

    def _is_finished(self, run: Run) -> bool:
        return self._stage.state(*run) == "finished"

    def _read(self) -> Snapshot:
        tables = read_tables(self._source, self._named)
        return tables | ({_COMPARED: _table_of(self._compare())} if self._compare else {})

    def _run_undisturbed(self, queries: Queries | None = None) -> Snapshot:
        self._prepare()
        with queries.recording() if queries else contextlib.nullcontext():
            outcome = self._job()
        if not any(map(self._is_finished, self._jobs)):
            raise AssertionError(
                f"the rehearsal's job finished no period even without a failure, and returned {outcome}. It needs "
                "data, a period that is due (see set_time), and to be ready"
            )
        return self._read()

    def _choose_places(self) -> Iterator[_Place]:
        """In the first period of each job. More data would not divide a step that never asks for its position."""
        most = max(self._chunks.values(), default=0)
        if most < CHUNKS_LEAST and (most != 1 or self._has_loop):
            raise AssertionError(
                f"the rehearsal's data fills too few chunks to prove anything: a step must have {CHUNKS_LEAST} or "
                "more, counting the one that returns DONE. Add rows, or use smaller chunks in the test"
            )
        firsts = {(kind, name.partition("/")[0]): (kind, name) for kind, name in reversed(self._jobs)}
        steps = [(run, step, count) for (run, step), count in self._chunks.items() if run in firsts.values()]
        for starts_over in (False, True):
            for run, step, count in (one for one in steps if self._jobs[one[0]].can_discard or not starts_over):
                for number in sorted({1, (count + 1) // 2, max(1, count - 1), count}):
                    yield from (_Place(run, step, number, count, is_inside, starts_over) for is_inside in (True, False))

    def _run_disturbed(self, place: _Place, edit: Callable[[], object] = lambda: None) -> Snapshot:
        self._prepare()
        job = self._jobs[place.run]
        may_retire = bool(job.discard and job.output)
        reset = self._read() if may_retire else {}
        self._place, self._discarded = place, None
        try:
            self._job()
        except Exception:
            if self._place:
                raise
        if self._place:
            raise AssertionError(f"the job has fewer chunks than in its first run, so reset is incomplete: {place}")
        edit()
        crashed = self._read() if may_retire else {}
        if place.starts_over:
            self._stage.force_start_over(*place.run)
        found = self._finish(str(place))
        retired = find_retired(job.output, reset, crashed, self._discarded) if may_retire and self._discarded else {}
        return found | {name: found[name].less(rows) for name, rows in retired.items()}

    def _finish(self, place: str) -> Snapshot:
        for _ in range(CALLS):
            try:
                outcome = self._job()
            except Exception as error:
                raise AssertionError(f"the job cannot finish {place}: {type(error).__name__}: {error}") from error
            if all(map(self._is_finished, self._runs)):
                return self._read()
        raise AssertionError(f"the job does not finish {place}: it returns {outcome}")

    # ---- comparing ----

    def _ignore_generated(self, before: Snapshot, after: Snapshot, keys: list[Key]) -> None:
        """A rollback uses up ids, and a redo raises a row's version, although two undisturbed runs agree on them."""
        columns = {f"{name}.{column}" for name, table in after.items() for column in table.columns}
        if unknown := sorted(one for one in self._named - columns if one.partition(".")[0] in after):
            raise ValueError(f"the rehearsal cannot ignore {unknown[0]}: there is no such column")
        grown = {name for name, table in after.items() if len(table.rows) > len(before.get(name, table).rows)}
        primary = Counter(key.table for key in keys if key.target is None)
        for name, table in after.items():
            generated = {key.column for key in keys if key.table == name and key.target in grown}
            generated |= {
                key.column for key in keys if key.table == name in grown and not key.target and primary[name] == 1
            }
            generated |= {f"{other}_id" for other in grown}
            self._ignored[name] = {
                column
                for column in table.columns
                if column in generated or _COUNTER.fullmatch(column) or f"{name}.{column}" in self._named
            }

    def learn_again(self) -> None:
        """Ignores what differs between two undisturbed runs, unless that could hide a wrong amount."""
        expected, keys = self._expected, self._keys
        for name, again in self._run_undisturbed().items():
            table = expected.get(name, Table(again.columns, []))
            if len(table.rows) != len(again.rows):
                raise _unsteady(f"{name} has {len(table.rows)} rows and then {len(again.rows)}")
            for at, column in enumerate(table.columns):
                if column in self._ignored[name] or table.values(column) == again.values(column):
                    continue
                is_key = _LIKE_A_KEY.fullmatch(column) or any(key[:2] == (name, column) for key in keys)
                is_number = any(isinstance(row[at], int | float | Decimal) for row in table.rows)
                if name == _COMPARED or (is_number and not is_key):
                    raise _unsteady(f"{name if name == _COMPARED else f'{name}.{column}'} differs")
                self._ignored[name].add(column)

    def _differences(self, expected: Snapshot, found: Snapshot) -> dict[str, tuple[Counter[str], Counter[str]]]:
        pairs = {
            name: (table.without(self._ignored[name]), found[name].without(self._ignored[name]))
            for name, table in expected.items()
        }
        return {name: pair for name, pair in pairs.items() if pair[0] != pair[1]}

    def _explain(self, place: _Place, name: str, expected: Counter[str], found: Counter[str]) -> str:
        if name == _COMPARED:
            cause = "an effect outside the database is repeated or lost; give it a key, in a job of its own"
        elif place.starts_over:
            cause = "the discard does not undo what the chunks write there, or a variable outlives it"
        elif place.is_inside and found.total() >= expected.total():
            cause = (
                "it is written outside the chunk's transaction, or from a total that is kept in a variable. If it is "
                "only a log, add it to ignore"
            )
        else:
            cause = (
                "code outside the chunks clears it, a total is kept in a variable, or a hook writes it after the commit"
            )
        return "\n".join([*describe_rows(name, expected, found, "without a failure"), f"  likely cause: {cause}"])


def _table_of(value: object) -> Table:
    """A list or a dict is compared item by item, in any order."""
    items = value.items() if isinstance(value, dict) else value if isinstance(value, list | set) else [value]
    return Table(["item"], [(repr(item),) for item in items])


def _unsteady(fact: str) -> AssertionError:
    return AssertionError(
        f"the rehearsal cannot compare runs: {fact} in two runs without a failure. Make reset restore it, and any "
        "variable that it depends on; or, if it is no result of the job, add it to ignore"
    )
