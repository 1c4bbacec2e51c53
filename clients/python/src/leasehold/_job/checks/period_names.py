"""Refuses a calendar that would pay recorded days again under another name, or too many periods at its first call.

`accepted` is the calendar that the job has had so far. tests/clients/rules/spellings.txt has the rules.
"""

from collections.abc import Iterable

from ... import _messages as messages
from ..._reason import Reason
from ..calendar import Calendar, days_after, read_name


def find_respelled(calendar: Calendar, accepted: Calendar | None, recorded: Iterable[str]) -> Reason | None:
    for name in recorded:
        if _would_settle_again(calendar, accepted, name):
            return messages.PERIOD_RESPELLED.reason(name, calendar.first)
    return None


def _would_settle_again(calendar: Calendar, accepted: Calendar | None, name: str) -> bool:
    days = read_name(name)
    if days is None:
        return False
    length = days.every
    is_own_period = calendar._number(name) is not None
    if accepted and accepted._number(name) is not None:  # A name such as 2026-06-01 may have been a week or a month.
        length = accepted.every
        if accepted.every != calendar.every and days.first >= accepted._first_day:
            is_own_period = False
    return not is_own_period and days_after(days.first, length, 1) > calendar._first_day


def find_too_many(calendar: Calendar, owed: int, recorded: Iterable[str]) -> Reason | None:
    """Limits a calendar's first call, so that a mistyped first period does not pay years."""
    hint = ""
    if calendar.catch_up is not None:
        limit = calendar.catch_up
    elif unreadable := [name for name in recorded if not read_name(name)]:
        limit = 0
        hint = messages.DAYS_UNKNOWN(unreadable[0])
    else:
        limit = calendar._recent
    if owed > limit:
        return messages.TOO_MANY_PERIODS.reason(owed, calendar.first, "catch_up", limit, hint)
    return None
