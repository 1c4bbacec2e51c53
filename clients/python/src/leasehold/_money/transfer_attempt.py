"""One attempt at a transfer: it reads the facts, and carries out the steps that decision.py gives."""

import contextlib
import hashlib
import inspect
import time
import traceback
import uuid
from collections.abc import Callable, Mapping
from datetime import datetime, timezone
from decimal import Decimal
from typing import Any, NamedTuple, NoReturn

from .. import _async
from .. import _say as say
from .._db import outbox
from .._errors import LeaseError, LeaseLost
from .._item import Item, is_undone
from .._job.transactions import Open, Transactions
from .._link.kafka import log
from .._wire import Json, encode, fields, reason_of
from . import names, paid_marks, tables
from . import transfer_decision as decision
from .transfer_decision import Answer, Call, Facts, Row, Step
from .coordinator_record import Remembered
from .states import PAID, PERHAPS_PAID, State
from .tables import Transfers
from .transfer import BankUnavailable, Transfer, TransferCancelled, TransferRefused

DELAY_MAX_S, HOLD_FIRST_S, HOLD_MAX_S = 300, 2, 900
CLOCK_MARGIN_S = 300  # The bank's clock may be behind ours.
_FAILURES = ("failed", "canceled", "cancelled", "rejected", "declined", "denied", "error")
_REASONS = {
    State.REFUSED: say.TRANSFER_REFUSED(),
    State.RETURNED: say.TRANSFER_RETURNED(),
    State.UNDECIDED: say.TRANSFER_UNDECIDED(),
    State.DISPUTED: say.TRANSFER_DISPUTED(),
    State.DIFFERS: say.TRANSFER_DIFFERS(),
    State.HELD: say.TRANSFER_HELD(),
    State.WITHHELD: say.TRANSFER_WITHHELD(),
    State.DROPPED: say.TRANSFER_CANCELLED(),
    State.WAITING: say.TRANSFER_ENQUEUED_AGAIN(),
    State.FAILED: say.TRANSFER_NOT_FROM_OUTBOX(),
}


class Options(NamedTuple):
    send: Callable[[Transfer], Any]
    find: Callable[[Transfer], Any] | None
    hold: Callable[[Any, Transfer], str | None] | None
    record: Callable[[Any, Transfer, str | None], object] | None
    returned: Callable[[Any, Transfer, str], object] | None
    keys_last: float | None
    payee: str | None


class _UnusableReceipt(TypeError):
    pass


class _OtherPayee(Exception):
    pass


