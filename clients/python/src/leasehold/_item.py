"""An item as its handler sees it."""

from collections.abc import Callable

from ._errors import LeaseLost
from ._kafka import log
from ._lease import Lease
from ._wire import Json, check_payload, fields, millis, reason_of

DELAY_MAX_S = 30 * 86400


class Item(Lease):
    """Returning from the handler finishes the item, and an exception fails the attempt.

    The methods below choose another ending, which is sent when the handler returns.
    """

    _verdict: tuple[str, Json] | None = None

    def finish(self, result: Json | None = None) -> None:
        """Reports success, even if the lease has expired."""
        try:
            self._verdict = "finish", {} if result is None else {"result": check_payload(result)}
        except (TypeError, ValueError) as error:
            log.error("%s has an invalid result: %s", self, error)
            self.fail(error, retry=False)  # another attempt would repeat the work and end the same way

    def fail(self, reason: str | BaseException, *, retry: bool = True, delay: float | None = None) -> None:
        """Fails the attempt. `delay` replaces the kind's backoff. Without `retry` the item is dead."""
        if delay is not None and not 0 <= delay <= DELAY_MAX_S:
            raise ValueError(f"delay must be 0 to {DELAY_MAX_S} seconds, not {delay}")
        self._verdict = "fail", fields(reason=reason_of(reason), retry=retry, delay_ms=millis(delay))

    def release(self) -> None:
        """Returns the item to the pool without using an attempt."""
        self._verdict = "release", {}

    def _handle(self, handler: Callable[["Item"], Json | None]) -> None:
        try:
            self.check()
        except LeaseLost:
            return self.release()
        try:
            result = handler(self)
        except BaseException as error:
            log.warning("%s failed", self, exc_info=not isinstance(error, LeaseLost))
            return self.fail(error)
        # After a loss the handler may have returned early, so only an explicit finish counts.
        if self._verdict is None and self.held:
            self.finish(result)
