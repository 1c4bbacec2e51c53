"""A period's plan: what its job has declared, and what its attempts have found. Only this module knows its JSON.

Other clients, other releases and leasectl read the same JSON, so a key never changes. To store something new, add a
field to `Plan` and its key to `_KEYS`. `JobSpec.declare_in` fills the fields that a job declares.
"""

import json
from dataclasses import asdict, dataclass, field
from datetime import datetime
from typing import Any, Literal, NamedTuple

from ..._wire import Json, fields, parse_object
from ..calendar import Period, zone_of
from ..output.output import Counts
from .late_note import LateNote

OutputUse = Literal["watched", "read", "unknown", "none"]


class SealColumns(NamedTuple):
    """The SQL of a `Seal`'s columns, and the bare name of the output table that has them."""

    table: str
    payee: str
    amount: str
    also: list[str]
    currency: str | None


class Step(NamedTuple):
    name: str
    parts: int


@dataclass(frozen=True, kw_only=True)
class Plan:
    """A period without a plan has `Plan()`. Use `dataclasses.replace` for a changed copy."""

    first_fence: int | None = None
    """The fence of the attempt that began the present output. A start-over changes it."""

    # The job declares these, and each attempt that continues the period writes them again.

    version: int = 0
    """The version of the job's formula."""
    steps: list[Step] | None = None
    """The job's steps in order. None if they are not recorded."""
    has_all_steps: bool = False
    """Whether `steps` is complete. It always is in Python, but Java learns the steps while the job runs."""
    output: list[str] = field(default_factory=list)
    """The entries of the declared output."""
    earlier_job: str | None = None
    """The job that must finish the period first, from the option `after`."""
    is_release: bool = False
    """Whether the job is a release, and not the user's own code."""
    seal_columns: SealColumns | None = None
    """The columns that the seal covers, if the job declares one."""
    start: str | None = None
    """The period's first instant in ISO 8601, if the job has a calendar."""
    end: str | None = None
    """The first instant after the period."""
    zone: str | None = None
    """The time zone in which chunks get `start` and `end`."""

    # These record what has happened while the period was worked on.

    builds: list[str] = field(default_factory=list)
    """The digest of each code that has written the present output. Release 0.9.0 recorded none."""
    is_outdated: bool = False
    """Whether the period must start over only because its basis has changed. An operator may accept that instead."""
    accepted_changes: list[dict[str, str]] = field(default_factory=list)
    """Each `change` that an operator has accepted, with the operator as `actor`."""
    started_over_blind: bool = False
    """Whether the job has started over without seeing which tables its chunks had written."""
    reversed_rows: Counts = field(default_factory=dict)
    """The rows that remained after a discard function had booked reversals. They do not count as output."""
    input_doubts: list[str] = field(default_factory=list)
    """How the earlier job's rows differed from the counts that it had recorded."""

    # The transaction that completes the period writes these.

    row_counts: Counts = field(default_factory=dict)
    """The final size of the output."""
    totals: dict[str, str] | None = None
    """The published sums by name, as decimal text."""
    watched_digests: dict[str, str] = field(default_factory=dict)
    """The digests that later calls compare, to find changes after the finish."""
    watched_columns: dict[str, list[str]] = field(default_factory=dict)
    """The columns that each of those digests covers, under the same key. Release 0.9.0 recorded none."""
    doctor_codes: list[str] = field(default_factory=list)
    """The codes of what `leasectl doctor` reports about the job."""
    doubts: list[str] = field(default_factory=list)
    """Why the amounts may be wrong. A release waits until an operator has dismissed them."""
    seal: str | None = None
    """The digest of the payees and their amounts."""
    has_statement: bool = False
    """Whether the sealed amounts are those of leasehold_statement, and not of the output alone."""
    accounts: str | None = None
    """The query for the payees' accounts, in this database's dialect."""
    is_seal_checked: bool = False
    """Whether the sealed list was checked against its rows. Release 0.6.0 did not check it."""
    seal_fault: str | None = None
    """Why the sealed list cannot be sent."""
    lost_marks: str | None = None
    """The report that a redo has discarded rows that a Sender's `record` had changed."""
    transfers: Json | None = None
    """What a release has enqueued, as its result publishes it."""
    output_use: OutputUse | None = None
    """How a sealed period has read the tables that its job writes, in which earlier periods may have left amounts."""
    older_version: str | None = None
    """The warning that a higher version has settled the period before, as release 0.9.0 stored it."""

    # Calls after the finish write this.
    late: LateNote | None = None

    _stored: Json = field(default_factory=dict, repr=False, compare=False)
    """The JSON that the plan was read from. It may have members that only another client knows."""

    @classmethod
    def parse(cls, text: str | None, first_fence: int | None) -> Plan:
        """Ignores a plan with another first fence: a client without plans has started the period over since."""
        stored = parse_object(text)
        if first_fence is None or stored.get(_KEYS["first_fence"]) != first_fence:
            return cls()
        return cls._from_json(stored)

    @classmethod
    def _from_json(cls, stored: Json) -> Plan:
        values = {name: stored[key] for name, key in _KEYS.items() if stored.get(key) is not None}
        if steps := values.get("steps"):
            values["steps"] = [Step(*step) for step in steps]
        if columns := values.get("seal_columns"):
            values["seal_columns"] = SealColumns(*map(columns.get, SealColumns._fields))
        if late := values.get("late"):
            values["late"] = LateNote(**{name: late[name] for name in asdict(LateNote()) if name in late})
        return cls(**values, _stored=stored)

    def to_text(self) -> str:
        """Returns the JSON to store. Only changed fields are written, and one that has its default is left out."""
        original, default = Plan._from_json(self._stored), Plan()
        members = dict(self._stored)
        for name, key in _KEYS.items():
            value = getattr(self, name)
            if value == getattr(original, name):
                continue
            if value == getattr(default, name):
                del members[key]
            else:
                members[key] = _to_json(value)
        members[_KEYS["version"]] = self.version  # Every plan has its version, even if that is 0.
        return json.dumps(members, ensure_ascii=False)

    @property
    def exists(self) -> bool:
        return self.first_fence is not None

    @property
    def has_currency(self) -> bool:
        return self.seal_columns is not None and self.seal_columns.currency is not None

    @property
    def bounds(self) -> tuple[datetime, datetime] | None:
        if self.start is None or self.end is None:
            return None
        return datetime.fromisoformat(self.start), datetime.fromisoformat(self.end)

    def period(self, name: str) -> Period:
        """Returns the period with its recorded bounds, for code that does not have the job's calendar."""
        if self.zone is None or self.bounds is None:
            return Period(name)
        start, end = self.bounds
        zone = zone_of(self.zone)
        return Period(name, (start.astimezone(zone), end.astimezone(zone)))


_KEYS = {
    "version": "version",
    "steps": "steps",
    "has_all_steps": "sealed",
    "output": "output",
    "earlier_job": "after",
    "seal_columns": "sealing",
    "is_release": "release",
    "start": "start",
    "end": "end",
    "zone": "zone",
    "first_fence": "since",
    "builds": "builds",
    "is_outdated": "outdated",
    "accepted_changes": "accepted",
    "started_over_blind": "blind",
    "reversed_rows": "reversed",
    "input_doubts": "input",
    "row_counts": "rows",
    "totals": "totals",
    "watched_digests": "watched",
    "watched_columns": "columns",
    "seal": "seal",
    "has_statement": "statement",
    "accounts": "accounts",
    "is_seal_checked": "seal_checked",
    "seal_fault": "unsendable",
    "doctor_codes": "lacks",
    "transfers": "transfers",
    "lost_marks": "marks_lost",
    "doubts": "doubts",
    "output_use": "output_use",
    "older_version": "older_version",
    "late": "late",
}


def _to_json(value: Any) -> Any:
    if isinstance(value, LateNote):
        return asdict(value)
    return fields(**value._asdict()) if isinstance(value, SealColumns) else value
