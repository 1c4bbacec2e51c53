"""What the coordinator remembers of a transfer. A grant's payload has it as `transfer`."""

from typing import NamedTuple

from .._wire import Json


class CoordinatorRecord(NamedTuple):
    """The fields have the names of the JSON's members, which clients/records.md describes."""

    stopped: bool = False
    """Whether an operator has cancelled or dismissed the transfer."""
    reopened: bool = False
    """Whether an operator's retry or verdict has caused this attempt."""
    retried_after: int | None = None
    """An operator has asked for a payment after the attempt with this fence."""
    sendable_since: int | None = None
    """When the bank may first have got the payment, in seconds since 1970."""
    # These are the coordinator's copy of the record, which outlasts a restore of the application's database.
    payment: int | None = None
    amount: str | None = None
    key_number: int = 0
    reported_fence: int = 0
    """If the bank may have the payment, a record with a lower fence is older than the copy."""
    spent: bool = False
    """Whether such a payment was made, or is left to a person. It is then not repeated."""

    @classmethod
    def of(cls, payload: Json) -> CoordinatorRecord:
        return cls(**{name: value for name, value in payload.get("transfer", {}).items() if name in cls._fields})

    def is_retry_after(self, fence: int) -> bool:
        """Whether an operator has asked for a payment since the attempt with that fence."""
        return self.retried_after is not None and self.retried_after >= fence
