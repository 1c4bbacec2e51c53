"""The transfer that an attempt holds: it reads the facts once, and writes the record under the attempt's fence."""

import hashlib
import time
import uuid
from collections.abc import Callable
from datetime import UTC, datetime
from decimal import Decimal
from typing import Any, NamedTuple

from .. import _messages as messages
from .._db import outbox
from .._errors import LeaseLost
from .._item import Item
from .._job.books.accounts import Account, Accounts
from .._job.books.entries import timestamp
from .._job.store.plan import Plan
from .._wire import encode
from . import names, tables, transfer_decision
from .coordinator_record import CoordinatorRecord
from .currency_moves import Owed, may_have_moved
from .states import PAID, PERHAPS_PAID, State
from .tables import StoredTransfer, TransferTables
from .transfer import Transfer
from .transfer_facts import AccountMarks, TransferFacts
from .transfer_row import OTHER_ACCOUNT, TransferRow

CLOCK_MARGIN_S = 300  # The bank's clock may be behind ours.


class SenderOptions(NamedTuple):
    """The arguments of a `Sender`, which documents them."""

    send: Callable[[Transfer], Any]
    find: Callable[[Transfer], Any] | None
    hold: Callable[[Any, Transfer], str | None] | None
    record: Callable[[Any, Transfer, str | None], object] | None
    returned: Callable[[Any, Transfer, str], object] | None
    keys_last: float | None
    payee: str | None
    checked_payees: set[tuple[str, str]]
    """The runs, each with its payee's column, whose job has released no other column."""
    on_hold: Callable[[], None] | None = None
    """It is set if the worker rechecks holds by itself, and tells the worker of a new one."""


class PayeeChanged(Exception):
    """The period was sealed or first paid with another payee's column than the Sender expects."""


def read_account(driver: Any, plan: Plan, key: str) -> Account:
    """Returns the present account of a transfer's payee. It is empty if the seal declares none."""
    payee = names.payee_of(key, names.currency_of(key, plan))
    account = Accounts(driver, plan.accounts).read(payee) if plan.accounts else None
    return account or Account(None, "")


def argument_of(name: str, row: TransferRow, account: str | None, sendable_since: float | None = None) -> Transfer:
    """Returns what the application's functions get. Every client must derive the same idempotency key."""
    run, key = names.split(name)
    reference = names.reference_of(name, row.payment)
    digest = hashlib.sha256(f"{row.key_number} {reference}".encode()).digest()
    known_times = filter(None, [row.keyed_at, sendable_since, time.time()])
    return Transfer(
        reference=reference,
        period=run.rpartition("/")[2],
        payee=names.payee_of(key, row.currency),
        amount=Decimal(row.amount),
        key=str(uuid.UUID(bytes=digest[:16], version=4)),
        currency=row.currency,
        earliest_send=datetime.fromtimestamp(min(known_times) - CLOCK_MARGIN_S, UTC),
        account=account,
    )


