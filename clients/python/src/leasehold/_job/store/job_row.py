"""One row of leasehold_job. It stands for a period, for a part of a period, or for a job's calendar."""

import enum
from collections.abc import Mapping
from typing import NamedTuple

from .part_note import PartNote
from .plan import Plan

PERIOD = ""
"""The column `part` has this value in the row that stands for the whole period."""


class PeriodState(enum.Enum):
    WORKING = "working"
    MUST_START_OVER = "mixed"
    COMPLETE = "complete"  # The work has passed its checks, but the coordinator may not know yet.
    FINISHED = "finished"
    CLOSED = "closed"  # An operator has closed the period.
    CALENDAR = "calendar"  # This is the row of the job itself.


class PartState(enum.Enum):
    WORKING = "working"
    WROTE_ELSEWHERE = "loose"  # The part's chunks have written only in other transactions.
    COMMITTED_ITSELF = "torn"  # This is the marker row of a chunk whose own code has committed.
    ENDED = "ended"  # The part has ended, but its last chunk could not compare the whole basis.
    COMPARED = "done"  # The part has ended, and its last chunk has compared the basis.


class JobRow(NamedTuple):
    """`JobRow()` stands for a row that does not exist."""

    commits: int = 0
    state: PeriodState | PartState = PeriodState.WORKING
    position: str | None = None
    """Where a part's next chunk begins. A period's row has its plan here."""
    basis: str | None = None
    """The digests of what a period has read. A part's row has its note here."""
    fences: str | None = None
    """The fences of the attempts that wrote a period's present output, separated by commas."""
    fence: int = 0
    """The fence of the only attempt that may write the row."""

    @property
    def has_ended(self) -> bool:
        return self.state in (PartState.ENDED, PartState.COMPARED)

    @property
    def note(self) -> PartNote:
        return PartNote.parse(self.basis, self.commits)

    @property
    def first_fence(self) -> int | None:
        first = (self.fences or "").partition(",")[0]
        return int(first) if first.isdecimal() else None

    def require_first_fence(self) -> int:
        if self.first_fence is None:
            raise ValueError(f"the period has committed chunks, but its record has the invalid fences {self.fences!r}")
        return self.first_fence

    @property
    def plan(self) -> Plan:
        return Plan.parse(self.position, self.first_fence)


def part_rows_in(rows: Mapping[str, JobRow]) -> dict[str, JobRow]:
    return {key: row for key, row in rows.items() if key != PERIOD}


def part_key(step: str, number: int, count: int) -> str:
    """Returns a part's value in the column `part`, such as `pay` or `pay 2/4`. `number` begins at 0."""
    return step if count == 1 else f"{step} {number + 1}/{count}"
