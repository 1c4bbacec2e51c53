"""The share of an attempt's time that goes to comparing its basis before commits."""

from .. import _messages as messages
from .._link.kafka import log
from .._link.link import clock

LEAST_S, SHARE = 1, 0.1  # a sparing attempt compares for this long, or for this share of its time if that is more
WARN_S = 3
RESERVED_DIGESTS = 3  # the first one, that of the next commit, and that of the job's completion


def exceeds_budget(is_redoable: bool, age_s: float, first_digest_s: float, compared_s: float) -> bool:
    """The rules are those of tests/clients/rules/paces.txt."""
    reserved_s = RESERVED_DIGESTS * first_digest_s if is_redoable else 0
    return compared_s + reserved_s > max(LEAST_S, SHARE * age_s)


class Pace:
    """Threads may overwrite each other's sums, which only costs a comparison."""

    def __init__(self, label: str) -> None:
        self.is_sparing = False
        self.is_redoable = False
        """Whether it is a job's, and the job can start over after any change that its completion finds."""
        self.first_digest_s = 0.0
        self.has_deferred = False
        """Whether a commit was not compared, so that it may have followed a change."""
        self._label, self._began, self._compared_s, self._has_warned = label, clock(), 0.0, False

    @property
    def is_spent(self) -> bool:
        """Whether the next commit should leave the comparison to a later one."""
        age_s = clock() - self._began
        return self.is_sparing and exceeds_budget(self.is_redoable, age_s, self.first_digest_s, self._compared_s)

    def note(self, seconds: float, has_watches: bool) -> None:
        """A commit's comparison took this long."""
        self._compared_s += seconds
        is_most = self._compared_s > max(WARN_S, (clock() - self._began) / 2)
        if is_most and has_watches and not (self.is_sparing or self._has_warned):
            self._has_warned = True
            log.warning(messages.WATCHES_SLOW(self._label, "Client.settle, or compare_sparingly=True"))
