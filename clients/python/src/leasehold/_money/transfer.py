"""A transfer as the application's functions see it, and what they can answer."""

from dataclasses import dataclass, field
from datetime import UTC, datetime
from decimal import Decimal

UNEXPORTED = "~file"
"""The receipt of a transfer that waits for a batch file. The export replaces it by the file's name."""


class TransferRefused(Exception):
    """`send` raises it if the bank has refused this transfer, and certainly has not paid."""


class BankUnavailable(Exception):
    """`send` raises it if the request certainly was not carried out, and a later one may succeed.

    Pass `new_key=True` if the bank would repeat this answer under the same idempotency key. The next attempt then has
    a new key. If an earlier request may still be carried out, a person decides instead.
    """

    new_key: bool = False

    def __init__(self, *args: object, new_key: bool = False) -> None:
        super().__init__(*args)
        self.new_key = new_key


class TransferCancelled(Exception):
    """`hold` raises it if the application has cancelled this payout. Only a redo of the period asks again."""


@dataclass(frozen=True)
class Transfer:
    reference: str
    """Names this payment, as settlement/royalties/2026-06/17. Give it to the bank, and find it by that.

    After a return, the next payment's reference ends with /payment-2.
    """
    period: str
    payee: str
    amount: Decimal
    key: str
    """The idempotency key, a UUID. It changes only when the transfer is known not to have been made."""
    currency: str | None = None
    """The currency as it was sealed. None if the seal names no currency."""
    earliest_send: datetime = field(default_factory=lambda: datetime.now(UTC), compare=False, repr=False)
    """For `find`: the bank has not got this payment before that time. Search from then until now."""
    account: str | None = field(default=None, compare=False, repr=False)
    """The account to pay, if the seal declares one. It is the one that was compared with the approval."""


def to_batch_file(transfer: Transfer) -> str:
    """Give this to a Sender as its `send` if your bank takes files. `leasectl books export` then lists the transfer."""
    return UNEXPORTED
