"""The loop of one part: each call of the user's function commits together with the position that it returns."""

import contextlib
import enum
import importlib
import inspect
import json
from collections.abc import Callable, Container, Iterator
from dataclasses import dataclass
from typing import Any, Final

from .. import _frameworks
from .._attempt import managed
from .._attempt.attempt import Attempt
from .._attempt.checks import Basis, Check, ChunkScope, Hold, Moment, Route, chunk_scope
from .._attempt.ledger import Fact
from .._basis import pin
from .._db import sql
from .._db.database import Source
from .._errors import LeaseError, LeaseLost, NotCommitted
from .._link.kafka import log
from .._wire import encode
from .record import Record, Row
from .transactions import Open, Transactions, stand_in

POSITION_BYTES = 10000
AUDIT_COMMITS = 1  # a chunk that commits more often elsewhere, and writes nothing itself, has its output there


class Done(enum.Enum):
    DONE = enum.auto()


DONE: Final = Done.DONE
"""What a chunk's function returns instead of a position when nothing is left."""


class Chunk:
    """One transaction of a job. Write on `connection`, and leave the commit to the job."""

    def __init__(self, part: "Part", position: Any, connection: Any) -> None:
        self.period, self.fence, self.part, self.parts = part.period, part.fence, part.number, part.count
        self.position = position
        """What the previous chunk returned, as JSON restores it."""
        self._connection, self._has_lent = connection, False
        self._session: Any = None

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
            self._session = orm.Session(self.connection, join_transaction_mode="rollback_only")
        return self._session


Work = Callable[[Chunk], Any]


class Progress:
    """What a part tells its attempt. This one is for another process, which reads no watched query."""

    last_state = "ended"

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

    def run(self, work: Work, database: Source = None) -> None:
        """Commits its remaining chunks in this process. `database` is the job's; in Django it defaults to "default"."""
        attempt = stand_in({"kind": self.kind, "lease": self.name, "fence": self.fence, "claim_id": self.claim_id})
        attempt.basis = _Verified(attempt) if self.has_pin else Basis()
        with contextlib.closing(Transactions(database or _frameworks.default_database())) as transactions:
            work_through(self, work, attempt, transactions, Progress())

    @property
    def _key(self) -> str:
        return self.step if self.count == 1 else f"{self.step} {self.number + 1}/{self.count}"

    @property
    def _record(self) -> Record:
        return Record(f"{self.kind}/{self.name}", self.fence)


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


def call(work: Work, chunk: Chunk, attempt: Attempt, scope: ChunkScope) -> Any:
    """Calls a user's function, and raises unless all that it wrote is ready to commit."""
    with contextlib.ExitStack() as closing:
        closing.callback(lambda: chunk._session and chunk._session.close())
        result = work(chunk)
        if chunk._session:
            chunk._session.flush()
    if inspect.isawaitable(result) or inspect.isgenerator(result) or inspect.isasyncgen(result):
        raise TypeError("a job's function must have done its work when it returns, so it cannot be async or yield")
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
    record = part._record
    if (row := record.read(transactions).get(part._key)) is None:
        raise LeaseLost(f"{attempt} has no record of its part {part._key!r}: it started over, or has another database")
    has_written, is_seen = False, transactions.sees_writes
    while not row.has_ended:
        before, is_torn = row.position or part.start, False
        try:
            with transaction(transactions, attempt) as (opened, scope):
                record.open_chunk(opened.driver, part._key, row)
                chunk = Chunk(part, json.loads(before), opened.connection)
                try:
                    result = call(work, chunk, attempt, scope)
                finally:
                    own = managed.joined(opened.handle).get(attempt)
                    has_written |= bool(own and own.has_written) if is_seen else chunk._has_lent
                    is_torn = not has_written and scope.other_commits > AUDIT_COMMITS
                is_loose = not has_written and (scope.other_commits > 0 or not is_seen or row.state == "loose")
                if is_loose and row.state != "loose" and result is not DONE:
                    log.warning(
                        "%s: a chunk wrote only in other transactions, so a crash will make it start over", attempt
                    )
                state = progress.last_state if result is DONE else "loose" if is_loose else "working"
                advanced = record.advance(opened.driver, part._key, row, state, _position_after(before, result))
                scope.is_deferred = progress.defers(result is DONE)
        except BaseException:
            if is_torn:
                _record_tear(part, row, attempt, transactions)
            raise
        progress.note(part, row := advanced)


def _position_after(before: str, result: Any) -> str:
    after = before if result is DONE else position_text(result)
    if result is not DONE and after == before:
        raise ValueError(f"a chunk returned the position {after} that it began at; return DONE to end")
    return after


def _record_tear(part: Part, row: Row, attempt: Attempt, transactions: Transactions) -> None:
    log.warning("%s: a chunk wrote only in other transactions and then failed, so it must start over", attempt)
    try:
        with transactions.begin() as (_, driver, _):
            part._record.update_period(driver)  # refused if there is a successor
            part._record.open_chunk(driver, part._key, row)
    except Exception as error:
        log.warning("could not record that %s must start over: %s", attempt, error)
