"""One attempt: a grant from its arrival to its ending. Pins, watches, drivers and frameworks report to it."""

import contextlib
import enum
import os
import threading
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Any

from .. import _async
from .._db import gate, sql
from .._errors import LeaseError, LeaseLost, NotCommitted
from .._link.link import clock, credentials
from .._wire import Json
from .activity import Activity
from .checks import Basis, Check, Hold, Moment, Route, checks_at, chunk_scope
from .ledger import Event, Fact, Ledger, Transaction
from .pace import Pace

TRUSTED = 0.9  # of the TTL; the rest is the margin in which a holder stops


@dataclass(frozen=True)
class Terms:
    ttl: float
    timeout: float
    on_lost: Callable[[Any], object] | None

    def __post_init__(self) -> None:
        if not 1 <= self.ttl <= 86400 or not self.timeout > 0:
            raise ValueError(f"ttl must be 1 to 86400 seconds and timeout positive, not {self.ttl} and {self.timeout}")


class Phase(enum.IntEnum):
    """An attempt only moves forward, and may skip a phase. It can lose its lease in any of them."""

    STARTING = enum.auto()  # a run takes its basis, and an item waits for a thread
    WORKING = enum.auto()
    ENDING = enum.auto()  # a run has chosen its ending, which waits for its open transactions
    REPORTING = enum.auto()  # the ending is sent, so later transactions are not the attempt's work


