"""A pin: the copy of a run's grant in the application's database, where the guard and the results meet it."""

import json
import math
import threading
import time
from collections import defaultdict
from collections.abc import Iterable, Iterator
from contextlib import AbstractContextManager
from typing import TYPE_CHECKING, Any

from .._db import database as _database
from .._db import sql as _sql
from .._db.database import Database
from .._errors import BasisChanged, LeaseError, LeaseLost, refusal
from .._link.kafka import log
from .._link.link import clock
from .._wire import fields

if TYPE_CHECKING:
    from .._run import Run

PART_IDS = 5000  # of at most 1,200 bytes each, so that a call fits MariaDB's default packet of 16 MB
RETRY_S = 0.1
BUSY_S = 5  # the least time for which a call waits out an open transaction
_INVISIBLE = (1044, 1049, 1142, 1146)  # MySQL answers alike for a missing table and a missing privilege

OLD_SNAPSHOT = "its transaction began before the run and cannot see the pin, or the database has failed over"


def verify(driver: Any, fence: int, claim_id: str, compare: bool) -> str | None:
    """Locks the verdict until the transaction ends. Returns the cause if results must not commit."""
    call = "CALL" if _sql.dialect(driver) == _sql.MYSQL else "SELECT"
    try:
        _sql.rows(driver, f"{call} lease_guard.verify(%s, %s, %s)", (fence, claim_id, compare))
    except Exception as error:
        if _sql.sqlstate(error) != "LE101":
            raise
        return _sql.message_of(error).splitlines()[0]
    return None


def guarded_types(database: Database) -> dict[str, bool]:
    """Whether each needs a pin. None does in the coordinator's own database."""

    def read(driver: Any) -> list[tuple[Any, ...]]:
        if not _sql.dialect(driver):
            return []
        try:
            return _sql.rows(driver, "SELECT type, needs_pin FROM lease_guard.types")
        except Exception as error:
            if _sql.number_of(error) in _INVISIBLE:
                log.warning("no guard is visible in the run's database: %s", _sql.message_of(error))
            elif _sql.sqlstate(error) != "42P01":
                raise
            return []

    return {_sql.text_of(name): bool(needs_pin) for name, needs_pin in database.call(read)}


