"""The loop of one part: each call of the user's function commits together with the position that it returns."""

import contextlib
import enum
import importlib
import inspect
import json
from collections.abc import Callable, Container, Iterator
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Final

from .. import _backend, _frameworks
from .. import _say as say
from .._attempt import managed
from .._attempt.attempt import Attempt
from .._attempt.checks import Basis, Check, ChunkScope, Hold, Moment, Route, chunk_scope
from .._attempt.ledger import Fact
from .._basis import pin
from .._db import sql
from .._errors import BasisChanged, CheckFailed, LeaseError, LeaseLost, NotCommitted
from .._frameworks import hooks
from .._link.kafka import log
from .._types import DatabaseSource
from .._wire import Json, encode
from .calendar import Period, period_in
from .store.part_note import Note, Sampler
from .output.output import Output
from .store.job_store import PERIOD, PartState, PeriodState, Record, Row
from .transactions import Open, Transactions, stand_in

POSITION_BYTES = 10000
POSITIONS_KEPT = 100_000  # of a part; after that, one for each doubling still finds any circle
AUDIT_COMMITS = 1  # a chunk that commits more often elsewhere, and writes nothing itself, has its output there


class Done(enum.Enum):
    DONE = enum.auto()


DONE: Final = Done.DONE
"""What a chunk's function returns instead of a position when nothing is left."""


class Chunk:
    """One transaction of a job. Write on `connection`, and leave the commit to the job."""

    period: str
    """The period's name, such as "2026-06"."""
    fence: int
    part: int
    """Which of the job's `parts` this chunk belongs to, from 0."""
    parts: int

    def __init__(self, part: "Part", position: Any, connection: Any, period: Period | None = None) -> None:
        self.period, self.fence, self.part, self.parts = part.period, part.fence, part.number, part.count
        self._position = position
        self._connection, self._has_lent = connection, False
        self._session: Any = None
        self._period = period or Period(part.period)

    @property
    def position(self) -> Any:
        """What the previous chunk returned, as JSON restores it."""
        _backend.current.note_position()
        return self._position

    @position.setter
    def position(self, position: Any) -> None:
        self._position = position

    @property
    def period_start(self) -> datetime:
        """The period's first instant, in the `column_zone` of the job's calendar, or else its zone."""
        return self._period.start

    @property
    def period_end(self) -> datetime:
        """The first instant after the period."""
        return self._period.end

    @property
    def connection(self) -> Any:
        """Django's, SQLAlchemy's or the driver's, as the job's database is."""
        self._has_lent = True
        return self._connection

    @property
    def session(self) -> Any:
        """A SQLAlchemy Session in this transaction. The job flushes it."""
        if self._session is None:
            orm = importlib.import_module("sqlalchemy.orm")
            hooks.require("SQLAlchemy", (2,))
            self._session = orm.Session(self.connection, join_transaction_mode="rollback_only")
        return self._session


Work = Callable[[Chunk], Any]


class Progress:
    """What a part tells its attempt. This one is for another process, which reads no watched query."""

    last_state = PartState.ENDED

    def check(self) -> None:
        """Comes before each chunk, and raises to prevent it."""

    def defers(self, is_last: bool) -> bool:
        """Whether a chunk's commit leaves the comparison to a later one."""
        return True

    def note(self, part: "Part", row: Row) -> None:
        """A chunk has committed."""


@dataclass(frozen=True)
class Part:
    """A share of a job's work. It holds no secret: pickle it, or send `dataclasses.asdict(part)`."""

    kind: str
    name: str
    period: str
    fence: int
    claim_id: str
    has_pin: bool
    step: str
    number: int
    """From 0 to `count` - 1."""
    count: int
    start: str

    def run(self, work: Work, database: DatabaseSource = None) -> None:
        """Commits its remaining chunks in this process. `database` is the job's; in Django it defaults to "default"."""
        attempt = stand_in({"kind": self.kind, "lease": self.name, "fence": self.fence, "claim_id": self.claim_id})
        attempt.basis = _Verified(attempt) if self.has_pin else Basis()
        with contextlib.closing(Transactions(database or _frameworks.default_database())) as transactions:
            work_through(self, work, attempt, transactions, Progress())

    @property
    def _key(self) -> str:
        return key_of(self.step, self.number, self.count)

    @property
    def _record(self) -> Record:
        return Record(f"{self.kind}/{self.name}", self.fence)