class HeldTransfer:
    def __init__(self, driver: Any, item: Item, options: SenderOptions) -> None:
        """Locks the item's row in the outbox, and reads the transfer. Raises if this Sender must not work on it."""
        self._item = item
        self.run, self.key = names.split(item.name)
        transfers = TransferTables(driver, self.run)
        is_in_outbox = outbox.current().lock_one(driver, item.kind, item.name)
        self._plan, self.release_note = transfers.read_plan_and_note()
        self._seal = self._plan.seal or ""
        stored = transfers.read(self._seal, self.key)
        self.stored_row = stored.row
        """The record as the database has it."""
        row = stored.row or TransferRow()
        self._require_usable(transfers, stored, options)

        currency = names.currency_of(self.key, self._plan)
        coordinator = CoordinatorRecord.of(item.payload)
        is_payable = Decimal(stored.due or 0) != 0 and row.state not in PAID
        moved = self._find_paid_in_other_currency(transfers, stored.due, currency) if is_payable else None
        self._account = marks = None
        if self._plan.accounts and Decimal(stored.due or 0) > 0 and (is_payable or stored.has_notices):
            self._account, present = read_account(driver, self._plan, self.key)
            payee = names.payee_of(self.key, currency)
            marks = AccountMarks(Accounts(driver, self._plan.accounts).read_noted(self.run, self._seal, payee), present)
        self.facts = TransferFacts(
            due=stored.due,
            currency=currency,
            is_in_outbox=is_in_outbox,
            is_retry=coordinator.is_retry_after(row.fence),
            is_in_gap=self.release_note.sendable_since is not None,
            has_find=options.find is not None,
            keys_last=options.keys_last,
            now=tables.read_clock(driver) if options.keys_last or options.find else None,
            notices=transfers.read_notices(self.key) if stored.has_notices else (),
            paid_in_other_currency=moved,
            coordinator=coordinator,
            seal=self._seal,
            time=timestamp(),
            account=marks,
        )

    def row_to_begin_with(self) -> TransferRow:
        """Returns the stored record, or a new one, with this attempt's fence."""
        row = self.stored_row or TransferRow()
        is_owed = Decimal(self.facts.due or 0) > 0
        if transfer_decision.is_lost(row, self.facts.coordinator):
            row = transfer_decision.row_after_loss(row, self.facts)
        # A release that both copies have lost may have paid it, so the bank is asked before `hold` can set it aside.
        elif not self.stored_row and is_owed and self.facts.has_find and self.facts.is_in_gap:
            row = row._replace(state=State.BEGUN, amount=str(self.facts.due), currency=self.facts.currency)
        # leasectl writes a record without a fence, and may not have known the currency. During a redo, no plan has it.
        if row.fence == 0 and row.currency is None and "/" in self.key:
            row = row._replace(currency=self.facts.currency or names.released_currency_of(self.key, self.release_note))
        return row._replace(fence=self._item.fence)

    def try_write(self, driver: Any, row: TransferRow) -> bool:
        """Returns False if the record has changed since this attempt last read or wrote it."""
        transfers = TransferTables(driver, self.run)
        if not transfers.write(self.key, self.stored_row, row):
            return False
        self._track_unconfirmed_account(driver, row)
        self.stored_row = row
        return True

    def _track_unconfirmed_account(self, driver: Any, row: TransferRow) -> None:
        if not (self._plan.accounts and self.facts.account):
            return
        accounts, payee = Accounts(driver, self._plan.accounts), names.payee_of(self.key, self.facts.currency)
        if row.verdict == OTHER_ACCOUNT:
            accounts.note_unconfirmed(self.run, payee, self.facts.account.approved)
        elif row.state is State.BEGUN and self.stored_row and self.stored_row.has_verdict_on_account:
            accounts.forget_unconfirmed(self.run, payee)

    def keep_returned(self, driver: Any) -> None:
        TransferTables(driver, self.run).keep_returned(self.key, self.facts.time)

    def enqueue_again(self, driver: Any, *, delay_s: float = 0, is_held: bool = False) -> None:
        """Puts the transfer's next item into the outbox. While no amount is due, it repeats the present item's."""
        item = self._item
        if self.facts.due is None:
            payload = names.payload_of(item.payload["amount"], item.payload["seal"], item.payload.get("currency"))
        else:
            payload = names.payload_of_due(self.facts.due, self._seal, self.facts.currency)
        if is_held:
            payload["held"] = True
        outbox.current().store(driver, item.kind, [item.name], encode(payload).decode(), delay_s)

    def as_argument(self, row: TransferRow) -> Transfer:
        times = filter(None, [self.facts.coordinator.sendable_since, self.release_note.sendable_since])
        return argument_of(self._item.name, row, self._account, min(times, default=None))

    def _require_usable(self, transfers: TransferTables, stored: StoredTransfer, options: SenderOptions) -> None:
        row = stored.row or TransferRow()
        if row.fence > self._item.fence:
            raise LeaseLost(f"{self._item} has a successor")
        if row.state is State.SENT and not stored.has_notices:
            return  # No function of the application's will be called.
        sealed_with = self._plan.seal_columns.payee if self._plan.seal_columns else None
        columns = [column for column in (sealed_with, self.release_note.payee) if column]
        if options.payee:
            self._require_payee_column(columns, options.payee)
        elif columns:
            self._require_only_one_column(transfers, columns, options.checked_payees)

    def _require_payee_column(self, columns: list[str], expected: str) -> None:
        for column in columns:
            if not names.is_same_column(column, expected):
                raise PayeeChanged(messages.PAYEE_CHANGED(self.run, column, expected))

    def _require_only_one_column(
        self, transfers: TransferTables, columns: list[str], checked: set[tuple[str, str]]
    ) -> None:
        """Nothing says which of two columns `send` was written for. The job's other periods are read once for a run."""
        own, *others = columns
        if (self.run, own) not in checked:
            others += transfers.read_released_payee_columns()
        for other in others:
            if not names.is_same_column(own, other):
                raise PayeeChanged(messages.PAYEE_UNNAMED(self.run, other, own))
        checked.add((self.run, own))

    def _find_paid_in_other_currency(
        self, transfers: TransferTables, due: str | None, currency: str | None
    ) -> str | None:
        """Returns the amount and the currency of a payment that a redo may have moved into this transfer."""
        for key in names.keys_in_other_currencies(self.key, currency, self.release_note):
            other = transfers.read(self._seal, key)
            if other.row is None or other.row.state not in PAID + PERHAPS_PAID or other.row.waits_for_file:
                continue
            paid = Decimal(other.row.amount)
            other_currency = names.currency_after(key, names.payee_of(self.key, currency))
            if paid == 0 and other.row.state in PERHAPS_PAID:  # A restore has lost the amount.
                return messages.AMOUNT_PERHAPS(names.describe_amount(messages.AMOUNT_UNKNOWN(), other_currency))
            if paid == Decimal(other.due or 0):
                continue
            source = Owed(first=Decimal(transfers.read_first_due(key) or 0), now=Decimal(other.due or 0))
            target = Owed(first=Decimal(transfers.read_first_due(self.key) or 0), now=Decimal(due or 0))
            if may_have_moved(paid, source, target):
                amount = names.describe_amount(other.row.amount, other_currency)
                return amount if other.row.state in PAID else messages.AMOUNT_PERHAPS(amount)
        return None
