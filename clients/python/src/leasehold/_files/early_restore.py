"""Lets a busy worker restore the files that are wanted back.

Their items would otherwise wait for all the deletions that were due before them. An idle worker gets them at once.
"""

import time

from .._db import outbox
from .._link.kafka import log
from .context import DeleterContext
from .restore import restore_used

# The searches take at most a fifth of one thread's time, unless the database is very slow.
_INTERVAL_FACTOR = 4
_INTERVAL_MIN_S = 2
_INTERVAL_MAX_S = 5
_IDLE_S = 10


class EarlyRestore:
    def __init__(self) -> None:
        self._asked_at = time.monotonic() - _IDLE_S
        self._due_at = self._asked_at

    def is_due(self) -> bool:
        """The worker asks before each key, so a long pause between two calls means that it was idle."""
        now = time.monotonic()
        was_idle = now - self._asked_at >= _IDLE_S
        is_due = now >= self._due_at
        self._asked_at = now
        if was_idle or is_due:
            self._due_at = now + _INTERVAL_MIN_S
        return is_due and not was_idle

    def run(self, context: DeleterContext, batch_keys: list[str]) -> int:
        """Returns the number of restored files. It leaves the keys of the present batch to that batch."""
        began = time.monotonic()
        restored = 0
        try:
            with context.begin() as connection:
                wanted = set(outbox.wanted_back(connection, context.kind)).difference(batch_keys)
            for finding in restore_used(context, sorted(wanted)):
                log.info("%s/%s ahead of its turn: %s: %s", context.kind, finding.subject, finding.type, finding.detail)
                if finding.type == "restored":
                    restored += 1
        except Exception as error:
            log.warning("%s: files that are wanted back wait for their turn: %r", context.kind, error)
        now = time.monotonic()
        interval = max(_INTERVAL_MIN_S, _INTERVAL_FACTOR * (now - began))
        self._due_at = now + min(interval, _INTERVAL_MAX_S)
        return restored
