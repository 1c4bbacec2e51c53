"""Written by tools/findings/generate.py from findings/transfers.toml. Do not edit."""

import enum


class State(enum.Enum):
    UNDECIDED = "undecided"
    RETURNED = "returned"
    REFUSED = "refused"
    FAILED = "failed"
    WAITING = "waiting"
    HELD = "held"
    WITHHELD = "withheld"
    DROPPED = "dropped"
    SENT = "sent"
    DISPUTED = "disputed"
    UNSENT = "unsent"
    BEGUN = "begun"
    DENIED = "denied"
    CONFIRMED = "confirmed"


class Verdict(enum.Enum):
    SENT = "sent"
    NOT_SENT = "not_sent"
    PAID_ELSEWHERE = "paid_elsewhere"
    NEW_ACCOUNT = "new_account"
    RETURNED = "returned"


PAID = (State.SENT, State.CONFIRMED)
PERHAPS_PAID = (State.UNDECIDED, State.DISPUTED, State.BEGUN)
