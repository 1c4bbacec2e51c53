"""What the user has declared about a job. `Client.settle` documents each option."""

import functools
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from typing import Any

from .._basis import fast_digest
from .._db.database import Source
from .._reason import Reason
from .._wire import check_name
from . import code_digest
from .books.accounts import AccountQuery
from .books.balance import Minimums
from .calendar import Calendar, Period
from .chunks import Chunk, Part, Work
from .output.entries import as_list, parse_kept
from .store.plan import Plan, SealColumns, Step
from .transactions import Transactions

NAME_BYTES = 100
PARTS_MAX = 1000
APPROVAL_MAX_S = 400 * 86400
VERSION_MAX = 2**31 - 1

RedoCheck = Callable[[Any, str, Plan], list[Reason]]
"""Gets a driver, a run and its sealed plan, and says why a release might pay money twice. `_money` implements it."""


@dataclass(frozen=True, kw_only=True)
class ReleaseHooks:
    """What a release adds to an ordinary job."""

    find_obstacle: Callable[[str, Transactions], Reason | None]
    """Gets a period's name, and says why its release must wait."""
    conclude: Callable[[Chunk, Plan], Plan]
    """Adds what the release has enqueued to the plan, in the transaction that completes the period."""
    approve_within_s: float | None

    def __post_init__(self) -> None:
        if not 0 <= (self.approve_within_s or 0) <= APPROVAL_MAX_S:
            raise ValueError(f"approve_within must be 0 to 400 days, not {self.approve_within_s} seconds")


@dataclass(frozen=True, kw_only=True)
class JobSpec:
    kind: str
    name: str
    calendar: Calendar | None
    steps: Mapping[str, Work]
    part_counts: Mapping[str, int]
    """The number of parts in each step."""
    start: str
    """The first position of each part, as JSON."""
    discard: Work | None
    guard_database: Source
    ready: Work | None
    after: str | None
    redo_check: RedoCheck
    has_paid: Callable[[Any, str, str], bool]
    """Gets a driver, a run and a payee, and says whether that transfer is paid. `_money` implements it."""
    dispatch: Callable[[list[Part]], object] | None = None
    watch: Any = None
    output: tuple[str, ...] = ()
    keep: tuple[str, ...] = ()
    allow_empty: bool = False
    exempt: tuple[str, ...] = ()
    checks: Mapping[str, Work] = field(default_factory=dict)
    totals: Work | None = None
    version: int = 0
    seal_columns: SealColumns | None = None
    minimums: Minimums | None = None
    accounts: AccountQuery | None = None
    holds_on_change: bool = False
    release: ReleaseHooks | None = None

    def __post_init__(self) -> None:
        for name in (self.name, self.after):
            if name and "/" in check_name(name, NAME_BYTES):
                raise ValueError(f"invalid name {name!r}: a job's name has no slash")
        for kept in self.keep:
            parse_kept(self.output, kept)
        if self.after == self.name:
            raise ValueError(f"the job {self.name} cannot come after itself")
        if type(self.version) is not int or not 0 <= self.version <= VERSION_MAX:
            raise ValueError(f"a job's version is a whole number that you raise with each change, not {self.version!r}")
        for function in (*self.checks.values(), self.totals, self.ready):
            if function is not None and not callable(function):
                raise TypeError("a job's check, totals and ready are functions, which get a Chunk")

    @property
    def label(self) -> str:
        return f"{self.kind}/{self.name}"

    def run_of(self, period: str) -> str:
        return f"{self.label}/{period}"

    def earlier_run_of(self, period: str) -> str:
        """Returns the run of the same period in the job that `after` names."""
        return f"{self.kind}/{self.after}/{period}"

    @property
    def deletes_output(self) -> bool:
        """Whether it starts over by deleting its output. A job with `after` may have sent money, so it never does."""
        return self.discard is None and bool(self.output) and self.after is None

    @property
    def can_discard(self) -> bool:
        return self.discard is not None or self.deletes_output

    @property
    def is_redoable(self) -> bool:
        """Whether it can start over without an operator, whatever its chunks have committed."""
        return self.can_discard and not self.keep

    @property
    def is_release(self) -> bool:
        return self.release is not None

    @functools.cached_property
    def builds(self) -> list[str]:
        """What a plan's `builds` is if only this code has written the period. A release has no code of the user's."""
        return [] if self.is_release else [code_digest.digest_of(self.steps.values())]

    def prefers_fast_digests(self, stored_basis: str | None) -> bool:
        """A period keeps its form of digests. A host without the fast form starts over, so the job must be able to."""
        if stored_basis:
            return fast_digest.PREFIX in stored_basis
        return bool(self.output) and self.after is None and not self.keep

    @property
    def planned_steps(self) -> list[Step]:
        return [Step(name, self.part_counts[name]) for name in self.steps]

    def declare_in(self, plan: Plan, period: Period) -> Plan:
        """Returns the plan with what this job declares."""
        plan = replace(
            plan,
            version=self.version,
            steps=self.planned_steps,
            has_all_steps=True,
            output=list(self.output),
            earlier_job=self.after,
            seal_columns=self.seal_columns,
            is_release=self.is_release or plan.is_release,
        )
        if not self.calendar:
            return plan
        zone = self.calendar.column_zone or self.calendar.zone
        return replace(plan, start=period.start.isoformat(), end=period.end.isoformat(), zone=zone)


def steps_of(work: Work | Mapping[str, Work]) -> dict[str, Work]:
    steps = dict(work) if isinstance(work, Mapping) else {"main": work}
    if not steps or not all(map(callable, steps.values())):
        raise TypeError("a job's work is a function, or a dict of names and functions")
    return steps


def part_counts_of(parts: int | Mapping[str, int], steps: Mapping[str, Work]) -> dict[str, int]:
    if isinstance(parts, Mapping):
        counts = dict.fromkeys(steps, 1) | dict(parts)
    elif parts == 1 or len(steps) == 1:
        counts = dict.fromkeys(steps, parts)
    else:
        raise TypeError("a job with several steps names those that have parts, as in parts={'pay': 4}")
    for step, count in counts.items():
        if check_name(step, NAME_BYTES) not in steps or not 1 <= count <= PARTS_MAX:
            raise ValueError(f"invalid parts: {step!r} must be a step, and {count} from 1 to {PARTS_MAX}")
    return counts


def checks_of(check: Work | Mapping[str, Work] | None) -> dict[str, Work]:
    if check is None:
        return {}
    if isinstance(check, Mapping):
        return dict(check)
    name = getattr(check, "__name__", "").replace("<lambda>", "")
    return {name: check}


def watch_of(watch: Any) -> Any:
    """Turns a list that has functions of the period among its queries into one such function."""
    if not (isinstance(watch, list | tuple) and any(map(callable, watch))):
        return watch

    def queries_of(period: Period) -> list[Any]:
        return [query for member in watch for query in as_list(for_period(member, period))]

    return queries_of


def for_period(option: Any, period: Period) -> Any:
    """Returns the value of `reads` or `watch`, either of which may be a function of the period."""
    return option(period) if callable(option) else option
