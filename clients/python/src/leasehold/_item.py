"""An item as its handler sees it."""

import inspect
import math
from collections.abc import Callable, Iterator
from concurrent.futures import Future
from functools import partial
from typing import NoReturn

from . import _frameworks
from ._attempt import managed
from ._attempt.attempt import Phase, Terms
from ._db.sql import Connection
from ._errors import LeaseLost, NotCommitted, Rollback
from ._lease import Lease
from ._link import trace
from ._link.kafka import log
from ._link.link import clock
from ._wire import Json, fields, millis, reason_of

DELAY_MAX_S = 30 * 86400


def is_undone(returned: object) -> bool:
    """Whether a handler returned work instead of doing it."""
    parts = returned if isinstance(returned, list | tuple | set) else [returned]
    return any(
        isinstance(part, Iterator)
        or inspect.isawaitable(part)
        or inspect.isasyncgen(part)
        or callable(part)
        or (isinstance(part, Future) and not (part.done() and not part.cancelled() and part.exception() is None))
        for part in parts
    )


class Item(Lease):
    """Returning from the handler finishes the item, and an exception fails the attempt.

    The methods below choose another ending, which is sent when the handler returns. After `once` has returned
    True, `fail` and `release` also raise, to roll back its transaction if that is still open.
    """

    _verdict: tuple[str, Json] | None = None
    _is_recorded = False
    _stop_at = math.inf
    """From this time on, a plain handler is given no further item of this bundle."""

    def __init__(self, grant: Json, asked: float, terms: Terms) -> None:
        super().__init__(grant, asked, terms)
        self._attempt.given_up = partial(Rollback, f"{self.name} was given up after once()")
        self._ending_fields: Json = {}
        """What the ending says besides, whichever it is."""

    def once(self, connection: Connection, effect: str) -> bool:
        is_new = super().once(connection, effect)
        self._is_recorded |= is_new
        return is_new

    def finish(self, result: Json | None = None) -> None:
        """Reports success, even if the lease has expired, unless the work did not commit."""
        self._attempt.ledger.accept_exceptions()
        self._verdict = "finish", self._result(result)

    def fail(self, reason: str | BaseException, *, retry: bool = True, delay: float | None = None) -> None:
        """Fails the attempt. `delay` replaces the kind's backoff. Without `retry` the item is dead."""
        if delay is not None and not 0 <= delay <= DELAY_MAX_S:
            raise ValueError(f"delay must be 0 to {DELAY_MAX_S} seconds, not {delay}")
        self._give_up("fail", fields(reason=reason_of(reason), retry=retry, delay_ms=millis(delay)))

    def release(self) -> None:
        """Returns the item to the pool without using an attempt."""
        self._give_up("release", {})

    def later(self, delay: float, reason: str | None = None) -> NoReturn:
        """Ends the handler by raising, and returns the item for that many seconds without using an attempt.

        Operators see the reason as they see a failure's.
        """
        if not 0 < delay <= DELAY_MAX_S:
            raise ValueError(f"delay must be above 0 and at most {DELAY_MAX_S} seconds, not {delay}")
        self._verdict = "release", fields(delay_ms=millis(delay) or 1, reason=reason and reason_of(reason))
        self._attempt.ledger.give_up()
        raise Rollback(f"{self.name} was put off")

    def _give_up(self, verb: str, data: Json) -> None:
        self._verdict = verb, data
        if self._is_recorded:
            self._attempt.ledger.give_up()
            raise self._attempt.given_up()

    def _is(self, verb: str) -> bool:
        return self._verdict is not None and self._verdict[0] == verb

    def _hangs(self) -> bool:
        """Whether the lease ran out, and the handler has reported no progress within its timeout."""
        return not self.held and clock() - self._attempt.progressed >= self._attempt.terms.timeout

    def _handle(self, handler: Callable[[Item], Json | None]) -> None:
        try:
            self.check()
        except LeaseLost:
            return self.release()
        self._attempt.enter(Phase.WORKING)
        managed.enter(self._attempt)
        try:
            self._call(handler)
        except Rollback:
            pass
        except BaseException as error:
            log.warning("%s failed", self, exc_info=not isinstance(error, LeaseLost))
            self._verdict = "fail", {"reason": reason_of(error), "retry": True}
        finally:
            managed.leave(self._attempt)
        if self._verdict and self._ending_fields:
            self._verdict = self._verdict[0], self._verdict[1] | self._ending_fields
        if not self._is("finish"):
            self._attempt.abandon_effects()

    def _call(self, handler: Callable[[Item], Json | None]) -> None:
        with trace.continuing(self.traceparent), _frameworks.handling():
            result = handler(self)
        # After a loss the handler may have returned early, so only an explicit finish counts.
        if self._verdict is None and self.held:
            if is_undone(result):  # another attempt would end the same way
                reason = f"the handler must do its work before it returns, not return a {type(result).__name__}"
                log.error("%s failed: %s", self, reason)
                self._verdict = "fail", {"reason": reason, "retry": False}
            else:
                self._verdict = "finish", self._result(result)
        if self._is("finish"):
            _frameworks.join_open(self._attempt)
            if objection := self._attempt.ledger.objection():
                raise NotCommitted(objection)