class Attempt:
    """Thread-safe."""

    def __init__(self, grant: Json, asked: float, terms: Terms) -> None:
        self.kind: str = grant["kind"]
        self.name: str = grant["lease"]
        self.holder: str = grant["holder"]
        self.fence: int = grant["fence"]
        self.claim_id: str = grant["claim_id"]
        self.credentials, self.terms = credentials(grant), terms
        self.phase = Phase.STARTING
        self.basis, self.ledger = Basis(), Ledger(self.kind, repr(self), self.claim_id)
        self.pace, self.activity = Pace(repr(self)), Activity(repr(self))
        self.deadline, self.renew_at = asked + terms.ttl * TRUSTED, asked + terms.ttl / 3
        self.progressed = clock()
        self.pid: int | None = os.getpid()
        self.loss: str | None = None
        """Why the database took its rows away. The lease itself may still be live."""
        self.refusal: LeaseError | None = None
        """Why the basis refused a commit. No later one is allowed, and the run cannot finish."""
        self.announce: Callable[[], None] | None = None
        """Tells the coordinator of the first commit. None if that is done or not needed."""
        self.on_loss: Callable[[], None] = self.expire
        self.given_up: Callable[[], Exception] = lambda: NotCommitted(
            f"{self} was given up after once(), so it rolls back"
        )
        self.updated_apart: set[str] = set()
        """The tables that the code of a job's chunks has updated in other transactions."""
        self.before_read: Callable[[Route, str], None] | None = None
        """Gets each query that a framework runs outside a job's own transactions."""
        self.named_reads = set[str]()
        """On MySQL, the names that the statements of a job's chunks read from. Some may be no tables."""
        self.written = set[str]()
        """The tables that a job's chunks have written themselves, also those that then did not commit."""
        self._announcing = threading.Lock()
        self._watched_in = Phase.STARTING
        self._is_over = False

    def __repr__(self) -> str:
        return f"{self.kind}/{self.name} (fence {self.fence})"

    def enter(self, phase: Phase) -> None:
        self.phase = max(self.phase, phase)

    @property
    def is_here(self) -> bool:
        """False in a forked child, and for an unpickled copy."""
        return self.pid == os.getpid()

    @property
    def held(self) -> bool:
        if clock() >= self.deadline:
            self.expire()
        return not self._is_over

    def expire(self) -> None:
        self._is_over = True

    def lose_rows(self, loss: LeaseLost) -> None:
        self.loss = self.loss or str(loss)
        self.on_loss()

    def check(self) -> None:
        if not self.held:
            raise LeaseLost(self.loss or f"{self} is no longer held")
        self.progressed = clock()

    def check_write(self) -> None:
        """After a refusal the work is incomplete, so it can no longer finish."""
        if not self.held:
            self.ledger.facts.add(Fact.REFUSED)
        self.check()

    def hand_out(self) -> None:
        """Writes may now commit unseen, as in another process."""
        if self.is_here and self.held:
            self.ledger.facts.add(Fact.OUTPUT)
            self._announce()

    def abandon_effects(self) -> None:
        self.ledger.give_up()
        self.ledger.unmanaged.roll_back()

    def before_query(self, route: Route) -> bool:
        """Comes before a transaction's first query. Returns whether that transaction now holds the pin's verdict."""
        if not self.basis.has_pin or sql.dialect(route.driver) != sql.POSTGRESQL:
            return False
        found = sql.describe(route.driver)
        if (scope := chunk_scope.get()) and route.handle is scope.handle:
            scope.description = found
        checks = checks_at(Moment.BEGIN, snapshot=not found.sees_commits, read_only=found.is_read_only)
        with self.refusing(), self.basis.checking(checks, Moment.BEGIN, route, found, Hold.HERE) as is_locked:
            return bool(is_locked)

    @contextlib.contextmanager
    def committing(self, transaction: Transaction, route: Route) -> Iterator[None]:
        """Encloses a transaction's commit. If it raises first, the caller rolls back."""
        if Event.ABORTED in transaction.events or sql.is_aborted(route.driver):  # else it would commit only a part
            raise NotCommitted(f"{self}: its transaction cannot commit, because a statement has failed or ended it")
        transaction.undone = gate.missing(route.driver, transaction.passes, self.claim_id)
        if any(map(self.ledger.is_given_up, transaction.passes - transaction.undone)):
            raise self.given_up()
        with self._checking(Moment.TRANSACTION, route, Hold.HERE, transaction.has_written):
            yield

    @contextlib.contextmanager
    def writing(self, route: Route, hold: Hold, moment: Moment = Moment.STATEMENT) -> Iterator[None]:
        """Encloses a write that commits by itself, or in a transaction whose end is not seen."""
        with self._checking(moment, route, hold, True):
            self.ledger.facts.add(Fact.OUTPUT)
            yield

    @contextlib.contextmanager
    def refusing(self) -> Iterator[None]:
        """Encloses a check of the basis, and keeps its refusal."""
        if self.refusal:
            raise self.refusal
        try:
            yield
        except LeaseError as error:
            self.refusal = error
            if isinstance(error, LeaseLost):
                self.lose_rows(error)
            raise

    def reporting(self, text: str) -> contextlib.AbstractContextManager[None]:
        """Encloses a step that may take seconds if there is a basis."""
        return self.activity.reporting(text) if self.basis.has_content else contextlib.nullcontext()

    def verdict(self) -> str | None:
        """The `basis` of the finish. Raises if the attempt must fail instead."""
        with self.refusing(), self.reporting("checking its rows before the finish"):
            return self.basis.verdict(checks_at(Moment.FINISH, enclosed=self._watched_in is Phase.ENDING))

    @contextlib.contextmanager
    def _checking(self, moment: Moment, route: Route, hold: Hold, has_written: bool) -> Iterator[None]:
        self.check_write()
        found = sql.Description()
        if self.basis.has_checks or (self.announce and not has_written):
            found = self._describe(route)
        wrote = found.may_have_written or (has_written and not found.is_read_only)
        read_only = found.is_read_only and not wrote
        if hold is not Hold.HERE:  # the statement may commit, and go on in another transaction
            wrote, read_only = True, False
        if (scope := chunk_scope.get()) and route.handle is not scope.handle:
            scope.other_commits += has_written
        if scope is not None and scope.attempt is self:
            deferred = scope.is_deferred
        else:
            deferred = self.pace.is_spent and self.phase < Phase.ENDING
        self.pace.has_deferred |= deferred and wrote
        checks = checks_at(moment, wrote=wrote, read_only=read_only, deferred=deferred)
        with contextlib.ExitStack() as held:
            began = clock()
            with self.refusing():
                held.enter_context(self.basis.checking(checks, moment, route, found, hold))
            if Check.WATCH in checks:
                self._watched_in = self.phase
                self.pace.note(clock() - began, self.basis.has_watches)
            if wrote and self.announce:
                _async.blocking(self._announce)
            self.check_write()
            yield

    def _describe(self, route: Route) -> sql.Description:
        """A job's transaction stays on one server, and writes the record. Only a watch needs its present schema."""
        scope = chunk_scope.get()
        if scope is None or scope.attempt is not self or route.handle is not scope.handle:
            return sql.describe(route.driver)
        if scope.description is None or (self.basis.has_watches and not scope.is_deferred):
            return sql.describe(route.driver)
        return scope.description._replace(may_have_written=True)

    def _announce(self) -> None:
        with self._announcing:
            if self.announce:
                self.announce()
                self.announce = None
