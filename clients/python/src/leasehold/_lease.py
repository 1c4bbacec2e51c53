"""What runs and items share: the application's view of an attempt."""

from contextlib import AbstractAsyncContextManager, AbstractContextManager
from typing import Any

from . import _async, _frameworks
from ._attempt import block, managed
from ._attempt.attempt import Attempt, Terms
from ._attempt.checks import Hold, Moment
from ._attempt.ledger import Event, Fact
from ._db import bridge, sql
from ._db.bridge import Bridge, bridge_of
from ._db.gate import Pass
from ._errors import LeaseLost
from ._link.kafka import log
from ._link.trace import UNSAMPLED
from ._permit import Permit
from ._wire import Json, check_payload, fields, reason_of


class Lease:
    """The right to work on one run or item, until the lease ends or expires.

    A holder can be paused, lose the lease, and then still try to write. So pass `fence` and `claim_id` to whatever you
    write to. For example, once a successor has written with fence 8, a gate rejects a write with fence 7. In a
    database, use `gate` or `once`. In long work, call `check` between the steps.

    - `kind`, `name`: identify the run or item.
    - `holder`: the name of the holder that got this grant.
    - `fence`: the fencing token, a number that increases with every grant.
    - `claim_id`: identifies this grant, together with `fence`.
    - `generation`: counts the uses of the name, from 1. A name that runs again gets a new generation.
    - `attempt`: counts the tries at the generation's work, from 1.
    - `payload`: the data of the start or the request, or an empty dict.
    - `traceparent`: the grant's trace context, or None.
    """

    kind: str
    name: str
    holder: str
    fence: int
    claim_id: str
    attempt: int
    generation: int
    payload: Json
    traceparent: str | None

    def __init__(self, grant: Json, asked: float, terms: Terms) -> None:
        self.kind = grant["kind"]
        self.name = grant["lease"]
        self.holder = grant["holder"]
        self.fence = grant["fence"]
        self.claim_id = grant["claim_id"]
        self.attempt = grant.get("attempt", 1)
        self.generation = grant.get("generation", 1)
        self.payload = grant.get("payload", {})
        self.traceparent = None if grant.get("traceparent") == UNSAMPLED else grant.get("traceparent")
        self._is_bundle, self._has_pin = "count" in grant, False
        self._attempt = Attempt(grant, asked, terms)

    def __getstate__(self) -> dict[str, Any]:
        """A copy keeps what the gate needs, and neither the token nor the client."""
        self._attempt.hand_out()
        state = {name: value for name, value in vars(self).items() if name not in ("_attempt", "_owner")}
        return state | {"_deadline": self._attempt.deadline, "_is_over": not self.held, "_undo": []}

    def __setstate__(self, state: dict[str, Any]) -> None:
        vars(self).update(state)
        self._attempt = copy = Attempt(state | {"lease": self.name, "token": ""}, 0, Terms(1, 1, None))
        copy.pid, copy.deadline = None, 0 if state["_is_over"] else state["_deadline"]

    def __repr__(self) -> str:
        return repr(self._attempt)

    @property
    def held(self) -> bool:
        """Whether the next effect may begin. Once false, it stays false."""
        return self._attempt.held

    def check(self) -> None:
        """Reports progress, which restarts the timeout. Raises LeaseLost unless the lease is held."""
        self._attempt.check()

    @property
    def permit(self) -> Permit:
        """For another process that writes under this lease."""
        self._attempt.hand_out()
        return self._permit(self._has_pin)

    def transaction(self, connection: sql.Connection) -> AbstractContextManager[None]:
        """A block that commits a driver's connection if the lease is still held, and otherwise rolls back and raises.

        Statements that the connection has not yet committed become part of the transaction.
        """
        if _frameworks.owns(connection):
            raise TypeError("use the framework's own atomic() or begin(); the lease is checked before their commit")
        return block.transaction(self._attempt, sql.driver_of(connection))

    def gate(self, connection: sql.Connection, resource: str | None = None) -> None:
        """Fences the connection's transaction: raises LeaseLost if a successor has written to the resource."""
        self._require(connection, [f"{self.kind}/{self.name}" if resource is None else resource], None)

    def once(self, connection: sql.Connection, effect: str) -> bool:
        """Like `gate`, and returns False if an attempt of this generation has already committed the effect."""
        return self._require(connection, [f"{self.kind}/{self.name}"], effect)[0]

    def atransaction(self, connection: sql.Connection) -> AbstractAsyncContextManager[None]:
        """`transaction` for a connection of asyncpg or async psycopg."""
        return _async.entered(self.transaction(connection if _frameworks.owns(connection) else bridge_of(connection)))

    async def agate(self, connection: sql.Connection, resource: str | None = None) -> None:
        await bridge.call(connection, lambda one: self.gate(one, resource))

    async def aonce(self, connection: sql.Connection, effect: str) -> bool:
        return await bridge.call(connection, lambda one: self.once(one, effect))

    def _permit(self, has_pin: bool) -> Permit:
        return Permit(self.kind, self.name, self.fence, self.claim_id, self.generation, has_pin)

    def _require(self, connection: sql.Connection, resources: list[str], effect: str | None) -> list[bool]:
        attempt = self._attempt
        if not attempt.is_here:  # no renewal reaches this copy, so only the database can tell
            return self.permit._require(connection, resources, effect)[0]
        attempt.check_write()
        permit, driver = self._permit(False), sql.driver_of(connection)
        sql.require_transaction(driver)
        route, is_mysql = _frameworks.route_of(connection), sql.dialect(driver) == sql.MYSQL
        is_unmanaged = not (route or _frameworks.owns(connection) or block.is_in_test(driver))
        if is_unmanaged and (is_mysql or isinstance(driver, Bridge)):
            form = "with transaction" if is_mysql else "async with atransaction"
            raise ValueError(f"pass the gate inside `{form}(connection)`, or {self} cannot tell whether it commits")
        transaction = managed.join(route, attempt) if route else None
        if route and _frameworks.owns(connection):
            managed.before_query(route, attempt)
        try:
            is_new, xid = permit._require(connection, resources, effect)
        except Exception as error:
            if isinstance(error, LeaseLost):
                attempt.expire()
                attempt.ledger.facts.add(Fact.REFUSED)
            if transaction:
                transaction.events.add(Event.ABORTED if is_mysql else Event.FAILED)
            raise
        admitted = [Pass(one, permit._key_of(effect)) for one, new in zip(resources, is_new, strict=True) if new]
        if transaction:
            transaction.passes.update(admitted)
            if not all(is_new):
                transaction.events.add(Event.DUPLICATE)
        elif is_unmanaged:
            attempt.ledger.facts.add(Fact.OUTPUT)
            attempt.ledger.unmanaged.record(driver, xid, admitted)
            with attempt.writing(block.route_of(driver), Hold.HERE, Moment.TRANSACTION):
                pass  # the last that this client sees of the transaction
        return is_new

    def _result(self, result: Json | None) -> Json:
        """A result that cannot be sent is replaced, because failing would repeat the work."""
        try:
            return fields(result=check_payload(result))
        except (TypeError, ValueError) as error:
            log.error("%s finishes without its result: %s", self, error)
            return {"result": {"result_error": reason_of(error)}}
