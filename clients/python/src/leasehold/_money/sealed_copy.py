"""Copies a period's sealed list, and compares the copy with the seal.

Senders pay from the copy and not from the output, so no edit can come between the comparison and a transfer.
"""

from typing import Any

from .. import _messages as messages
from .._errors import Unsendable
from .._job.output.entries import Name
from .._job.sealing.seal_faults import fault_of_payment, find_fault
from .._job.sealing.sealed_rows import SealedRows
from .._job.store import release_note
from .._job.store.plan import Plan
from .._job.store.release_note import ReleaseNote
from . import differences, names, restore_doubts
from .due_amounts import DueAmounts


class SealedCopy:
    """The copy for a finished period's present seal, in the driver's open transaction."""

    def __init__(self, driver: Any, run: str, plan: Plan) -> None:
        """Raises Unsendable unless the plan has a seal without a fault."""
        if plan.seal is None:
            raise Unsendable(messages.UNSEALED.reason(run))
        refuse_fault(run, plan.seal_fault)
        self._driver = driver
        self.run = run
        self.plan = plan
        self.seal = plan.seal
        self.amounts = DueAmounts(driver, run)

    def make(self) -> bool:
        """Makes this the period's only copy. Returns whether it is new, and so has just been compared."""
        copied_seals = self.amounts.read_seals()
        earlier_seals = [seal for seal in copied_seals if seal != self.seal]
        is_new = self.seal not in copied_seals
        if is_new:
            rows = SealedRows(self._driver, self.run, self.plan)
            refuse_fault(self.run, find_fault(rows))
            copy = self.amounts.insert_copy(self.seal, rows.payable_query())
            self._require_seal(rows, rows.digest(copy))
            currencies = self._check_payments()
            self._write_note(rows.columns.payee, currencies, is_redone=bool(earlier_seals))
            if earlier_seals and len(release_note.read(self._driver, self.run).currencies or []) > 1:
                self.amounts.keep_if_first(earlier_seals[0])
        self.amounts.replace_earlier(self.seal, earlier_seals)
        if self.amounts.has_records():
            differences.ask_to_compare(self._driver, self.run)
        return is_new

    def check_old_seal(self) -> None:
        """Release 0.6.0 could seal and copy a formula's amounts wrongly. So this compares them with the rows again."""
        rows = SealedRows(self._driver, self.run, self.plan)
        is_plain_column = isinstance(rows.amount, Name)
        if not is_plain_column:
            refuse_fault(self.run, find_fault(rows))
            self._require_seal(rows, rows.digest())

    def _require_seal(self, rows: SealedRows, digest: str) -> None:
        if digest == self.seal:
            return
        if not self.plan.is_seal_checked and rows.is_aggregate:
            raise Unsendable(messages.SEAL_BROKEN_OR_WRONG.reason(self.run, rows.columns.table))
        raise Unsendable(messages.SEAL_BROKEN.reason(self.run, rows.columns.table))

    def _check_payments(self) -> set[str]:
        """Checks each copied payee and amount, and returns their currencies."""
        currencies = set()
        for page in self.amounts.read_pages(self.seal):
            for key, amount in page:
                refuse_fault(self.run, fault_of_payment(key, amount))
                currencies.add(names.currency_of(key, self.plan) or "")
        return currencies

    def _write_note(self, payee_column: str, currencies: set[str], *, is_redone: bool) -> None:
        last = release_note.read(self._driver, self.run)
        if last.currencies is not None:
            currencies = currencies.union(last.currencies)
        elif is_redone:  # Release 0.6.0 has made the earlier copy. It wrote no note, and knew no currencies.
            currencies = currencies | {""}
        note = ReleaseNote(payee=payee_column, currencies=sorted(currencies), redone=is_redone)
        if is_redone and self.amounts.may_have_paid_any():
            note = note._replace(payee=last.payee)
        if last.marked:
            note = note._replace(marked=last.marked, marked_since=last.marked_since)
        if gap := restore_doubts.read_gap(self._driver, self.plan):
            note = note._replace(sendable_since=gap["since"])
        release_note.write(self._driver, self.run, note, is_new=not last.exists)


def refuse_fault(run: str, fault: str | None) -> None:
    if fault:
        raise Unsendable(messages.UNSENDABLE.reason(run, fault))