class Pin:
    """Thread-safe once it is taken. With no types to pin, it only verifies."""

    def __init__(self, database: Database, types: Iterable[str]) -> None:
        self.types = sorted(types)
        self._database, self._description = database, database.description
        self._other_servers: list[object] = []
        self._wake = threading.Event()
        self._is_kept = self._is_open = self._is_unwanted = self._is_closing = self._is_closed = False
        self._run: Run

    def take(self, run: "Run", resources: Iterable[str], until: float) -> bytes:
        """Pins the resources, waiting for other runs up to `until`, and returns the digest of their values."""
        self._run = run
        if not self.types:
            return b""
        if self._description.is_replica:
            raise ValueError("the run's database is a read-only replica; name the primary")
        deadline = run._deadline
        self._is_kept = True
        threading.Thread(target=self._keep, args=[deadline], name="leasehold-pin", daemon=True).start()
        self._insist("intact", until, "open_pin", f"{run.kind}/{run.name}", run.holder, self._left_ms(deadline))
        self._is_open = True
        parts = 0
        for part in self._parts(resources):
            self._insist("pinned", until, "pin_rows", *part)
            parts += 1
        return self._insist("intact", until, "seal_pin", parts).encode()

    def is_in(self, found: _sql.Description) -> bool:
        return bool(found.identity == self._description.identity)

    def follow_failover(self, found: _sql.Description) -> None:
        """A server that is new to the run may have replaced the pin's, which would go on calling the pin intact."""
        if found.identity not in self._other_servers:
            self._other_servers.append(found.identity)
            self._database.reconnect()

    def verify(self, driver: Any, compare: bool) -> None:
        if cause := verify(driver, self._run.fence, self._run.claim_id, compare):
            raise self._error_of(cause)

    def verified(self, compare: bool) -> AbstractContextManager[None]:
        """For a commit that `verify` cannot share: in another database, or of a single statement."""
        return self._database.holding(lambda driver: self.verify(driver, compare))

    def is_visible(self, driver: Any) -> bool:
        query = "SELECT 1 FROM lease_guard.pinned WHERE fence = %s LIMIT 1"
        return not self.types or bool(_sql.rows(driver, query, [self._run.fence]))

    def wake(self) -> None:
        """The run's deadline has moved."""
        self._wake.set()

    def drop(self) -> None:
        """Has it closed in the background."""
        self._is_unwanted = True
        self._wake.set()

    def close(self, patience: float) -> str | None:
        """Returns "unchanged", "changed", or None if that is unknown, as when the work went on after a close."""
        if not self._is_kept:
            return None
        was_dropped, until = self._is_closing, clock() + patience
        self._is_closing = True
        self._database.reconnect()  # the verdict must come from the server that has the results now
        try:
            while (outcome := self._call("close_pin")[0]) == "busy" and clock() < until:
                time.sleep(RETRY_S)
        except Exception as error:
            log.warning("could not close the pin of %s: %s", self._run, error)
            outcome = "busy"
        self._is_closed = outcome != "busy"
        self.drop()
        return outcome if outcome == "changed" or (outcome == "unchanged" and not was_dropped) else None

    def _parts(self, resources: Iterable[str]) -> Iterator[tuple[str, str | None]]:
        ids = defaultdict(list)
        for resource in resources:
            name, _, rest = resource.partition("/")
            ids[name].append(rest)
        for name in self.types:
            if "*" in ids[name]:
                yield name, None
            else:
                for at in range(0, len(ids[name]), PART_IDS):
                    yield name, json.dumps(ids[name][at : at + PART_IDS], ensure_ascii=False)

    def _insist(self, expected: str, until: float, routine: str, *arguments: object) -> str:
        busy_until = max(until, clock() + BUSY_S)
        while True:
            self._run.check()
            outcome, detail = self._call(routine, *arguments)
            if outcome == expected:
                return detail or ""
            if outcome not in ("busy", "held") or clock() >= (busy_until if outcome == "busy" else until):
                raise self._refusal(outcome, detail)
            time.sleep(RETRY_S)

    def _refusal(self, outcome: str, detail: str | None) -> LeaseError:
        if outcome not in ("busy", "held", "unknown", "not_guarded"):
            return self._error_of(outcome)
        result = fields(kind=self._run.kind, lease=self._run.name, outcome=outcome, detail=detail)
        return refusal(result | ({"outcome": "unknown", "reason": outcome} if outcome == "not_guarded" else {}))

    def _error_of(self, cause: str) -> LeaseError:
        if cause.startswith("changed"):
            return BasisChanged.of(self._run, "its guarded rows have changed")
        hint = f"; {OLD_SNAPSHOT}" if cause.startswith("lost") else ""
        return LeaseLost(f"{self._run} no longer holds its rows: {cause}{hint}")

    def _call(self, routine: str, *arguments: object) -> tuple[str, str | None]:
        values = self._run.fence, self._run.claim_id, *arguments
        call = f"lease_guard.{routine}({', '.join(['%s'] * len(values))})"

        def send(driver: Any) -> tuple[Any, ...]:
            if _sql.dialect(driver) == _sql.MYSQL:
                return _sql.select(driver, f"CALL {call}", *values)
            if self._description.sees_commits:  # one statement, so a paused holder keeps no lock
                return _sql.select(driver, f"SELECT * FROM {call}", *values)
            _database.begin(driver)
            row = _sql.select(driver, f"SELECT * FROM {call}", *values)
            _sql.rows(driver, "COMMIT")
            return row

        outcome, detail = map(_sql.text_of, self._database.call(send))
        return outcome, detail

    @staticmethod
    def _left_ms(deadline: float) -> int:
        return max(1, math.ceil((deadline - clock()) * 1000))

    def _keep(self, extended: float) -> None:
        """Follows the run's deadline on a thread of its own, because the database may block."""
        run, failure, is_due = self._run, None, False
        while not self._is_closed and (left := run._deadline - clock()) > 0:
            self._wake.wait(min(RETRY_S, left) if is_due else left)
            self._wake.clear()
            deadline = run._deadline
            try:
                if self._is_unwanted:
                    self._is_closing = True
                    self._is_closed = self._is_closed or self._call("close_pin")[0] != "busy"
                elif deadline > extended and self._is_open and self._extend(deadline):
                    extended = deadline
            except Exception as error:
                if str(error) != failure:
                    log.warning("the pin of %s will be tried again: %s", run, failure := str(error))
            is_due = self._is_unwanted or run._deadline > extended
        self._database.close()

    def _extend(self, deadline: float) -> bool:
        outcome, _ = self._call("extend_pin", self._left_ms(deadline))
        if outcome not in ("intact", "busy") and not self._is_closing:
            self._run._lose_rows(LeaseLost(f"{self._run} no longer holds its rows: {outcome}"))
        return outcome != "busy"
