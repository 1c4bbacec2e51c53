"""The steps of an attempt at a transfer, and the answers that the application's functions give to them."""

import enum
from typing import NamedTuple

from .states import State
from .transfer_row import TransferRow


class Function(enum.Enum):
    """One of the functions that the application has given to its Sender."""

    HOLD = "hold"
    FIND = "find"
    SEND = "send"
    RECORD = "record"
    RETURNED = "returned"

    @property
    def is_booking(self) -> bool:
        return self in (Function.RECORD, Function.RETURNED)


class Answer(enum.Enum):
    OK = enum.auto()
    NOT_FOUND = enum.auto()  # `find` says that the bank does not have the payment.
    HELD = enum.auto()  # `hold` has given a reason.
    CANCELLED = enum.auto()  # `hold` has cancelled the payout.
    REFUSED = enum.auto()  # The bank has refused this request.
    UNAVAILABLE = enum.auto()  # The bank has certainly not carried this request out.
    NEW_KEY = enum.auto()  # The bank is unavailable, and would repeat that answer under this key.
    ERROR = enum.auto()  # The function has failed. After `send`, the bank may have paid.


class Call(NamedTuple):
    """The attempt commits the row, and then calls the function. A booking instead commits its result with the call."""

    function: Function
    row: TransferRow
    may_be_at_bank: bool = False
    """Whether an earlier attempt may have given this payment to the bank."""


class End(NamedTuple):
    """The attempt commits the row if there is one, and then tells the coordinator the state."""

    state: State
    row: TransferRow | None = None


Step = Call | End

ENQUEUE_AGAIN = End(State.WAITING)
"""An operator has reopened a transfer that has left the outbox, so it must pass the outbox once more."""
