"""What a Sender does next with a transfer. It has no effects. tests/clients/rules/transfers.txt has the rules.

This is where a second payment is refused. Only two ways lead to `send`, and both ask `hold` first: `_pay_if_due` for a
payment that the bank certainly does not have, and `_repeat_if_safe` for one that it may have.
"""

from decimal import Decimal

from .. import _messages as messages
from .._job.books.accounts import DIGEST_CHARACTERS
from .coordinator_record import CoordinatorRecord
from .states import PAID, PERHAPS_PAID, State, Verdict
from .transfer_facts import TransferFacts
from .transfer_row import DETAIL_CHARACTERS, OTHER_ACCOUNT, STOPPED, ReturnNotice, TransferRow, is_upheld
from .transfer_step import ENQUEUE_AGAIN, Answer, Call, End, Function, Step

# After this many requests with an unknown result under one key, a person decides. They take an hour and a half.
SENDS_MAX = 25


def begin(row: TransferRow, facts: TransferFacts) -> Step:
    """Returns the first step for a record in that state."""
    is_stopped_here = row.state is State.REFUSED or row.verdict == STOPPED  # Before the release, it has no amount.
    is_known_here = facts.due is not None or Decimal(row.amount) != 0 or is_stopped_here
    if facts.coordinator.reopened and not facts.is_in_outbox and is_known_here:
        return ENQUEUE_AGAIN
    notice = notice_of(row, facts)
    if notice and row.state not in PAID:  # A bank that has returned the payment did have it.
        row = row._replace(state=State.CONFIRMED, receipt=notice.receipt or None)
    if row.state is State.CONFIRMED:
        return Call(Function.RECORD, row)
    if row.state is State.SENT:
        return Call(Function.RETURNED, row) if notice else End(State.SENT, row)
    if row.state is State.DISPUTED:
        return End(State.DISPUTED, row)
    if not facts.is_in_outbox:
        return End(State.FAILED)
    if row.state not in PERHAPS_PAID:
        return _pay_if_due(row, facts)
    if Decimal(row.amount) == 0:  # A restore has lost the amount, so nothing could be booked.
        return _leave_undecided(row)
    # After two losses, a transfer counts as spent, and a redo may have come before or after its payment.
    if facts.is_in_gap and row.sends >= SENDS_MAX and facts.differs_from_due(row):
        return _leave_undecided(row._replace(amount="0"))
    row = row._replace(state=State.BEGUN)
    if facts.has_find:
        return Call(Function.FIND, row, may_be_at_bank=True)
    return _repeat_if_safe(row, facts, is_safe=facts.bank_remembers_key(row))


def is_lost(row: TransferRow, coordinator: CoordinatorRecord) -> bool:
    """Whether the stored record denies a payment only because the database has lost commits."""
    is_unpaid = row.state not in PAID + PERHAPS_PAID
    return is_unpaid and row.payment == coordinator.payment and row.fence < coordinator.reported_fence


def row_after_loss(row: TransferRow, facts: TransferFacts) -> TransferRow:
    """Returns the record of a payment that the bank may have, from the coordinator's copy."""
    coordinator = facts.coordinator
    next_key = row.key_number + 1 if row.state in (State.REFUSED, State.DENIED) else row.key_number
    return TransferRow(
        state=State.BEGUN,
        amount=coordinator.amount or "0",
        key_number=max(next_key, coordinator.key_number),
        sends=SENDS_MAX if coordinator.spent else 0,
        detail=messages.TRANSFER_RECORD_LOST(),
        currency=facts.currency or row.currency,
        payment=row.payment,
        keyed_at=coordinator.sendable_since,
    )


