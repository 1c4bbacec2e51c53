"""How transfers are named.

A transfer's *key* is its payee, and after a slash its currency if the seal has one: 17/KRW. Its *name* is the sealed
period's run and the key: settlement/royalties/2026-06/17/KRW. The first payment's *reference* is that name.
"""

import re
from collections.abc import Sequence
from decimal import Decimal

from .._job.store.plan import Plan
from .._job.store.release_note import ReleaseNote
from .._wire import Json, fields
from .preview import Payment

NAMED_MAX = 2  # A doubt must fit into a report. The sealed list has all payees.
_RUN_SEGMENTS = 3  # A run has a kind, a job and a period.
_LATER_PAYMENT = re.compile(r"(?P<key>.+)/payment-(?P<payment>[2-9]|[1-9][0-9]{1,3})")
_TABLES_QUOTES_AND_SPACES = re.compile(r'[\w$"`]+\.|["`\s]')


def is_transfer(name: str) -> bool:
    return name.count("/") >= _RUN_SEGMENTS


def split(name: str) -> tuple[str, str]:
    """Returns the sealed period's run, and the key."""
    *run, key = name.split("/", _RUN_SEGMENTS)
    return "/".join(run), key


def currency_of(key: str, plan: Plan) -> str | None:
    """Returns the currency of a key that is in the plan's sealed list."""
    return key.rpartition("/")[2] if plan.has_currency else None


def released_currency_of(key: str, note: ReleaseNote) -> str | None:
    """Returns the currency of a key that any release of the period has had."""
    return next((code for code in note.currencies or () if code and key.endswith(f"/{code}")), None)


def payee_of(key: str, currency: str | None) -> str:
    return key.removesuffix(f"/{currency}") if currency else key


def currency_after(key: str, payee: str) -> str | None:
    """Returns the currency of one of the payee's keys. A record that leasectl has written may lack it."""
    return None if key == payee else key.removeprefix(f"{payee}/")


def keys_in_other_currencies(key: str, currency: str | None, note: ReleaseNote) -> list[str]:
    """Returns the payee's keys in the other currencies that a redone period has had."""
    if not note.redone:
        return []
    payee = payee_of(key, currency)
    others = [other for other in note.currencies or () if other != (currency or "")]
    return [f"{payee}/{other}" if other else payee for other in others]


def reference_of(name: str, payment: int) -> str:
    return name if payment == 1 else f"{name}/payment-{payment}"


def readings_of(ending: str) -> list[tuple[str, int]]:
    """Returns each key and payment that a reference's ending can stand for. A payee may end with /payment-2 itself."""
    readings = [(ending, 1)]
    if match := _LATER_PAYMENT.fullmatch(ending):
        readings.append((match["key"], int(match["payment"])))
    return readings


def payload_of(amount: str, seal: str, currency: str | None) -> Json:
    return fields(amount=amount if Decimal(amount) != 0 else "0", seal=seal, currency=currency)


def payload_of_due(amount: str, seal: str, currency: str | None) -> Json:
    """A key with the amount 0 may be left from an earlier seal without currencies, so its payload names none."""
    return payload_of(amount, seal, currency if Decimal(amount) != 0 else None)


def describe_amount(amount: str, currency: str | None) -> str:
    return f"{amount} {currency}" if currency else amount


def describe_largest(payments: Sequence[Payment]) -> str:
    """Names the largest payments, as in: 5000 KRW to '7', 80 KRW to '1' and 3 more."""
    named = []
    for payment in sorted(payments, key=lambda payment: payment.amount, reverse=True)[:NAMED_MAX]:
        amount = describe_amount(f"{payment.amount:f}", payment.currency)
        named.append(f"{amount} to '{payment.payee}'")
    rest = len(payments) - len(named)
    return ", ".join(named) + (f" and {rest} more" if rest else "")


def is_same_column(first: str, second: str) -> bool:
    """Compares the SQL of two columns without their tables, quotes and case."""
    return _TABLES_QUOTES_AND_SPACES.sub("", first).lower() == _TABLES_QUOTES_AND_SPACES.sub("", second).lower()
