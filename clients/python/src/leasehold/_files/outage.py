"""Tells an outage of the store from files that fail by themselves. The rules are in tests/clients/rules/outages.txt."""

import math
import threading

FAILURES = 8
"""So many in a row suggest an outage."""
_LONGEST_S, _DELAY_MIN_S, _DELAY_MAX_S = 3600, 1, 30


class OutageDetector:
    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._worked_at = self._since = -math.inf
        self._put_off_at: dict[str, float] = {}

    def note_success(self, now: float) -> None:
        self._worked_at = now

    def delay_for(self, bundle: str, now: float) -> float | None:
        """None if its files are to fail one by one, because the store has worked since the bundle last waited."""
        with self._lock:
            if self._since <= self._worked_at:
                self._since = now
                self._put_off_at = {one: at for one, at in self._put_off_at.items() if now - at < _LONGEST_S}
            if self._put_off_at.pop(bundle, now) < self._worked_at or now - self._since >= _LONGEST_S:
                return None
            self._put_off_at[bundle] = now
            return min(max((now - self._since) / 4, _DELAY_MIN_S), _DELAY_MAX_S)
