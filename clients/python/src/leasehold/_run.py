"""Runs: starting, queueing, covering resources, and ending. Everything here blocks the caller's thread."""

from collections.abc import Callable, Iterable
from typing import TYPE_CHECKING

from . import _frameworks, _managed
from ._errors import BasisChanged, LeaseError, NotCommitted, Unanswered, refusal
from ._kafka import log
from ._lease import Lease, Renewals, Terms
from ._link import RETRY_S, Command, Link, clock
from ._wire import VALUES, Json, check_name, fields, millis, reason_of, split

if TYPE_CHECKING:
    from typing_extensions import Self

BUSY_S = 2  # how long a start that does not queue retries a locked row


class Runs(Renewals):
    """A client's runs. One whose ending waits for a transaction keeps the link open until then."""

    def __init__(self, link: Link) -> None:
        super().__init__(link)
        self.ending: set[Run] = set()
        self._is_closing = False

    def let_go(self, run: "Run") -> None:
        with self.link.lock:
            self.ending.discard(run)
        if self._is_closing:
            self.close()

    def close(self) -> None:
        with self.link.lock:
            self._is_closing = True
            for run in self.leases - self.ending:
                self.lose(run)
            if self.ending:
                return
        self.link.close()


class Run(Lease):
    """A run in progress. Leaving its `with` block finishes it; an exception fails it.

    If one of its Django or SQLAlchemy transactions is open, the ending is sent when that transaction ends.
    """

    def __init__(
        self, runs: Runs, grant: Json, asked: float, terms: Terms, has_resources: bool, is_recurring: bool
    ) -> None:
        super().__init__(grant, asked, terms)
        self.unguarded: set[str] = set()
        """The covered resource types that no guard protects."""
        self.step: str | None = None
        """The last recorded step, which may be a predecessor's."""
        self.basis: str | None = grant.get("basis")
        """Whether covered rows were edited since the generation's first attempt: "unchanged" or "changed".

        None if no earlier attempt left work over guarded rows. After "changed", the finish will report that too.
        """
        self._owner = runs
        self._has_resources = has_resources
        self._is_recurring = is_recurring
        self._has_ending = False
        self._undo: list[Callable[[], None]] = []

    def __enter__(self) -> "Self":
        try:
            self._undo = _frameworks.savepoints(self)
        except BaseException as error:
            self._abort(error)
            raise
        _managed.enter(self)
        return self

    def __exit__(self, _type: object, error: BaseException | None, _traceback: object) -> None:
        _managed.leave(self)
        if self._has_ending or not self._is_here:
            return
        if error is not None:
            return self._abort(error)
        try:
            self.check()  # the block may have stopped early because the lease was lost
        except LeaseError as loss:
            self._abort(loss)
            raise
        self._finish({})

    def advance(self, step: str) -> None:
        """Records the kind's next step."""
        self.check()
        self._call("advance", {"step": step}, "advanced")

    def finish(self, result: Json | None = None) -> None:
        """Reports success, even after an expiry. If the work did not commit, fails the run and raises NotCommitted.

        Raises BasisChanged if guarded rows changed since the first attempt.
        """
        self._ledger.accept_exceptions()
        self._finish(self._result(result))

    def fail(self, reason: str | BaseException, *, retry: bool | None = None) -> None:
        """Reports failure. `retry` leaves the generation open, and is the default unless each start is a new one."""
        data = {"reason": reason_of(reason), "retry": not self._is_recurring if retry is None else retry}
        self._give_up("fail", data, "failed")

    def release(self) -> None:
        """Returns the lease without an outcome."""
        self._give_up("release", {}, "released")

    @property
    def _renewals(self) -> Runs:
        if not self._is_here:
            raise LeaseError(f"only the process that started {self} can report on it")
        return self._owner

    def _finish(self, data: Json) -> None:
        def ending() -> None:
            if objection := self._ledger.objection():
                self._abort(objection)
                raise NotCommitted(f"{self} has not finished: {objection}")
            try:
                answer = self._end("finish", data, "finished")
            except Unanswered:  # a late finish still keeps the work from being repeated
                self._renewals.link.tell(self.kind, "finish", self.name, self._credentials | data)
                raise
            is_unknown = self._has_resources and "original" in answer and "basis" not in answer
            if is_unknown or answer.get("basis") == "changed":
                raise BasisChanged(answer)

        _frameworks.join_open(self)
        self._after_transactions(ending)

    def _give_up(self, verb: str, data: Json, expected: str) -> None:
        def ending() -> None:
            self._end(verb, data, expected)

        if self._is_here:
            self._abandon_effects()
        self._after_transactions(ending)

    def _after_transactions(self, ending: Callable[[], None]) -> None:
        def whole() -> None:
            try:
                ending()
            finally:
                self._renewals.let_go(self)

        with self._renewals.link.lock:
            self._renewals.ending.add(self)
        self._has_ending = True
        if not self._ledger.defer(whole):
            whole()

    def _abort(self, cause: str | BaseException) -> None:
        """Fails the run at once, so that none of its open transactions can commit. A lost run has already failed."""
        try:
            while self._undo:
                self._undo.pop()()
        except Exception as error:
            log.warning("could not roll back the work of %s: %s", self, error)
        self._abandon_effects()
        try:
            if self.held:
                self._has_ending = True
                self._end("fail", {"reason": reason_of(cause), "retry": not self._is_recurring}, "failed")
        except LeaseError as second:
            log.warning("could not record the failure of %s: %s", self, second)

    def _note(self, result: Json) -> Json:
        self.unguarded.update(result.get("unguarded", ()))
        self.basis = result.get("basis", self.basis)
        self.step = result.get("step", self.step)
        return result

    def _call(self, verb: str, data: Json, expected: str) -> Json:
        data = {"holder": self.holder, **self._credentials, **data}
        return self._note(self._renewals.link.call(self.kind, verb, self.name, data, expected))

    def _end(self, verb: str, data: Json, expected: str) -> Json:
        if verb != "finish" and self._ledger.has_left_nothing:
            data = data | {"rolled_back": True}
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
            self._renewals.link.tell(self.kind, "release", self.name, self._credentials | {"rolled_back": True})


def start(renewals: Runs, kind: str, name: str, resources: Iterable[str], data: Json, wait: float, terms: Terms) -> Run:
    link = renewals.link
    if isinstance(resources, str):
        raise TypeError("resources must be a list of names, not one string")
    parts = [part for _, part in split(((None, check_name(one), one) for one in dict.fromkeys(resources)), VALUES // 2)]
    data |= fields(holder=link.holder, ttl_ms=millis(terms.ttl), resources=parts[0] if parts else None)
    if len(parts) > 1:
        data["more"] = True
    with link.lock:
        grant, granted = _obtain(link, kind, name, data, wait, min(terms.ttl / 6, 2))
        run = Run(renewals, grant, granted.sent, terms, bool(parts), "recurring" in data)
        renewals.add(run)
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
