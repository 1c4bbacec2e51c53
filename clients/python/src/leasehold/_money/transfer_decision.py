"""What a Sender does next with a transfer. It has no effects. tests/clients/rules/transfers.txt has the rules."""

import enum
from collections.abc import Sequence
from decimal import MAX_PREC, Context, Decimal
from typing import NamedTuple

from .. import _say as say
from .coordinator_record import UNKNOWN, Remembered
from .states import PAID, PERHAPS_PAID, State, Verdict

NOTICE_ID_CHARACTERS = 200
SENDS_MAX = 25  # under one key, with an unknown result; with the delays, that takes an hour and a half
_EXACT = Context(prec=MAX_PREC)


class Row(NamedTuple):
    """A transfer's record. Release 0.6.0 had the columns up to `generation`."""

    state: State = State.UNSENT
    amount: str = "0"
    fence: int = 0
    key_number: int = 0
    sends: int = 0
    """Under this key, with an unknown result."""
    failures: int = 0
    receipt: str | None = None
    detail: str | None = None
    generation: int = 0
    currency: str | None = None
    payment: int = 1
    keyed_at: int | None = None
    verdict: str | None = None


class Notice(NamedTuple):
    """That the bank has returned a payment."""

    payment: int
    receipt: str
    """Empty if it is unknown."""
    reason: str
    is_certain: bool
    """An operator or a restore has named the payment, so no receipt must match."""
    sequel: State
    """The state of the next payment. A restore may know that it has begun. SENT says that the payment has stood."""


class Facts(NamedTuple):
    due: str | None
    """None if the period is closed, or is being redone and has not been released again."""
    currency: str | None = None
    is_in_outbox: bool = True
    is_retry: bool = False
    """Whether an operator has asked for a payment since the record was last written."""
    has_find: bool = False
    keys_last: float | None = None
    now: int | None = None
    """Seconds on the database's clock, if `find` or `keys_last` needs them."""
    notices: Sequence[Notice] = ()
    paid_otherwise: str | None = None
    """What the payee may have got in another currency, and is no longer due."""
    remembered: Remembered = Remembered()


class Call(enum.Enum):
    HOLD = "hold"
    FIND = "find"
    SEND = "send"
    RECORD = "record"
    RETURNED = "returned"


class Answer(enum.Enum):
    """Of a call, beside a receipt or a reason."""

    OK = enum.auto()
    NONE = enum.auto()  # find has found nothing
    HELD = enum.auto()
    CANCELLED = enum.auto()
    REFUSED = enum.auto()
    UNAVAILABLE = enum.auto()
    NEW_KEY = enum.auto()  # The bank is unavailable, and would repeat that answer under this key.
    ERROR = enum.auto()


class Step(NamedTuple):
    row: Row | None
    """What the record must say first, or None to leave it. RECORD and RETURNED commit `booked` instead."""
    then: Call | State
    """A call of the application's, or the state in which the attempt ends."""
    was_open: bool = False
    """Whether the bank may have had this payment before the attempt."""
    difference: str | None = None
    """What is due less what was paid, if the transfer is listed for that."""


ENQUEUE_AGAIN = Step(None, State.WAITING)


def begin(row: Row, facts: Facts) -> Step:
    is_ours = facts.due is not None or bool(Decimal(row.amount))
    if facts.remembered.reopened and not facts.is_in_outbox and is_ours:
        return ENQUEUE_AGAIN
    notice = notice_of(row, facts)
    if notice and row.state not in PAID:  # so the bank did have it
        row = row._replace(state=State.CONFIRMED, receipt=notice.receipt or None)
    if row.state is State.CONFIRMED:
        return Step(row, Call.RECORD)
    if row.state is State.SENT and notice:
        return Step(row, Call.RETURNED)
    if row.state is State.SENT and facts.due is not None:
        return _list_difference(row, facts, row.amount) or Step(_note_difference(row, facts), State.SENT)
    if row.state is State.SENT:
        return Step(row, State.SENT)
    if row.state is State.DISPUTED:
        return Step(row, State.DISPUTED)
    if not facts.is_in_outbox:
        return Step(None, State.FAILED)
    if row.state not in PERHAPS_PAID:
        return _open(row, facts)
    if not Decimal(row.amount):  # A restore has lost the amount, so nothing could be booked.
        return Step(row._replace(state=State.UNDECIDED), State.UNDECIDED)
    row = row._replace(state=State.BEGUN)
    return Step(row, Call.FIND, True) if facts.has_find else _repeat(row, facts, _is_key_known(row, facts))