def after(call: Call, facts: TransferFacts, answer: Answer, text: str | None = None) -> Step:
    """Returns the step that follows a call. `text` is the call's receipt, or its reason."""
    if answer in (Answer.ERROR, Answer.UNAVAILABLE, Answer.NEW_KEY):
        return _after_failure(call, answer, text)
    if call.function is Function.HOLD:
        return _after_hold(call, facts, answer, text)
    if call.function is Function.FIND:
        return _after_find(call, facts, answer, text)
    if call.function is Function.SEND:
        return _after_send(call, facts, answer, text)
    # An operator who asked for a retry did not know of this booking, so the retry must not pay after it.
    return begin(row_after_booking(call, facts), facts._replace(is_retry=False))


# ---- the two ways to the bank ----


def _pay_if_due(row: TransferRow, facts: TransferFacts) -> Step:
    """Decides about a payment that the bank certainly does not have."""
    if row.verdict == STOPPED:
        return _follow_early_stop(row, facts)
    if row.state is State.RETURNED and not facts.is_retry:
        return End(State.RETURNED, row)
    if facts.due is None:
        return End(State.WITHHELD)
    due = Decimal(facts.due)
    if due == 0:
        return End(State.SENT)
    is_stopped = facts.coordinator.stopped
    # After the bank's refusal, the payee may have been paid by other means. A negative amount never reached the bank.
    needs_retry = row.state is State.REFUSED and (Decimal(row.amount) >= 0 or is_stopped)
    if needs_retry and not facts.is_retry:
        return End(State.REFUSED, row._replace(amount=facts.due) if due > 0 else row)
    if facts.account and _is_retried_after_bank(row, facts):
        row = row._replace(account=facts.account.present)
    row = row._replace(amount=facts.due, currency=facts.currency, receipt=None)
    if due < 0:
        return _refuse_negative(row)
    if row.state in (State.REFUSED, State.DENIED):  # Under the old key, the bank would replay its stored answer.
        row = row._replace(key_number=row.key_number + 1, sends=0, failures=0)
    unsent = row._replace(state=State.UNSENT)
    if is_stopped:
        return End(State.DROPPED, unsent._replace(detail=messages.TRANSFER_STOPPED()))
    if facts.paid_in_other_currency:
        detail = messages.CURRENCY_MOVED(facts.paid_in_other_currency)
        return End(State.REFUSED, row._replace(state=State.REFUSED, detail=detail))
    return Call(Function.HOLD, row if row.state is State.HELD else unsent)


def _follow_early_stop(row: TransferRow, facts: TransferFacts) -> Step:
    """leasectl has recorded the stop as a refusal. It stays one until the release, so that a restore keeps it."""
    if facts.is_retry:
        row = row._replace(state=State.UNSENT, verdict=None, detail=None)
        step = _pay_if_due(row, facts)
        return step._replace(row=step.row or row)
    if facts.due is None:
        return End(State.WITHHELD)
    return End(State.DROPPED, row._replace(state=State.UNSENT))


def _is_retried_after_bank(row: TransferRow, facts: TransferFacts) -> bool:
    """An operator who retries what the bank has refused or returned expects a corrected account."""
    has_bank_declined = row.state is State.RETURNED or (row.state is State.REFUSED and row.sent_at is not None)
    return facts.is_retry and has_bank_declined and not row.has_verdict_on_account


def _repeat_if_safe(row: TransferRow, facts: TransferFacts, *, is_safe: bool) -> Step:
    """Decides about a payment that the bank may have. `is_safe` says that the bank denies it, or remembers its key."""
    is_still_due = facts.due is not None and not facts.differs_from_due(row)
    if not is_safe or not is_still_due or facts.coordinator.stopped or row.sends >= SENDS_MAX:
        return _leave_undecided(row)
    # A restore may have marked a payment as begun that `_pay_if_due` would never have begun.
    if Decimal(row.amount) < 0:
        return _refuse_negative(row)
    has_other_account = facts.account and facts.account.present != (row.account or facts.account.approved)
    if facts.paid_in_other_currency or has_other_account:
        return _leave_undecided(row)
    return Call(Function.HOLD, row, may_be_at_bank=True)


def _leave_undecided(row: TransferRow) -> End:
    return End(State.UNDECIDED, row._replace(state=State.UNDECIDED))


