"""One attempt at a transfer: it carries out the steps that transfer_decision.py gives, until one ends the attempt."""

import contextlib
import traceback
from decimal import Decimal
from typing import Any, NoReturn

from .. import _messages as messages
from .._db import outbox
from .._errors import LeaseError, LeaseLost
from .._item import Item, is_undone
from .._job.transactions import OpenTransaction, Transactions
from .._link.kafka import log
from .._wire import Json, fields, reason_of
from . import differences, hold_rechecks, paid_marks, transfer_decision
from .held_transfer import HeldTransfer, PayeeChanged, SenderOptions
from .receipts import UnusableReceipt, receipt_of
from .states import State
from .transfer import BankUnavailable, TransferCancelled, TransferRefused
from .transfer_row import DETAIL_CHARACTERS, OTHER_ACCOUNT, STOPPED, TransferRow
from .transfer_step import ENQUEUE_AGAIN, Answer, Call, End, Function, Step

# The delay before the next attempt doubles each time, from the first value up to the second.
FAILURE_FIRST_S, FAILURE_MAX_S = 1, 300
_REASONS = {
    State.REFUSED: messages.TRANSFER_REFUSED(),
    State.RETURNED: messages.TRANSFER_RETURNED(),
    State.UNDECIDED: messages.TRANSFER_UNDECIDED(),
    State.DISPUTED: messages.TRANSFER_DISPUTED(),
    State.HELD: messages.TRANSFER_HELD(),
    State.WITHHELD: messages.TRANSFER_WITHHELD(),
    State.DROPPED: messages.TRANSFER_CANCELLED(),
    State.WAITING: messages.TRANSFER_ENQUEUED_AGAIN(),
    State.FAILED: messages.TRANSFER_NOT_FROM_OUTBOX(),
}


