"""What a Sender decides from, besides the transfer's record."""

from collections.abc import Sequence
from decimal import Decimal
from typing import NamedTuple

from .coordinator_record import CoordinatorRecord
from .transfer_row import OTHER_ACCOUNT, ReturnNotice, TransferRow


class AccountMarks(NamedTuple):
    """A mark is empty if the payee has no account."""

    approved: str
    present: str


class TransferFacts(NamedTuple):
    due: str | None
    """The released amount. None if the period is closed, or is being redone and has not been released again."""
    currency: str | None
    is_in_outbox: bool
    """Whether the outbox in this database has sent the item. Otherwise it may come from a copy of the database."""
    is_retry: bool
    """Whether an operator has asked for a payment since the record was last written."""
    is_in_gap: bool
    """Whether both copies have lost a time in which the period may have been paid."""
    has_find: bool
    """Whether the Sender can ask the bank about a payment."""
    keys_last: float | None
    """For how many seconds the bank remembers an idempotency key."""
    now: int | None
    """The seconds on the database's clock, if `find` or `keys_last` needs them."""
    notices: Sequence[ReturnNotice]
    paid_in_other_currency: str | None
    """An amount and a currency that the payee may have got, and that a redo may have moved into this transfer."""
    coordinator: CoordinatorRecord
    seal: str
    time: str
    """The attempt's time, as the books store it."""
    account: AccountMarks | None
    """None unless the seal declares accounts, and the transfer may have to be paid."""

    def is_account_accepted(self, row: TransferRow) -> bool:
        """Whether the approval covers the payee's present account, or an operator has accepted it since."""
        if self.account is None or self.account.present == self.account.approved:
            return True
        return self.account.present == row.account and row.verdict != OTHER_ACCOUNT

    def differs_from_due(self, row: TransferRow) -> bool:
        return self.due is not None and Decimal(self.due) != Decimal(row.amount)

    def bank_remembers_key(self, row: TransferRow) -> bool:
        """Only half of `keys_last` is used. The rest is the margin for slow calls and for the bank's clock."""
        if self.keys_last is None or self.now is None or row.keyed_at is None:
            return False
        return 0 <= self.now - row.keyed_at < self.keys_last / 2
