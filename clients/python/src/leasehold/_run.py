"""A run that was granted: its commits and its ending. Calls without the prefix a block the caller's thread."""

import contextlib
from collections.abc import Callable
from functools import partial
from typing import Self

from . import _async, _frameworks
from . import _messages as messages
from ._attempt import managed
from ._attempt.attempt import Attempt, Phase, Terms
from ._attempt.checks import Basis
from ._attempt.ledger import Fact
from ._attempt.renewals import Renewals
from ._basis.digest import MIXED
from ._db import sql
from ._errors import BasisChanged, LeaseError, LeaseLost, NotCommitted, Unanswered
from ._lease import Lease
from ._link.kafka import log
from ._link.link import Link
from ._wire import Json, fields, millis, reason_of


class Runs(Renewals):
    """A client's runs. One whose ending waits for a transaction keeps the link open until then."""

    def __init__(self, link: Link) -> None:
        super().__init__(link)
        self.ending: set[Attempt] = set()
        self._is_closing = False
        link.held_runs = lambda: [attempt.name for attempt in self.leases]

    def lose_now(self, attempt: Attempt) -> None:
        with self.link.lock:
            self.lose(attempt)

    def let_go(self, attempt: Attempt) -> None:
        with self.link.lock:
            self.ending.discard(attempt)
        if self._is_closing:
            self.close()

    def close(self) -> None:
        with self.link.lock:
            self._is_closing = True
            for attempt in self.leases.keys() - self.ending:
                self.lose(attempt)
            if self.ending:
                return
        self.link.close()


