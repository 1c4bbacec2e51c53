"""How transfers are named. A payee's *key* is the payee, and after a slash the currency, if the seal has one."""

import re
from decimal import Decimal

from .._wire import Json, fields

_LATER_PAYMENT = re.compile(r"(.+)/payment-([2-9]|[1-9][0-9]{1,3})")


def split(name: str) -> tuple[str, str]:
    """The sealed period's run, and the key."""
    *run, key = name.split("/", 3)
    return "/".join(run), key


def currency_of(key: str, plan: Json) -> str | None:
    """Of a key that the plan's seal has."""
    return key.rpartition("/")[2] if "currency" in plan.get("sealing", {}) else None


def payee_of(key: str, currency: str | None) -> str:
    return key.removesuffix(f"/{currency}") if currency else key


def siblings(key: str, currency: str | None, released: Json) -> list[str]:
    """The payee's keys in the other currencies that a redone period has had."""
    others = [one for one in released.get("currencies", ()) if one != (currency or "")] * released.get("redone", False)
    return ["/".join(filter(None, [payee_of(key, currency), one])) for one in others]


def reference_of(name: str, payment: int) -> str:
    return name if payment == 1 else f"{name}/payment-{payment}"


def readings_of(key: str) -> list[tuple[str, int]]:
    """The keys and payments that the end of a reference can stand for, because a payee may have any text."""
    return [(key, 1), *([(later[1], int(later[2]))] if (later := _LATER_PAYMENT.fullmatch(key)) else [])]


def payload_of(amount: str, seal: str, currency: str | None) -> Json:
    return fields(amount=amount if Decimal(amount) else "0", seal=seal, currency=currency)


def is_same_column(one: str, other: str) -> bool:
    """Whatever their quotes and tables."""
    return len({re.sub(r'[\w$"`]+\.|["`\s]', "", column).lower() for column in (one, other)}) == 1
