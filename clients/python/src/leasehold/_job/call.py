"""A call of a job: it finds out whether there is anything to do, and starts the period's run."""

import contextlib
import enum
from collections.abc import Callable

from .. import _frameworks
from .._db.database import Source
from .._errors import Final, Held, LeaseError
from .._link.kafka import log
from .._run import Run
from .._wire import Json
from .period import Period, Plan
from .record import PERIOD, Record, Row
from .transactions import Transactions


class Outcome(enum.Enum):
    """What a call of a job found. None of these is an error."""

    FINISHED = "finished"
    ALREADY_FINISHED = "has already finished"
    ELSEWHERE = "is being worked on elsewhere"
    STOPPED = "was cancelled or paused by an operator"


class Patience:
    """Ends the wait for the period's own lease once its holder has renewed it. A crashed holder is waited out."""

    def __init__(self, kind: str, name: str, holder: str) -> None:
        self._own, self._holder = (kind, name), holder
        self._seen: tuple[object, object] | None = None

    def is_own(self, result: Json) -> bool:
        blocker = result.get("held_by", {})
        return (blocker.get("kind"), blocker.get("lease")) == self._own

    def has_ended(self, result: Json) -> bool:
        if not self.is_own(result):
            return result.get("reason") == "paused"
        blocker = result["held_by"]
        self._seen = self._seen or (blocker.get("fence"), blocker.get("until"))
        return blocker.get("holder") == self._holder or self._seen != (blocker.get("fence"), blocker.get("until"))


def call(
    kind: str, name: str, plan: Plan, database: Source, holder: Callable[[], str], start: Callable[..., Run]
) -> Outcome:
    """`start` takes the start's further fields and a `gives_up` function."""
    label, record = f"{kind}/{name}", Record(f"{kind}/{name}")
    _frameworks.drop_unusable()
    with contextlib.closing(Transactions(database)) as transactions:
        rows = record.read_or_create(transactions)
        if rows:
            record.refuse_leftover(transactions)
        if rows and rows.get(PERIOD, Row()).state == "finished":
            return _logged(label, Outcome.ALREADY_FINISHED)
        patience = Patience(kind, name, holder())
        try:
            run = start({}, patience.has_ended)
        except Held as refusal:
            if not patience.is_own(refusal.result) and refusal.reason != "paused":
                raise
            return _logged(label, Outcome.STOPPED if refusal.reason == "paused" else Outcome.ELSEWHERE)
        except Final as refusal:
            if (state := refusal.result.get("state")) == "cancelled":
                return _logged(label, Outcome.STOPPED)
            if state != "finished":
                raise LeaseError(f"{label} has failed and needs an operator: see leasectl stuck") from refusal
            if record.read(transactions).get(PERIOD, Row()).state not in ("complete", "finished"):
                Period(start({"again": True}, patience.has_ended), plan, transactions).disown("has finished")
            record.mark_finished(transactions)
            return _logged(label, Outcome.ALREADY_FINISHED)
        Period(run, plan, transactions).settle(is_table_new=rows is None)
    return _logged(label, Outcome.FINISHED)


def _logged(label: str, outcome: Outcome) -> Outcome:
    (log.warning if outcome is Outcome.STOPPED else log.info)("%s %s", label, outcome.value)
    return outcome
