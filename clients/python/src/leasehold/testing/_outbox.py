"""Outboxes in a test, and their forwarder. A change counts for others once its transaction has committed."""

import json
from collections.abc import Callable
from dataclasses import dataclass

from .._db import gate, sql
from .._item import Item
from .._link.link import clock
from .._wire import Json, fields
from ._coordinator import Coordinator

Key = tuple[str, str]


@dataclass
class Row:
    payload: Json | None
    due: float


class Outboxes:
    """`carry` returns an item whose ledger tells whether the connection's transaction has committed."""

    def __init__(self, coordinator: Coordinator, carry: Callable[[sql.Connection], Item]) -> None:
        self._coordinator, self._carry = coordinator, carry
        self._changes: dict[Item, tuple[Key, Row | None]] = {}
        self._waiting: dict[Key, Row] = {}
        self._sent: set[Key] = set()

    def store(self, connection: sql.Connection, kind: str, key: str, text: str | None, delay: float) -> None:
        self._change(connection, (kind, key), Row(json.loads(text) if text else None, clock() + delay))

    def remove(self, connection: sql.Connection, kind: str, key: str) -> str:
        with self._coordinator.lock:
            self.tick()
            if (kind, key) in self._sent:
                return "too_late"
            row, changes = self._waiting.get((kind, key)), list(self._changes.items())
        for carrier, (changed, new) in changes:
            label = f"{carrier.kind}/{carrier.name}"
            if changed == (kind, key) and gate.recorded(
                sql.driver_of(connection), "enqueue", carrier.claim_id, [label]
            ):
                row = new
        self._change(connection, (kind, key), None)
        return "withdrawn" if row else "none"

    def tick(self, due_kind: str | None = None) -> None:
        """The rows of `due_kind` are sent whatever their delay. The caller holds the coordinator's lock."""
        for carrier, (key, row) in list(self._changes.items()):
            if not carrier._attempt.ledger.objection():
                del self._changes[carrier]
                self._waiting.pop(key, None)
                self._waiting |= {key: row} if row else {}
        self._sent = set(filter(self._is_open, self._sent))
        for key, row in list(self._waiting.items()):
            if (clock() >= row.due or key[0] == due_kind) and not self._is_open(key):
                self._sent.add(key)
                data = fields(payload=self._waiting.pop(key).payload, again=True, verbatim=True)
                self._coordinator.apply(key[0], "request", key[1], data)

    def _is_open(self, key: Key) -> bool:
        record = self._coordinator.records.get(key)
        return record is not None and record.state in ("ready", "held", "dead")

    def _change(self, connection: sql.Connection, key: Key, row: Row | None) -> None:
        carrier = self._carry(connection)
        with self._coordinator.lock:
            self._changes[carrier] = key, row
