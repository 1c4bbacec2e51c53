"""Whom a sealed period pays, for its approver or for a bank that takes a file."""

import contextlib
import heapq
from collections import defaultdict
from collections.abc import Mapping
from dataclasses import dataclass, field
from decimal import Decimal

from .. import _messages as messages
from .._db.database import Source
from .._errors import Unsendable
from .._job.result import read_finished_plan
from .._job.sealing.minor_units import has_fraction
from .._job.sealing.seal_faults import fault_of_payment, find_fault
from .._job.sealing.sealed_rows import SealedRows
from .._job.store.plan import Plan
from .._job.transactions import Transactions
from . import names, spreadsheet
from .preview import Payment, ReleasePreview, preview_of, totals_of
from .released import ReleasedPeriod
from .sealed_copy import refuse_fault


@dataclass(frozen=True)
class SealedList:
    """The payments of a finished period, which have been compared with its seal. Those of 0 are left out."""

    period: str
    seal: str
    """Store it with the approval."""
    payments: tuple[Payment, ...]
    """All that the period owes, paid or not. The totals, the payees and the file are those of these payments."""
    negatives: tuple[Payment, ...] = ()
    """The negative amounts, which are never sent. Their payees owe you money."""
    preview: ReleasePreview | None = field(default=None, compare=False)
    """What is paid already, and what would still leave. None unless a release has begun the period."""
    doubts: tuple[str, ...] = field(default=(), compare=False)
    """Why the amounts may be wrong. Nothing is sent until an operator dismisses them, and they stay here afterwards."""
    warnings: tuple[str, ...] = field(default=(), compare=False)
    """What else the approver should know, such as that the input has changed since the seal."""

    @property
    def payees(self) -> int:
        return len({payment.payee for payment in self.payments})

    @property
    def totals(self) -> Mapping[str, Decimal]:
        """The sums of the payments by currency. If the seal names none, the only key is "amount"."""
        return totals_of(self.payments)

    def largest(self, count: int = 10) -> list[Payment]:
        """Returns the `count` largest payments of each currency."""
        by_currency = defaultdict(list)
        for payment in self.payments:
            by_currency[payment.currency or ""].append(payment)
        largest = []
        for currency in sorted(by_currency):
            largest += heapq.nlargest(count, by_currency[currency], key=lambda payment: payment.amount)
        return largest

    def fractions(self, currency: str | None = None) -> list[Payment]:
        """The payments that no bank can make exactly, such as 9670.967 KRW. `send` gets them as they are.

        If the seal names no currency, pass its ISO 4217 code.
        """
        found = []
        for payment in self.payments:
            if not (code := payment.currency or currency):
                raise ValueError(messages.FRACTIONS_WITHOUT_CURRENCY())
            if has_fraction(payment.amount, code):
                found.append(payment)
        return found

    def to_csv(self) -> bytes:
        """UTF-8 with a byte order mark, for Excel. A payee that a spreadsheet would change gets an apostrophe first."""
        rows = (
            [reference, spreadsheet.as_text(payee), f"{amount:f}", spreadsheet.as_text(currency)]
            for reference, payee, amount, currency in self.payments
        )
        return spreadsheet.to_csv(Payment._fields, rows)


def read_list(database: Source, job: str, period: str) -> SealedList | None:
    """Returns None unless the period has finished. `job` includes its kind."""
    run = f"{job}/{period}"
    plan = read_finished_plan(database, run)
    if plan is None:
        return None
    if plan.seal is None:
        raise Unsendable(messages.UNSEALED.reason(run))
    refuse_fault(run, plan.seal_fault)
    with contextlib.closing(Transactions(database)) as transactions, transactions.reading() as driver:
        amounts = _read_amounts(SealedRows(driver, run, plan), run, plan.seal)
        released = ReleasedPeriod(driver, run)
        preview = preview_of(released.read_balances(plan, amounts)) if released.read_seal() else None
    payments = []
    for key, amount in amounts.items():
        currency = names.currency_of(key, plan)
        payments.append(Payment(f"{run}/{key}", names.payee_of(key, currency), amount, currency))
    return SealedList(
        period=period,
        seal=plan.seal,
        payments=tuple(payment for payment in payments if payment.amount > 0),
        negatives=tuple(payment for payment in payments if payment.amount < 0),
        preview=preview,
        doubts=tuple(plan.doubts),
        warnings=warnings_of(job, plan),
    )


def warnings_of(job: str, plan: Plan) -> tuple[str, ...]:
    warnings = plan.late.to_warnings() if plan.late else []
    if plan.older_version:
        warnings.append(plan.older_version)
    if messages.UNCOMPARED_COMMITS.code in plan.doctor_codes:
        warnings.append(messages.UNCOMPARED_COMMITS(job))
    return tuple(warnings)


def _read_amounts(sealed: SealedRows, run: str, seal: str) -> dict[str, Decimal]:
    """The rows are compared with the seal before and after they are read, because they are in no snapshot."""
    refuse_fault(run, find_fault(sealed))
    digest_before = sealed.digest()
    rows = sorted(sealed.read_payable())
    if digest_before != seal or sealed.digest() != seal:
        raise Unsendable(messages.SEAL_BROKEN.reason(run, sealed.columns.table))
    for key, amount in rows:
        refuse_fault(run, fault_of_payment(key, amount))
    return {key: Decimal(amount) for key, amount in rows}
