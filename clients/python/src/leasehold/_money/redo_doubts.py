"""Finds why the redo of a period may pay the same money twice. rules/redos.txt has the rules."""

from collections.abc import Sequence
from decimal import Decimal
from typing import Any

from .. import _messages as messages
from .._job.books.entries import Entries
from .._job.sealing.seal_faults import fault_of_payment
from .._job.sealing.sealed_rows import SealedRows
from .._job.store.plan import Plan
from .._reason import Reason
from . import built_on, names, paid_before, restore_doubts
from .names import describe_largest
from .preview import NO_CURRENCY, ZERO, Payment, ReleasePreview, TransferBalance, preview_of, totals_of
from .released import ReleasedPeriod


def find(driver: Any, run: str, plan: Plan) -> list[Reason]:
    """Returns the doubts about the plan's seal. There are none unless it is redone or restored, or its job is new."""
    if plan.seal_fault:
        return []
    doubts = _compare_payments(driver, run, plan)
    if built_on.is_corrected(driver, run) and not _reverses_corrections(driver, run, plan):
        doubts.append(messages.REDO_PAYS_CORRECTED.reason())
    if repetition := paid_before.find(driver, run, plan):
        doubts.append(repetition)
    return doubts + restore_doubts.find(driver, run, plan)


def has_paid(driver: Any, run: str, key: str) -> bool:
    """Whether the period has paid that payee, so that a redo sends nothing more."""
    return ReleasedPeriod(driver, run).read_paid(key) is not None


def _reverses_corrections(driver: Any, run: str, plan: Plan) -> bool:
    """Whether a correction names the period, so that its statement leaves that amount out."""
    job, _, period = run.rpartition("/")
    condition = "origin = %s AND type IN ('correction', 'final') LIMIT 1"
    return plan.has_statement and bool(Entries(driver, job).read(condition, period))


def _compare_payments(driver: Any, run: str, plan: Plan) -> list[Reason]:
    released = ReleasedPeriod(driver, run)
    released_seal = released.read_seal()
    if released_seal == plan.seal:
        return []
    later = built_on.read_later_periods(driver, run, plan)
    watching = next((period.run for period in later if period.has_watched), None)
    if released_seal is None and watching:  # Without a release, nothing says what the earlier result has carried.
        return [messages.REDO_PAYS_CARRIED.reason("its new amounts", watching)]
    may_carry = plan.output_use == "watched"
    if released_seal is None and not (may_carry and released.has_records()):
        return []
    sealed = SealedRows(driver, run, plan)
    rows = sealed.read_payable()
    if any(fault_of_payment(key, amount) for key, amount in rows):
        return []  # The release refuses such a list.
    amounts = {key: Decimal(amount) for key, amount in rows}
    balances = released.read_balances(plan, amounts)
    preview = preview_of(balances)
    kept_back = _find_kept_back(amounts, preview) if may_carry else None
    if released_seal is None:  # The records are those of payments by hand.
        return [kept_back] if kept_back else []
    overpayment = _find_moved(balances, preview) or _find_moved_to_file(balances, preview) or _find_excess(preview)
    if watching:
        gaining = _find_gaining(balances, preview)
        carried = messages.REDO_PAYS_CARRIED.reason(describe_largest(gaining), watching) if gaining else None
    else:
        carried = _find_carried(driver, run, later, preview)
    return [doubt for doubt in (overpayment, carried or kept_back) if doubt]


def _find_moved(balances: list[TransferBalance], preview: ReleasePreview) -> Reason | None:
    """A paid payee has left the list, and an unpaid one gets more than before, as when two ids are merged."""
    remaining = {balance.sealed.payee for balance in balances if balance.sealed.amount > 0}
    dropped = [payment for payment in preview.overpaid if payment.payee not in remaining]
    gaining = _find_gaining(balances, preview)
    return (
        messages.REDO_OVERPAYS.reason(describe_largest(gaining), describe_largest(dropped))
        if dropped and gaining
        else None
    )


def _find_moved_to_file(balances: list[TransferBalance], preview: ReleasePreview) -> Reason | None:
    """A Sender would refuse an amount that may have been paid in another currency, but an export asks no Sender."""
    overpaid_payees = {payment.payee for payment in preview.overpaid}
    raised = [one.sealed for one in balances if one.waits_for_file and one.sealed.amount > max(one.first, ZERO)]
    gaining = [payment for payment in raised if payment.payee in overpaid_payees]
    gaining_payees = {payment.payee for payment in gaining}
    overpaid = [payment for payment in preview.overpaid if payment.payee in gaining_payees]
    return messages.REDO_OVERPAYS.reason(describe_largest(gaining), describe_largest(overpaid)) if gaining else None


def _find_gaining(balances: list[TransferBalance], preview: ReleasePreview) -> list[Payment]:
    """Returns the unpaid payments that are higher than in the latest release."""
    raised = {balance.sealed for balance in balances if balance.sealed.amount > balance.released}
    return [payment for payment in preview.to_send + preview.stopped if payment in raised]


def _find_excess(preview: ReleasePreview) -> Reason | None:
    """With a new payee's money, more than the sealed total of a currency would have left."""
    underpaid = totals_of(preview.underpaid)
    for currency, total in totals_of(preview.overpaid).items():
        new = _in_currency(preview.added, currency)
        if new and total > underpaid.get(currency, ZERO):
            return messages.REDO_OVERPAYS.reason(
                describe_largest(new), describe_largest(_in_currency(preview.overpaid, currency))
            )
    return None


def _find_carried(driver: Any, run: str, later: list[built_on.LaterPeriod], preview: ReleasePreview) -> Reason | None:
    """A payee was released with 0, and a later period that may have read that row has paid that payee."""
    new = {names.split(payment.reference)[1]: payment for payment in preview.added}
    before = ReleasedPeriod(driver, run).read_amounts() if new else {}
    candidates = [key for key in new if before.get(key) == 0]
    if not candidates:
        return None
    for period in later:
        amounts = ReleasedPeriod(driver, period.run).read_amounts()
        if carried := [new[key] for key in candidates if amounts.get(key, ZERO) > 0]:
            return messages.REDO_PAYS_CARRIED.reason(describe_largest(carried), period.run)
    return None


def _find_kept_back(amounts: dict[str, Decimal], preview: ReleasePreview) -> Reason | None:
    """A paid payee is now sealed with 0, which is how a job leaves an amount to its next period."""
    paid = [payment for payment in preview.overpaid if amounts.get(names.split(payment.reference)[1]) == 0]
    return messages.REDO_CARRIES_PAID.reason(describe_largest(paid)) if paid else None


def _in_currency(payments: Sequence[Payment], currency: str) -> list[Payment]:
    return [payment for payment in payments if (payment.currency or NO_CURRENCY) == currency]