def _refuse_negative(row: TransferRow) -> End:
    return End(State.REFUSED, row._replace(state=State.REFUSED, detail=messages.AMOUNT_NEGATIVE()))


# ---- answers ----


def _after_hold(call: Call, facts: TransferFacts, answer: Answer, reason: str | None) -> Step:
    row = call.row
    if answer is Answer.CANCELLED:
        row = row._replace(detail=reason)
        if call.may_be_at_bank:
            return _leave_undecided(row)
        return End(State.DROPPED, row._replace(state=State.UNSENT))
    if answer is Answer.HELD:
        row = row._replace(failures=row.failures + 1, detail=reason)
        if call.may_be_at_bank:  # The state `held` would say that the bank does not have the payment.
            return End(State.WAITING, row)
        return End(State.HELD, row._replace(state=State.HELD))
    if call.may_be_at_bank:  # Without `find`, the bank may have made the payment at the earlier request.
        return Call(Function.SEND, _stamp(row, facts) if facts.has_find else row, may_be_at_bank=True)
    # A payee who had no account at the approval, and whom the application has held since, may give a first one.
    has_first_account = row.state is State.HELD and facts.account and not facts.account.approved
    if not facts.is_account_accepted(row) and not (has_first_account and not row.has_verdict_on_account):
        return _refuse_other_account(row, facts)
    if row.state is State.HELD:
        row = row._replace(failures=0, detail=None)
    if row.has_verdict_on_account:
        row = row._replace(verdict=None, detail=None)
    row = _stamp(row, facts)._replace(state=State.BEGUN, keyed_at=facts.now)
    return Call(Function.FIND if facts.has_find else Function.SEND, row)


def _stamp(row: TransferRow, facts: TransferFacts) -> TransferRow:
    """Adds the facts that the books keep of a payment."""
    return row._replace(seal=facts.seal, sent_at=facts.time, account=facts.account.present if facts.account else None)


def _refuse_other_account(row: TransferRow, facts: TransferFacts) -> End:
    assert facts.account
    approved, present = facts.account
    detail = messages.ACCOUNTS_COMPARED(approved[DIGEST_CHARACTERS:], present[DIGEST_CHARACTERS:])
    return End(State.REFUSED, row._replace(state=State.REFUSED, verdict=OTHER_ACCOUNT, account=present, detail=detail))


def _after_find(call: Call, facts: TransferFacts, answer: Answer, receipt: str | None) -> Step:
    row = call.row
    # A lookup that finds an earlier payment, which has been returned, says nothing about the present one.
    has_found_returned = any(notice.receipt == receipt and notice.payment < row.payment for notice in facts.notices)
    if answer is Answer.OK and not has_found_returned:
        if not call.may_be_at_bank:  # The payment is from before this record, so nothing is known of it.
            row = row._replace(seal=None, sent_at=None, account=None)
        return begin(row._replace(state=State.CONFIRMED, receipt=receipt), facts)
    if call.may_be_at_bank:
        return _repeat_if_safe(row, facts, is_safe=not has_found_returned)
    return Call(Function.SEND, row)


def _after_send(call: Call, facts: TransferFacts, answer: Answer, text: str | None) -> Step:
    if answer is Answer.OK:
        return begin(call.row._replace(state=State.CONFIRMED, receipt=text), facts)
    row = call.row._replace(detail=text)
    if call.may_be_at_bank and not facts.has_find:  # The refusal of a repetition says nothing about the first request.
        return _leave_undecided(row)
    return End(State.REFUSED, row._replace(state=State.REFUSED))


def _after_failure(call: Call, answer: Answer, error: str | None) -> End:
    row = call.row._replace(detail=error)
    if answer is Answer.NEW_KEY:
        if call.may_be_at_bank:  # The earlier request may still be carried out, so a new key could pay twice.
            return _leave_undecided(row)
        row = row._replace(key_number=row.key_number + 1)
    if call.function is Function.SEND and answer is Answer.ERROR:  # The bank may have paid, so the record stays begun.
        row = row._replace(sends=row.sends + 1)
    elif row.state is State.BEGUN and not call.may_be_at_bank:
        row = row._replace(state=State.UNSENT)
    return End(State.WAITING, row._replace(failures=row.failures + 1))


