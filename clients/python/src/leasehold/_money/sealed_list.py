"""Whom a sealed period pays, for its approver or for a bank that takes a file."""

import contextlib
import csv
import heapq
import io
import re
from collections import defaultdict
from collections.abc import Mapping
from dataclasses import dataclass, field
from decimal import Decimal

from .. import _say as say
from .._db import sql
from .._db.database import Source
from .._errors import Unsendable
from .._job.calendar import period_in
from .._job.result import read_plan
from .._job.seal import Sealed
from .._job.sealing.seal_faults import describe_fault, find_fault
from .._job.transactions import Transactions
from . import names
from .minor_units import has_fraction
from .preview import Payment as Payment  # Pickles of release 0.7.0 look for it here.
from .preview import ReleasePreview, preview_of, totals_of
from .released import ReleasedPeriod

# What a spreadsheet leaves as it is: a short number, or a text that begins with a letter and is no date or truth value.
_PLAIN = re.compile(
    r"(?i)[1-9][0-9]{0,10}|(?!(true|false|(jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]*\W*\d.*)$)[^\W\d_].*"
)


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
    """What else the approver should know, such as that chunks were not compared. They stop no release."""

    @property
    def payees(self) -> int:
        return len({one.payee for one in self.payments})

    @property
    def totals(self) -> Mapping[str, Decimal]:
        """By currency. If the seal names none, the only key is "amount"."""
        return totals_of(self.payments)

    def largest(self, count: int = 10) -> list[Payment]:
        """That many of each currency."""
        by_currency = defaultdict(list)
        for one in self.payments:
            by_currency[one.currency or ""].append(one)
        groups = (group for _, group in sorted(by_currency.items()))
        return [one for group in groups for one in heapq.nlargest(count, group, key=lambda one: one.amount)]

    def fractions(self, currency: str | None = None) -> list[Payment]:
        """The payments that no bank can make exactly, such as 9670.967 KRW. `send` gets them as they are.

        If the seal names no currency, pass its ISO 4217 code.
        """
        found = []
        for payment in self.payments:
            if not (code := payment.currency or currency):
                raise ValueError(say.FRACTIONS_WITHOUT_CURRENCY())
            if has_fraction(payment.amount, code):
                found.append(payment)
        return found

    def to_csv(self) -> bytes:
        """UTF-8 with a byte order mark, for Excel. A payee that a spreadsheet would change gets an apostrophe first."""
        writer = csv.writer(text := io.StringIO())
        writer.writerow(Payment._fields)
        for one in self.payments:
            payee, currency = (_as_text(cell or "") for cell in (one.payee, one.currency))
            writer.writerow([one.reference, payee, f"{one.amount:f}", currency])
        return text.getvalue().encode("utf-8-sig")


def read_list(database: Source, job: str, period: str) -> SealedList | None:
    """`job` has its kind. The rows are compared before and after they are read, because they are in no snapshot."""
    run = f"{job}/{period}"
    if (plan := read_plan(database, run)) is None:
        return None
    if "seal" not in plan:
        raise Unsendable(say.UNSEALED(run))
    with contextlib.closing(Transactions(database)) as transactions, transactions.reading() as driver:
        sealed = Sealed(driver, run, plan, period_in(plan, period))
        if fault := find_fault(sealed):
            raise Unsendable(say.UNSENDABLE(run, fault))
        before = sealed.digest()
        rows = sorted([*map(sql.text_of, row)] for row in sql.rows(driver, *sealed.amounts()))
        if not before == plan["seal"] == sealed.digest():
            raise Unsendable(say.SEAL_BROKEN(run, plan["sealing"]["table"]))
        for key, amount in rows:
            if fault := describe_fault(key, 1, amount):
                raise Unsendable(say.UNSENDABLE(run, fault))
        amounts = {key: Decimal(amount) for key, amount in rows}
        released = ReleasedPeriod(driver, run)
        preview = preview_of(released.read_standings(plan, amounts)) if released.read_seal() else None
    payments = []
    for key, amount in amounts.items():
        currency = names.currency_of(key, plan)
        payments.append(Payment(f"{run}/{key}", names.payee_of(key, currency), amount, currency))
    negatives = tuple(one for one in payments if one.amount < 0)
    positives = tuple(one for one in payments if one.amount > 0)
    warnings = (say.UNCOMPARED_COMMITS(job),) if say.UNCOMPARED_COMMITS.code in plan.get("lacks", ()) else ()
    return SealedList(period, plan["seal"], positives, negatives, preview, tuple(plan.get("doubts", ())), warnings)


def _as_text(cell: str) -> str:
    return cell if not cell or _PLAIN.fullmatch(cell) else f"'{cell}"
