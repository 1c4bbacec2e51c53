"""Shares one survey of the aliases among a worker's batches."""

import math
import threading
import time
from collections.abc import Callable

from .aliases import Aliases

# Surveys take at most 3 % of a busy worker's time. A survey of 3 s lasts for 15 minutes, and one of 30 s for a day.
_LIFETIME_FACTOR_MIN = 30
_LIFETIME_FACTOR_PER_S = 100
_LIFETIME_MAX_S = 86400


class AliasCache:
    """No survey outlasts the quarantine, so a purge never relies on the survey that allowed the move."""

    def __init__(self, quarantine: float | None) -> None:
        self._lifetime_max_s = _LIFETIME_MAX_S if quarantine is None else min(_LIFETIME_MAX_S, quarantine)
        self._lock = threading.Lock()
        self._aliases: Aliases | None = None
        self._expires_at = -math.inf

    def recent(self, survey: Callable[[], Aliases]) -> Aliases:
        with self._lock:
            began = time.monotonic()
            if self._aliases is None or began >= self._expires_at:
                self._aliases = survey()
                seconds = time.monotonic() - began
                lifetime = seconds * max(_LIFETIME_FACTOR_MIN, _LIFETIME_FACTOR_PER_S * seconds)
                self._expires_at = time.monotonic() + min(lifetime, self._lifetime_max_s)
            return self._aliases