def after(step: Step, facts: Facts, answer: Answer, text: str | None) -> Step:
    """`text` is the call's receipt, or its reason."""
    row, call, was_open = step.row, step.then, step.was_open
    assert row is not None
    if answer is Answer.NEW_KEY:
        if was_open:  # The earlier request may still be carried out, and this key would never be.
            return Step(row._replace(state=State.UNDECIDED, detail=text), State.UNDECIDED)
        row = row._replace(key_number=row.key_number + 1)
    if answer in (Answer.ERROR, Answer.UNAVAILABLE, Answer.NEW_KEY):
        is_unknown = call is Call.SEND and answer is Answer.ERROR
        state = State.UNSENT if row.state is State.BEGUN and not (was_open or is_unknown) else row.state
        row = row._replace(state=state, sends=row.sends + is_unknown, failures=row.failures + 1, detail=text)
        return Step(row, State.WAITING)
    if call is Call.HOLD:
        return _after_hold(row, facts, answer, text, was_open)
    if call in (Call.RECORD, Call.RETURNED):
        return begin(booked(step, facts), facts._replace(is_retry=False))
    if answer is Answer.REFUSED:  # without a lookup, only the bank's replay of a first refusal would be proof
        state = State.UNDECIDED if was_open and not facts.has_find else State.REFUSED
        return Step(row._replace(state=state, detail=text), state)
    is_returned = call is Call.FIND and any(one.receipt == text and one.payment < row.payment for one in facts.notices)
    if answer is Answer.OK and not is_returned:
        return begin(row._replace(state=State.CONFIRMED, receipt=text), facts)
    return _repeat(row, facts, not is_returned) if was_open else Step(row, Call.SEND)


def booked(step: Step, facts: Facts) -> Row:
    """The record that commits with the application's own write."""
    row = step.row or Row()
    if step.then is Call.RECORD:
        return row._replace(state=State.SENT, detail=None)
    notice = notice_of(row, facts)
    assert notice
    following = Row(notice.sequel, row.amount, row.fence, detail=notice.reason or None, generation=row.generation)
    following = following._replace(currency=row.currency, payment=row.payment + 1)
    needs_its_id = row.receipt or is_upheld(row.payment - 1, facts.notices)
    if not notice.is_certain and needs_its_id and not is_named(row, notice.receipt):
        detail = say.RETURN_OF_OTHER_ID(notice.receipt, row.receipt or "none", notice.reason)[:1000]
        following = following._replace(state=State.DISPUTED, detail=detail)
    if following.state is State.DISPUTED or is_upheld(row.payment, facts.notices):  # The payment may stand.
        following = following._replace(receipt=row.receipt)
    elif facts.due and Decimal(facts.due):
        following = following._replace(amount=facts.due)
    if following.state is State.CONFIRMED:
        following = following._replace(verdict=Verdict.PAID_ELSEWHERE.value)
    return _as_remembered(following, facts.remembered)


def _as_remembered(row: Row, remembered: Remembered) -> Row:
    """After a restore, the record catches up with a payment of which only the coordinator has the amount and key."""
    if remembered.payment != row.payment:
        # A new installation does not know when the payment began, so a lookup that finds nothing is no proof.
        return row._replace(sends=SENDS_MAX) if row.state is State.BEGUN else row
    unknown_amount = "0" if row.state is State.BEGUN else row.amount
    return row._replace(amount=remembered.amount or unknown_amount, key_number=remembered.key_number)


def is_upheld(payment: int, notices: Sequence[Notice]) -> bool:
    """Whether an operator has found that the payment has not come back. The record has it under the next number."""
    return any(one.payment == payment and one.sequel is State.SENT for one in notices)


def is_named(row: Row, receipt: str) -> bool:
    """Whether a notice with that id is about the record's present payment."""
    return row.state in PAID and row.receipt is not None and row.receipt[:NOTICE_ID_CHARACTERS] == receipt


def notice_of(row: Row, facts: Facts) -> Notice | None:
    """The notice that applies to the record's present payment.

    A payment's keys share its reference. So if it has had several, a notice may be about one that was refused, and
    does not prove that the bank has had the payment.
    """
    own = [one for one in facts.notices if one.payment == row.payment and one.sequel is not State.SENT]
    fitting = [one for one in own if one.is_certain] + [one for one in own if is_named(row, one.receipt)]
    is_by_bank = row.verdict != Verdict.PAID_ELSEWHERE.value or is_upheld(row.payment - 1, facts.notices)
    if is_by_bank and (row.key_number == 0 or row.state in PAID):
        fitting += own
    return fitting[0] if fitting else None


