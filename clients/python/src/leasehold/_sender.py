"""The handler that sends a release's transfers. tests/clients/rules/transfers.txt has the rules."""

import contextlib
import hashlib
import inspect
import traceback
import uuid
from collections.abc import Callable
from dataclasses import dataclass
from decimal import Decimal
from typing import Any, NoReturn

from . import _async, _frameworks
from . import _say as say
from ._db import outbox, transfers
from ._db.database import Source, check_source
from ._db.transfers import Row, Transfers
from ._errors import LeaseError, LeaseLost, Rollback
from ._item import Item, is_undone
from ._job.record import PeriodState, Record
from ._job.record import Row as JobRow
from ._job.transactions import Transactions
from ._link.kafka import log
from ._types import DatabaseSource
from ._wire import Json, reason_of

SENDS_MAX = 25  # under one key, with an unknown result; with the delays, that takes an hour and a half
DELAY_MAX_S, WAIT_S = 300, 10
_OPEN = ("begun", "undecided")  # the bank may have it
_REASONS = {
    "refused": say.TRANSFER_REFUSED(),
    "undecided": say.TRANSFER_UNDECIDED(),
    "differs": say.TRANSFER_DIFFERS(),
    "withheld": say.TRANSFER_WITHHELD(),
}
_NEGATIVE = "its amount is negative"


class TransferRefused(Exception):
    """`send` raises it if the bank has refused this transfer, and certainly has not paid."""


class BankUnavailable(Exception):
    """`send` raises it if the request certainly was not carried out, and the same one may succeed later."""


@dataclass(frozen=True)
class Transfer:
    reference: str
    """Names the transfer for good, as settlement/royalties/2026-06/17. Give it to the bank, and find it by that."""
    period: str
    payee: str
    amount: Decimal
    key: str
    """The idempotency key, a UUID. It changes only when the transfer is known not to have been made."""


class _Ended(Exception):
    """The item waits for an operator, or for a new release. The argument is a key of _REASONS."""


class Sender:
    """A handler for `Client.worker` that sends each transfer of `Client.release` once.

    `send(transfer)` calls the bank, and returns its receipt as text, or None. Any exception but TransferRefused and
    BankUnavailable means that the bank may have paid. `find(transfer)` returns the receipt of a transfer with that
    reference, or None; without it, a person decides such a transfer. Both run outside any transaction, and may be
    coroutine functions.
    `record(connection, transfer, receipt)` writes in the transaction that records the transfer as sent.

    `database` is the job's: a Django alias, a SQLAlchemy engine or a function that opens a connection.
    """

    def __init__(
        self,
        send: Callable[[Transfer], Any],
        *,
        find: Callable[[Transfer], Any] | None = None,
        record: Callable[[Any, Transfer, str | None], object] | None = None,
        database: DatabaseSource = None,
    ) -> None:
        self._database: Source = _frameworks.default_database() if database is None else database
        if self._database is None:
            raise ValueError("a Sender needs the database of its job: pass database=")
        check_source(self._database)
        if not all(callable(one) for one in (send, find or send, record or send)):
            raise TypeError("a Sender's send, find and record are functions")
        self._send, self._find, self._record = send, find, record

    def __call__(self, item: Item) -> Json | None:
        if item.name.count("/") < 3:
            item.fail(say.NO_TRANSFER(), retry=False)
            return None
        with contextlib.closing(Transactions(self._database)) as transactions:
            try:
                return _Attempt(self, item, transactions).run()
            except _Ended as ended:
                log.warning("%s has ended: %s", item, reason := _REASONS[ended.args[0]])
                item._give_up("fail", {"reason": reason, "retry": False, "code": ended.args[0]})
                return None
            except (Rollback, LeaseLost):
                raise
            except Exception as error:  # its own statements, which carry nothing of the user's
                _put_off(item, WAIT_S, f"its record cannot be used: {reason_of(error).splitlines()[0]}")


