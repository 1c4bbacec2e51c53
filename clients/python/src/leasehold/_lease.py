"""What runs and items share: a grant, its deadline, and renewal in the background."""

import math
import os
from collections import defaultdict
from collections.abc import Callable
from contextlib import AbstractAsyncContextManager, AbstractContextManager, nullcontext
from dataclasses import dataclass, replace
from functools import partial
from typing import Any

from . import _async, _frameworks
from ._attempt import block as _block
from ._attempt.ledger import Ledger
from ._db import bridge as _bridge
from ._db import sql as _sql
from ._db.bridge import Bridge, bridge_of
from ._db.gate import Pass
from ._errors import LeaseLost, NotCommitted
from ._link.kafka import log
from ._link.link import Command, Link, clock, credentials
from ._link.trace import UNSAMPLED
from ._permit import Permit
from ._wire import Json, check_payload, fields, millis, reason_of, split

TRUSTED = 0.9  # of the TTL; the rest is the margin in which a holder stops


@dataclass(frozen=True)
class Terms:
    ttl: float
    timeout: float
    on_lost: Callable[[Any], object] | None

    def __post_init__(self) -> None:
        if not 1 <= self.ttl <= 86400 or not self.timeout > 0:
            raise ValueError(f"ttl must be 1 to 86400 seconds and timeout positive, not {self.ttl} and {self.timeout}")


class Lease:
    """A grant. Pass `fence` and `claim_id` to whatever you write to."""

    def __init__(self, grant: Json, asked: float, terms: Terms) -> None:
        self.kind: str = grant["kind"]
        self.name: str = grant["lease"]
        self.holder: str = grant["holder"]
        self.fence: int = grant["fence"]
        self.claim_id: str = grant["claim_id"]
        self.attempt: int = grant.get("attempt", 1)
        self.generation: int = grant.get("generation", 1)
        self.payload: Json = grant.get("payload", {})
        self.traceparent: str | None = None if grant.get("traceparent") == UNSAMPLED else grant.get("traceparent")
        self._credentials = credentials(grant)
        self._is_bundle = "count" in grant
        self._terms = terms
        self._deadline = asked + terms.ttl * TRUSTED
        self._renew_at = asked + terms.ttl / 3
        self._progressed = clock()
        self._is_over = self._is_ending = self._is_in_scope = self._has_checks = self._has_pin = False
        self._is_transactional = False
        self._loss: str | None = None
        self._pid: int | None = os.getpid()
        self._ledger = Ledger(self.kind, repr(self))

    def __getstate__(self) -> dict[str, Any]:
        """A copy keeps what the gate needs, and neither the token nor the client."""
        self._hand_out()
        local = ("_ledger", "_owner", "_basis", "_announcing")
        state = {name: value for name, value in vars(self).items() if name not in local}
        return state | {"_pid": None, "_credentials": {}, "_terms": replace(self._terms, on_lost=None), "_undo": []}

    def __setstate__(self, state: dict[str, Any]) -> None:
        vars(self).update(state)
        self._ledger = Ledger(self.kind, repr(self))

    def __repr__(self) -> str:
        return f"{self.kind}/{self.name} (fence {self.fence})"

    @property
    def held(self) -> bool:
        """Whether the next effect may begin. Once false, it stays false."""
        if clock() >= self._deadline:
            self._is_over = True
        return not self._is_over

    def check(self) -> None:
        """Reports progress, which restarts the timeout. Raises LeaseLost unless the lease is held."""
        if not self.held:
            raise LeaseLost(self._loss or f"{self} is no longer held")
        self._progressed = clock()

    @property
    def permit(self) -> Permit:
        """For another process that writes under this lease."""
        self._hand_out()
        return self._permit(self._has_pin)

    def transaction(self, connection: _sql.Connection) -> AbstractContextManager[None]:
        """A block that commits a driver's connection if the lease is still held, and otherwise rolls back and raises.

        Statements that the connection has not yet committed become part of the transaction.
        """
        if _frameworks.owns(connection):
            raise TypeError("use the framework's own atomic() or begin(); the lease is checked before their commit")
        return _block.transaction(self, _sql.driver_of(connection))

    def gate(self, connection: _sql.Connection, resource: str | None = None) -> None:
        """Fences the connection's transaction: raises LeaseLost if a successor has written to the resource."""
        self._require(connection, [f"{self.kind}/{self.name}" if resource is None else resource], None)

    def once(self, connection: _sql.Connection, effect: str) -> bool:
        """Like `gate`, and returns False if an attempt of this generation has already committed the effect."""
        return self._require(connection, [f"{self.kind}/{self.name}"], effect)[0]

    def atransaction(self, connection: _sql.Connection) -> AbstractAsyncContextManager[None]:
        """`transaction` for a connection of asyncpg or async psycopg."""
        return _async.entered(self.transaction(connection if _frameworks.owns(connection) else bridge_of(connection)))

    async def agate(self, connection: _sql.Connection, resource: str | None = None) -> None:
        await _bridge.call(connection, lambda one: self.gate(one, resource))

    async def aonce(self, connection: _sql.Connection, effect: str) -> bool:
        return await _bridge.call(connection, lambda one: self.once(one, effect))

    def _check_write(self) -> None:
        """After a refusal the work is incomplete, so it can no longer finish."""
        try:
            self.check()
        except LeaseLost:
            self._ledger.has_refusal = True
            raise

    def _permit(self, has_pin: bool) -> Permit:
        return Permit(self.kind, self.name, self.fence, self.claim_id, self.generation, has_pin)

    def _require(self, connection: _sql.Connection, resources: list[str], effect: str | None) -> list[bool]:
        if not self._is_here:  # no renewal reaches this copy, so only the database can tell
            return self.permit._require(connection, resources, effect)[0]
        self._check_write()
        permit, driver = self._permit(False), _sql.driver_of(connection)
        _sql.require_transaction(driver)
        transaction, is_mysql = _frameworks.join(self, connection), _sql.dialect(driver) == _sql.MYSQL
        is_unmanaged = not (transaction or _frameworks.owns(connection) or _block.is_in_test(driver))
        if is_unmanaged and (is_mysql or isinstance(driver, Bridge)):
            block = "with transaction" if is_mysql else "async with atransaction"
            raise ValueError(f"pass the gate inside `{block}(connection)`, or {self} cannot tell whether it commits")
        try:
            is_new, xid = permit._require(connection, resources, effect)
        except Exception as error:
            if isinstance(error, LeaseLost):
                self._is_over = self._ledger.has_refusal = True
            if transaction:
                transaction.is_aborted |= is_mysql
            raise
        admitted = [Pass(one, permit._key_of(effect)) for one, new in zip(resources, is_new, strict=True) if new]
        if transaction:
            transaction.passes.update(admitted)
            transaction.has_duplicate |= not all(is_new)
        elif is_unmanaged:
            self._ledger.has_output = True
            self._ledger.unmanaged.record(driver, xid, admitted)
            with self._committing(driver, True):  # the last that this client sees of the transaction
                pass
        return is_new

    def _check_snapshot(self, driver: _sql.Connection) -> None:
        """Comes before the first use of a transaction that is older than the lease."""

    def _verifies_first(self, driver: _sql.Connection) -> bool:
        """Whether `_before_write` must come before the transaction's first read."""
        return False

    def _before_write(self, driver: _sql.Connection) -> None:
        """Comes before a transaction's first write."""

    def _committing(self, driver: _sql.Connection, has_written: bool) -> AbstractContextManager[None]:
        """Encloses a commit, or raises to prevent it. `driver` is None for a statement that commits by itself."""
        return nullcontext()

    def _hand_out(self) -> None:
        """Writes of this lease may now commit unseen, as in another process."""

    def _note_renewal(self, is_renewed: bool) -> None:
        """Called under the link's lock."""

    @property
    def _is_here(self) -> bool:
        """False in a forked child, and for an unpickled copy."""
        return self._pid == os.getpid()

    def _given_up(self) -> Exception:
        return NotCommitted(f"{self} was given up after once(), so it rolls back")

    def _abandon_effects(self) -> None:
        self._ledger.give_up()
        self._ledger.unmanaged.roll_back()

    def _result(self, result: Json | None) -> Json:
        """A result that cannot be sent is replaced, because failing would repeat the work."""
        try:
            return fields(result=check_payload(result))
        except (TypeError, ValueError) as error:
            log.error("%s finishes without its result: %s", self, error)
            return {"result": {"result_error": reason_of(error)}}