def key_of(step: str, number: int, count: int) -> str:
    return step if count == 1 else f"{step} {number + 1}/{count}"


class _Verified(Basis):
    """That of a part in another process: the pin is verified in the chunk's own transaction."""

    has_checks = has_pin = True

    def __init__(self, attempt: Attempt) -> None:
        self._attempt = attempt

    @contextlib.contextmanager
    def checking(
        self, checks: Container[Check], moment: Moment, route: Route, found: sql.Description, hold: Hold
    ) -> Iterator[bool]:
        attempt, scope = self._attempt, chunk_scope.get()
        compare = Check.COMPARE in checks
        is_due = scope is not None and scope.handle in (None, route.handle) and (compare or Check.VERIFY in checks)
        if is_due and (cause := pin.verify(route.driver, attempt.fence, attempt.claim_id, compare)):
            raise LeaseLost(f"{attempt} no longer holds its rows: {cause}")
        yield is_due


def position_text(position: Any) -> str:
    if position is None:
        raise TypeError("a chunk must return its last position, or leasehold.DONE if nothing is left, but not None")
    try:
        text = encode(position)
    except (TypeError, ValueError) as error:
        kinds = "a number, text, UUID, date or a tuple of those"
        raise TypeError(f"a position must be {kinds}, not {type(position).__name__}") from error
    if len(text) > POSITION_BYTES:
        raise ValueError(f"a position may have at most {POSITION_BYTES} bytes, not {len(text)}")
    return text.decode()


def ask(work: Work, chunk: Chunk) -> Any:
    """Calls a user's function, and flushes its session."""
    with contextlib.ExitStack() as closing:
        closing.callback(lambda: chunk._session and chunk._session.close())
        result = work(chunk)
        if chunk._session:
            chunk._session.flush()
    if inspect.isawaitable(result) or inspect.isgenerator(result) or inspect.isasyncgen(result):
        raise TypeError("a job's function must have done its work when it returns, so it cannot be async or yield")
    return result


def call(work: Work, chunk: Chunk, attempt: Attempt, scope: ChunkScope) -> Any:
    """Like `ask`, and raises unless all that the function wrote is ready to commit."""
    result = ask(work, chunk)
    if Fact.REFUSED in attempt.ledger.facts:
        raise NotCommitted(f"{attempt} cannot commit: one of its writes was refused")
    if scope.has_pending_writes():
        raise NotCommitted(f"{attempt}: a chunk left writes in another transaction; use chunk.session or .connection")
    return result


@contextlib.contextmanager
def transaction(transactions: Transactions, attempt: Attempt) -> Iterator[tuple[Open, ChunkScope]]:
    token = chunk_scope.set(scope := ChunkScope(attempt))
    try:
        attempt.check_write()
        with transactions.begin(attempt) as opened:
            scope.handle = opened.handle
            yield opened, scope
    except Exception as error:
        if isinstance(error, LeaseError) or sql.sqlstate(error) != "LE101":
            raise
        cause = sql.message_of(error).splitlines()[0]
        raise LeaseLost(f"a fenced table refused {attempt}, whose rows need chunk.fence: {cause}") from error
    finally:
        chunk_scope.reset(token)


def work_through(part: Part, work: Work, attempt: Attempt, transactions: Transactions, progress: Progress) -> None:
    rows = part._record.read(transactions)
    if part._key not in rows:
        raise LeaseLost(f"{attempt} has no record of its part {part._key!r}: it started over, or has another database")
    loop, row = _Loop(part, attempt, transactions, rows.get(PERIOD, Row()).plan), rows[part._key]
    while not row.has_ended:
        progress.check()
        progress.note(part, row := loop.commit(work, row, progress))


