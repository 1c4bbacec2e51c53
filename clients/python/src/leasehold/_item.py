"""An item as its handler sees it."""

from collections.abc import Callable

from ._errors import LeaseLost, Rollback
from ._kafka import log
from ._lease import Lease
from ._sql import Connection
from ._wire import Json, check_payload, fields, millis, reason_of

DELAY_MAX_S = 30 * 86400


class Item(Lease):
    """Returning from the handler finishes the item, and an exception fails the attempt.

    The methods below choose another ending, which is sent when the handler returns. After `once` has returned
    True, `fail` and `release` also raise, to roll back its transaction if that is still open.
    """

    _verdict: tuple[str, Json] | None = None
    _is_recorded = False

    def once(self, connection: Connection, effect: str) -> bool:
        is_new = super().once(connection, effect)
        self._is_recorded |= is_new
        return is_new

    def finish(self, result: Json | None = None) -> None:
        """Reports success, even if the lease has expired."""
        try:
            self._verdict = "finish", {} if result is None else {"result": check_payload(result)}
        except (TypeError, ValueError) as error:
            log.error("%s has an invalid result: %s", self, error)
            # Another attempt would repeat the work and end the same way.
            self._verdict = "fail", {"reason": reason_of(error), "retry": False}

    def fail(self, reason: str | BaseException, *, retry: bool = True, delay: float | None = None) -> None:
        """Fails the attempt. `delay` replaces the kind's backoff. Without `retry` the item is dead."""
        if delay is not None and not 0 <= delay <= DELAY_MAX_S:
            raise ValueError(f"delay must be 0 to {DELAY_MAX_S} seconds, not {delay}")
        self._give_up("fail", fields(reason=reason_of(reason), retry=retry, delay_ms=millis(delay)))

    def release(self) -> None:
        """Returns the item to the pool without using an attempt."""
        self._give_up("release", {})

    def _give_up(self, verb: str, data: Json) -> None:
        self._verdict = verb, data
        if self._is_recorded:
            raise Rollback(f"{self.name} was given up after once()")

    def _handle(self, handler: Callable[["Item"], Json | None]) -> None:
        try:
            self.check()
        except LeaseLost:
            return self.release()
        try:
            result = handler(self)
        except Rollback:
            return None
        except BaseException as error:
            log.warning("%s failed", self, exc_info=not isinstance(error, LeaseLost))
            self._verdict = "fail", {"reason": reason_of(error), "retry": True}
            return None
        # After a loss the handler may have returned early, so only an explicit finish counts.
        if self._verdict is None and self.held:
            self.finish(result)