class _Attempt:
    def __init__(self, sender: Sender, item: Item, transactions: Transactions) -> None:
        self._sender, self._item, self._transactions = sender, item, transactions
        *names, self._period, self._payee = item.name.split("/", 3)
        self._run = "/".join([*names, self._period])
        self._row: Row | None = None
        self._due: str | None = None
        """None if the period is closed, or is being redone and has not been released again."""
        self._was_open = False

    def run(self) -> Json | None:
        with self._transactions.begin(self._item._attempt) as (_, driver, _):  # which passes no framework's hooks
            is_in_outbox = outbox.current().lock_sent(driver, self._item.kind, [self._item.name])
            self._read(driver)
            if not is_in_outbox and not (self._row and self._row.state == "confirmed"):  # which needs no bank
                self._item.fail(say.TRANSFER_NOT_FROM_OUTBOX(), retry=False)
                return None
            row = self._begin(driver)
        if row is None:
            if self._due is None:
                raise _Ended("withheld")
            return {"nothing_due": True}
        if row.state == "begun":
            row = self._ask_bank(row)
        if row.state == "confirmed":
            row = self._record(row)
        if row.state != "sent":
            raise _Ended(row.state)
        if self._differs(row):
            self._commit(row._replace(detail=f"{row.amount} was sent, and {self._due} is due"))
            raise _Ended("differs")
        return None

    def _read(self, driver: Any) -> None:
        period, table = Record(self._run).read_period(driver) or JobRow(), Transfers(driver, self._run)
        seal = period.plan.get("seal", "") if period.state is PeriodState.FINISHED else ""
        self._due, self._row = table.read(seal, self._payee)

    def _begin(self, driver: Any) -> Row | None:
        """Takes the record over. None if there is nothing to send."""
        row = self._row or Row("unsent", "0")
        if row.fence > self._item.fence:
            raise LeaseLost(f"{self._item} has a successor")
        self._was_open = row.state in _OPEN
        if row.state not in ("sent", "confirmed"):
            if self._was_open:
                row = row._replace(state="begun" if self._sender._find else "undecided")
            elif self._due is None or not Decimal(self._due):
                return None
            else:
                row = self._open(row, self._due)
        outbox.current().begin_work(driver, self._item.kind, [self._item.name])  # which makes the commit durable
        return self._write(driver, row._replace(fence=self._item.fence, generation=self._item.generation))

    def _open(self, row: Row, due: str) -> Row:
        if Decimal(due) < 0:
            return row._replace(state="refused", amount=due, detail=_NEGATIVE)
        if row.state == "refused" and row.generation != self._item.generation and Decimal(row.amount) > 0:
            return row._replace(amount=due)  # no operator's retry, and the payee may have been paid by other means
        if row.state in ("refused", "denied"):  # a bank would replay its stored answer
            row = row._replace(key_number=row.key_number + 1, sends=0, failures=0)
        return row._replace(state="begun", amount=due)

    def _ask_bank(self, row: Row) -> Row:
        transfer, is_sending = self._transfer(row), False
        try:
            if self._sender._find and (found := _receipt_of(self._sender._find(transfer))):
                return row._replace(state="confirmed", receipt=found)
            if self._was_open and (self._due is None or self._differs(row) or row.sends >= SENDS_MAX):
                return self._commit(row._replace(state="undecided"))
            if Decimal(row.amount) <= 0:  # a restore marks each transfer as begun, also one that was refused for this
                return self._commit(row._replace(state="refused", detail=_NEGATIVE))
            self._item.check()
            is_sending = True
            return row._replace(state="confirmed", receipt=_receipt_of(self._sender._send(transfer)))
        except LeaseLost:
            raise
        except Exception as error:
            if is_sending and isinstance(error, TransferRefused):
                return self._commit(row._replace(state="refused", detail=_detail_of(error)))
            if is_sending and not isinstance(error, BankUnavailable):
                self._fail(row._replace(sends=row.sends + 1), "send", error)
            self._fail(row if self._was_open else row._replace(state="unsent"), "send" if is_sending else "find", error)

    def _record(self, row: Row) -> Row:
        last = self._row
        try:
            with self._transactions.begin(self._item._attempt) as (connection, driver, _):
                sent = self._write(driver, row._replace(state="sent", detail=None))
                if self._sender._record and is_undone(
                    self._sender._record(connection, self._transfer(row), row.receipt)
                ):
                    raise TypeError("record must have done its work when it returns")
            return sent
        except LeaseLost:
            raise
        except Exception as error:
            self._row = last
            self._fail(row, "record", error)

    def _fail(self, row: Row, function: str, error: Exception) -> NoReturn:
        """The error's text may have an account number, so only the application's database gets it."""
        self._commit(row._replace(failures=row.failures + 1, detail=_detail_of(error)))
        place = traceback.extract_tb(error.__traceback__)[-1]
        reason = f"{function} raised {type(error).__name__} at {place.filename}:{place.lineno}"
        _put_off(self._item, min(2 ** min(row.failures, 30), DELAY_MAX_S), f"{reason}; its record has the message")

    def _differs(self, row: Row) -> bool:
        return self._due is not None and Decimal(self._due) != Decimal(row.amount)

    def _transfer(self, row: Row) -> Transfer:
        key = uuid.UUID(bytes=hashlib.sha256(f"{row.key_number} {self._item.name}".encode()).digest()[:16], version=4)
        return Transfer(self._item.name, self._period, self._payee, Decimal(row.amount), str(key))

    def _commit(self, row: Row) -> Row:
        with self._transactions.begin(self._item._attempt) as (_, driver, _):
            return self._write(driver, row)

    def _write(self, driver: Any, row: Row) -> Row:
        if not Transfers(driver, self._run).write(self._payee, self._row, row):
            raise LeaseError(f"another has changed the record of {self._item.name}")
        self._row = row
        return row


def _put_off(item: Item, delay: float, reason: str) -> NoReturn:
    """It uses no attempt, so no transfer dies of an outage, and it counts for the kind's brake."""
    log.warning("%s is put off: %s", item, reason)
    item.later(delay, reason)


def _receipt_of(returned: Any) -> str | None:
    """Anything else, such as False or an unread response, may stand for a failure."""
    value = _async.on_loop(_async.own_loop(), lambda: returned) if inspect.isawaitable(returned) else returned
    if value is None:
        return None
    if isinstance(value, bool) or not isinstance(value, str | int | uuid.UUID) or value == "":
        raise TypeError(f"a receipt is a text that is not empty, a number or None, not {value!r}")
    return reason_of(str(value))[: transfers.RECEIPT_CHARACTERS]


def _detail_of(error: Exception) -> str:
    return reason_of(error)[: transfers.DETAIL_CHARACTERS]
