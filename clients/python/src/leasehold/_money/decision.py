"""What a Sender does next with a transfer. It has no effects. tests/clients/rules/transfers.txt has the rules."""

import enum
from collections.abc import Sequence
from decimal import Decimal
from typing import NamedTuple

from .. import _say as say
from .states import PAID, PERHAPS_PAID, State, Verdict

NOTICE_ID_CHARACTERS = 200
SENDS_MAX = 25  # under one key, with an unknown result; with the delays, that takes an hour and a half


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
    """The state of the next payment. A restore may know that it has been sent."""


class Facts(NamedTuple):
    due: str | None
    """None if the period is closed, or is being redone and has not been released again."""
    currency: str | None = None
    is_in_outbox: bool = True
    is_retry: bool = False
    """Whether an operator has asked for this attempt."""
    has_find: bool = False
    keys_last: float | None = None
    now: int | None = None
    """Seconds on the database's clock, if `keys_last` needs them."""
    notices: Sequence[Notice] = ()
    paid_otherwise: str | None = None
    """What the payee may have got in another currency, and is no longer due."""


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
    ERROR = enum.auto()


class Step(NamedTuple):
    row: Row | None
    """What the record must say first, or None to leave it. RECORD and RETURNED commit `booked` instead."""
    then: Call | State
    """A call of the application's, or the state in which the attempt ends."""
    was_open: bool = False
    """Whether the bank may have had this payment before the attempt."""


def begin(row: Row, facts: Facts) -> Step:
    notice = notice_of(row, facts)
    if notice and row.state not in PAID:  # so the bank did have it
        row = row._replace(state=State.CONFIRMED, receipt=notice.receipt or None)
    if row.state is State.CONFIRMED:
        return Step(row, Call.RECORD)
    if row.state is State.SENT and notice:
        return Step(row, Call.RETURNED)
    if row.state is State.SENT and _differs(row, facts):
        return Step(row._replace(detail=say.OTHER_AMOUNT_DUE(row.amount, facts.due)), State.DIFFERS)
    if row.state is State.SENT:
        return Step(row, State.SENT)
    if row.state is State.DISPUTED:
        return Step(row, State.DISPUTED)
    if not facts.is_in_outbox:
        return Step(None, State.HELD if row.state is State.HELD else State.FAILED)
    if row.state not in PERHAPS_PAID:
        return _open(row, facts)
    row = row._replace(state=State.BEGUN)
    return Step(row, Call.FIND, True) if facts.has_find else _repeat(row, facts, _is_key_known(row, facts))


def after(step: Step, facts: Facts, answer: Answer, text: str | None) -> Step:
    """`text` is the call's receipt, or its reason."""
    row, call, was_open = step
    assert row is not None
    if answer in (Answer.ERROR, Answer.UNAVAILABLE):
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
    amount = facts.due if facts.due and Decimal(facts.due) else row.amount
    verdict = Verdict.PAID_ELSEWHERE.value if notice.sequel is State.CONFIRMED else None
    following = Row(notice.sequel, amount, row.fence, detail=notice.reason or None, generation=row.generation)
    if not notice.is_certain and row.receipt and not is_named(row, notice.receipt):
        detail = say.RETURN_OF_OTHER_ID(notice.receipt, row.receipt, notice.reason)[:1000]
        following = following._replace(state=State.DISPUTED, detail=detail)
    if following.state is State.DISPUTED:  # the payment may stand
        following = following._replace(amount=row.amount, receipt=row.receipt)
    return following._replace(currency=row.currency, payment=row.payment + 1, verdict=verdict)


def is_named(row: Row, receipt: str) -> bool:
    """Whether a notice with that id is about the record's present payment."""
    return row.state in PAID and row.receipt is not None and row.receipt[:NOTICE_ID_CHARACTERS] == receipt


def notice_of(row: Row, facts: Facts) -> Notice | None:
    """A payment's keys share its reference. So if it has had several, a notice may be about one that was refused."""
    is_by_bank = row.verdict != Verdict.PAID_ELSEWHERE.value
    is_plain = is_by_bank and (row.key_number == 0 or (row.state in PAID and not row.receipt))
    own = sorted((one for one in facts.notices if one.payment == row.payment), key=lambda one: not one.is_certain)
    return next((one for one in own if one.is_certain or is_plain or is_named(row, one.receipt)), None)


def _open(row: Row, facts: Facts) -> Step:
    """The bank certainly does not have the payment."""
    if row.state is State.RETURNED and not facts.is_retry:
        return Step(row, State.RETURNED)
    if facts.due is None or not Decimal(facts.due):
        return Step(None, State.WITHHELD if facts.due is None else State.SENT)
    was_refused = row.state is State.REFUSED and Decimal(row.amount) > 0
    row = row._replace(amount=facts.due, currency=facts.currency)
    if Decimal(facts.due) < 0:
        return Step(row._replace(state=State.REFUSED, detail=say.AMOUNT_NEGATIVE()), State.REFUSED)
    if was_refused and not facts.is_retry:  # the payee may have been paid by other means
        return Step(row, State.REFUSED)
    if row.state in (State.REFUSED, State.DENIED):  # a bank would replay its stored answer
        row = row._replace(key_number=row.key_number + 1, sends=0, failures=0)
    row = row._replace(state=State.HELD if row.state is State.HELD else State.UNSENT)
    if facts.paid_otherwise:
        detail = say.OTHER_AMOUNT_DUE(facts.paid_otherwise, " ".join(filter(None, [facts.due, facts.currency])))
        return Step(row._replace(state=State.UNSENT, detail=detail), State.DIFFERS)
    return Step(row, Call.HOLD)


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
    if not is_safe or facts.due is None or _differs(row, facts) or row.sends >= SENDS_MAX:
        return Step(row._replace(state=State.UNDECIDED), State.UNDECIDED)
    if Decimal(row.amount) <= 0:  # a restore marks each transfer as begun, also one that was refused for this
        return Step(row._replace(state=State.REFUSED, detail=say.AMOUNT_NEGATIVE()), State.REFUSED)
    if facts.paid_otherwise:  # or one that was listed for this
        return Step(row._replace(state=State.UNDECIDED), State.UNDECIDED)
    return Step(row, Call.HOLD, True)


def _is_key_known(row: Row, facts: Facts) -> bool:
    """Half of the time is the margin for slow calls and for the bank's clock."""
    if facts.keys_last is None or facts.now is None or row.keyed_at is None:
        return False
    return 0 <= facts.now - row.keyed_at < facts.keys_last / 2


def _differs(row: Row, facts: Facts) -> bool:
    return facts.due is not None and Decimal(facts.due) != Decimal(row.amount)
