"""The exceptions of this package."""

from datetime import datetime
from typing import Any

from . import _messages as messages
from ._reason import Reason
from ._wire import Json


class LeaseError(Exception):
    """The base class. Raised itself for a missing topic, a missing ACL or a closed client."""

    _finding: str | None = None

    def __init__(self, *args: object) -> None:
        super().__init__(*(str(arg) if isinstance(arg, Reason) else arg for arg in args))
        for arg in args:
            if isinstance(arg, Reason):
                self._finding = arg.code

    @property
    def finding(self) -> str | None:
        """The code of its cause, if it has one. `leasectl explain` takes it."""
        return self._finding


class Unanswered(LeaseError):
    """No result arrived in time. The command may still take effect."""


class LeaseLost(LeaseError):
    """The lease expired or was taken over. Stop writing."""


class NotCommitted(LeaseError):
    """The work's transaction did not commit, so the attempt has failed instead of finishing."""


class TooLate(LeaseError):
    """An outbox's key cannot be withdrawn or referenced, because its work may have begun or ended. Roll back."""


class Unsendable(LeaseError):
    """A release has found rows that differ from their seal, or that cannot be sent. It has enqueued none of them."""


class Rollback(Exception):
    """Ends a handler that gave up an item after `once`, so that the gate's record is not committed alone."""


class Refused(LeaseError):
    """The coordinator refused a command and changed nothing. `result` is its whole answer."""

    result: Json
    outcome: str
    reason: str | None

    def __init__(self, result: Json) -> None:
        super().__init__(result)
        self.result = result
        self.outcome = result["outcome"]
        self.reason = result.get("reason")

    def __str__(self) -> str:
        details = {key: self.result[key] for key in ("state", "reason", "field", "detail") if key in self.result}
        details |= self.result.get("held_by", {})
        text = "".join(f", {key} {value}" for key, value in details.items())
        return f"{self.result['kind']}/{self.result['lease']}: {self.outcome}{text}"


class Held(Refused):
    """Another lease is in the way. Holder and expiry are None if it is a row lock (`busy`)."""

    lease: str | None
    resource: str | None
    holder: str | None
    until: datetime | None

    def __init__(self, result: Json) -> None:
        super().__init__(result)
        blocker = result.get("held_by", {})
        self.lease = blocker.get("lease")
        self.resource = blocker.get("resource")
        self.holder = blocker.get("holder")
        self.until = datetime.fromisoformat(blocker["until"]) if "until" in blocker else None


class Final(Refused):
    """The name has ended. Pass `again=True` to use it again."""


class BasisChanged(LeaseError):
    """Guarded rows or a watched query changed under a run. `changes` has the edits that the coordinator recorded.

    If `has_finished`, the run's output is committed and needs a check. Otherwise a start or a commit was refused.
    """

    result: Json
    changes: list[Json]
    has_finished: bool

    def __init__(self, result: Json, cause: str | Reason | None = None) -> None:
        super().__init__(result, cause)
        self.result = result
        self.changes = result.get("changes", [])
        self.has_finished = cause is None

    @classmethod
    def of(cls, run: Any, cause: str | Reason) -> BasisChanged:
        return cls({"kind": run.kind, "lease": run.name, "basis": "changed"}, cause)

    def __str__(self) -> str:
        name = f"{self.result['kind']}/{self.result['lease']}"
        if not self.has_finished:
            return f"{name} has not finished: {self.args[1]}"
        doubts = {None: "the result was lost", "unknown": "they could not be checked"}
        doubt = doubts.get(self.result.get("basis"))
        return f"{name} finished, but its rows {f'may have changed: {doubt}' if doubt else 'changed'}"


class CheckFailed(LeaseError):
    """A job's result is wrong, so its period has failed until `leasectl retry`."""

    reason: str
    _finding = messages.CHECK_FAILED.code

    def __init__(self, run: str, reason: str) -> None:
        super().__init__(run, reason)
        self.reason = reason

    def __str__(self) -> str:
        return messages.CHECK_FAILED(self.args[0], self.reason)


def did_not_begin(run: str, reason: Reason) -> LeaseError:
    return LeaseError(reason.with_prefix(f"{run} did not begin: "))


def refusal(result: Json) -> LeaseError:
    if result["outcome"] in ("stale", "lapsed"):
        return LeaseLost(str(Refused(result)))
    return {"held": Held, "busy": Held, "final": Final}.get(result["outcome"], Refused)(result)