class Sending:
    def __init__(self, options: Options, item: Item, transactions: Transactions) -> None:
        self._options, self._item, self._transactions = options, item, transactions
        self._run, self._key = names.split(item.name)
        self._stored: Row | None = None
        """As the database has it."""
        self._facts, self._seal, self._is_outdated = Facts(None), "", False
        self._release_note: Json = {}
        self._failure = say.HELD_WHILE_OPEN()
        """Why the item is put off, without the user's text."""
        self._raised: str | None = None
        """Which of the user's functions has failed, and where."""

    def run(self) -> Json | None:
        self._item._ending_fields = {}
        try:
            step = self._begin()
        except _OtherPayee as refusal:
            self._item.fail(refusal.args[0], retry=False)
            return None
        while isinstance(step.then, Call):
            step = self._ask_bank(step) if step.then in (Call.FIND, Call.SEND) else self._ask_application(step)
            if step.then not in (Call.RECORD, Call.RETURNED) and step.row not in (None, self._stored):
                with self._transactions.begin(self._item._attempt) as opened:
                    self._write(opened.driver, step.row)
        if "transfer" in self._item.payload and step.then is not State.FAILED:
            self._item._ending_fields = {"transfer": self._report(step)}
        return self._end(step.then, step.row)

    def _begin(self) -> Step:
        """Takes the record over. `hold` is asked in the same transaction, so a held transfer is never `begun`."""
        item, asked = self._item, None
        try:
            with self._transactions.begin(item._attempt) as opened:  # whose driver passes no framework's hooks
                row = self._read(opened.driver)
                step = decision.begin(row._replace(fence=item.fence, generation=item.generation), self._facts)
                if step.then is Call.HOLD:
                    asked = step
                    step, asked = self._hold(opened, step), None
                self._take_over(opened.driver, step)
            return step
        except Exception as error:
            if asked is None or isinstance(error, LeaseLost):
                raise
            step = self._fail(asked, Answer.ERROR, error)
        with self._transactions.begin(item._attempt) as opened:
            self._take_over(opened.driver, step)
        return step

    def _read(self, driver: Any) -> Row:
        item, options, table = self._item, self._options, Transfers(driver, self._run)
        is_in_outbox = outbox.current().lock_one(driver, item.kind, item.name)
        plan, released = table.read_plans()
        self._release_note = released
        self._seal, sealing = plan.get("seal", ""), plan.get("sealing", {})
        due, self._stored, is_noticed, self._is_outdated = table.read(self._seal, self._key)
        row = self._stored or Row()
        if row.fence > item.fence:
            raise LeaseLost(f"{item} has a successor")
        if self._is_outdated and options.keys_last:
            raise LeaseError(say.RECORD_OUTDATED("keys_last"))
        for column in filter(None, (sealing.get("payee"), released.get("payee")) if options.payee else ()):
            if not names.is_same_column(column, str(options.payee)) and (row.state is not State.SENT or is_noticed):
                raise _OtherPayee(say.PAYEE_CHANGED(self._run, column, options.payee))
        currency = names.currency_of(self._key, plan)
        is_payable = bool(due and Decimal(due)) and row.state not in PAID
        others = names.siblings(self._key, currency, released) if is_payable else []
        remembered = Remembered.of(item.payload)
        self._facts = Facts(
            due=due,
            currency=currency,
            is_in_outbox=is_in_outbox,
            is_retry=remembered.is_retry_after(row.fence),
            has_find=options.find is not None,
            keys_last=options.keys_last,
            now=table.read_clock() if options.keys_last or options.find else None,
            notices=table.read_notices(self._key) if is_noticed else (),
            paid_otherwise=next(filter(None, (self._find_paid_otherwise(table, other) for other in others)), None),
            remembered=remembered,
        )
        if row.fence == 0 and row.currency is None and "/" in self._key:  # leasectl may not have known the currency.
            return row._replace(currency=currency)
        return row

    def _find_paid_otherwise(self, table: Transfers, key: str) -> str | None:
        due, row, *_ = table.read(self._seal, key)
        if row and row.state in PAID + PERHAPS_PAID and Decimal(row.amount) != Decimal(due or 0):
            return " ".join(filter(None, [row.amount, row.currency]))
        return None

    def _take_over(self, driver: Any, step: Step) -> None:
        if step.row:
            outbox.current().begin_one(driver, self._item.kind, self._item.name)  # which makes the commit durable
            self._write(driver, step.row)
        if step is decision.ENQUEUE_AGAIN:
            self._enqueue(driver, self._payload(), 0)
        elif step.row and step.then is State.HELD:
            # Its item ends, so it takes no place among the forwarder's open rows.
            delay = min(HOLD_FIRST_S * 2 ** min(step.row.failures, 30), HOLD_MAX_S)
            self._enqueue(driver, self._payload() | {"held": True}, delay)

    def _payload(self) -> Json:
        """For the transfer's next item. While no amount is due, it repeats the present one."""
        last = self._item.payload
        if self._facts.due is None:
            return names.payload_of(last["amount"], last["seal"], last.get("currency"))
        currency = self._facts.currency if Decimal(self._facts.due) else None
        return names.payload_of(self._facts.due, self._seal, currency)

    def _enqueue(self, driver: Any, payload: Json, delay: float) -> None:
        outbox.current().store(driver, self._item.kind, [self._item.name], encode(payload).decode(), delay)

    def _hold(self, opened: Open, step: Step) -> Step:
        try:
            reason = self._options.hold and self._options.hold(opened.connection, self._transfer(step))
        except TransferCancelled as cancelled:
            return decision.after(step, self._facts, Answer.CANCELLED, _detail_of(cancelled))
        if reason is not None and not (isinstance(reason, str) and reason):
            raise TypeError(f"hold returns a reason that is not empty, or None, but not {type(reason).__name__}")
        return decision.after(step, self._facts, Answer.HELD if reason else Answer.OK, reason and _detail_of(reason))

    def _ask_bank(self, step: Step) -> Step:
        is_sending = step.then is Call.SEND
        if is_sending:
            self._item.check()
        try:
            function = self._options.send if is_sending else self._options.find
            receipt = _receipt_of(function(self._transfer(step))) if function else None
        except LeaseLost:
            raise
        except Exception as error:
            if is_sending and isinstance(error, TransferRefused):
                return decision.after(step, self._facts, Answer.REFUSED, _detail_of(error))
            if is_sending and isinstance(error, BankUnavailable) and error.new_key:
                return self._fail(step, Answer.NEW_KEY, error)
            return self._fail(step, Answer.UNAVAILABLE if isinstance(error, BankUnavailable) else Answer.ERROR, error)
        return decision.after(step, self._facts, Answer.OK if receipt or is_sending else Answer.NONE, receipt)

    def _ask_application(self, step: Step) -> Step:
        last = self._stored
        try:
            with self._watching_marks(step), self._transactions.begin(self._item._attempt) as opened:
                if step.then is Call.HOLD:
                    following = self._hold(opened, step)
                    self._take_over(opened.driver, following)
                    return following
                self._write(opened.driver, decision.booked(step, self._facts))
                if is_undone(self._book(opened.connection, step)):
                    raise TypeError(f"{step.then.value} must have done its work when it returns")
        except LeaseLost:
            raise
        except Exception as error:
            self._stored = last
            return self._fail(step, Answer.ERROR, error)
        return decision.after(step, self._facts, Answer.OK, None)

    def _watching_marks(self, step: Step) -> contextlib.AbstractContextManager[None]:
        if step.then is Call.RECORD and self._options.record:
            return paid_marks.watching(self._transactions, self._run, self._key, self._release_note)
        return contextlib.nullcontext()

    def _book(self, connection: Any, step: Step) -> object:
        assert step.row
        if step.then is Call.RECORD:
            return self._options.record and self._options.record(connection, self._transfer(step), step.row.receipt)
        notice = decision.notice_of(step.row, self._facts)
        assert notice
        return self._options.returned and self._options.returned(connection, self._transfer(step), notice.reason)

    def _fail(self, step: Step, answer: Answer, error: Exception) -> Step:
        """The error's text may have an account number, so only the application's database gets it."""
        place, name = traceback.extract_tb(error.__traceback__)[-1], type(error).__name__
        self._raised = f"{step.then.value} raised {name} at {place.filename}:{place.lineno}"
        self._failure = (
            say.RECEIPT_UNUSABLE(step.then.value, error.args[0])
            if isinstance(error, _UnusableReceipt)
            else f"{self._raised}; until the next attempt, its record has the message"
        )
        detail = self._failure if isinstance(error, _UnusableReceipt) else _detail_of(error)
        return decision.after(step, self._facts, answer, detail)

    def _report(self, step: Step) -> Json:
        """The coordinator's copy of the record. The receipt and the detail stay in the application's database."""
        row = self._stored or Row()
        copied = ("amount", "currency", "payment", "key_number", "keyed_at", "verdict")
        return fields(
            state=row.state.value, difference=step.difference, **{name: getattr(row, name) for name in copied}
        )

    def _end(self, state: State, row: Row | None) -> Json | None:
        if state is State.SENT:
            return None if row else {"nothing_due": True}
        if state is State.WAITING and row:
            put_off(self._item, min(2 ** min(row.failures - 1, 30), DELAY_MAX_S), self._failure)
        is_negative = state is State.REFUSED and row and Decimal(row.amount) < 0
        reason = say.AMOUNT_NEGATIVE() if is_negative else _REASONS[state]
        if state is State.DROPPED and self._facts.remembered.stopped:
            reason = say.TRANSFER_STOPPED()
        (log.info if state in (State.HELD, State.WAITING) else log.warning)("%s has ended: %s", self._item, reason)
        code, payment = None if state is State.FAILED else state.value, row and row.payment > 1 and row.payment
        self._item._give_up("fail", fields(reason=reason, retry=False, code=code, payment=payment or None))
        return None

    def _transfer(self, step: Step) -> Transfer:
        row = step.row or Row()
        reference = names.reference_of(self._item.name, row.payment)
        key = uuid.UUID(bytes=hashlib.sha256(f"{row.key_number} {reference}".encode()).digest()[:16], version=4)
        payee, period = names.payee_of(self._key, row.currency), self._run.rpartition("/")[2]
        since = min(filter(None, [row.keyed_at, self._facts.remembered.sendable_since, time.time()]))
        earliest_send = datetime.fromtimestamp(since - CLOCK_MARGIN_S, timezone.utc)
        return Transfer(reference, period, payee, Decimal(row.amount), str(key), row.currency, earliest_send)

    def _write(self, driver: Any, row: Row | None) -> None:
        if row and not Transfers(driver, self._run).write(self._key, self._stored, row, self._is_outdated):
            if self._raised:  # A hook or a lost reply can fail a transaction after its commit.
                raise LeaseError(f"{self._raised}, perhaps in a hook after its commit; the next attempt goes on")
            raise LeaseError(f"another has changed the record of {self._item.name}")
        self._stored = row


def put_off(item: Item, delay: float, reason: str) -> NoReturn:
    """It uses no attempt, so no transfer dies of an outage, and it counts for the kind's brake."""
    log.warning("%s is put off: %s", item, reason)
    item.later(delay, reason)


def _receipt_of(returned: Any) -> str | None:
    """An SDK's object stands for its id. Anything else, such as False or an unread response, may mean a failure."""
    answer = _async.on_loop(_async.own_loop(), lambda: returned) if inspect.isawaitable(returned) else returned
    if answer is None:
        return None

    def member(name: str) -> Any:
        return answer.get(name) if isinstance(answer, Mapping) else getattr(answer, name, None)

    has_failed = member("error") or member("errors") or str(member("status")).lower().rpartition(".")[2] in _FAILURES
    value = answer if isinstance(answer, str | int | uuid.UUID) else None if has_failed else member("id")
    if isinstance(value, bool) or not isinstance(value, str | int | uuid.UUID) or value == "":
        raise _UnusableReceipt(type(answer).__name__)
    return reason_of(str(value))[: tables.RECEIPT_CHARACTERS]


def _detail_of(cause: Exception | str) -> str:
    return reason_of(cause)[: tables.DETAIL_CHARACTERS]