def _open(row: Row, facts: Facts) -> Step:
    """The bank certainly does not have the payment."""
    if row.state is State.RETURNED and not facts.is_retry:
        return Step(row, State.RETURNED)
    if facts.due is None:
        return Step(None, State.WITHHELD)
    if not Decimal(facts.due):
        return _list_difference(row, facts, "0") or Step(None, State.SENT)
    needs_retry = row.state is State.REFUSED and (Decimal(row.amount) >= 0 or facts.remembered.stopped)
    if needs_retry and not facts.is_retry:  # The payee may have been paid by other means.
        return Step(row._replace(amount=facts.due) if Decimal(facts.due) > 0 else row, State.REFUSED)
    row = row._replace(amount=facts.due, currency=facts.currency, receipt=None)
    if Decimal(facts.due) < 0:
        return Step(row._replace(state=State.REFUSED, detail=say.AMOUNT_NEGATIVE()), State.REFUSED)
    if row.state in (State.REFUSED, State.DENIED):  # a bank would replay its stored answer
        row = row._replace(key_number=row.key_number + 1, sends=0, failures=0)
    unsent = row._replace(state=State.UNSENT)
    if facts.paid_otherwise or (facts.remembered.stopped and facts.remembered.booked):
        return _list_difference(unsent, facts, "0") or Step(unsent, State.DROPPED)
    if facts.remembered.stopped:
        return Step(unsent._replace(detail=say.TRANSFER_STOPPED()), State.DROPPED)
    return Step(row if row.state is State.HELD else unsent, Call.HOLD)


def _after_hold(row: Row, facts: Facts, answer: Answer, reason: str | None, was_open: bool) -> Step:
    if answer is Answer.CANCELLED:
        state = State.UNDECIDED if was_open else State.UNSENT
        return Step(row._replace(state=state, detail=reason), state if was_open else State.DROPPED)
    if answer is Answer.HELD:  # `held` would say that the bank does not have it
        row = row._replace(failures=row.failures + 1, detail=reason)
        return Step(row, State.WAITING) if was_open else Step(row._replace(state=State.HELD), State.HELD)
    if was_open:
        return Step(row, Call.SEND, True)
    row = row._replace(failures=0, detail=None) if row.state is State.HELD else row
    return Step(row._replace(state=State.BEGUN, keyed_at=facts.now), Call.FIND if facts.has_find else Call.SEND)


def _repeat(row: Row, facts: Facts, is_safe: bool) -> Step:
    """The bank may have the payment. `is_safe`: it has said that it does not, or it remembers the key."""
    if not is_safe or facts.remembered.stopped or facts.due is None or _differs(row, facts) or row.sends >= SENDS_MAX:
        return Step(row._replace(state=State.UNDECIDED), State.UNDECIDED)
    if Decimal(row.amount) < 0:  # A restore may have marked it as begun before a Sender could refuse it.
        return Step(row._replace(state=State.REFUSED, detail=say.AMOUNT_NEGATIVE()), State.REFUSED)
    if facts.paid_otherwise:  # The same holds for one that a Sender would have listed.
        return Step(row._replace(state=State.UNDECIDED), State.UNDECIDED)
    return Step(row, Call.HOLD, True)


def _is_key_known(row: Row, facts: Facts) -> bool:
    """Half of the time is the margin for slow calls and for the bank's clock."""
    if facts.keys_last is None or facts.now is None or row.keyed_at is None:
        return False
    return 0 <= facts.now - row.keyed_at < facts.keys_last / 2


def _list_difference(row: Row, facts: Facts, paid: str) -> Step | None:
    """None if the payment and what an operator has booked for later periods add up to what is due."""
    assert facts.due is not None
    difference, booked = _EXACT.subtract(Decimal(facts.due), Decimal(paid)), facts.remembered.booked
    if booked is None and row.detail and (row.state is State.SENT or difference):
        booked = UNKNOWN  # It may have been listed and dismissed in an earlier installation.
    if booked != UNKNOWN and Decimal(booked or 0) == difference:
        return None
    if facts.paid_otherwise:
        detail = say.OTHER_AMOUNT_DUE(facts.paid_otherwise, " ".join(filter(None, [facts.due, facts.currency])))
    else:
        detail = say.OTHER_AMOUNT_DUE(paid, facts.due)
    if booked == UNKNOWN:
        detail = say.DIFFERENCE_PERHAPS_BOOKED(detail, f"{difference:f}")
    elif booked is not None:
        left = _EXACT.subtract(difference, Decimal(booked))
        detail = say.DIFFERENCE_PARTLY_BOOKED(detail, f"{difference:f}", booked, f"{left:f}")
    return Step(row._replace(detail=detail), State.DIFFERS, difference=f"{difference:f}")


def _note_difference(row: Row, facts: Facts) -> Row:
    """A release enqueues a sent transfer only with a detail or another amount, so a booked difference keeps one."""
    return row._replace(detail=say.OTHER_AMOUNT_DUE(row.amount, facts.due) if _differs(row, facts) else None)


def _differs(row: Row, facts: Facts) -> bool:
    return facts.due is not None and Decimal(facts.due) != Decimal(row.amount)
