"""Outboxes in a test, and their forwarder. A change counts for others once its transaction has committed."""

import json
from collections.abc import Callable, Iterator
from dataclasses import dataclass

from .._db import gate, sql
from .._item import Item
from .._link.link import clock
from .._money.states import State
from .._wire import Json, fields
from ._coordinator import Coordinator

Key = tuple[str, str]
_DISMISSED = (State.HELD.value, State.WITHHELD.value, State.DROPPED.value, State.WAITING.value)


@dataclass
class Row:
    payload: Json | None
    due: float


@dataclass
class Change:
    """It stores the row under each key, removes their rows if it has none, or else begins their work."""

    keys: set[Key]
    row: Row | None = None
    begins: bool = False


class Outboxes:
    """`carry` returns an item whose ledger tells whether the connection's transaction has committed."""

    def __init__(self, coordinator: Coordinator, carry: Callable[[sql.Connection], Item]) -> None:
        self._coordinator, self._carry = coordinator, carry
        self._changes: dict[Item, Change] = {}
        self._waiting: dict[Key, Row] = {}
        self._sent: set[Key] = set()
        self._begun: set[Key] = set()
        self._successors: dict[Key, set[str]] = {}
        self.fates: dict[Key, tuple[str, str | None]] = {}

    def store(self, connection: sql.Connection, kind: str, keys: list[str], text: str | None, delay: float) -> None:
        row = Row(json.loads(text) if text else None, clock() + delay)
        self._change(connection, Change({(kind, key) for key in keys}, row))

    def store_each(self, connection: sql.Connection, kind: str, payloads: dict[str, str]) -> None:
        for key, text in payloads.items():
            self.store(connection, kind, [key], text, 0)

    def remove(self, connection: sql.Connection, kind: str, key: str) -> str:
        if (state := self._states(connection, kind, [key])[0]) in ("sent", "too_late"):
            return "too_late"
        self._change(connection, Change({(kind, key)}))
        return state

    def reference(self, connection: sql.Connection, kind: str, keys: list[str]) -> list[str]:
        states = self._states(connection, kind, keys)
        if waiting := {(kind, key) for key, state in zip(keys, states, strict=True) if state == "withdrawn"}:
            self._change(connection, Change(waiting))
        with self._coordinator.lock:
            for key in filter(self._is_quarantined, ((kind, key) for key in keys)):
                if key in self._waiting and key not in self._begun:
                    self._waiting[key] = Row(None, clock())
        return states

    def can_confirm(self, connection: sql.Connection, kind: str, keys: list[str]) -> bool:
        return False

    def confirm(self, connection: sql.Connection, kind: str, keys: list[str], seconds: float) -> list[str]:
        raise AssertionError("the kit holds no locks, so it has no need to put them off")

    def has_fate(self, _connection: sql.Connection, kind: str, key: str, /) -> bool:
        return (kind, key) in self.fates

    def remember(self, connection: sql.Connection, kind: str, keys: list[str], fate: str, reason: str | None) -> None:
        with self._coordinator.lock:
            self.fates |= {(kind, key): (fate, reason) for key in keys}
            waiting = {(kind, key) for key in keys} - self._sent
        if fate == "restored" and waiting:
            self._change(connection, Change(waiting))

    def was_moved(self, connection: sql.Connection, kind: str, key: str) -> bool:
        return self.fates.get((kind, key)) == ("quarantined", None)

    def restored(self, connection: sql.Connection, kind: str, reason: str) -> list[str]:
        with self._coordinator.lock:
            restored = [key for key, fate in self.fates.items() if fate == ("restored", reason)]
        return [name for its_kind, name in restored if its_kind == kind]

    def add_successors(self, connection: sql.Connection, kind: str, pairs: set[tuple[str, str]]) -> None:
        """A rollback leaves these records. That does no harm, because a successor counts only while a row has it."""
        with self._coordinator.lock:
            for key, successor in pairs:
                self._successors.setdefault((kind, key), set()).add(successor)

    def is_installed(self, connection: sql.Connection) -> bool:
        return True

    def successors(self, connection: sql.Connection, kind: str, keys: list[str]) -> dict[str, list[str]]:
        with self._coordinator.lock:
            return {key: sorted(self._successors[kind, key]) for key in keys if (kind, key) in self._successors}

    def keys(self, connection: sql.Connection, kind: str) -> Iterator[str]:
        with self._coordinator.lock:
            self.tick()
            return iter([key for its_kind, key in self._sent.union(self._waiting) if its_kind == kind])

    def has_row(self, connection: sql.Connection, kind: str, key: str) -> bool:
        return self._states(connection, kind, [key]) != ["none"]

    def lock_sent(self, connection: sql.Connection, kind: str, keys: list[str]) -> list[str]:
        with self._coordinator.lock:
            return [key for key in keys if (kind, key) in self._sent]

    def begin_work(self, connection: sql.Connection, kind: str, keys: list[str]) -> list[str]:
        self._change(connection, Change({(kind, key) for key in keys}, begins=True))
        return keys

    def lock_one(self, connection: sql.Connection, kind: str, key: str) -> bool:
        return bool(self.lock_sent(connection, kind, [key]))

    def begin_one(self, connection: sql.Connection, kind: str, key: str) -> None:
        self.begin_work(connection, kind, [key])

    def tick(self, due_kind: str | None = None) -> None:
        """The rows of `due_kind` are sent whatever their delay. The caller holds the coordinator's lock."""
        for carrier, change in list(self._changes.items()):
            if not carrier._attempt.ledger.objection():
                del self._changes[carrier]
                for key in sorted(change.keys):
                    self._commit(key, change)
        self._sent = set(filter(self._is_open, self._sent))
        self._begun &= self._sent
        for key, row in list(self._waiting.items()):
            if (clock() >= row.due or key[0] == due_kind) and not self._is_open(key):
                self._sent.add(key)
                data = fields(payload=self._waiting.pop(key).payload, again=True, verbatim=True)
                self._coordinator.apply(key[0], "request", key[1], data)

    def _commit(self, key: Key, change: Change) -> None:
        if change.begins:
            self._begun.add(key)
        else:
            self._waiting.pop(key, None)
            self._waiting |= {key: change.row} if change.row else {}

    def _states(self, connection: sql.Connection, kind: str, names: list[str]) -> list[str]:
        """What `reference` would answer in the connection's transaction."""
        keys = [(kind, name) for name in names]
        with self._coordinator.lock:
            self.tick()
            rows, changes = {key: self._waiting.get(key) for key in keys}, list(self._changes.items())
            sent = {key: "too_late" if key in self._begun else "sent" for key in keys if key in self._sent}
            sent = {key: "sent" for key in keys if rows[key] and self._is_quarantined(key)} | sent
        for carrier, change in changes:
            changed, label = change.keys.intersection(keys), f"{carrier.kind}/{carrier.name}"
            if changed and gate.recorded(sql.driver_of(connection), "enqueue", carrier.claim_id, [label]):
                rows |= dict.fromkeys(changed, change.row)
        return [sent.get(key) or ("withdrawn" if rows[key] else "none") for key in keys]

    def _is_quarantined(self, key: Key) -> bool:
        return self.fates.get(key, ("",))[0] == "quarantined"

    def _is_open(self, key: Key) -> bool:
        record = self._coordinator.records.get(key)
        if record is None:
            return False
        return record.state in ("ready", "held") or (record.state == "dead" and record._code not in _DISMISSED)

    def _change(self, connection: sql.Connection, change: Change) -> None:
        carrier = self._carry(connection)
        with self._coordinator.lock:
            self._changes[carrier] = change
