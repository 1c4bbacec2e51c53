"""Runs: starting, queueing, covering resources, and ending. Everything here blocks the caller's thread."""

from collections.abc import Iterable
from typing import Self

from ._errors import BasisChanged, LeaseError, refusal
from ._kafka import log
from ._lease import Lease, Renewals, Terms
from ._link import RETRY_S, Command, Link, clock
from ._wire import VALUES, Json, check_name, check_payload, fields, millis, reason_of, split

BUSY_S = 2  # how long a start that does not queue retries a locked row


class Run(Lease):
    """A run in progress. Leaving its `with` block finishes it; an exception fails it."""

    def __init__(
        self, renewals: Renewals, grant: Json, asked: float, terms: Terms, has_resources: bool, is_recurring: bool
    ) -> None:
        super().__init__(grant, asked, terms)
        self.unguarded: set[str] = set()
        """The covered resource types that no guard protects."""
        self.step: str | None = None
        """The last recorded step, which may be a predecessor's."""
        self._renewals = renewals
        self._has_resources = has_resources
        self._is_recurring = is_recurring

    def __enter__(self) -> Self:
        return self

    def __exit__(self, _type: object, error: BaseException | None, _traceback: object) -> None:
        if self._is_ending:
            return
        if error is None:
            self.check()  # the block may have stopped early because the lease was lost
            self.finish()
        elif self.held:
            try:
                self.fail(error)
            except LeaseError as second:
                log.warning("could not record the failure of %s: %s", self, second)

    def advance(self, step: str) -> None:
        """Records the kind's next step."""
        self.check()
        self._call("advance", {"step": step}, "advanced")

    def finish(self, result: Json | None = None) -> None:
        """Reports success, even after an expiry. Raises BasisChanged if guarded rows changed during the run."""
        answer = self._end("finish", fields(result=check_payload(result)), "finished")
        if answer.get("basis") == "changed" or (self._has_resources and "original" in answer):
            raise BasisChanged(answer)

    def fail(self, reason: str | BaseException, *, retry: bool | None = None) -> None:
        """Reports failure. `retry` leaves the generation open, and is the default unless each start is a new one."""
        retry = not self._is_recurring if retry is None else retry
        self._end("fail", {"reason": reason_of(reason), "retry": retry}, "failed")

    def release(self) -> None:
        """Returns the lease without an outcome."""
        self._end("release", {}, "released")

    def _note(self, result: Json) -> Json:
        self.unguarded.update(result.get("unguarded", ()))
        self.step = result.get("step", self.step)
        return result

    def _call(self, verb: str, data: Json, expected: str) -> Json:
        data = {"holder": self.holder, **self._credentials, **data}
        return self._note(self._renewals.link.call(self.kind, verb, self.name, data, expected))

    def _end(self, verb: str, data: Json, expected: str) -> Json:
        with self._renewals.link.lock:
            if not self.held:
                self._renewals.lose(self)
            self._is_ending = True
        try:
            return self._call(verb, data, expected)
        finally:
            with self._renewals.link.lock:
                self._renewals.remove(self)

    def _abandon(self) -> None:
        with self._renewals.link.lock:
            self._renewals.remove(self)
            self._renewals.link.tell(self.kind, "release", self.name, self._credentials)


def start(
    renewals: Renewals,
    kind: str,
    name: str,
    resources: Iterable[str],
    data: Json,
    wait: float,
    terms: Terms,
    is_recurring: bool,
) -> Run:
    link = renewals.link
    if isinstance(resources, str):
        raise TypeError("resources must be a list of names, not one string")
    parts = [part for _, part in split(((None, check_name(one), one) for one in dict.fromkeys(resources)), VALUES // 2)]
    data |= fields(holder=link.holder, ttl_ms=millis(terms.ttl), resources=parts[0] if parts else None)
    if len(parts) > 1:
        data["more"] = True
    until = clock() + wait
    while True:
        with link.lock:
            grant, granted = _obtain(link, kind, name, data, max(until - clock(), 0), min(terms.ttl / 6, 2))
            run = Run(renewals, grant, granted.sent, terms, bool(parts), is_recurring)
            renewals.add(run)
        if not is_recurring or run.attempt == 1:
            break
        # In the previous run's generation, a gate would skip this run's effects as duplicates.
        log.warning("%s: the previous run did not end; recording it as failed", run)
        run.fail("the previous run did not end")
        data.pop("min_hold_ms", None)  # it would count from the grant just ended
    try:
        run._note(link.result(granted))
        for part in parts[1:]:
            run.check()
            run._call("cover", {"resources": part}, "covered")
        if len(parts) > 1:
            run._call("begin", {"count": sum(map(len, parts))}, "granted")
        run.check()
    except BaseException:
        run._abandon()
        raise
    if run.unguarded:
        log.warning("%s: no guard blocks edits of %s", run, ", ".join(sorted(run.unguarded)))
    return run


def _obtain(link: Link, kind: str, name: str, data: Json, wait: float, interval: float) -> tuple[Json, Command]:
    """A queued start is repeated, because the deadline counts from the start that the grant names."""
    starts: list[Command] = []
    until = clock() + wait

    def granted() -> Command | None:
        return next((start for start in starts if start.grant or start.outcome == "granted"), None)

    try:
        while not (winner := granted()):
            if len(starts) > 1:
                link.forget(starts.pop(0))
            left = until - clock()
            queue = {"wait_ms": millis(3 * interval)} if left > 0 else {}
            starts.append(link.ask(kind, "start", name, data | queue))
            result = link.result(starts[-1])
            if left > 0 and result["outcome"] in ("waiting", "held", "busy"):
                link.lock.wait_for(granted, min(interval, left))
            elif result["outcome"] == "busy" and result.get("reason") != "paused" and left > -BUSY_S:
                link.lock.wait_for(granted, RETRY_S)
            elif not granted():
                raise refusal(result)
        link.wait(winner, lambda: winner.grant)
        link.lock.wait_for(lambda: winner.outcome == "granted", interval)  # only the result has `unguarded`
        grant, winner.grant = winner.grant, None
        assert grant
        return grant, winner
    finally:
        if wait > 0 and starts and starts[-1].outcome in (None, "waiting"):
            link.tell(kind, "leave", name, {})
        for start in starts:
            link.forget(start)
