"""A pin: the copy of a run's grant in the application's database, where the guard and the results meet it."""

import enum
import json
import math
import threading
import time
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from contextlib import AbstractContextManager
from typing import Any

from .. import _messages as messages
from .._attempt.attempt import Attempt
from .._db import sql
from .._db.database import Database, begin
from .._errors import BasisChanged, LeaseError, LeaseLost, refusal
from .._link.kafka import log
from .._link.link import clock
from .._wire import fields

PART_IDS = 5000  # of at most 1,200 bytes each, so that a call fits MariaDB's default packet of 16 MB
RETRY_S = 0.1
BUSY_S = 5  # the least time for which a call waits out an open transaction
_INVISIBLE = (1044, 1049, 1142, 1146)  # MySQL answers alike for a missing table and a missing privilege

OLD_SNAPSHOT = "its transaction began before the run and cannot see the pin, or the database has failed over"


def verify(driver: Any, fence: int, claim_id: str, compare: bool) -> str | None:
    """Locks the verdict until the transaction ends. Returns the cause if results must not commit."""
    call = "CALL" if sql.dialect(driver) == sql.MYSQL else "SELECT"
    try:
        sql.rows(driver, f"{call} lease_guard.verify(%s, %s, %s)", (fence, claim_id, compare))
    except Exception as error:
        if sql.sqlstate(error) != "LE101":
            raise
        return sql.message_of(error).splitlines()[0]
    return None


def listed(database: Database, query: str, warns: bool = False, *, as_work: bool = False) -> list[tuple[Any, ...]]:
    """The rows of one of the guard's views, which the database need not have.

    With `as_work` they are read in the work's schema or database, whose guards may not be those of the login's default.
    """

    def read(driver: Any) -> list[tuple[Any, ...]]:
        try:
            return sql.rows(driver, query) if sql.dialect(driver) else []
        except Exception as error:
            if sql.number_of(error) not in _INVISIBLE and sql.sqlstate(error) != "42P01":
                raise
            if warns and sql.number_of(error):
                log.warning("no guard is visible in the run's database: %s", sql.message_of(error))
            return []

    return database.read(database.scope_of_work(), read) if as_work else database.call(read)


class State(enum.IntEnum):
    """A pin only moves forward."""

    UNUSED = enum.auto()
    OPENING = enum.auto()
    OPEN = enum.auto()
    CLOSING = enum.auto()
    CLOSED = enum.auto()


