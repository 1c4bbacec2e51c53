"""Compares a sealed list with what its period has paid. It has no effects. rules/redos.txt has the rules."""

from collections import defaultdict
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from decimal import Context, Decimal
from typing import NamedTuple

from .states import PAID, PERHAPS_PAID, State
from .tables import AMOUNT_CHARACTERS

_EXACT = Context(prec=2 * AMOUNT_CHARACTERS)
ZERO = Decimal()


class Payment(NamedTuple):
    reference: str
    payee: str
    amount: Decimal
    currency: str | None


@dataclass(frozen=True)
class ReleasePreview:
    """What a sealed list still sends, in a period that has been released before. It changes as transfers are sent."""

    to_send: tuple[Payment, ...]
    """What leaves with this seal, unless `hold` or an operator stops it."""
    added: tuple[Payment, ...]
    """The payments of `to_send` for which the latest release had nothing."""
    stopped: tuple[Payment, ...]
    """What leaves only after an operator's retry, because the bank has refused or returned it."""
    paid: tuple[Payment, ...]
    """What the payees have got, from the bank or by other means."""
    perhaps_paid: tuple[Payment, ...]
    """What is on its way, undecided or disputed. It counts as paid in `overpaid` and `underpaid`."""
    overpaid: tuple[Payment, ...]
    """By how much payees have got more than this seal pays them. No release takes that back."""
    underpaid: tuple[Payment, ...]
    """By how much paid payees have got less. No release sends that."""

    @property
    def totals(self) -> Mapping[str, Decimal]:
        """The sums of `to_send` by currency. If the seal names none, the only key is "amount"."""
        return totals_of(self.to_send)


class Standing(NamedTuple):
    """How one transfer stands. An amount that is missing is 0."""

    sealed: Payment
    released: Decimal
    """The amount in the latest release."""
    state: State
    recorded: Decimal
    """The amount that was sent, or was last tried."""

    @property
    def may_be_paid(self) -> bool:
        return self.state in PAID + PERHAPS_PAID

    @property
    def is_stopped(self) -> bool:
        """A negative amount is recorded as refused, but the bank has never seen it."""
        return self.state is State.RETURNED or (self.state is State.REFUSED and self.recorded >= 0)


def preview_of(standings: Iterable[Standing]) -> ReleasePreview:
    standings = sorted(standings, key=lambda standing: standing.sealed.reference)
    # A Sender pays such a payee nothing in another currency either.
    differing_payees = {
        standing.sealed.payee
        for standing in standings
        if standing.may_be_paid and standing.recorded != standing.sealed.amount
    }
    to_send, added, stopped, paid, perhaps_paid, overpaid, underpaid = (list[Payment]() for _ in range(7))
    for standing in standings:
        payment = standing.sealed
        if standing.may_be_paid:
            received, due = max(standing.recorded, ZERO), max(payment.amount, ZERO)
            _add(paid if standing.state in PAID else perhaps_paid, payment, received)
            _add(overpaid, payment, _EXACT.subtract(received, due))
            _add(underpaid, payment, _EXACT.subtract(due, received))
        elif payment.payee in differing_payees:
            _add(underpaid, payment, payment.amount)
        elif standing.is_stopped:
            _add(stopped, payment, payment.amount)
        else:
            _add(to_send, payment, payment.amount)
            if standing.released <= 0:
                _add(added, payment, payment.amount)
    return ReleasePreview(*map(tuple, (to_send, added, stopped, paid, perhaps_paid, overpaid, underpaid)))


def totals_of(payments: Iterable[Payment]) -> dict[str, Decimal]:
    return add_up((payment.currency, payment.amount) for payment in payments)


def add_up(amounts: Iterable[tuple[str | None, Decimal]]) -> dict[str, Decimal]:
    totals = defaultdict[str, Decimal](Decimal)
    for currency, amount in amounts:
        name = currency or "amount"
        totals[name] = _EXACT.add(totals[name], amount)
    return dict(sorted(totals.items()))


def _add(payments: list[Payment], payment: Payment, amount: Decimal) -> None:
    if amount > 0:
        payments.append(payment._replace(amount=amount))
