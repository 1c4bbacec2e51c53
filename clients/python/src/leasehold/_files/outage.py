"""Tells an outage of the store from files that fail by themselves. The rules are in tests/clients/rules/outages.txt."""

import math
import threading

FAILURES_IN_A_ROW = 8
"""This many failed files in a row suggest an outage."""
_LONGEST_S = 3600
_DELAY_MIN_S = 1
_DELAY_MAX_S = 30


class OutageDetector:
    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._worked_at = -math.inf
        self._down_since = -math.inf
        self._put_off_at: dict[str, float] = {}

    def note_success(self, now: float) -> None:
        self._worked_at = now

    def delay_for(self, bundle: str, now: float) -> float | None:
        """Returns how long the bundle should wait, or None if its files should fail one by one."""
        with self._lock:
            is_new_outage = self._down_since <= self._worked_at
            if is_new_outage:
                self._down_since = now
                self._put_off_at = {name: time for name, time in self._put_off_at.items() if now - time < _LONGEST_S}
            has_worked_since_last_wait = self._put_off_at.pop(bundle, now) < self._worked_at
            down_s = now - self._down_since
            if has_worked_since_last_wait or down_s >= _LONGEST_S:
                return None
            self._put_off_at[bundle] = now
            return min(max(down_s / 4, _DELAY_MIN_S), _DELAY_MAX_S)
