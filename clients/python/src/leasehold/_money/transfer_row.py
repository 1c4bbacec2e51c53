"""A transfer's row in leasehold_transfer, and the notices of its returns in leasehold_return."""

from collections.abc import Sequence
from typing import NamedTuple

from .states import PAID, State, Verdict
from .transfer import UNEXPORTED

NOTICE_ID_CHARACTERS = 200
RECEIPT_CHARACTERS = 500
DETAIL_CHARACTERS = 1000
STOPPED = "stopped"
"""The `verdict` of a transfer that an operator has stopped before its release."""
OTHER_ACCOUNT = "other_account"
"""The `verdict` while a person has not confirmed the record's `account`."""
RESTORED = "restored"
"""The `verdict` while a person has not said whether an export that a restore has lost had listed the transfer."""


class TransferRow(NamedTuple):
    """A transfer's record. The fields are named like the columns."""

    state: State = State.UNSENT
    amount: str = "0"
    """The amount that was sent, or was last tried."""
    fence: int = 0
    """The fence of the last attempt that has written the record."""
    key_number: int = 0
    """How many idempotency keys the payment had before its present one."""
    sends: int = 0
    """How many requests under the present key have had an unknown result."""
    failures: int = 0
    """How often the transfer was put off or held. The delay grows with it."""
    receipt: str | None = None
    detail: str | None = None
    """The text of the last refusal, error or hold."""
    currency: str | None = None
    payment: int = 1
    """The number of the present payment. It grows with each return."""
    keyed_at: int | None = None
    """When the bank may first have got the present key, in seconds on the database's clock."""
    verdict: str | None = None
    """What an operator has decided about the payment, or one of the values above."""
    seal: str | None = None
    """The seal under which the payment was begun. This and the next field are None if they are unknown."""
    sent_at: str | None = None
    account: str | None = None
    """The mark of the account that the payment was last meant for."""

    @property
    def has_verdict_on_account(self) -> bool:
        return self.verdict in (OTHER_ACCOUNT, Verdict.NEW_ACCOUNT.value)

    @property
    def waits_for_file(self) -> bool:
        """Whether no export has listed it. The export takes the amount that is due by then."""
        return self.receipt == UNEXPORTED and self.verdict != RESTORED

    def is_paid_with(self, notice_id: str) -> bool:
        """Whether a notice with that id is about the present payment."""
        return self.state in PAID and self.receipt is not None and self.receipt[:NOTICE_ID_CHARACTERS] == notice_id


class ReturnNotice(NamedTuple):
    """Says that the bank has returned a payment."""

    payment: int
    receipt: str
    """The bank's id of the payment. It is empty if it is unknown."""
    reason: str
    is_certain: bool
    """Whether an operator or a restore has named the payment, so that no receipt needs to match."""
    next_state: State
    """The state of the next payment. A restore may know that it has begun. SENT says that nothing was returned."""


def is_upheld(payment: int, notices: Sequence[ReturnNotice]) -> bool:
    """Whether an operator has found that the payment has not come back. The record has it under the next number."""
    return any(notice.payment == payment and notice.next_state is State.SENT for notice in notices)
