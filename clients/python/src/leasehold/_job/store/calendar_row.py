"""The row that a job with a calendar has for itself, beside those of its periods."""

import json
from typing import Literal, NamedTuple

from ..._wire import Json, fields, millis, parse_object
from ..calendar import Calendar
from ..transactions import Transactions
from .job_row import PERIOD, PeriodState
from .job_store import JobStore

REMOVED = "removed"
"""The script that removes Leasehold from an application adds a row with this part beside each calendar's."""


class CalendarNote(NamedTuple):
    """The row's JSON. The fields have the names of its members, and times are in seconds since 1970."""

    every: Literal["day", "week", "month"] | None = None
    """The length of a period in the calendar that has passed the limit of a first call."""
    first: str = ""
    """The first period of that calendar."""
    trial_until: str = ""
    """On SQLite, the first period that was not due when the file was new."""
    terms: Json | None = None
    """The job's whole calendar, for a release that names none."""
    reported: str | None = None
    """The digest of the job's last report to the coordinator."""
    reported_at: int = 0
    compare_at: int = 0
    """The job does not search for late changes before this time."""
    turn: int = 0
    """The number of the older period that the last search has compared."""
    began_at: int = 0
    """When the job last set out to finish its first period."""
    holds: bool = False
    """Whether a late change holds a period's release."""
    asked: str = ""
    """What a release in another process wants the job to compare: a period's name, a space and its first fence."""
    answered: str = ""
    """The last such request that the job has carried out."""

    @classmethod
    def parse(cls, text: str | None) -> CalendarNote:
        return cls(**{name: value for name, value in parse_object(text).items() if name in cls._fields})


class CalendarRow:
    def __init__(self, job: str, transactions: Transactions) -> None:
        """Reads the row, and creates leasehold_job if that is missing."""
        self._store = JobStore(job)
        self._transactions = transactions
        rows = self._store.read_or_create(transactions)
        self.is_table_new = rows is None
        self._row = (rows or {}).get(PERIOD)
        self.was_removed = REMOVED in (rows or {})

    @property
    def exists(self) -> bool:
        return self._row is not None

    @property
    def note(self) -> CalendarNote:
        return CalendarNote.parse(self._text)

    def update(self, **members: object) -> None:
        """Writes the members that are not None. If another host was faster, a later call repeats the write."""
        text = json.dumps(parse_object(self._text) | fields(**members))
        self._store.replace(self._transactions, self._row, PeriodState.CALENDAR, text)
        self._row = self._store.read(self._transactions).get(PERIOD)

    def forget_removal(self) -> None:
        with self._transactions.on_driver() as driver:
            self._store.delete(driver, REMOVED)

    @property
    def _text(self) -> str | None:
        return self._row.position if self._row else None


def terms_of(calendar: Calendar) -> Json:
    return fields(
        every=calendar.every,
        first=calendar.first,
        zone=calendar.zone,
        catch_up=calendar.catch_up,
        delay_ms=millis(calendar.delay.total_seconds()),
        late_ms=millis(calendar.late_after.total_seconds()),
    )


def calendar_of(terms: Json, first: str) -> Calendar:
    return Calendar(
        terms["every"],
        first=first,
        zone=terms["zone"],
        catch_up=terms.get("catch_up"),
        delay=terms["delay_ms"] / 1000,
        late_after=terms["late_ms"] / 1000,
    )
