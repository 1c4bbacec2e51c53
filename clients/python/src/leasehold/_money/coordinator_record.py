"""What the coordinator remembers of a transfer. A grant's payload has it as `transfer`."""

from typing import NamedTuple

from .._wire import Json

UNKNOWN = "unknown"


class Remembered(NamedTuple):
    """docs/reference/transfer-record.md describes the fields."""

    stopped: bool = False
    reopened: bool = False
    retried_after: int | None = None
    booked: str | None = None
    sendable_since: int | None = None
    payment: int | None = None
    amount: str | None = None
    key_number: int = 0

    @classmethod
    def of(cls, payload: Json) -> "Remembered":
        return cls(**{name: value for name, value in payload.get("transfer", {}).items() if name in cls._fields})

    def is_retry_after(self, fence: int) -> bool:
        """Whether an operator has asked for a payment since the attempt with that fence."""
        return self.retried_after is not None and self.retried_after >= fence
