"""Decides what a period pays one payee, and what it carries. It has no effects. rules/books.txt has the rules."""

from collections.abc import Mapping
from dataclasses import dataclass
from decimal import Context, Decimal
from typing import Any, NamedTuple

from ... import _messages as messages
from ..sealing.seal_faults import AMOUNT_CHARACTERS

EXACT = Context(prec=2 * AMOUNT_CHARACTERS)
ZERO = Decimal()


class Minimums(NamedTuple):
    by_currency: Mapping[str | None, Decimal]
    """The key is None if the seal names no currency."""

    @classmethod
    def of(cls, option: object, *, has_currency: bool) -> Minimums | None:
        """Checks a seal's option `minimum`."""
        if option is None:
            return None
        amounts: dict[str | None, Any] = dict(option) if isinstance(option, Mapping) else {None: option}
        are_numbers = all(isinstance(amount, int | Decimal) and amount >= 0 for amount in amounts.values())
        if not are_numbers or (isinstance(option, Mapping) != has_currency and option != 0):
            raise ValueError(messages.MINIMUM_INVALID())
        return cls({currency: Decimal(amount) for currency, amount in amounts.items()})

    def of_currency(self, currency: str | None) -> Decimal:
        return self.by_currency.get(currency, ZERO)


@dataclass
class Balance:
    """One payee's amounts in one period."""

    brought: Decimal = ZERO
    corrections: Decimal = ZERO
    earned: Decimal = ZERO
    handed_on: Decimal = ZERO
    """What a later period has taken over from this one, before this one was redone."""
    owes_later: bool = False
    """Whether a later period has taken a debt of the payee's, which no period has made up for yet."""
    is_final: bool = False
    """Whether an entry asks to pay the balance, even if it is below the minimum."""

    def split(self, minimum: Decimal | None) -> tuple[Decimal, Decimal]:
        """Returns what is paid, and what is carried. Without a minimum, the period pays nobody."""
        total = EXACT.add(EXACT.add(self.brought, self.corrections), self.earned)
        if minimum is None or self.owes_later:
            return ZERO, total
        if self.handed_on != 0:  # A later period may have paid what it took over, or deducted it.
            return ZERO, total
        is_payable = total > 0 and (total >= minimum or self.is_final)
        return (total, ZERO) if is_payable else (ZERO, total)


def text_of(amount: Decimal) -> str:
    """Every zero has the same text, so that SQL finds it without a cast."""
    return f"{amount:f}" if amount else "0"