class Run(Lease):
    """A run in progress. Leaving its `with` block finishes it; an exception fails it.

    If one of its Django or SQLAlchemy transactions is open, the ending is sent when that transaction ends.
    """

    def __init__(self, runs: Runs, grant: Json, asked: float, terms: Terms, basis: Basis, start: Json) -> None:
        super().__init__(grant, asked, terms)
        self.unguarded: set[str] = set()
        """The covered resource types that no guard protects."""
        self.step: str | None = None
        """The last recorded step, which may be a predecessor's."""
        self.basis: str | None = grant.get("basis")
        """Whether guarded rows or watched queries changed since the first attempt: "unchanged" or "changed".

        It may be None if no earlier attempt counts. After "changed", the finish will report that too.
        """
        self._owner, self._has_pin = runs, basis.has_pin
        self._attempt.basis, self._attempt.on_loss = basis, partial(runs.lose_now, self._attempt)
        self._attempt.ledger.unmanaged.must_have_ended = basis.has_checks
        self._is_recurring, self._has_resources = "recurring" in start, "resources" in start
        self._has_earlier_commits = bool(grant.get("earlier_commits"))
        self._warns_of_once = bool(grant.get("unfinished_predecessor"))
        self._announces_once = False
        self._is_reopened, self._has_digest = bool(grant.get("reopened")), False
        self._accepted_by: str | None = grant.get("accepted_by")
        self._verdict: Json | None = None
        self._own_effects: set[str] | None = set() if "afresh" in start else None
        self._undo: list[Callable[[], None]] = []

    def __enter__(self) -> Self:
        try:
            self._undo = _frameworks.savepoints(self._attempt)
        except BaseException as error:
            self._abort(error)
            raise
        managed.enter(self._attempt)
        return self

    def __exit__(self, _type: object, error: BaseException | None, _traceback: object) -> None:
        managed.leave(self._attempt)
        self._exit(error)

    async def __aenter__(self) -> Self:
        _frameworks.present()
        managed.enter(self._attempt)
        return self

    async def __aexit__(self, _type: object, error: BaseException | None, _traceback: object) -> None:
        managed.leave(self._attempt)
        try:
            if error is None:
                await _frameworks.join_async_sessions(self._attempt)
        except BaseException as second:
            error = second
            raise
        finally:
            await _async.in_thread(lambda: self._exit(error))

    def _exit(self, error: BaseException | None) -> None:
        if self._attempt.phase >= Phase.ENDING or not self._attempt.is_here:
            return
        if error is not None:
            return self._abort(error)
        try:
            self.check()  # the block may have stopped early because the lease was lost
        except LeaseError as loss:
            self._abort(loss)
            raise
        self._finish({})

    def once(self, connection: sql.Connection, effect: str) -> bool:
        """Like `gate`, and returns False if an attempt of this generation has already committed the effect.

        With `afresh`, it raises rather than skip an earlier attempt's effect, whose output may have been discarded.
        """
        if self._announces_once and self._attempt.is_here:  # so that the next generation can be warned
            self._announces_once, self._attempt.announce = False, self._announce
        if self._warns_of_once:
            self._warns_of_once = False
            log.warning(messages.ONCE_STARTS_ANEW(self, "Client.settle, or resume=True"))
        is_new = super().once(connection, effect)
        if self._own_effects is not None:
            if not is_new and effect not in self._own_effects:
                raise LeaseError(messages.ONCE_WOULD_SKIP(self, repr(effect)))
            self._own_effects.add(effect)
        return is_new

    def advance(self, step: str) -> None:
        """Records the kind's next step."""
        self.check()
        self._call("advance", {"step": step}, "advanced")

    def finish(self, result: Json | None = None) -> None:
        """Reports success, even after an expiry. If the work did not commit, fails the run and raises NotCommitted.

        Raises BasisChanged if guarded rows or watched queries changed since the first attempt.
        """
        self._attempt.ledger.accept_exceptions()
        self._finish(self._result(result))

    def fail(self, reason: str | BaseException, *, retry: bool | None = None) -> None:
        """Reports failure. `retry` leaves the generation open, and is the default unless each start is a new one."""
        data = {"reason": reason_of(reason), "retry": not self._is_recurring if retry is None else retry}
        self._give_up("fail", data, "failed")

    def release(self) -> None:
        """Returns the lease without an outcome."""
        self._give_up("release", {}, "released")

    async def aadvance(self, step: str) -> None:
        await _async.in_thread(lambda: self.advance(step))

    async def afinish(self, result: Json | None = None) -> None:
        await _frameworks.join_async_sessions(self._attempt)
        await _async.in_thread(lambda: self.finish(result))

    async def afail(self, reason: str | BaseException, *, retry: bool | None = None) -> None:
        await _async.in_thread(lambda: self.fail(reason, retry=retry))

    async def arelease(self) -> None:
        await _async.in_thread(self.release)

    def _begin(self, digest: str | None, types: set[str]) -> None:
        """Comes before the work. Unless that is transactional, it may commit unseen at any moment.

        The renewal follows the pin, so it is refused after a cancel that found no pin to revoke.
        """
        attempt, compared, self._has_digest = self._attempt, self.basis, digest is not None
        if attempt.basis.has_content or types - self.unguarded:
            attempt.announce = self._announce
        self._announces_once = self._is_recurring and attempt.announce is None
        is_committing = attempt.announce is not None and Fact.TRANSACTIONAL not in attempt.ledger.facts
        if (data := fields(digest=digest, committing=is_committing or None)) or attempt.basis.has_pin:
            self._call("renew", data | {"ttl_ms": millis(attempt.terms.ttl)}, "renewed")
            self.basis = self.basis if digest else compared  # a first attempt has nothing to be "unchanged" from

    def _announce(self) -> None:
        """Tells the coordinator of the first commit, so that no later attempt continues it on another basis.

        If the start has said so already, this still learns of a cancel in time.
        """
        data = {"holder": self.holder, "ttl_ms": millis(self._attempt.terms.ttl), "committing": True}
        try:
            self._renewals.link.call(self.kind, "renew", self.name, data | self._attempt.credentials, "renewed")
        except LeaseLost:
            self._attempt.ledger.facts.add(Fact.REFUSED)
            self._renewals.lose_now(self._attempt)
            raise

    @property
    def _renewals(self) -> Runs:
        if not self._attempt.is_here:
            raise LeaseError(f"only the process that started {self} can report on it")
        return self._owner

    def _finish(self, data: Json) -> None:
        attempt = self._attempt

        def ending() -> None:
            if not attempt.refusal and (objection := attempt.ledger.objection()):
                self._abort(objection)
                raise NotCommitted(f"{self} has not finished: {objection}")
            try:
                if self._verdict is None:  # a repeated finish says the same
                    self._verdict = fields(basis=attempt.verdict())
            except LeaseError as refusal:
                self._abort(refusal)
                raise
            data.update(self._verdict)
            answer = self._send_finish(data)
            has_basis = self._has_resources or attempt.basis.has_content
            is_lost = has_basis and "original" in answer and "basis" not in answer
            if is_lost or answer.get("basis") in ("changed", "unknown"):
                raise BasisChanged(answer)

        _frameworks.join_open(attempt)
        self._after_transactions(ending)

    def _finish_checked(self, result: Json) -> None:
        """For a job, whose last transaction has confirmed the basis."""
        self._attempt.basis.give_up(is_blocked=False)
        self._send_finish(fields(basis="unchanged" if self._has_digest else None, result=result))

    def _send_finish(self, data: Json) -> Json:
        try:
            return self._end("finish", data, "finished")
        except Unanswered:  # a late finish still keeps the work from being repeated
            self._renewals.link.tell(self.kind, "finish", self.name, self._attempt.credentials | data)
            raise

    def _announce_discard(self, cause: str) -> None:
        self._call("renew", {"ttl_ms": millis(self._attempt.terms.ttl), "started_over": reason_of(cause)}, "renewed")

    def _report(self, progress: str) -> None:
        data = {"ttl_ms": millis(self._attempt.terms.ttl), "progress": progress, **self._attempt.credentials}
        self._renewals.link.tell(self.kind, "renew", self.name, data)

    def _give_up(self, verb: str, data: Json, expected: str) -> None:
        def ending() -> None:
            self._attempt.basis.give_up(is_blocked=False)
            self._end(verb, data, expected)

        if self._attempt.is_here:
            self._attempt.abandon_effects()
        self._after_transactions(ending)

    def _after_transactions(self, ending: Callable[[], None]) -> None:
        def whole() -> None:
            try:
                _async.blocking(ending)
            finally:
                self._renewals.let_go(self._attempt)

        with self._renewals.link.lock:
            self._renewals.ending.add(self._attempt)
        self._attempt.enter(Phase.ENDING)
        if not self._attempt.ledger.defer(whole):
            whole()

    def _abort(self, cause: str | BaseException, **more: object) -> None:
        """Fails the run at once, so that none of its open transactions can commit. A lost run has already failed."""
        attempt = self._attempt
        try:
            while self._undo:
                self._undo.pop()()
        except Exception as error:
            log.warning("could not roll back the work of %s: %s", self, error)
        attempt.abandon_effects()
        attempt.basis.give_up(is_blocked=bool(attempt.ledger.open))
        attempt.basis.disconnect()
        try:
            if self.held or (attempt.loss and attempt.phase < Phase.REPORTING):
                data = {"reason": reason_of(cause), "retry": not self._is_recurring}
                self._end("fail", data | fields(**more), "failed")
        except LeaseError as second:
            log.warning("could not record the failure of %s: %s", self, second)

    def _note(self, result: Json) -> Json:
        self.unguarded.update(result.get("unguarded", ()))
        self.basis = result.get("basis", self.basis)
        self._has_earlier_commits |= bool(result.get("earlier_commits"))
        self.step = result.get("step", self.step)
        return result

    def _call(self, verb: str, data: Json, expected: str) -> Json:
        data = {"holder": self.holder, **self._attempt.credentials, **data}
        return self._note(self._renewals.link.call(self.kind, verb, self.name, data, expected))

    def _end(self, verb: str, data: Json, expected: str) -> Json:
        attempt = self._attempt
        if verb != "finish" and attempt.ledger.has_left_nothing:
            data = data | {"rolled_back": True}
        elif verb != "finish" and isinstance(attempt.refusal, BasisChanged) and attempt.pace.has_deferred:
            with contextlib.suppress(LeaseError):  # commits may have followed the change, so undoing it must not help
                self._call("renew", {"digest": MIXED, "ttl_ms": millis(attempt.terms.ttl)}, "renewed")
        with self._renewals.link.lock:
            if not self.held:
                self._renewals.lose(attempt)
            attempt.enter(Phase.REPORTING)
        try:
            return self._call(verb, data, expected)
        finally:
            with self._renewals.link.lock:
                self._renewals.remove(attempt)
            attempt.basis.disconnect()

    @property
    def _would_mix(self) -> bool:
        return self.basis == "changed" and self._has_earlier_commits

    def _abandon(self, waits: bool, blocker: BaseException | None = None) -> None:
        """Releases a run whose work has not begun. One that cannot be continued fails, so that operators see it."""
        self._attempt.basis.give_up(is_blocked=False)
        self._attempt.basis.disconnect()
        with self._renewals.link.lock:
            self._renewals.remove(self._attempt)
        if self._would_mix or blocker:
            reason = reason_of(blocker or messages.WOULD_MIX())
            data = {"reason": reason, "code": "blocked" if blocker else "basis_changed"}
            with contextlib.suppress(LeaseError):
                self._call("fail", data | {"retry": True, "rolled_back": True}, "failed")
        elif waits:
            with contextlib.suppress(LeaseError):
                self._call("release", {"rolled_back": True}, "released")
        else:
            self._renewals.link.tell(self.kind, "release", self.name, self._attempt.credentials | {"rolled_back": True})