class _Loop:
    """It takes the output and the bounds from the period's plan, which a part in another process can read too."""

    def __init__(self, part: Part, attempt: Attempt, transactions: Transactions, plan: Json) -> None:
        self._part, self._attempt, self._transactions, self._record = part, attempt, transactions, part._record
        self._period = period_in(plan, part.period)
        self._sampler = Sampler(part.name.partition("/")[0], Output(plan.get("output", ()), self._period))
        self._positions, self._is_strict = {hash(part.start)}, "strict" in plan
        self._has_written = self._is_torn = self._is_spoiled = False

    def commit(self, work: Work, row: Row, progress: Progress) -> Row:
        try:
            with transaction(self._transactions, self._attempt) as (opened, scope):
                advanced = self._work(work, row, progress, opened, scope)
                _backend.current.before_commit(self._part, opened.connection)
        except BaseException:
            if self._is_torn or self._is_spoiled:
                self._record_damage(row)
            raise
        _backend.current.after_commit(self._part)
        return advanced

    def _work(self, work: Work, row: Row, progress: Progress, opened: Open, scope: ChunkScope) -> Row:
        before, is_seen = row.position or self._part.start, self._transactions.sees_writes
        self._is_torn = False
        self._record.open_chunk(opened.driver, self._part._key, row)
        self._sampler.before_work(opened.driver, row.note)
        chunk = Chunk(self._part, json.loads(before), opened.connection, self._period)
        try:
            result = call(work, chunk, self._attempt, scope)
        finally:
            own = managed.joined(opened.handle).get(self._attempt)
            self._has_written |= bool(own and own.has_written) if is_seen else chunk._has_lent
            self._attempt.updated_apart.update(scope.updated_apart)
            self._is_torn = not self._has_written and scope.other_commits > AUDIT_COMMITS
        was_loose = row.state is PartState.WROTE_ELSEWHERE
        is_loose = not self._has_written and (scope.other_commits > 0 or not is_seen or was_loose)
        if is_loose and not was_loose and result is not DONE:
            log.warning(say.CHUNK_WROTE_APART(self._attempt))
        is_deferred = progress.defers(result is DONE)
        if result is DONE:
            state = PartState.ENDED if is_deferred else progress.last_state
        else:
            state = PartState.WROTE_ELSEWHERE if is_loose else PartState.WORKING
        after, note = before if result is DONE else position_text(result), row.note
        if result is not DONE and self._has_passed(before, after, row.commits):
            note = self._note_return(note, after)
        note, loss = self._sampler.after_work(opened.driver, note, result is DONE, scope.targets)
        self._attempt.written.update(note.touched.writes)
        if loss:
            self._is_spoiled = True
            raise BasisChanged.of(self._attempt, loss)
        if is_deferred:
            note = note._replace(uncompared=True)
        advanced = self._record.advance(opened.driver, self._part._key, row, state, after, note.text)
        scope.is_deferred = is_deferred
        return advanced

    def _has_passed(self, before: str, after: str, commits: int) -> bool:
        if after == before:
            raise ValueError(f"a chunk returned the position {after} that it began at; return DONE to end")
        if len(self._positions) < POSITIONS_KEPT or commits & (commits - 1) == 0:
            self._positions.add(hash(before))
        return hash(after) in self._positions

    def _note_return(self, note: Note, after: str) -> Note:
        if self._is_strict:
            self._is_spoiled = True
            raise CheckFailed(f"{self._part.kind}/{self._part.name}", say.POSITION_CYCLE(self._part._key, after[:100]))
        if note.repeat:
            return note
        reason = say.POSITION_REPEATS(self._part._key, after[:100])
        log.warning("%s: %s", self._attempt, reason)
        return note._replace(repeat=reason)

    def _record_damage(self, row: Row) -> None:
        if self._is_torn:
            log.warning(say.CHUNK_TORN(self._attempt))
        try:
            with self._transactions.begin() as (_, driver, _):
                state = PeriodState.MUST_START_OVER if self._is_spoiled else None
                self._record.update_period(driver, state)  # refused if there is a successor
                if self._is_torn:
                    self._record.open_chunk(driver, self._part._key, row)
        except Exception as error:
            log.warning("could not record that %s must start over: %s", self._attempt, error)
