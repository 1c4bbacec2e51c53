"""A run that was granted: its commits and its ending. Calls without the prefix a block the caller's thread."""

import contextlib
import threading
from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING

from . import _async, _frameworks
from ._attempt import managed as _managed
from ._basis.basis import Basis
from ._db import sql as _sql
from ._errors import BasisChanged, LeaseError, LeaseLost, NotCommitted, Unanswered
from ._lease import Lease, Renewals, Terms
from ._link.kafka import log
from ._link.link import Link
from ._wire import Json, fields, millis, reason_of

if TYPE_CHECKING:
    from typing_extensions import Self


class Runs(Renewals):
    """A client's runs. One whose ending waits for a transaction keeps the link open until then."""

    def __init__(self, link: Link) -> None:
        super().__init__(link)
        self.ending: set[Run] = set()
        self._is_closing = False
        link.held_runs = lambda: [run.name for run in self.leases]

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
        self,
        runs: Runs,
        grant: Json,
        asked: float,
        terms: Terms,
        basis: Basis,
        resources: list[str],
        is_recurring: bool,
    ) -> None:
        super().__init__(grant, asked, terms)
        self.unguarded: set[str] = set()
        """The covered resource types that no guard protects."""
        self.step: str | None = None
        """The last recorded step, which may be a predecessor's."""
        self.basis: str | None = grant.get("basis")
        """Whether guarded rows or watched queries changed since the first attempt: "unchanged" or "changed".

        It may be None if no earlier attempt counts. After "changed", the finish will report that too.
        """
        self._owner, self._basis = runs, basis
        self._types = {resource.partition("/")[0] for resource in resources}
        self._has_checks = self._ledger.unmanaged.must_have_ended = basis.has_checks
        self._has_pin = basis.pin is not None
        self._has_earlier_commits = bool(grant.get("earlier_commits"))
        self._announcing, self._has_announced = threading.Lock(), False
        self._verdict: Json | None = None
        self._is_recurring = is_recurring
        self._has_ending = False
        self._own_effects: set[str] | None = None  # of an attempt that is afresh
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
        self._exit(error)

    async def __aenter__(self) -> "Self":
        _frameworks.present()
        _managed.enter(self)
        return self

    async def __aexit__(self, _type: object, error: BaseException | None, _traceback: object) -> None:
        _managed.leave(self)
        try:
            if error is None:
                await _frameworks.join_async_sessions(self)
        except BaseException as second:
            error = second
            raise
        finally:
            await _async.in_thread(lambda: self._exit(error))

    def _exit(self, error: BaseException | None) -> None:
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

    def once(self, connection: _sql.Connection, effect: str) -> bool:
        """Like `gate`, and returns False if an attempt of this generation has already committed the effect.

        With `afresh`, it raises rather than skip an earlier attempt's effect, whose output may have been discarded.
        """
        is_new = super().once(connection, effect)
        if self._own_effects is not None:
            if not is_new and effect not in self._own_effects:
                raise LeaseError(
                    f"{self} is afresh, but once would skip {effect!r}, which an earlier attempt committed. "
                    "Use gate for work that is redone"
                )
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
        self._ledger.accept_exceptions()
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
        await _frameworks.join_async_sessions(self)
        await _async.in_thread(lambda: self.finish(result))

    async def afail(self, reason: str | BaseException, *, retry: bool | None = None) -> None:
        await _async.in_thread(lambda: self.fail(reason, retry=retry))

    async def arelease(self) -> None:
        await _async.in_thread(self.release)

    def _check_snapshot(self, driver: _sql.Connection) -> None:
        self._basis.check_snapshot(driver)

    def _verifies_first(self, driver: _sql.Connection) -> bool:
        return self._basis.verifies_first(driver)

    def _before_write(self, driver: _sql.Connection) -> None:
        self._basis.before_write(driver)

    @contextlib.contextmanager
    def _committing(self, driver: _sql.Connection, has_written: bool) -> Iterator[None]:
        found = _sql.Description(identity=object())
        if driver is not None and (self._has_checks or (self._must_announce and not has_written)):
            found = _sql.describe(driver)
        with self._basis.committing(driver, found._replace(may_have_written=found.may_have_written or has_written)):
            if self._must_announce and (has_written or found.may_have_written):
                _async.blocking(self._announce)
            yield

    def _hand_out(self) -> None:
        if self._is_here and self.held:
            self._ledger.has_output = True
            self._announce()

    @property
    def _must_announce(self) -> bool:
        return not self._has_announced and (self._has_checks or bool(self._types - self.unguarded))

    def _report(self, digest: str | None) -> None:
        """Comes before the work. Unless that is transactional, it may commit unseen at any moment."""
        compared = self.basis
        is_committing = self._must_announce and not self._is_transactional
        if data := fields(digest=digest or None, committing=is_committing or None):
            self._call("renew", data | {"ttl_ms": millis(self._terms.ttl)}, "renewed")
            self.basis = self.basis if digest else compared  # a first attempt has nothing to be "unchanged" from

    def _announce(self) -> None:
        """Tells the coordinator of the first commit, so that no later attempt continues it on another basis.

        If the start has said so already, this still learns of a cancel in time.
        """
        with self._announcing:
            if self._must_announce:
                data = {"holder": self.holder, "ttl_ms": millis(self._terms.ttl), "committing": True}
                try:
                    self._renewals.link.call(self.kind, "renew", self.name, data | self._credentials, "renewed")
                except LeaseLost:
                    with self._renewals.link.lock:
                        self._renewals.lose(self)
                    raise
                self._has_announced = True

    def _note_renewal(self, is_renewed: bool) -> None:
        if self._basis.pin:
            (self._basis.pin.wake if is_renewed else self._basis.pin.drop)()

    def _lose_rows(self, loss: LeaseLost) -> None:
        """The lease itself may still be live, so the end of the work will fail it."""
        with self._renewals.link.lock:
            self._loss = self._loss or str(loss)
            self._renewals.lose(self)

    @property
    def _renewals(self) -> Runs:
        if not self._is_here:
            raise LeaseError(f"only the process that started {self} can report on it")
        return self._owner

    def _finish(self, data: Json) -> None:
        def ending() -> None:
            if refusal := self._basis.refusal:
                self._abort(refusal)
                raise refusal
            if objection := self._ledger.objection():
                self._abort(objection)
                raise NotCommitted(f"{self} has not finished: {objection}")
            if self._verdict is None:  # a repeated finish says the same
                self._verdict = fields(basis=self._basis.verdict())
            data.update(self._verdict)
            try:
                answer = self._end("finish", data, "finished")
            except Unanswered:  # a late finish still keeps the work from being repeated
                self._renewals.link.tell(self.kind, "finish", self.name, self._credentials | data)
                raise
            is_lost = bool(self._types or self._has_checks) and "original" in answer and "basis" not in answer
            if is_lost or answer.get("basis") in ("changed", "unknown"):
                raise BasisChanged(answer)

        _frameworks.join_open(self)
        self._after_transactions(ending)

    def _give_up(self, verb: str, data: Json, expected: str) -> None:
        def ending() -> None:
            self._basis.give_up(is_blocked=False)
            self._end(verb, data, expected)

        if self._is_here:
            self._abandon_effects()
        self._after_transactions(ending)

    def _after_transactions(self, ending: Callable[[], None]) -> None:
        def whole() -> None:
            try:
                _async.blocking(ending)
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
        self._basis.give_up(is_blocked=self._ledger.has_open)
        self._basis.disconnect()
        try:
            if self.held or (self._loss and not self._is_ending):
                self._has_ending = True
                self._end("fail", {"reason": reason_of(cause), "retry": not self._is_recurring}, "failed")
        except LeaseError as second:
            log.warning("could not record the failure of %s: %s", self, second)

    def _note(self, result: Json) -> Json:
        self.unguarded.update(result.get("unguarded", ()))
        self.basis = result.get("basis", self.basis)
        self._has_earlier_commits |= bool(result.get("earlier_commits"))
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
            self._basis.disconnect()

    @property
    def _would_mix(self) -> bool:
        return self.basis == "changed" and self._has_earlier_commits

    def _abandon(self, waits: bool) -> None:
        """Releases a run whose work has not begun. One that cannot be continued fails, so that operators see it."""
        self._basis.give_up(is_blocked=False)
        self._basis.disconnect()
        with self._renewals.link.lock:
            self._renewals.remove(self)
        if self._would_mix:
            reason = "its rows changed after an earlier attempt that may have committed; "
            reason += "discard that output, then start it afresh"
            with contextlib.suppress(LeaseError):
                self._call("fail", {"reason": reason, "retry": True, "rolled_back": True}, "failed")
        elif waits:
            with contextlib.suppress(LeaseError):
                self._call("release", {"rolled_back": True}, "released")
        else:
            self._renewals.link.tell(self.kind, "release", self.name, self._credentials | {"rolled_back": True})
