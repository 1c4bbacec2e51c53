"""Decides whether a redo may have moved a payee's paid money into another currency. rules/redos.txt has the rules."""

from decimal import Decimal
from typing import NamedTuple


class Owed(NamedTuple):
    """What a period owes a payee in one currency. An amount that is missing is 0."""

    first: Decimal
    """The amount in the first list that a redo has replaced."""
    now: Decimal


def may_have_moved(paid: Decimal, source: Owed, target: Owed) -> bool:
    """Whether the unpaid `target` may include money that was `paid` for `source`."""
    were_owed_together = paid <= source.first and target.now <= target.first
    return paid > source.now and not were_owed_together
