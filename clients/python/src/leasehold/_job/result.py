"""What a finished period tells consumers: the `result` of schemas/period.json."""

from collections.abc import Mapping
from decimal import Decimal

from .._wire import Json, check_name, fields
from .entries import label_of

TOTALS = 50
NAME_BYTES = DIGITS = 100


def totals_of(found: object) -> dict[str, str]:
    """As decimal text. None, the sum of no rows in SQL, is 0."""
    if not isinstance(found, Mapping) or len(found) > TOTALS:
        raise TypeError(f"a job's totals function must return a dict of at most {TOTALS} names and numbers")
    return {check_name(name, NAME_BYTES): _text_of(name, value or 0) for name, value in found.items()}


def _text_of(name: str, value: object) -> str:
    if isinstance(value, bool) or not isinstance(value, int | Decimal):
        raise TypeError(f"the total {name} must be an int or a Decimal, not {type(value).__name__}")
    if not Decimal(value).is_finite() or len(text := f"{Decimal(value):f}") > DIGITS:
        raise ValueError(f"the total {name} must be a finite number of at most {DIGITS} characters")
    return text


def result_of(plan: Json) -> Json:
    """From the plan of a complete period, so that the attempt that finishes it need not be the one that checked it."""
    rows = {label_of(entry): count for entry, count in plan.get("rows", {}).items()}
    return fields(version=plan.get("version", 0), rows=rows or None, totals=plan.get("totals"))
