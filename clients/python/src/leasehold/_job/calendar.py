"""The names and days of a job's periods. The rules are in tests/clients/rules/calendars.txt."""

import contextlib
import re
import zoneinfo
from datetime import UTC, date, datetime, time, timedelta, tzinfo
from typing import Literal, NamedTuple

YEAR_MIN = 2000
FAR = timedelta(days=366)
# By default, a job's first call settles at most this many periods. Each search for late changes has as many.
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
    With `look_back`, the job searches only that many periods for late changes, but at least 7, 4 or 3.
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
        look_back: int | None = None,
    ) -> None:
        if every not in _SPELLINGS:
            raise ValueError(f"invalid calendar: a period is a 'day', 'week' or 'month', not {every!r}")
        for name, count in (("catch_up", catch_up), ("look_back", look_back)):
            if count is not None and not (isinstance(count, int) and count >= 0):
                raise ValueError(f"invalid calendar: {name} must be a number of periods, not {count!r}")
        self.every = every
        self.first = first
        self.zone = str(zone)
        self.catch_up = catch_up
        self.look_back = look_back
        self.delay = _duration("delay", delay)
        self.late_after = _duration("late_after", late_after)
        self.column_zone = None if column_zone is None else str(column_zone)
        self._recent = _RECENT[every]
        self._zone = zone_of(self.zone)
        self._column_zone = zone_of(self.column_zone or self.zone)
        self._first_day, self._spelling = _read_first(every, first)

    def _name(self, number: int) -> str:
        """Returns a period's name. The first period has the number 0."""
        return self._day(number).strftime(self._spelling)

    def _period(self, number: int) -> Period:
        start = self._midnight(number).astimezone(self._column_zone)
        end = self._midnight(number + 1).astimezone(self._column_zone)
        return Period(self._name(number), (start, end))

    def _number(self, name: str) -> int | None:
        """Returns None if this calendar spells no period that way. Before the first period, the number is negative."""
        days = read_name(name)
        if days is None:
            return None
        number = self._number_at(days.first)
        return number if self._name(number) == name else None

    def _count_due(self, at: datetime) -> int:
        if self._midnight(0) > at + FAR:
            raise ValueError(f"invalid calendar: first ({self.first}) is more than a year in the future")
        latest_end = at.astimezone(UTC) - self.delay
        return max(0, self._number_at(latest_end.astimezone(self._zone).date()))

    def _day(self, number: int) -> date:
        return days_after(self._first_day, self.every, number)

    def _number_at(self, day: date) -> int:
        if self.every == "month":
            return (day.year - self._first_day.year) * 12 + day.month - self._first_day.month
        return (day - self._first_day).days // (7 if self.every == "week" else 1)

    def _midnight(self, number: int) -> datetime:
        """Returns a period's first instant. Converting to UTC and back moves a midnight that the zone skips."""
        return datetime.combine(self._day(number), time(), self._zone).astimezone(UTC).astimezone(self._zone)


class NamedDays(NamedTuple):
    """The day, week or month that a period's name stands for."""

    first: date
    every: str


def days_after(day: date, every: str, count: int) -> date:
    """Returns the first day of the period that comes `count` periods later."""
    if every != "month":
        return day + timedelta(days=count * (7 if every == "week" else 1))
    year, month = divmod(day.year * 12 + day.month - 1 + count, 12)
    return date(year, month + 1, 1)


def read_name(name: str) -> NamedDays | None:
    """Reads a period's name as a person would, in any usual spelling, such as 2026-6 or 2026/06."""
    for every, pattern in _READINGS.items():
        if match := pattern.fullmatch(name):
            numbers = [int(digits) for digits in match.groups() if digits]
            with contextlib.suppress(ValueError, OverflowError):
                day = _first_day_of(every, numbers)
                return NamedDays(day, every) if date.min.year < day.year < date.max.year else None
    return None


def _first_day_of(every: str, numbers: list[int]) -> date:
    if every == "day":
        return date(*numbers)
    year, number = numbers
    if every == "month":
        return date(year, number, 1)
    # Other numberings than ISO's have a week 0, or a week 53 in every year, which fromisocalendar would refuse.
    return date.fromisocalendar(year, 1, 1) + timedelta(weeks=number - 1)


def zone_of(name: str) -> tzinfo:
    if name == "UTC":
        return UTC
    try:
        if re.match("[A-Za-z]+/", name):
            return zoneinfo.ZoneInfo(name)
    except zoneinfo.ZoneInfoNotFoundError, ValueError, OSError:
        pass
    raise ValueError(
        f"invalid calendar: the zone {name!r} is unknown. Use UTC or a region such as Asia/Seoul; a system without "
        "time zone data needs the package tzdata"
    )


def _read_first(every: str, first: object) -> tuple[date, str]:
    """Returns the calendar's first day, and the format in which its periods are spelled."""
    days = read_name(first) if isinstance(first, str) else None
    if days and days.first.year < YEAR_MIN:
        raise ValueError(f"invalid calendar: first ({first}) is before the year {YEAR_MIN}")
    if days and (every != "month" or days.first.day == 1):
        for spelling in _SPELLINGS[every]:
            if days.first.strftime(spelling) == first:
                return days.first, spelling
    raise ValueError(f"invalid calendar: first must be a {every} such as {_EXAMPLES[every]}, not {first!r}")


def _duration(name: str, value: float | timedelta) -> timedelta:
    seconds = value.total_seconds() if isinstance(value, timedelta) else value
    if not 0 <= seconds <= FAR.total_seconds():
        raise ValueError(f"invalid calendar: {name} must be from 0 to {FAR.days} days, not {seconds} seconds")
    return timedelta(seconds=seconds)