# ---- bookings and returns ----


def row_after_booking(call: Call, facts: TransferFacts) -> TransferRow:
    """Returns the record that commits together with the application's `record` or `returned`."""
    if call.function is Function.RECORD:
        return call.row._replace(state=State.SENT, detail=None)
    return _catch_up_with(facts.coordinator, _row_after_return(call.row, facts))


def notice_of(row: TransferRow, facts: TransferFacts) -> ReturnNotice | None:
    """Returns the notice that applies to the record's present payment."""
    notices = [notice for notice in facts.notices if notice.payment == row.payment]
    notices = [notice for notice in notices if notice.next_state is not State.SENT]
    candidates = [notice for notice in notices if notice.is_certain]
    candidates += [notice for notice in notices if row.is_paid_with(notice.receipt)]
    is_through_bank = row.verdict != Verdict.PAID_ELSEWHERE.value or is_upheld(row.payment - 1, facts.notices)
    # All keys of a payment share its reference, so a notice with an unknown id may be about a key that was refused.
    may_mean_refused_key = row.key_number != 0 and row.state not in PAID
    if is_through_bank and not may_mean_refused_key:
        candidates += notices
    return candidates[0] if candidates else None


def _row_after_return(paid: TransferRow, facts: TransferFacts) -> TransferRow:
    """Returns the record of the payment that follows a returned one."""
    notice = notice_of(paid, facts)
    assert notice
    row = TransferRow(
        state=notice.next_state,
        amount=paid.amount,
        fence=paid.fence,
        detail=notice.reason or None,
        currency=paid.currency,
        payment=paid.payment + 1,
    )
    needs_matching_id = not notice.is_certain and (paid.receipt or is_upheld(paid.payment - 1, facts.notices))
    if needs_matching_id and not paid.is_paid_with(notice.receipt):
        detail = messages.RETURN_OF_OTHER_ID(notice.receipt, paid.receipt or "none", notice.reason)
        row = row._replace(state=State.DISPUTED, detail=detail[:DETAIL_CHARACTERS])
    if row.state is State.DISPUTED or is_upheld(paid.payment, facts.notices):  # The payee may still have the money.
        row = row._replace(receipt=paid.receipt, seal=paid.seal, sent_at=paid.sent_at, account=paid.account)
    elif facts.due and Decimal(facts.due) != 0:
        row = row._replace(amount=facts.due)
    if row.state is State.CONFIRMED:
        row = row._replace(verdict=Verdict.PAID_ELSEWHERE.value)
    return row


def _catch_up_with(coordinator: CoordinatorRecord, row: TransferRow) -> TransferRow:
    """After a restore, only the coordinator may have the amount and the key of the payment that follows a return."""
    may_have_left = row.state in (State.BEGUN, State.CONFIRMED)
    if coordinator.payment == row.payment:
        row = row._replace(key_number=coordinator.key_number)
        if coordinator.amount:
            return row._replace(amount=coordinator.amount)
        return _forget_amount(row) if may_have_left or row.state is State.DISPUTED else row
    is_new_installation = (coordinator.payment or 1) < row.payment
    return _forget_amount(row) if may_have_left and is_new_installation else row


def _forget_amount(row: TransferRow) -> TransferRow:
    """What is due may not be what was paid, since the restore may have undone a redo. So a person gives the amount."""
    return row._replace(amount="0", state=State.BEGUN if row.state is State.CONFIRMED else row.state)


# ---- differences ----


def may_differ(row: TransferRow, facts: TransferFacts) -> bool:
    """Whether a transfer that ends with this record may have changed its period's differences."""
    return row.payment > 1 or (row.state is State.SENT and facts.differs_from_due(row))
