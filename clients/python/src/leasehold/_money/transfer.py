"""A transfer as the application's functions see it, and what they can answer."""

from dataclasses import dataclass
from decimal import Decimal


class TransferRefused(Exception):
    """`send` raises it if the bank has refused this transfer, and certainly has not paid."""


class BankUnavailable(Exception):
    """`send` raises it if the request certainly was not carried out, and the same one may succeed later."""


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
    """As it was sealed. None if the seal names no currency."""
