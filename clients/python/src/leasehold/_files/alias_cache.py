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
# A batch that needs a newer survey waits a little, so that one survey serves all the keys that are sent meanwhile.
_REST_FACTOR = 9
_REST_MAX_S = 10


class AliasCache:
    """No survey outlasts the quarantine, so a purge never relies on the survey that allowed the move."""

    def __init__(self, quarantine: float | None) -> None:
        self._lifetime_max_s = _LIFETIME_MAX_S if quarantine is None else min(_LIFETIME_MAX_S, quarantine)
        self._lock = threading.Lock()
        self._aliases: Aliases | None = None
        self._began_at = -math.inf
        self._expires_at = -math.inf
        self._rests_until = -math.inf

    def recent(self, survey: Callable[[], Aliases], not_before: float = -math.inf) -> Aliases:
        """Returns the result of a survey that has not expired, and began at `not_before` or later."""
        with self._lock:
            now = time.monotonic()
            if self._aliases and now < self._expires_at:
                if self._began_at >= not_before:
                    return self._aliases
                time.sleep(max(0, self._rests_until - now))
            began_at = time.monotonic()
            self._aliases = survey()
            ended_at = time.monotonic()
            seconds = ended_at - began_at
            lifetime = seconds * max(_LIFETIME_FACTOR_MIN, _LIFETIME_FACTOR_PER_S * seconds)
            self._began_at = began_at
            self._expires_at = ended_at + min(lifetime, self._lifetime_max_s)
            self._rests_until = ended_at + min(seconds * _REST_FACTOR, _REST_MAX_S)
            return self._aliases
