"""The call of the SQL gate, which needs only a few values of a grant."""

import contextlib
from dataclasses import dataclass

from ._basis import pin
from ._db import bridge, gate, sql
from ._errors import LeaseLost


@dataclass(frozen=True)
class Permit:
    """What another process needs to write through the gate for a lease. It holds no secret and needs no client.

    Pickle it, or send `dataclasses.asdict(permit)` and rebuild it with `Permit(**fields)`. Only the gate checks it,
    and the holder does not see its transactions: wait for their commits before the lease finishes.
    """

    kind: str
    name: str
    fence: int
    claim_id: str
    generation: int
    has_pin: bool = False
    """Whether its calls also verify the run's guarded rows. They must then go to the run's database."""

    def gate(self, connection: sql.Connection, resource: str | None = None) -> None:
        """See `Lease.gate`."""
        self._require(connection, [f"{self.kind}/{self.name}" if resource is None else resource], None)

    def once(self, connection: sql.Connection, effect: str) -> bool:
        """See `Lease.once`."""
        return self._require(connection, [f"{self.kind}/{self.name}"], effect)[0][0]

    async def agate(self, connection: sql.Connection, resource: str | None = None) -> None:
        await bridge.call(connection, lambda one: self.gate(one, resource))

    async def aonce(self, connection: sql.Connection, effect: str) -> bool:
        return await bridge.call(connection, lambda one: self.once(one, effect))

    def _key_of(self, effect: str | None) -> str | None:
        return effect if effect is None or self.generation == 1 else f"{effect}#{self.generation}"

    def _require(self, connection: sql.Connection, resources: list[str], effect: str | None) -> tuple[list[bool], str]:
        """Whether each resource was admitted, and on PostgreSQL the id of the transaction."""
        driver, label = sql.driver_of(connection), f"{self.kind}/{self.name} (fence {self.fence})"
        sql.require_transaction(driver)
        if self.has_pin and (cause := pin.verify(driver, self.fence, self.claim_id, True)):
            raise LeaseLost(f"{label} no longer holds its rows: {cause}")
        try:
            with getattr(connection, "wrap_database_errors", contextlib.nullcontext()):  # Django's own classes
                return gate.require(driver, resources, self.fence, self.claim_id, self._key_of(effect))
        except Exception as error:
            if sql.sqlstate(error) != "LE101":
                raise
            raise LeaseLost(f"{label} is stale at the gate") from error
