"""How many transfers a Sender's worker claims in advance. The rules are those of tests/clients/rules/lookahead.txt."""

from collections import deque

AHEAD_PER_THREAD = 2
RECENT_S = 0.25  # several times as long as a claim takes
STEADY_S = 1.5  # longer than the second over which a kind's rate is counted
WAIT_MAX_S = 0.5
"""A transfer that has found no thread for this long is given back, because its kind may have been paused."""


class Lookahead:
    """Used under the link's lock."""

    def __init__(self, threads: int) -> None:
        self._finished_at: deque[float] = deque(maxlen=AHEAD_PER_THREAD * threads)
        self._flowing_since = 0.0

    def note_finish(self, now: float) -> None:
        if not self._finished_at or now - self._finished_at[-1] > WAIT_MAX_S:
            self._flowing_since = now
        self._finished_at.append(now)

    def size(self, claim_waited_at: float, now: float) -> int:
        if now - max(self._flowing_since, claim_waited_at) < STEADY_S:
            return 0
        return sum(now - time <= RECENT_S for time in self._finished_at)
