"""Notices that a period's basis has changed between two attempts, by comparing its digests with the stored ones.

A change during an attempt is noticed when a chunk commits, in _basis/basis.py.
"""

import functools
import hashlib
from typing import NamedTuple

from ... import _messages as messages
from ..._attempt.checks import Basis
from ..._basis import fast_digest
from ..spec import JobSpec
from ..store.job_row import JobRow, PeriodState


class _Source(NamedTuple):
    label: str
    digest: str


class BasisDigests:
    """What one attempt reads: first the guarded rows, then each watched query, and last the earlier job's period."""

    def __init__(self, job: JobSpec, basis: Basis) -> None:
        self._job = job
        self._basis = basis
        self.of_earlier_job: str | None = None
        """The digest of the earlier job's period, as it was when the work began."""

    def to_text(self) -> str:
        """Returns the value for the column `basis`. The version keeps a client without plans from continuing."""
        words = [source.digest for source in self._sources]
        if self._job.version:
            words.append(f"v{self._job.version}")
        return " ".join(words)

    def find_change(self, stored_basis: str | None) -> str | None:
        """Describes what differs from the stored basis."""
        stored = digests_in(stored_basis)
        if len(stored) != len(self._sources):
            return "the list of what it reads changed"
        changed = []
        for source, before in zip(self._sources, stored, strict=True):
            if fast_digest.prefix_of(source.digest) != fast_digest.prefix_of(before):
                return messages.OTHER_DIGEST_FORM()
            if source.digest != before:
                changed.append(source.label)
        return f"{' and '.join(changed)} changed" if changed else None

    def label_at(self, place: int) -> str:
        return self._sources[place].label

    def has_earlier_job_changed(self, stored_basis: str | None) -> bool:
        return bool(self._job.after) and self.of_earlier_job not in digests_in(stored_basis)

    @property
    def _sources(self) -> list[_Source]:
        if not self._job.after:
            return self._own_sources
        earlier = _Source(f"the period of the job {self._job.after}", self.of_earlier_job or "-")
        return [*self._own_sources, earlier]

    @functools.cached_property
    def _own_sources(self) -> list[_Source]:
        return [_Source(label, fast_digest.to_stored(text)) for label, text in self._basis.sources()]


def digests_in(stored_basis: str | None) -> list[str]:
    """Returns the digests in the column `basis`, without the version."""
    return [word for word in (stored_basis or "").split() if not word.startswith("v")]


def version_in(stored_basis: str | None) -> int:
    return int((stored_basis or "").partition(" v")[2] or 0)


def digest_of_finished(row: JobRow) -> str | None:
    """Returns what stands for a finished period in a later job's basis. A redo changes its fence, and so the digest."""
    if row.state is not PeriodState.FINISHED:
        return None
    return hashlib.sha256(f"after {row.fence}".encode()).hexdigest()
