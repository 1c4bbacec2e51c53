"""The items of one grant, as a batch handler sees them."""

from collections import defaultdict
from collections.abc import Callable
from dataclasses import dataclass, field

from ._item import Item
from ._sql import Connection
from ._wire import PAYLOAD_BYTES, REASON_CHARACTERS, Json, encode, reason_of


@dataclass
class Entry:
    name: str
    payload: Json
    _failure: tuple[str, bool] | None = field(default=None, repr=False)

    def fail(self, reason: str | BaseException, *, retry: bool = True) -> None:
        """Fails this item alone."""
        self._failure = reason_of(reason), retry


class Batch:
    """A bundle, or a single item. Returning finishes the items that were not failed; an exception fails all."""

    def __init__(self, lease: Item) -> None:
        self.fence, self.claim_id, self.check = lease.fence, lease.claim_id, lease.check
        alone: Json = {"lease": lease.name, "payload": lease.payload}
        listed = lease.payload["items"] if lease._is_bundle else [alone]
        self.items = tuple(Entry(one["lease"], one.get("payload") or {}) for one in listed)
        self._lease = lease

    def once(self, connection: Connection, effect: str) -> list[Entry]:
        """Fences the transaction for every item, and returns those for which the effect is not yet committed."""
        names = [item.name for item in self.items] + ([self._lease.name] if self._lease._is_bundle else [])
        admitted = self._lease._require(connection, [f"{self._lease.kind}/{name}" for name in names], effect)
        return [item for item, is_new in zip(self.items, admitted, strict=False) if is_new]

    def _handle(self, handler: Callable[["Batch"], object]) -> Json | None:
        handler(self)
        if not self._lease._is_bundle:
            if failure := self.items[0]._failure:
                self._lease.fail(failure[0], retry=failure[1])
            return None
        length = REASON_CHARACTERS
        while len(encode(result := self._failures(length))) > PAYLOAD_BYTES:
            length //= 2
        return result

    def _failures(self, length: int) -> Json:
        groups = defaultdict(list)
        for position, item in enumerate(self.items):
            if item._failure:
                groups[item._failure[0][:length], item._failure[1]].append(position)
        return {"failed": [{"items": at, "reason": reason, "retry": retry} for (reason, retry), at in groups.items()]}
