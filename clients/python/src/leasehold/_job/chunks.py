"""The loop of one part: each call of the user's function commits together with the position that it returns.

Pickles name this module for `Part` and `DONE`, so those must stay here.
"""

import contextlib
import enum
import importlib
import inspect
import json
from collections.abc import Callable
from dataclasses import dataclass, replace
from datetime import datetime
from typing import Any, Final

from .. import _backend, _frameworks
from .. import _messages as messages
from .._attempt import managed
from .._attempt.attempt import Attempt
from .._attempt.checks import Basis, ChunkScope
from .._errors import BasisChanged, CheckFailed, LeaseLost
from .._frameworks import hooks
from .._link.kafka import log
from .._types import DatabaseSource
from .calendar import Period
from .loop import chunk_transaction
from .loop.output_monitor import OutputMonitor
from .loop.positions import VisitedPositions, position_text
from .output.output import Output
from .store.job_row import PERIOD, JobRow, PartState, part_key
from .store.job_store import JobStore
from .transactions import OpenTransaction, Transactions, stand_in

# A chunk may commit an audit row in another transaction. If it commits there more often, and writes nothing in its own
# transaction, its output must be there.
AUDIT_COMMITS = 1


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

    def __init__(self, part: Part, position: Any, connection: Any, period: Period | None = None) -> None:
        self.period = part.period
        self.fence = part.fence
        self.part = part.number
        self.parts = part.count
        self._position = position
        self._connection = connection
        self._is_connection_used = False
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
        """The transaction's connection. It is Django's, SQLAlchemy's or the driver's, as the job's database is."""
        self._is_connection_used = True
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


class LoopListener:
    """How a part's loop talks to its attempt. This base class serves a part in another process, which has none."""

    final_state = PartState.ENDED
    """The state of a part whose last chunk has not deferred the comparison."""

    def before_chunk(self) -> None:
        """Raises to keep the next chunk from beginning."""

    def defers_comparison(self, is_last: bool) -> bool:
        """Whether the chunk commits without reading the watched queries again."""
        return True

    def after_chunk(self, part: Part, row: JobRow) -> None:
        """Gets the part's row once a chunk has committed."""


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
        attempt.basis = chunk_transaction.RemoteBasis(attempt) if self.has_pin else Basis()
        with contextlib.closing(Transactions(database or _frameworks.default_database())) as transactions:
            ChunkLoop(self, attempt, transactions, LoopListener()).run(work)

    @property
    def _key(self) -> str:
        return part_key(self.step, self.number, self.count)


def call_function(function: Work, chunk: Chunk) -> Any:
    """Calls one of the user's functions, and flushes its session."""
    try:
        result = function(chunk)
        if chunk._session:
            chunk._session.flush()
    finally:
        if chunk._session:
            chunk._session.close()
    if inspect.isawaitable(result) or inspect.isgenerator(result) or inspect.isasyncgen(result):
        raise TypeError("a job's function must have done its work when it returns, so it cannot be async or yield")
    return result


def require_boolean(result: object, function: str) -> bool:
    """A forgotten `return` must neither pass nor fail a period, and a query's row would be true whatever it holds."""
    if not isinstance(result, int):
        raise TypeError(f"a job's {function} function must return True or False, not {type(result).__name__}")
    return bool(result)


