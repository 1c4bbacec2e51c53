"""The exceptions of this package."""

from ._wire import Json, parse_time


class LeaseError(Exception):
    """The base class. Raised itself for a missing topic, a missing ACL or a closed client."""


class Unanswered(LeaseError):
    """No result arrived in time. The command may still take effect."""


class LeaseLost(LeaseError):
    """The lease expired or was taken over. Stop writing."""


class NotCommitted(LeaseError):
    """The work's transaction did not commit, so the attempt has failed instead of finishing."""


class Rollback(Exception):
    """Ends a handler that gave up an item after `once`, so that the gate's record is not committed alone."""


class Refused(LeaseError):
    """The coordinator refused a command and changed nothing. `result` is its whole answer."""

    def __init__(self, result: Json) -> None:
        super().__init__(result)
        self.result = result
        self.outcome: str = result["outcome"]
        self.reason: str | None = result.get("reason")

    def __str__(self) -> str:
        details = {key: self.result[key] for key in ("state", "reason", "field", "detail") if key in self.result}
        details |= self.result.get("held_by", {})
        text = "".join(f", {key} {value}" for key, value in details.items())
        return f"{self.result['kind']}/{self.result['lease']}: {self.outcome}{text}"


class Held(Refused):
    """Another lease is in the way. Holder and expiry are None if it is a row lock (`busy`)."""

    def __init__(self, result: Json) -> None:
        super().__init__(result)
        blocker = result.get("held_by", {})
        self.lease: str | None = blocker.get("lease")
        self.resource: str | None = blocker.get("resource")
        self.holder: str | None = blocker.get("holder")
        self.until = parse_time(blocker["until"]) if "until" in blocker else None


class Final(Refused):
    """The name has ended. Pass `again=True` to use it again."""


class BasisChanged(LeaseError):
    """The run finished, but guarded rows changed under it. `changes` is empty if the result was lost."""

    def __init__(self, result: Json) -> None:
        super().__init__(result)
        self.result = result
        self.changes: list[Json] = result.get("changes", [])

    def __str__(self) -> str:
        what = "changed" if "basis" in self.result else "may have changed: the result was lost"
        return f"{self.result['kind']}/{self.result['lease']} finished, but its rows {what}"


def refusal(result: Json) -> LeaseError:
    if result["outcome"] in ("stale", "lapsed"):
        return LeaseLost(str(Refused(result)))
    return {"held": Held, "busy": Held, "final": Final}.get(result["outcome"], Refused)(result)
