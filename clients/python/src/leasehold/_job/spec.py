"""What the user has declared about a job."""

import dataclasses
from collections.abc import Callable, Mapping
from typing import Any

from .. import _say as say
from .._basis import fast_digest
from .._db.database import Source
from .._link.kafka import log
from .._wire import Json, check_name, fields
from .output import table_usage as tables
from .calendar import Calendar, Period
from .chunks import Chunk, Part, Work
from .output.entries import parse_kept

NAME_BYTES = 100
PARTS = 1000
APPROVAL_MAX_S = 400 * 86400
VERSION_MAX = 2**31 - 1


@dataclasses.dataclass(frozen=True)
class Job:
    kind: str
    name: str
    calendar: Calendar | None
    steps: Mapping[str, Work]
    counts: Mapping[str, int]
    start: str
    discard: Work | None
    guard_database: Source
    ready: Work | None
    after: str | None
    dispatch: Callable[[list[Part]], object] | None = None
    watch: Any = None
    output: tuple[str, ...] = ()
    keep: tuple[str, ...] = ()
    allow_empty: bool = False
    exempt: tuple[str, ...] = ()
    checks: Mapping[str, Work] = dataclasses.field(default_factory=dict)
    totals: Work | None = None
    version: int = 0
    sealing: Json | None = None
    """The columns of its seal."""
    conclude: Callable[[Chunk], Json] | None = None
    """That of a release, like the following."""
    approve_within: float | None = None
    is_unapproved: bool = False

    def __post_init__(self) -> None:
        for name in filter(None, (self.name, self.after)):
            if "/" in check_name(name, NAME_BYTES):
                raise ValueError(f"invalid name {name!r}: a job's name has no slash")
        for kept in self.keep:
            parse_kept(self.output, kept)
        if not 0 <= (self.approve_within or 0) <= APPROVAL_MAX_S:
            raise ValueError(f"approve_within must be 0 to 400 days, not {self.approve_within} seconds")
        if self.after == self.name:
            raise ValueError(f"the job {self.name} cannot come after itself")
        if type(self.version) is not int or not 0 <= self.version <= VERSION_MAX:
            raise ValueError(f"a job's version is a whole number that you raise with each change, not {self.version!r}")
        if not all(callable(one) for one in (*self.checks.values(), self.totals, self.ready) if one is not None):
            raise TypeError("a job's check, totals and ready are functions, which get a Chunk")

    @property
    def deletes_output(self) -> bool:
        """A job that comes after another may have sent money, so its rows must stay."""
        return self.discard is None and bool(self.output) and self.after is None

    @property
    def can_discard(self) -> bool:
        return self.discard is not None or self.deletes_output

    @property
    def is_redoable(self) -> bool:
        """Whether it can start over without an operator, whatever its chunks have committed."""
        return self.can_discard and not self.keep

    def prefers_fast_digests(self, stored_basis: str | None) -> bool:
        """A period keeps its form. A host that lacks the fast form must start over, so the job must be able to."""
        if stored_basis:
            return fast_digest.PREFIX in stored_basis
        return bool(self.output) and self.after is None and not self.keep

    @property
    def is_release(self) -> bool:
        return self.conclude is not None

    @property
    def is_strict(self) -> bool:
        """Whether it declares more than a job of release 0.4.0 could. Others get a report where this one is refused."""
        planned = self.calendar or self.output or self.version or self.after or self.ready
        return bool(planned or self.checks or self.totals or self.exempt or self.allow_empty)

    def find_lacks(self, has_uncompared_commits: bool) -> list[str | None]:
        """The codes of what `leasectl doctor` reports of it."""
        checks = {
            say.NO_OUTPUT: not (self.output or self.discard or self.after),
            say.NO_CHECK: self.sealing and not self.checks,
            say.NO_APPROVAL: self.is_unapproved,
            say.UNCOMPARED_COMMITS: has_uncompared_commits,
            say.TABLES_UNSEEN: self.name in tables.unseen and not self.is_release,
        }
        # The others are logged when they are found.
        for check in filter(checks.get, (say.NO_OUTPUT, say.NO_CHECK, say.UNCOMPARED_COMMITS)):
            log.info(check(f"{self.kind}/{self.name}"))
        return [check.code for check, applies in checks.items() if applies]

    def run_of(self, period: str, job: str | None = None) -> str:
        return f"{self.kind}/{job or self.name}/{period}"

    def describe(self, period: Period) -> Json:
        """The members of a period's plan that the user has declared."""
        steps = [[step, self.counts[step]] for step in self.steps]
        plan = fields(
            version=self.version, steps=steps, sealed=True, output=list(self.output) or None, after=self.after
        )
        plan |= fields(strict=self.is_strict or None, sealing=self.sealing, release=self.is_release or None)
        if self.calendar:
            zone = self.calendar.column_zone or self.calendar.zone
            plan |= {"start": period.start.isoformat(), "end": period.end.isoformat(), "zone": zone}
        return plan


def steps_of(work: Work | Mapping[str, Work], parts: int | Mapping[str, int]) -> tuple[dict[str, Work], dict[str, int]]:
    """The steps' functions, and their numbers of parts."""
    steps = dict(work) if isinstance(work, Mapping) else {"main": work}
    if not steps or not all(map(callable, steps.values())):
        raise TypeError("a job's work is a function, or a dict of names and functions")
    if not isinstance(parts, Mapping) and parts != 1 and len(steps) > 1:
        raise TypeError("a job with several steps names those that have parts, as in parts={'pay': 4}")
    counts = dict.fromkeys(steps, 1) | (dict(parts) if isinstance(parts, Mapping) else dict.fromkeys(steps, parts))
    for step, count in counts.items():
        if check_name(step, NAME_BYTES) not in steps or not 1 <= count <= PARTS:
            raise ValueError(f"invalid parts: {step!r} must be a step, and {count} from 1 to {PARTS}")
    return steps, counts


def checks_of(check: Work | Mapping[str, Work] | None) -> dict[str, Work]:
    if check is None or isinstance(check, Mapping):
        return dict(check or {})
    return {getattr(check, "__name__", "").replace("<lambda>", ""): check}


def as_one_function(watch: Any) -> Any:
    """A list may have functions of the period among its queries."""
    if not (isinstance(watch, list | tuple) and any(map(callable, watch))):
        return watch

    def queries_of(period: Period) -> list[Any]:
        found = (for_period(one, period) for one in watch)
        return [query for one in found for query in (one if isinstance(one, list | tuple) else [one])]

    return queries_of


def for_period(declared: Any, period: Period) -> Any:
    """`reads` and `watch` may be functions of the period."""
    return declared(period) if callable(declared) else declared
