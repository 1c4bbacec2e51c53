"""Finds why the redo of a released period may pay the same money twice. rules/redos.txt has the rules."""

from collections.abc import Sequence
from decimal import Decimal
from typing import Any

from .. import _messages as messages
from .._job.sealing.amount_formula import AmountFormula
from .._job.sealing.seal_faults import fault_of_payment
from .._job.sealing.sealed_rows import SealedRows
from .._job.store import job_table, release_note
from .._job.store.job_store import JobStore
from .._job.store.plan import Plan
from .._reason import Reason
from . import names
from .preview import NO_CURRENCY, ZERO, Payment, ReleasePreview, TransferBalance, preview_of, totals_of
from .released import ReleasedPeriod

NAMED_MAX = 2  # A doubt must fit into a report. The sealed list has all payees.


def find(driver: Any, run: str, plan: Plan) -> list[Reason]:
    """Returns the doubts about the plan's seal. There are none unless another seal of the period has been released."""
    released = ReleasedPeriod(driver, run)
    if plan.seal_fault or released.read_seal() in (None, plan.seal):
        return []
    sealed = SealedRows(driver, run, plan)
    rows = sealed.execute(sealed.listing)
    if any(fault_of_payment(key, amount) for key, amount in rows):
        return []  # The release refuses such a list.
    balances = released.read_balances(plan, {key: Decimal(amount) for key, amount in rows})
    preview = preview_of(balances)
    overpayment = _find_moved(balances, preview) or _find_excess(preview)
    carried = _find_carried(driver, run, sealed.columns.amount, preview)
    return [doubt for doubt in (overpayment, carried) if doubt]


def _find_moved(balances: list[TransferBalance], preview: ReleasePreview) -> Reason | None:
    """A paid payee has left the list, and an unpaid one gets more than before, as when two ids are merged."""
    remaining = {balance.sealed.payee for balance in balances if balance.sealed.amount > 0}
    raised = {balance.sealed for balance in balances if balance.sealed.amount > balance.released}
    dropped = [payment for payment in preview.overpaid if payment.payee not in remaining]
    gaining = [payment for payment in preview.to_send + preview.stopped if payment in raised]
    return messages.REDO_OVERPAYS.reason(_describe(gaining), _describe(dropped)) if dropped and gaining else None


def _find_excess(preview: ReleasePreview) -> Reason | None:
    """With a new payee's money, more than the sealed total of a currency would have left."""
    underpaid = totals_of(preview.underpaid)
    for currency, total in totals_of(preview.overpaid).items():
        new = _in_currency(preview.added, currency)
        if new and total > underpaid.get(currency, ZERO):
            return messages.REDO_OVERPAYS.reason(_describe(new), _describe(_in_currency(preview.overpaid, currency)))
    return None


def _find_carried(driver: Any, run: str, amount_sql: str, preview: ReleasePreview) -> Reason | None:
    """A payee was released with 0, and a later period that may have carried the amount has paid that payee.

    A seller without sales has 0 too. So it takes a sign of carrying: a condition in the sealed amount, such as a
    minimum, or a later period that is redone with this one.
    """
    new = {names.split(payment.reference)[1]: payment for payment in preview.added}
    before = ReleasedPeriod(driver, run).read_amounts() if new else {}
    candidates = [key for key in new if before.get(key) == 0]
    if not candidates:
        return None
    has_minimum = AmountFormula(amount_sql).has_condition
    for later_run in _read_later_runs(driver, run):
        later = ReleasedPeriod(driver, later_run)
        present_seal = JobStore(later_run).read_period_in(driver).plan.seal
        if has_minimum or later.read_seal() != present_seal:
            amounts = later.read_amounts()
            if carried := [new[key] for key in candidates if amounts.get(key, ZERO) > 0]:
                return messages.REDO_PAYS_CARRIED.reason(_describe(carried), later_run)
    return None


def _read_later_runs(driver: Any, run: str) -> list[str]:
    kind, job, period = run.split("/", 2)
    periods = job_table.read_finished_periods(driver, release_note.run_of(f"{kind}/{job}"))
    return [f"{kind}/{job}/{other}" for other in sorted(periods) if other > period]


def _in_currency(payments: Sequence[Payment], currency: str) -> list[Payment]:
    return [payment for payment in payments if (payment.currency or NO_CURRENCY) == currency]


def _describe(payments: Sequence[Payment]) -> str:
    """Names the largest payments, as in: 5000 KRW to '7', 80 KRW to '1' and 3 more."""
    named = []
    for payment in sorted(payments, key=lambda payment: payment.amount, reverse=True)[:NAMED_MAX]:
        amount = names.describe_amount(f"{payment.amount:f}", payment.currency)
        named.append(f"{amount} to '{payment.payee}'")
    rest = len(payments) - len(named)
    return ", ".join(named) + (f" and {rest} more" if rest else "")
