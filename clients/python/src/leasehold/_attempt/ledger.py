"""What became of an attempt's writes, which decides its ending. The rules are in tests/clients/rules/endings.txt."""

import enum
import threading
from collections.abc import Callable
from dataclasses import dataclass, field

from .. import _messages as messages
from .._db.gate import Pass
from .._errors import LeaseError
from .._link.kafka import log
from .unmanaged import Unmanaged


class Outcome(enum.Enum):
    COMMITTED = enum.auto()
    RAISED = enum.auto()  # rolled back on an exception, which the work may handle
    DISCARDED = enum.auto()  # rolled back without one
    UNDONE = enum.auto()  # the failed work was rolled back to a savepoint, and the transaction goes on without it


class Event(enum.Enum):
    """What has happened in a transaction."""

    WROTE = enum.auto()
    FAILED = enum.auto()  # a statement has raised
    ABORTED = enum.auto()  # MySQL has rolled it back, savepoints included, and let the connection go on
    DUPLICATE = enum.auto()  # `once` has returned false


class Fact(enum.Enum):
    """What is known of the whole work."""

    TRANSACTIONAL = enum.auto()  # it writes only in transactions that are seen: declared so, or enclosed by one
    COMMITTED = enum.auto()
    RAISED = enum.auto()  # a transaction that wrote has rolled back on an exception
    OUTPUT = enum.auto()  # a write may have lasted other than by a commit that was seen
    REFUSED = enum.auto()  # the client or the database has refused a write


@dataclass(eq=False)
class Transaction:
    """One open transaction of the work."""

    name: str
    events: set[Event] = field(default_factory=set)
    passes: set[Pass] = field(default_factory=set)
    undone: set[Pass] = field(default_factory=set)
    is_older: bool = False
    """Whether it began before the run."""

    @property
    def has_written(self) -> bool:
        return Event.WROTE in self.events or bool(self.passes)

    @property
    def has_effects(self) -> bool:
        return any(one.effect is not None for one in self.passes)


class Ledger:
    """Thread-safe."""

    def __init__(self, kind: str, label: str, claim_id: str) -> None:
        self.unmanaged = Unmanaged(kind, label, claim_id)
        self.facts: set[Fact] = set()
        self.open: set[Transaction] = set()
        self._lock = threading.Lock()
        self._owed: set[Pass] = set()
        self._discarded: set[str] = set()
        self._given_up: set[str | None] = set()
        self._ending: Callable[[], None] | None = None

    def begin(self, name: str) -> Transaction:
        with self._lock:
            self.open.add(transaction := Transaction(name))
        return transaction

    def end(self, transaction: Transaction, outcome: Outcome) -> None:
        """Sends a run's ending if that waited for the transaction, and may then raise after a commit."""
        with self._lock:
            self.open.discard(transaction)
            self._note(transaction, outcome)
            if self.open or not self._ending:
                return
            ending, self._ending = self._ending, None
        try:
            ending()
        except LeaseError as error:
            if outcome is Outcome.COMMITTED:
                raise
            log.warning("%s", error)  # it must not replace the cause of the rollback

    def _note(self, transaction: Transaction, outcome: Outcome) -> None:
        if outcome is Outcome.COMMITTED:
            self.facts.add(Fact.COMMITTED)
            self._owed = (self._owed - transaction.passes) | transaction.undone
            return
        if transaction.is_older and (self._ending or outcome is Outcome.UNDONE):
            self.facts.add(Fact.TRANSACTIONAL)
        is_redundant = Event.DUPLICATE in transaction.events and not transaction.has_effects
        if is_redundant or not (transaction.has_written or self._ending):
            return
        self._owed |= transaction.passes
        if outcome is Outcome.RAISED and not self._ending:
            self.facts.add(Fact.RAISED)
        elif not transaction.has_effects:  # otherwise a retry can commit the same effects
            self._discarded.add(transaction.name)

    def discard(self, transaction: Transaction) -> None:
        """Notes a rollback without an exception. If the transaction has keys, they tell what is missing."""
        is_keyed = transaction.has_effects or Event.DUPLICATE in transaction.events
        if transaction.events & {Event.WROTE, Event.FAILED} and not is_keyed:
            with self._lock:
                self._discarded.add(transaction.name)

    def defer(self, ending: Callable[[], None]) -> bool:
        """Leaves the call to the end of the last open transaction. False if none is open."""
        with self._lock:
            self._ending = ending if self.open else None
            return bool(self.open)

    def accept_exceptions(self) -> None:
        """An explicit finish says that the work has handled the exceptions so far."""
        self.facts.discard(Fact.RAISED)

    def give_up(self, resource: str | None = None) -> None:
        """From now on no effect on the resource, or on any for None, may commit, and none is required."""
        with self._lock:
            self._given_up.add(resource)

    def is_given_up(self, one: Pass) -> bool:
        return one.effect is not None and not self._given_up.isdisjoint((None, one.resource))

    @property
    def has_left_nothing(self) -> bool:
        """Whether every write of the work was seen, and none has committed or still can."""
        with self._lock:
            return Fact.TRANSACTIONAL in self.facts and not (self.facts & {Fact.COMMITTED, Fact.OUTPUT} or self.open)

    def objection(self) -> str | None:
        """Why the work cannot count as committed."""
        outcomes = self.unmanaged.outcomes()
        with self._lock:
            self._owed = {one for one in self._owed | outcomes.keys() if not outcomes.get(one)}
            causes = [f"its transaction is still open ({one.name})" for one in self.open]
            causes += [f"{one} did not commit" for one in self._owed if one.resource not in self._given_up]
            if Fact.REFUSED in self.facts:
                causes.append(messages.WRITE_REFUSED())
            if not self._given_up:
                causes += [f"its transaction rolled back ({name})" for name in self._discarded]
                if Fact.RAISED in self.facts and Fact.COMMITTED not in self.facts:
                    causes.append("none of its transactions committed")
        return min(causes, default=None)