class Pin:
    """Thread-safe once it is taken. One that is not stored only verifies, in the coordinator's own database."""

    def __init__(self, database: Database, guards: Mapping[str, str], is_stored: bool) -> None:
        """`guards` has the name of each type's guard."""
        self.types, self._guards = sorted(guards), guards
        self._database, self._description, self._is_stored = database, database.description, is_stored
        self._other_servers: list[object] = []
        self._wake, self._lock = threading.Event(), threading.Lock()
        self._state, self._is_unwanted = State.UNUSED, False
        self._attempt: Attempt

    @classmethod
    def of(cls, database: Database, rows: Mapping[str, tuple[Any, ...]]) -> Pin:
        """From each type's row of lease_guard.types: the type, needs_pin and, if it needs one, the guard's name."""
        if any(row[1] and len(row) < 3 for row in rows.values()):
            raise LeaseError(messages.RECORD_OUTDATED.reason("lease_guard"))
        guards = {name: sql.text_of(row[2]) for name, row in rows.items() if row[1]}
        return cls(database, guards, bool(guards))

    def take(self, attempt: Attempt, resources: Iterable[str], until: float) -> str | None:
        """Pins the resources, waiting for other runs up to `until`, and returns the digest of their values."""
        self._attempt, deadline = attempt, attempt.deadline
        if not self._is_stored:
            return None
        if self._description.is_replica:
            raise ValueError("the run's database is a read-only replica; name the primary")
        self._enter(State.OPENING)
        threading.Thread(target=self._keep, args=[deadline], name="leasehold-pin", daemon=True).start()
        self._insist("intact", until, "open_pin", f"{attempt.kind}/{attempt.name}", attempt.holder, _left_ms(deadline))
        self._enter(State.OPEN)
        parts = list(self._parts(resources))
        for number, part in enumerate(parts, 1):
            attempt.activity.text = f"pinning rows of {part[0]}, part {number} of {len(parts)}"
            self._insist("pinned", until, "pin_rows", *part)
        attempt.activity.text = "taking the digest of its pinned rows"
        digest = self._insist("intact", until, "seal_pin", len(parts))
        return digest if self.types else None

    def digest_of_rows(self) -> str:
        """For one that is not stored, and so has no digest of its own."""
        query, grant = "SELECT lease_guard.digest_rows(%s, %s)", (self._attempt.fence, self._attempt.claim_id)
        return str(self._database.call(lambda driver: sql.select(driver, query, *grant)[0]))

    def is_in(self, driver: Any, found: sql.Description) -> bool:
        """On MySQL, the user of another database may lack the privilege to verify."""
        is_elsewhere = sql.dialect(driver) == sql.MYSQL and found.scope != self._description.scope
        return found.server == self._description.server and not is_elsewhere

    def is_on_server_of(self, driver: Any) -> bool:
        return not self._is_stored or sql.describe(driver).server == self._description.server

    @property
    def is_open(self) -> bool:
        return self._state is State.OPEN

    @property
    def is_closed(self) -> bool:
        return self._state is State.CLOSED

    def follow_failover(self, found: sql.Description) -> None:
        """A server that is new to the run may have replaced the pin's, which would go on calling the pin intact."""
        if found.server not in (self._description.server, *self._other_servers):
            self._other_servers.append(found.server)
            self._database.reconnect()

    def verify(self, driver: Any, compare: bool) -> None:
        if cause := verify(driver, self._attempt.fence, self._attempt.claim_id, compare):
            raise self.error_of(cause)

    def verified(self, compare: bool) -> AbstractContextManager[None]:
        """For a commit that `verify` cannot share: in another database, or inside a statement."""
        return self._database.holding(lambda driver: self.verify(driver, compare))

    def is_visible(self, driver: Any) -> bool:
        query = "SELECT 1 FROM lease_guard.pinned WHERE fence = %s LIMIT 1"
        return not self.types or bool(sql.rows(driver, query, [self._attempt.fence]))

    def wake(self) -> None:
        """The run's deadline has moved."""
        self._wake.set()

    def drop(self) -> None:
        """Has it closed in the background."""
        self._is_unwanted = True
        self._wake.set()

    def close(self, busy_s: float = 0, unavailable_s: float = 0) -> str | None:
        """Returns the outcome of close_pin. None if that is unknown, as when the work went on after a close."""
        if self._state is State.UNUSED:
            return None
        was_closing, until = self._enter(State.CLOSING) >= State.CLOSING, clock() + busy_s
        self._database.reconnect()  # the verdict must come from the server that has the results now
        try:
            while (outcome := self._call("close_pin", patience=unavailable_s)[0]) == "busy" and clock() < until:
                time.sleep(RETRY_S)
        except Exception as error:
            log.warning("could not close the pin of %s: %s", self._attempt, error)
            outcome = "busy"
        self._enter(State.CLOSING if outcome == "busy" else State.CLOSED)
        self.drop()
        return None if outcome == "busy" or (outcome == "unchanged" and was_closing) else outcome

    def error_of(self, cause: str) -> LeaseError:
        if cause.startswith("changed"):
            return BasisChanged.of(self._attempt, "its guarded rows have changed")
        hint = f"; {OLD_SNAPSHOT}" if cause.startswith("lost") else ""
        return LeaseLost(f"{self._attempt} no longer holds its rows: {cause}{hint}")

    def _enter(self, state: State) -> State:
        """Returns the former state."""
        with self._lock:
            former, self._state = self._state, max(self._state, state)
        return former

    def _parts(self, resources: Iterable[str]) -> Iterator[tuple[str, str | None]]:
        ids = defaultdict(list)
        for resource in resources:
            name, _, rest = resource.partition("/")
            ids[name].append(rest)
        for name in self.types:
            if "*" in ids[name]:
                yield self._guards[name], None
            else:
                for at in range(0, len(ids[name]), PART_IDS):
                    yield self._guards[name], json.dumps(ids[name][at : at + PART_IDS], ensure_ascii=False)

    def _insist(self, expected: str, until: float, routine: str, *arguments: object) -> str:
        busy_until, say_at = max(until, clock() + BUSY_S), clock() + 1
        while True:
            self._attempt.check()
            outcome, detail = self._call(routine, *arguments)
            if outcome == expected:
                return detail or ""
            if outcome not in ("busy", "held") or clock() >= (busy_until if outcome == "busy" else until):
                raise self._refusal(outcome, detail)
            if clock() >= say_at:
                say_at = math.inf
                log.warning("%s waits for its rows, which are %s: %s", self._attempt, outcome, detail)
            time.sleep(RETRY_S)

    def _refusal(self, outcome: str, detail: str | None) -> LeaseError:
        if outcome not in ("busy", "held", "unknown", "not_guarded"):
            return self.error_of(outcome)
        result = fields(kind=self._attempt.kind, lease=self._attempt.name, outcome=outcome, detail=detail)
        return refusal(result | ({"outcome": "unknown", "reason": outcome} if outcome == "not_guarded" else {}))

    def _call(self, routine: str, *arguments: object, patience: float = 0) -> tuple[str, str | None]:
        values = self._attempt.fence, self._attempt.claim_id, *arguments
        call = f"lease_guard.{routine}({', '.join(['%s'] * len(values))})"

        def send(driver: Any) -> tuple[Any, ...]:
            if sql.dialect(driver) == sql.MYSQL:
                if routine == "open_pin":  # a procedure cannot see it
                    sql.rows(driver, "SET @lease_guard_database = DATABASE()")
                return sql.select(driver, f"CALL {call}", *values)
            if self._description.sees_commits:  # one statement, so a paused holder keeps no lock
                return sql.select(driver, f"SELECT * FROM {call}", *values)
            begin(driver)
            row = sql.select(driver, f"SELECT * FROM {call}", *values)
            sql.rows(driver, "COMMIT")
            return row

        outcome, detail = map(sql.text_of, self._database.call(send, patience))
        return outcome, detail

    def _keep(self, extended: float) -> None:
        """Follows the run's deadline on a thread of its own, because the database may block."""
        attempt, failure, is_due = self._attempt, None, False
        while self._state is not State.CLOSED and (left := attempt.deadline - clock()) > 0:
            self._wake.wait(min(RETRY_S, left) if is_due else left)
            self._wake.clear()
            deadline = attempt.deadline
            try:
                if self._is_unwanted and self._enter(State.CLOSING) is not State.CLOSED:
                    self._enter(State.CLOSING if self._call("close_pin")[0] == "busy" else State.CLOSED)
                elif deadline > extended and self._state in (State.OPEN, State.CLOSING) and self._extend(deadline):
                    extended = deadline
            except Exception as error:
                if str(error) != failure:
                    log.warning("the pin of %s will be tried again: %s", attempt, failure := str(error))
            is_due = self._is_unwanted or attempt.deadline > extended
        self._database.close()

    def _extend(self, deadline: float) -> bool:
        outcome, _ = self._call("extend_pin", _left_ms(deadline))
        if outcome not in ("intact", "busy") and self._state is State.OPEN:
            self._attempt.lose_rows(LeaseLost(f"{self._attempt} no longer holds its rows: {outcome}"))
        return outcome != "busy"


def _left_ms(deadline: float) -> int:
    return max(1, math.ceil((deadline - clock()) * 1000))
