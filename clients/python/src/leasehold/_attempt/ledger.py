"""What became of a lease's transactions, which decides whether it may finish."""

import contextlib
import enum
import threading
from collections.abc import Callable
from typing import TYPE_CHECKING

from .._db import sql as _sql
from .._db.gate import Pass, missing
from .._errors import LeaseError, NotCommitted
from .._link.kafka import log
from .unmanaged import Unmanaged

if TYPE_CHECKING:
    from .._lease import Lease


class Outcome(enum.Enum):
    COMMITTED = enum.auto()
    RAISED = enum.auto()  # rolled back on an exception, which the work may handle
    DISCARDED = enum.auto()  # rolled back without one
    UNDONE = enum.auto()  # the failed work was rolled back to a savepoint, and the transaction goes on without it


class Transaction:
    """One open transaction of a lease's work."""

    def __init__(self, lease: "Lease", name: str) -> None:
        self.lease, self.name = lease, name
        self.passes: set[Pass] = set()
        self.undone: set[Pass] = set()
        self.has_written = self.has_error = self.has_duplicate = self._has_read = self._is_verified = False
        self.is_aborted = False
        """Whether MySQL has rolled it back, savepoints included, and let the connection go on."""
        lease._ledger.begin(self)

    def before_read(self, driver: _sql.Connection) -> None:
        if not (self._has_read or self._is_verified):
            self._has_read = True
            if self.lease._verifies_first(driver):
                self.before_write(driver)

    def before_write(self, driver: _sql.Connection) -> None:
        if not self._is_verified:
            self._is_verified = True
            try:
                self.lease._before_write(driver)
            except Exception:
                self.is_aborted |= _sql.dialect(driver) == _sql.MYSQL
                raise

    def before_commit(self, driver: _sql.Connection, held: contextlib.ExitStack) -> None:
        """Comes last before the commit, after which `held` is closed. If it raises, the caller rolls back."""
        if self.is_aborted or _sql.is_aborted(driver):  # the commit would report success without the earlier writes
            raise NotCommitted(f"{self.lease}: its transaction cannot commit, because a statement in it has failed")
        self.undone = missing(driver, self.passes)
        if any(map(self.lease._ledger.is_given_up, self.passes - self.undone)):
            raise self.lease._given_up()
        self.lease._check_write()
        held.enter_context(self.lease._committing(driver, self.has_written or bool(self.passes)))
        self.lease._check_write()

    @property
    def has_effects(self) -> bool:
        return any(one.effect is not None for one in self.passes)

    @property
    def is_redundant(self) -> bool:
        """Whether it found its work already done, so that a rollback loses nothing."""
        return self.has_duplicate and not self.has_effects


class Ledger:
    """Thread-safe."""

    def __init__(self, kind: str, label: str) -> None:
        self.unmanaged = Unmanaged(kind, label)
        self.has_output = False
        """Whether a write may have lasted other than by a commit that was seen."""
        self.has_refusal = False
        """Whether a write was refused because the lease was lost."""
        self._lock = threading.Lock()
        self._open: set[Transaction] = set()
        self._owed: set[Pass] = set()
        self._discarded: set[str] = set()
        self._given_up: set[str | None] = set()
        self._has_commit = self._has_rollback = self._has_raised = False
        self._ending: Callable[[], None] | None = None

    def begin(self, transaction: Transaction) -> None:
        with self._lock:
            self._open.add(transaction)

    def end(self, transaction: Transaction, outcome: Outcome) -> None:
        """Sends a run's ending if that waited for the transaction, and may then raise after a commit."""
        with self._lock:
            self._open.discard(transaction)
            self._note(transaction, outcome)
            if self._open or not self._ending:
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
            self._has_commit = True
            self._owed = (self._owed - transaction.passes) | transaction.undone
            return
        self._has_rollback = True
        if transaction.is_redundant or not (transaction.has_written or transaction.passes or self._ending):
            return
        self._owed |= transaction.passes
        if outcome is Outcome.RAISED and not self._ending:
            self._has_raised = True
        elif not transaction.has_effects:  # otherwise a retry can commit the same effects
            self._discarded.add(transaction.name)

    def discard(self, name: str) -> None:
        """Notes writes that were rolled back without an exception."""
        with self._lock:
            self._discarded.add(name)

    @property
    def has_open(self) -> bool:
        return bool(self._open)

    def defer(self, ending: Callable[[], None]) -> bool:
        """Leaves the call to the end of the last open transaction. False if none is open."""
        with self._lock:
            self._ending = ending if self._open else None
            return bool(self._open)

    def accept_exceptions(self) -> None:
        """An explicit finish says that the work has handled the exceptions so far."""
        self._has_raised = False

    def give_up(self, resource: str | None = None) -> None:
        """From now on no effect on the resource, or on any for None, may commit, and none is required."""
        with self._lock:
            self._given_up.add(resource)

    def is_given_up(self, one: Pass) -> bool:
        return one.effect is not None and not self._given_up.isdisjoint((None, one.resource))

    @property
    def has_left_nothing(self) -> bool:
        """Whether the work had transactions, and all of them were seen to roll back."""
        with self._lock:
            return self._has_rollback and not (self._has_commit or self.has_output or self._open)

    def objection(self) -> str | None:
        """Why the work cannot count as committed."""
        outcomes = self.unmanaged.outcomes()
        with self._lock:
            self._owed = {one for one in self._owed | outcomes.keys() if not outcomes.get(one)}
            causes = [f"its transaction is still open ({one.name})" for one in self._open]
            causes += [f"{one} did not commit" for one in self._owed if one.resource not in self._given_up]
            if self.has_refusal:
                causes.append("one of its writes was refused, because the lease was lost")
            if not self._given_up:
                causes += [f"its transaction rolled back ({name})" for name in self._discarded]
                if self._has_raised and not self._has_commit:
                    causes.append("none of its transactions committed")
        return min(causes, default=None)
