"""The items of one grant, as a batch handler sees them."""

import math
from collections import defaultdict
from collections.abc import Callable
from contextlib import AbstractAsyncContextManager, AbstractContextManager
from dataclasses import dataclass, field
from typing import NoReturn

from . import _messages as messages
from ._attempt import managed
from ._attempt.attempt import Attempt, Phase
from ._db import bridge
from ._db.sql import Connection
from ._errors import Rollback
from ._item import Item, is_undone
from ._link.kafka import log
from ._link.link import clock
from ._wire import PAYLOAD_BYTES, REASON_CHARACTERS, Json, encode, reason_of


@dataclass
class Entry:
    name: str
    payload: Json
    _failure: tuple[str, bool] | None = field(default=None, repr=False)
    _is_recorded: bool = field(default=False, repr=False)
    _lease: Item | None = field(default=None, repr=False, compare=False)

    def fail(self, reason: str | BaseException, *, retry: bool = True) -> None:
        """Fails this item alone.

        If `Batch.once` has returned it, this also raises to roll back the transaction, and the others are retried.
        """
        self._give_up(reason, retry)
        if self._is_recorded:
            raise Rollback(f"{self.name} was given up after once()")

    def _give_up(self, reason: str | BaseException, retry: bool) -> None:
        self._failure = reason_of(reason), retry
        if self._lease:
            self._lease._attempt.ledger.give_up(f"{self._lease.kind}/{self.name}")


class _BundledAttempt(Attempt):
    """It has its own ledger, and the bundle's lease."""

    def __init__(self, grant: Json, bundle: Attempt) -> None:
        super().__init__(grant, math.inf, bundle.terms)
        self._bundle, self.deadline = bundle, bundle.deadline

    @property
    def held(self) -> bool:
        self.deadline = self._bundle.deadline
        return self._bundle.held

    def expire(self) -> None:
        self._bundle.expire()

    def check(self) -> None:
        self._bundle.check()


class _Bundled(Item):
    """An item of a bundle, as a plain handler sees it."""

    def __init__(self, bundle: Item, entry: Entry) -> None:
        grant = {name: getattr(bundle, name) for name in ("kind", "holder", "fence", "claim_id", "generation")}
        grant |= {"lease": entry.name, "payload": entry.payload, "token": ""}
        super().__init__(grant, math.inf, bundle._attempt.terms)
        given_up, self._attempt = self._attempt.given_up, _BundledAttempt(grant, bundle._attempt)
        self._attempt.given_up, self._bundle_name = given_up, bundle.name

    def _require(self, connection: Connection, resources: list[str], effect: str | None) -> list[bool]:
        """Floors are published under the bundle's name."""
        super()._require(connection, [f"{self.kind}/{self._bundle_name}"], None)
        return super()._require(connection, resources, effect)


class Batch:
    """A bundle, or a single item. Returning finishes the items that were not failed; an exception fails all."""

    items: tuple[Entry, ...]
    fence: int
    claim_id: str
    check: Callable[[], None]
    """As `Lease.check`."""

    def __init__(self, lease: Item) -> None:
        self.fence, self.claim_id, self.check = lease.fence, lease.claim_id, lease.check
        alone: Json = {"lease": lease.name, "payload": lease.payload}
        listed = lease.payload["items"] if lease._is_bundle else [alone]
        self.items = tuple(Entry(one["lease"], one.get("payload") or {}, _lease=lease) for one in listed)
        self._lease = lease

    def transaction(self, connection: Connection) -> AbstractContextManager[None]:
        """See `Lease.transaction`."""
        return self._lease.transaction(connection)

    def later(self, delay: float) -> NoReturn:
        """See `Item.later`. A bundle stays whole, and all its items run again."""
        self._lease.later(delay)

    def once(self, connection: Connection, effect: str) -> list[Entry]:
        """Fences the transaction for the items that were not failed, and returns those that still need the effect."""
        items = [item for item in self.items if not item._failure]
        if not items:
            self._lease.gate(connection)
            return []
        names = [item.name for item in items] + ([self._lease.name] if self._lease._is_bundle else [])
        admitted = self._lease._require(connection, [f"{self._lease.kind}/{name}" for name in names], effect)
        new = [item for item, is_new in zip(items, admitted, strict=False) if is_new]
        for item in new:
            item._is_recorded = True
        return new

    def atransaction(self, connection: Connection) -> AbstractAsyncContextManager[None]:
        return self._lease.atransaction(connection)

    async def aonce(self, connection: Connection, effect: str) -> list[Entry]:
        return await bridge.call(connection, lambda one: self.once(one, effect))

    def _handle(self, handler: Callable[[Batch], object]) -> Json | None:
        try:
            if is_undone(returned := handler(self)):
                raise TypeError(f"a batch handler must do its work and return None, not {type(returned).__name__}")
        except Rollback as rollback:
            if self._lease._is("release"):
                raise
            log.warning("%s was interrupted: %s", self._lease, rollback)
            for item in self.items:
                if not item._failure:
                    item._give_up(rollback, True)
            self._lease._attempt.ledger.give_up(f"{self._lease.kind}/{self._lease.name}")
            self._lease._attempt.ledger.unmanaged.roll_back()
        if not self._lease._is_bundle:
            if (failure := self.items[0]._failure) and not self._lease._is("release"):
                self._lease.fail(failure[0], retry=failure[1])
            return None
        length = REASON_CHARACTERS
        while len(encode(result := self._failures(length))) > PAYLOAD_BYTES:
            length //= 2
        return result

    def _handle_each(self, handler: Callable[[Item], Json | None]) -> None:
        """Calls a plain handler for each item of a bundle. A bundle can only finish or fail its items one by one."""
        managed.leave(self._lease._attempt)  # each item answers for its own transactions
        for position, entry in enumerate(self.items):
            self.check()
            if clock() >= self._lease._stop_at:
                entry._give_up(messages.BUNDLE_UNREACHED(), True)
                continue
            item = _Bundled(self._lease, entry)
            item._handle(handler)
            verb, data = item._verdict or ("fail", {"reason": "the lease was lost", "retry": True})
            item._attempt.enter(Phase.REPORTING)
            if verb == "release" and position == 0:
                self._lease._verdict = verb, data
                return
            if verb == "release":
                entry._give_up("its handler put it off", True)
            elif verb == "fail":
                entry._give_up(data["reason"], data["retry"])

    def _failures(self, length: int) -> Json:
        groups = defaultdict(list)
        for position, item in enumerate(self.items):
            if item._failure:
                groups[item._failure[0][:length], item._failure[1]].append(position)
        return {"failed": [{"items": at, "reason": reason, "retry": retry} for (reason, retry), at in groups.items()]}