class TransferAttempt:
    _held: HeldTransfer
    """The attempt's first transaction sets this."""

    def __init__(self, options: SenderOptions, item: Item, transactions: Transactions) -> None:
        self._options = options
        self._item = item
        self._transactions = transactions
        self._reason_to_wait = messages.HELD_WHILE_OPEN()
        """What the coordinator is told if the item is put off. It has no text of the user's."""
        self._failed_call: str | None = None
        """Which of the user's functions has failed, and where."""

    def execute(self) -> Json | None:
        """Returns the item's result, unless the item has been failed or put off."""
        self._item._ending_fields = {}
        try:
            step = self._begin()
        except PayeeChanged as refusal:
            self._item.fail(str(refusal), retry=False)
            return None
        while isinstance(step, Call):
            step = self._call(step)
            self._commit_row(step)
        return self._end(step)

    # ---- the record ----

    def _begin(self) -> Step:
        """Takes the record over. `hold` is asked in the same transaction, so a held transfer is never `begun`."""
        unanswered_hold = None
        try:
            with self._transaction() as opened:
                self._held = HeldTransfer(opened.driver, self._item, self._options)
                step = transfer_decision.begin(self._held.row_to_begin_with(), self._held.facts)
                if isinstance(step, Call) and step.function is Function.HOLD:
                    unanswered_hold = step
                    step = self._ask_hold(opened, step)
                    unanswered_hold = None
                self._take_over(opened.driver, step)
            if step is ENQUEUE_AGAIN:
                self._enqueue_again()
            return step
        except Exception as error:
            if unanswered_hold is None or isinstance(error, LeaseLost):
                raise
            step = self._after_error(unanswered_hold, Answer.ERROR, error)
        with self._transaction() as opened:  # The failure of `hold` has rolled the first transaction back.
            self._take_over(opened.driver, step)
        return step

    def _enqueue_again(self) -> None:
        """On MySQL, the first transaction has locked the gap of the missing row, so two inserts would deadlock."""
        with self._transaction() as opened:
            self._held.enqueue_again(opened.driver)

    def _take_over(self, driver: Any, step: Step) -> None:
        if step.row is None:
            return
        outbox.current().begin_one(driver, self._item.kind, self._item.name)  # This also makes the commit durable.
        self._write(driver, step.row)
        if isinstance(step, End) and step.state is State.HELD:
            # The item ends and a new one follows, so that a held transfer takes none of the forwarder's open rows.
            delay_s = hold_rechecks.delay_s(step.row.failures, is_rechecked=self._options.on_hold is not None)
            self._held.enqueue_again(driver, delay_s=delay_s, is_held=True)
            if self._options.on_hold:
                self._options.on_hold()

    def _commit_row(self, step: Step) -> None:
        if isinstance(step, Call) and step.function.is_booking:
            return  # A booking writes the record in its own transaction.
        if step.row is not None and step.row != self._held.stored_row:
            with self._transaction() as opened:
                self._write(opened.driver, step.row)

    def _write(self, driver: Any, row: TransferRow) -> None:
        if self._held.try_write(driver, row):
            return
        if self._failed_call:  # A hook or a lost reply can fail a transaction after its commit.
            raise LeaseError(f"{self._failed_call}, perhaps in a hook after its commit; the next attempt goes on")
        raise LeaseError(f"another has changed the record of {self._item.name}")

    def _transaction(self) -> contextlib.AbstractContextManager[OpenTransaction]:
        return self._transactions.begin(self._item._attempt)

    # ---- the application's functions ----

    def _call(self, call: Call) -> Step:
        if call.function is Function.SEND:
            return self._send(call)
        if call.function is Function.FIND:
            return self._find(call)
        committed_row = self._held.stored_row
        try:
            if call.function is Function.HOLD:
                return self._hold_before_repeating(call)
            self._book(call)
        except LeaseLost:
            raise
        except Exception as error:
            self._held.stored_row = committed_row  # The transaction has rolled back.
            return self._after_error(call, Answer.ERROR, error)
        return self._after(call, Answer.OK)

    def _send(self, call: Call) -> Step:
        self._item.check()
        # If the database fails over during the call, the coordinator's copy may be the only record of it.
        self._item._ending_fields = {"transfer": self._copy_for_coordinator()}
        try:
            receipt = receipt_of(self._options.send(self._held.as_argument(call.row)))
        except LeaseLost:
            raise
        except TransferRefused as refusal:
            return self._after(call, Answer.REFUSED, _detail_of(refusal))
        except BankUnavailable as error:
            return self._after_error(call, Answer.NEW_KEY if error.new_key else Answer.UNAVAILABLE, error)
        except Exception as error:
            return self._after_error(call, Answer.ERROR, error)
        return self._after(call, Answer.OK, receipt)

    def _find(self, call: Call) -> Step:
        find = self._options.find
        try:
            receipt = receipt_of(find(self._held.as_argument(call.row))) if find else None
        except LeaseLost:
            raise
        except Exception as error:
            return self._after_error(call, Answer.ERROR, error)
        return self._after(call, Answer.OK if receipt else Answer.NOT_FOUND, receipt)

    def _hold_before_repeating(self, call: Call) -> Step:
        with self._transaction() as opened:
            step = self._ask_hold(opened, call)
            self._take_over(opened.driver, step)
        return step

    def _ask_hold(self, opened: OpenTransaction, call: Call) -> Step:
        if self._options.hold is None:
            return self._after(call, Answer.OK)
        try:
            reason = self._options.hold(opened.connection, self._held.as_argument(call.row))
        except TransferCancelled as cancellation:
            return self._after(call, Answer.CANCELLED, _detail_of(cancellation))
        if reason is None:
            return self._after(call, Answer.OK)
        if not isinstance(reason, str) or not reason:
            raise TypeError(f"hold returns a reason that is not empty, or None, but not {type(reason).__name__}")
        return self._after(call, Answer.HELD, _detail_of(reason))

    def _book(self, call: Call) -> None:
        """Commits the application's `record` or `returned` together with the transfer's record."""
        with self._watching_output(call), self._transaction() as opened:
            if call.function is Function.RETURNED:
                self._held.keep_returned(opened.driver)
            self._write(opened.driver, transfer_decision.row_after_booking(call, self._held.facts))
            if is_undone(self._call_booking(opened.connection, call)):
                raise TypeError(f"{call.function.value} must have done its work when it returns")

    def _call_booking(self, connection: Any, call: Call) -> object:
        if call.function is Function.RECORD and self._options.record:
            return self._options.record(connection, self._held.as_argument(call.row), call.row.receipt)
        if call.function is Function.RETURNED and self._options.returned:
            notice = transfer_decision.notice_of(call.row, self._held.facts)
            assert notice
            return self._options.returned(connection, self._held.as_argument(call.row), notice.reason)
        return None

    def _watching_output(self, call: Call) -> contextlib.AbstractContextManager[None]:
        if call.function is Function.RECORD and self._options.record:
            return paid_marks.watching(self._transactions, self._held.run, self._held.key, self._held.release_note)
        return contextlib.nullcontext()

    def _after(self, call: Call, answer: Answer, text: str | None = None) -> Step:
        return transfer_decision.after(call, self._held.facts, answer, text)

    def _after_error(self, call: Call, answer: Answer, error: Exception) -> Step:
        """The error's text may have an account number, so only the application's database gets it."""
        frame = traceback.extract_tb(error.__traceback__)[-1]
        self._failed_call = f"{call.function.value} raised {type(error).__name__} at {frame.filename}:{frame.lineno}"
        if isinstance(error, UnusableReceipt):
            self._reason_to_wait = messages.RECEIPT_UNUSABLE(call.function.value, error.args[0])
            return self._after(call, answer, self._reason_to_wait)
        self._reason_to_wait = f"{self._failed_call}; until the next attempt, 'leasectl transfer ls' has the message"
        return self._after(call, answer, _detail_of(error))

    # ---- the ending ----

    def _end(self, end: End) -> Json | None:
        if end.row and transfer_decision.may_differ(end.row, self._held.facts):
            with self._transactions.on_driver() as driver:
                differences.ask_to_compare(driver, self._held.run)
        if end.state is not State.FAILED:
            self._item._ending_fields = {"transfer": self._copy_for_coordinator()}
        if end.state is State.SENT:
            return None if end.row else {"nothing_due": True}
        if end.state is State.WAITING and end.row:
            put_off(self._item, _delay_s(end.row), self._reason_to_wait)
        reason = self._reason_of(end)
        write = log.info if end.state in (State.HELD, State.WAITING) else log.warning
        write("%s has ended: %s", self._item, reason)
        code = None if end.state is State.FAILED else end.state.value
        self._item._give_up("fail", fields(reason=reason, retry=False, code=code))
        return None

    def _reason_of(self, end: End) -> str:
        if end.state is State.REFUSED and end.row and Decimal(end.row.amount) < 0:
            return messages.AMOUNT_NEGATIVE()
        if end.state is State.REFUSED and self._held.facts.paid_in_other_currency:
            return messages.CURRENCY_MOVED(self._held.facts.paid_in_other_currency)
        verdict = end.row.verdict if end.row else None
        if end.state is State.REFUSED and verdict == OTHER_ACCOUNT:
            return messages.ACCOUNT_CHANGED()
        if end.state is State.DROPPED and (self._held.facts.coordinator.stopped or verdict == STOPPED):
            return messages.TRANSFER_STOPPED()
        return _REASONS[end.state]

    def _copy_for_coordinator(self) -> Json:
        """The receipt and the detail are left out, so that they stay in the application's database."""
        row = self._held.stored_row or TransferRow()
        return fields(
            state=row.state.value,
            amount=row.amount,
            currency=row.currency,
            payment=row.payment,
            key_number=row.key_number,
            keyed_at=row.keyed_at,
            verdict=row.verdict,
            fence=row.fence,
        )


def put_off(item: Item, delay_s: float, reason: str) -> NoReturn:
    """This uses none of the item's attempts, so no transfer dies of an outage. It does count for the kind's brake."""
    log.warning("%s is put off: %s", item, reason)
    item.later(delay_s, reason)


def _delay_s(row: TransferRow) -> int:
    doublings = min(row.failures - 1, 30)
    return int(min(FAILURE_FIRST_S * 2**doublings, FAILURE_MAX_S))


def _detail_of(cause: Exception | str) -> str:
    return reason_of(cause)[:DETAIL_CHARACTERS]
