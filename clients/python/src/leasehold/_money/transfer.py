"""A transfer as the application's functions see it, and what they can answer."""

import socket
from dataclasses import dataclass
from decimal import Decimal

_CONNECT_TIMEOUTS = ("ConnectTimeout", "ConnectTimeoutError", "ConnectionTimeoutError")  # httpx, urllib3 and aiohttp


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


def never_connected(error: BaseException) -> bool:
    """Whether a request has failed before it had a connection, however an HTTP library or an SDK has wrapped that.

    It says nothing about an earlier try of the same request, so turn the library's own retries off.
    """
    cause: BaseException | None = error
    for _ in range(20):
        if cause is None or isinstance(cause, TimeoutError | ConnectionResetError | BrokenPipeError):
            return type(cause).__name__ in _CONNECT_TIMEOUTS
        if isinstance(cause, ConnectionRefusedError | socket.gaierror) or type(cause).__name__ in _CONNECT_TIMEOUTS:
            return True
        # Not __context__, which may be the failure of another request.
        wrapped = (cause.__cause__, getattr(cause, "reason", None), *cause.args)
        cause = next((one for one in wrapped if isinstance(one, BaseException)), None)
    return False