class Renewals:
    """Renews a link's leases and reports each loss once. Used under the link's lock."""

    def __init__(self, link: Link, on_lost: Callable[[Any], None] | None = None) -> None:
        self.link = link
        self.leases: set[Lease] = set()
        self._on_lost = on_lost
        self._next = math.inf
        link.timers.append(self._tick)

    def add(self, lease: Lease) -> None:
        self.leases.add(lease)
        self._next = min(self._next, lease._renew_at)

    def remove(self, lease: Lease) -> None:
        lease._is_over = True
        self.leases.discard(lease)

    def lose(self, lease: Lease) -> None:
        is_news = lease in self.leases and not lease._is_ending
        self.remove(lease)
        if is_news:
            log.warning("lost %s", lease)
            self.link.notify(lease._terms.on_lost, lease)
            if self._on_lost:
                self._on_lost(lease)

    def _tick(self, now: float) -> None:
        if now < self._next:
            return
        due = defaultdict(list)
        for lease in list(self.leases):
            ttl = lease._terms.ttl
            if not lease.held:
                self.lose(lease)
            elif now >= lease._renew_at - ttl / 24:  # slightly early, to share a message
                lease._renew_at = now + ttl / 6
                if lease._is_ending or now - lease._progressed < lease._terms.timeout:
                    due[lease.kind, ttl].append((lease, lease.name, {"lease": lease.name, **lease._credentials}))
        self._next = min((min(lease._renew_at, lease._deadline) for lease in self.leases), default=math.inf)
        for (kind, ttl), entries in due.items():
            for leases, items in split(entries):
                data = {"holder": self.link.holder, "ttl_ms": millis(ttl), "items": items}
                self.link.ask(kind, "renew", self.link.holder, data, partial(self._answered, leases), lifetime=ttl)

    def _answered(self, leases: list[Lease], command: Command) -> None:
        assert command.result
        for lease, answer in zip(leases, command.result.get("items", ()), strict=False):
            if answer["outcome"] == "renewed" and lease.held:
                lease._deadline = max(lease._deadline, command.sent + lease._terms.ttl * TRUSTED)
                lease._renew_at = max(lease._renew_at, command.sent + lease._terms.ttl / 3)
                lease._note_renewal(True)
            elif answer["outcome"] != "busy":
                lease._note_renewal(False)
                self.lose(lease)
