"""Compares a sealed list with what its period has paid. It has no effects. rules/redos.txt has the rules."""

from collections import defaultdict
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from decimal import Decimal
from typing import NamedTuple

from .._job.books.balance import EXACT
from .currency_moves import Owed, may_have_moved
from .states import PAID, PERHAPS_PAID, State

ZERO = Decimal()
NO_CURRENCY = "amount"
"""The name of the only total if the seal names no currency."""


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


class TransferBalance(NamedTuple):
    """Compares one transfer's sealed amount with what was released and paid. An amount that is missing is 0."""

    sealed: Payment
    released: Decimal
    """The amount in the latest release."""
    state: State
    recorded: Decimal
    """The amount that was sent, or was last tried."""
    first: Decimal
    """The amount in the first list that a redo has replaced, or is about to replace."""
    waits_for_file: bool
    """Whether an export will pay the sealed amount, without asking a Sender again."""

    @property
    def owed(self) -> Owed:
        return Owed(self.first, self.sealed.amount)

    @property
    def may_be_paid(self) -> bool:
        return self.state in PAID + PERHAPS_PAID

    def is_refused_after(self, paid: Iterable[TransferBalance]) -> bool:
        """Whether a Sender refuses it, because it may include money that the payee has got in another currency."""
        return not self.waits_for_file and any(may_have_moved(one.recorded, one.owed, self.owed) for one in paid)

    @property
    def is_stopped(self) -> bool:
        """Whether it needs an operator's retry. A negative amount is recorded as refused, but needs none."""
        return self.state is State.RETURNED or (self.state is State.REFUSED and self.recorded >= 0)


def preview_of(balances: Iterable[TransferBalance]) -> ReleasePreview:
    balances = sorted(balances, key=lambda balance: balance.sealed.reference)
    paid_to = defaultdict[str, list[TransferBalance]](list)
    for balance in balances:
        if balance.may_be_paid:
            paid_to[balance.sealed.payee].append(balance)
    to_send, added, stopped, paid, perhaps_paid, overpaid, underpaid = (list[Payment]() for _ in range(7))
    for balance in balances:
        payment = balance.sealed
        if balance.may_be_paid:
            received, due = max(balance.recorded, ZERO), max(payment.amount, ZERO)
            _add_if_positive(paid if balance.state in PAID else perhaps_paid, payment, received)
            _add_if_positive(overpaid, payment, EXACT.subtract(received, due))
            _add_if_positive(underpaid, payment, EXACT.subtract(due, received))
        elif balance.is_refused_after(paid_to[payment.payee]):
            _add_if_positive(underpaid, payment, payment.amount)
        elif balance.is_stopped:
            _add_if_positive(stopped, payment, payment.amount)
        else:
            _add_if_positive(to_send, payment, payment.amount)
            if balance.released <= 0:
                _add_if_positive(added, payment, payment.amount)
    return ReleasePreview(
        to_send=tuple(to_send),
        added=tuple(added),
        stopped=tuple(stopped),
        paid=tuple(paid),
        perhaps_paid=tuple(perhaps_paid),
        overpaid=tuple(overpaid),
        underpaid=tuple(underpaid),
    )


def totals_of(payments: Iterable[Payment]) -> dict[str, Decimal]:
    return add_up((payment.currency, payment.amount) for payment in payments)


def add_up(amounts: Iterable[tuple[str | None, Decimal]]) -> dict[str, Decimal]:
    totals = defaultdict[str, Decimal](Decimal)
    for currency, amount in amounts:
        name = currency or NO_CURRENCY
        totals[name] = EXACT.add(totals[name], amount)
    return dict(sorted(totals.items()))


def _add_if_positive(payments: list[Payment], payment: Payment, amount: Decimal) -> None:
    if amount > 0:
        payments.append(payment._replace(amount=amount))
