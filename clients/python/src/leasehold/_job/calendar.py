"""The names and days of a job's periods. The rules are in tests/clients/rules/calendars.txt."""

import contextlib
import re
import zoneinfo
from datetime import date, datetime, time, timedelta, timezone, tzinfo
from typing import Literal

from .._wire import Json

YEAR_MIN = 2000
FAR = timedelta(days=366)
_RECENT = {"day": 7, "week": 4, "month": 3}
_SPELLINGS = {
    "day": ("%Y-%m-%d", "%Y%m%d"),
    "week": ("%G-W%V", "%Y-%m-%d", "%Y%m%d"),
    "month": ("%Y-%m", "%Y%m", "%Y-%m-%d", "%Y%m%d"),
}
_EXAMPLES = {"day": "2026-06-01", "week": "2026-W23, or its first day", "month": "2026-06, 202606 or 2026-06-01"}
_READINGS = {
    "day": re.compile(r"(\d{4})(?:(\d\d)(\d\d)|[-/._](\d\d?)[-/._](\d\d?))", re.ASCII),
    "week": re.compile(r"(\d{4})[-/._]?[Ww](\d\d?)", re.ASCII),
    "month": re.compile(r"(\d{4})[-/._]?(\d\d?)", re.ASCII),
}


class Period:
    """A period of a job. With a calendar, it lasts from `start` until just before `end`."""

    name: str

    def __init__(self, name: str, bounds: tuple[datetime, datetime] | None = None) -> None:
        self.name, self._bounds = name, bounds

    def __str__(self) -> str:
        return self.name

    @property
    def start(self) -> datetime:
        return self._require_bounds()[0]

    @property
    def end(self) -> datetime:
        return self._require_bounds()[1]

    def _require_bounds(self) -> tuple[datetime, datetime]:
        if self._bounds is None:
            raise ValueError(f"the period {self.name} has no bounds, because its job has no leasehold.Calendar")
        return self._bounds


class Calendar:
    """The periods that a job owes: each day, week or month from `first` on, once it has ended in `zone`.

    All are spelled like `first`, such as "2026-06". A period is due `delay` seconds after its end, and is reported
    `late_after` seconds later. A job's first call settles at most `catch_up` periods: 7 days, 4 weeks or 3 months.
    `column_zone` is the zone of the values in time columns that have none. Bounds are given in it, or else in `zone`.
    """

    def __init__(
        self,
        every: Literal["day", "week", "month"],
        *,
        first: str,
        zone: str | zoneinfo.ZoneInfo,
        delay: float | timedelta = 0,
        late_after: float | timedelta = 12 * 3600,
        catch_up: int | None = None,
        column_zone: str | zoneinfo.ZoneInfo | None = None,
    ) -> None:
        if every not in _SPELLINGS:
            raise ValueError(f"invalid calendar: a period is a 'day', 'week' or 'month', not {every!r}")
        if catch_up is not None and not (isinstance(catch_up, int) and catch_up >= 0):
            raise ValueError(f"invalid calendar: catch_up must be a number of periods, not {catch_up!r}")
        self.every, self.first, self.zone, self.catch_up = every, first, str(zone), catch_up
        self.delay, self.late_after = _duration("delay", delay), _duration("late_after", late_after)
        self._zone, self._recent = zone_of(self.zone), _RECENT[every]
        self.column_zone = None if column_zone is None else str(column_zone)
        self._column_zone = zone_of(self.column_zone or self.zone)
        self._first_day, self._spelling = _read_first(every, first)

    def _name(self, number: int) -> str:
        """Periods are numbered from 0."""
        return self._day(number).strftime(self._spelling)

    def _period(self, number: int) -> Period:
        start, end = (self._midnight(one).astimezone(self._column_zone) for one in (number, number + 1))
        return Period(self._name(number), (start, end))

    def _number(self, name: str) -> int | None:
        """Negative before the first period. None if this calendar would not spell a period so."""
        if not (reading := read_name(name)):
            return None
        number = self._number_at(reading[0])
        return number if self._name(number) == name else None

    def _count_due(self, at: datetime) -> int:
        if self._midnight(0) > at + FAR:
            raise ValueError(f"invalid calendar: first ({self.first}) is more than a year in the future")
        return max(0, self._number_at((at.astimezone(timezone.utc) - self.delay).astimezone(self._zone).date()))

    def _day(self, number: int) -> date:
        return days_after(self._first_day, self.every, number)

    def _number_at(self, day: date) -> int:
        if self.every == "month":
            return (day.year - self._first_day.year) * 12 + day.month - self._first_day.month
        return (day - self._first_day).days // (7 if self.every == "week" else 1)

    def _midnight(self, number: int) -> datetime:
        """The detour through UTC moves a midnight that a zone skips."""
        return datetime.combine(self._day(number), time(), self._zone).astimezone(timezone.utc).astimezone(self._zone)


def days_after(day: date, every: str, count: int) -> date:
    """The first day of the period that comes `count` periods later."""
    if every != "month":
        return day + timedelta(days=count * (7 if every == "week" else 1))
    year, month = divmod(day.year * 12 + day.month - 1 + count, 12)
    return date(year, month + 1, 1)


def read_name(name: str) -> tuple[date, str] | None:
    """The first day and the length of the period that a person would take the name for, such as 2026-6 or 2026/06."""
    for every, pattern in _READINGS.items():
        if found := pattern.fullmatch(name):
            numbers = [*(int(one) for one in found.groups() if one), 1][:3]
            with contextlib.suppress(ValueError, OverflowError):
                day = _monday_of(*numbers[:2]) if every == "week" else date(*numbers)
                return (day, every) if 1 < day.year < date.max.year else None
    return None


def _monday_of(year: int, week: int) -> date:
    """Other numberings than ISO's have a week 0, or a week 53 in every year."""
    return date.fromisocalendar(year, 1, 1) + timedelta(weeks=week - 1)


def zone_of(name: str) -> tzinfo:
    if name == "UTC":
        return timezone.utc
    try:
        if re.match("[A-Za-z]+/", name):
            return zoneinfo.ZoneInfo(name)
    except (zoneinfo.ZoneInfoNotFoundError, ValueError, OSError):
        pass
    raise ValueError(
        f"invalid calendar: the zone {name!r} is unknown. Use UTC or a region such as Asia/Seoul; a system without "
        "time zone data needs the package tzdata"
    )


def _read_first(every: str, first: object) -> tuple[date, str]:
    reading = read_name(first) if isinstance(first, str) else None
    if reading and reading[0].year < YEAR_MIN:
        raise ValueError(f"invalid calendar: first ({first}) is before the year {YEAR_MIN}")
    if reading and (every != "month" or reading[0].day == 1):
        for spelling in _SPELLINGS[every]:
            if reading[0].strftime(spelling) == first:
                return reading[0], spelling
    raise ValueError(f"invalid calendar: first must be a {every} such as {_EXAMPLES[every]}, not {first!r}")


def _duration(name: str, value: float | timedelta) -> timedelta:
    seconds = value.total_seconds() if isinstance(value, timedelta) else value
    if not 0 <= seconds <= FAR.total_seconds():
        raise ValueError(f"invalid calendar: {name} must be from 0 to {FAR.days} days, not {seconds} seconds")
    return timedelta(seconds=seconds)


def period_in(plan: Json, name: str) -> Period:
    """With the bounds that its plan has."""
    if "zone" not in plan:
        return Period(name)
    start, end = (datetime.fromisoformat(plan[key]).astimezone(zone_of(plan["zone"])) for key in ("start", "end"))
    return Period(name, (start, end))