class ChunkLoop:
    """Commits one part's remaining chunks. It knows the job only from the plan, so it can run in any process."""

    def __init__(self, part: Part, attempt: Attempt, transactions: Transactions, listener: LoopListener) -> None:
        self._part = part
        self._attempt = attempt
        self._transactions = transactions
        self._listener = listener
        self._store = JobStore(f"{part.kind}/{part.name}", part.fence)
        rows = self._store.read(transactions)
        if part._key not in rows:
            raise LeaseLost(
                f"{attempt} has no record of its part {part._key!r}: it started over, or has another database"
            )
        self._row = rows[part._key]
        """The part's row as it was last committed."""
        self._plan = rows.get(PERIOD, JobRow()).plan
        self._period = self._plan.period(part.period)
        self.job_name = part.name.partition("/")[0]
        self._monitor = OutputMonitor(self.job_name, Output(self._plan.output, self._period))
        self._visited = VisitedPositions(part.start)
        self._has_written = False
        """Whether any chunk has written in its own transaction."""
        self._has_committed_elsewhere = False
        """Whether the present chunk has committed output in other transactions, which its failure would not undo."""
        self._must_start_over = False

    def run(self, work: Work) -> None:
        while not self._row.has_ended:
            self._listener.before_chunk()
            self._row = self._commit_chunk(work)
            self._listener.after_chunk(self._part, self._row)

    @property
    def _position(self) -> str:
        return self._row.position or self._part.start

    def _commit_chunk(self, work: Work) -> JobRow:
        try:
            with chunk_transaction.begin(self._transactions, self._attempt) as (opened, scope):
                advanced = self._do_chunk(work, opened, scope)
                _backend.current.before_commit(self._part, opened.connection)
        except BaseException:
            if self._has_committed_elsewhere or self._must_start_over:
                self._record_damage()
            raise
        _backend.current.after_commit(self._part)
        return advanced

    def _do_chunk(self, work: Work, opened: OpenTransaction, scope: ChunkScope) -> JobRow:
        """Calls the user's function, and writes the part's new row in the same transaction."""
        note = self._row.note
        self._has_committed_elsewhere = False
        self._store.add_chunk_marker(opened.driver, self._part._key, self._row)
        self._monitor.before_work(opened.driver, note)
        result = self._call_work(work, opened, scope)

        is_last = result is DONE
        is_deferred = self._listener.defers_comparison(is_last)
        if is_last:
            state = PartState.ENDED if is_deferred else self._listener.final_state
            position = self._position
        else:
            state = self._state_while_working(scope)
            position = position_text(result)
            self._check_position(position)

        note = self._monitor.after_work(opened.driver, note, scope.targets, is_last=is_last)
        self._attempt.written.update(note.usage.writes)
        if self._monitor.loss:
            self._must_start_over = True
            raise BasisChanged.of(self._attempt, self._monitor.loss)
        if is_deferred:
            note = replace(note, has_uncompared_commits=True)

        advanced = JobRow(commits=self._row.commits + 1, state=state, position=position, basis=note.to_text())
        self._store.advance(opened.driver, self._part._key, self._row, advanced)
        scope.is_deferred = is_deferred
        return advanced

    def _call_work(self, work: Work, opened: OpenTransaction, scope: ChunkScope) -> Any:
        """Notes where the function has written, even if it raises."""
        chunk = Chunk(self._part, json.loads(self._position), opened.connection, self._period)
        try:
            result = call_function(work, chunk)
            chunk_transaction.require_all_writes(self._attempt, scope)
            return result
        finally:
            self._has_written |= self._has_written_in(opened, chunk)
            self._attempt.updated_apart.update(scope.updated_apart)
            self._attempt.named_reads.update(scope.sources)
            self._has_committed_elsewhere = not self._has_written and scope.other_commits > AUDIT_COMMITS

    def _has_written_in(self, opened: OpenTransaction, chunk: Chunk) -> bool:
        if not self._transactions.sees_writes:
            return chunk._is_connection_used
        transaction = managed.joined(opened.handle).get(self._attempt)
        return bool(transaction and transaction.has_written)

    def _state_while_working(self, scope: ChunkScope) -> PartState:
        """A part whose chunks write only in other transactions cannot be continued from its position."""
        if self._has_written:
            return PartState.WORKING
        if self._row.state is PartState.WROTE_ELSEWHERE:
            return PartState.WROTE_ELSEWHERE
        if scope.other_commits > 0 or not self._transactions.sees_writes:
            log.warning(messages.CHUNK_WROTE_APART(self._attempt))
            return PartState.WROTE_ELSEWHERE
        return PartState.WORKING

    def _check_position(self, position: str) -> None:
        """Refuses a position that the part has had before."""
        if position == self._position:
            raise ValueError(f"a chunk returned the position {position} that it began at; return DONE to end")
        self._visited.add(self._position, self._row.commits)
        if position in self._visited:
            part = self._part
            self._must_start_over = True
            raise CheckFailed(f"{part.kind}/{part.name}", messages.POSITION_REPEATS(part._key, position[:100]))

    def _record_damage(self) -> None:
        """After a chunk has rolled back, records that no attempt may continue the output."""
        if self._has_committed_elsewhere:
            log.warning(messages.CHUNK_TORN(self._attempt))
        try:
            with self._transactions.on_driver() as driver:
                if self._must_start_over:
                    self._store.mark_to_start_over(driver)
                else:
                    self._store.touch_period(driver)
                if self._has_committed_elsewhere:
                    self._store.add_chunk_marker(driver, self._part._key, self._row)
        except Exception as error:
            log.warning("could not record that %s must start over: %s", self._attempt, error)
