"""Finds a watched query that compares a period's bound with a column, although only one of the two has a time zone."""

from ... import _messages as messages
from ..._attempt.checks import Basis
from ..._reason import Reason
from ..calendar import Period
from ..spec import JobSpec


def find_misread_bounds(job: JobSpec, period: Period, basis: Basis) -> Reason | None:
    if not job.calendar:
        return None
    is_zone_assumed = job.calendar.column_zone is None and period.start.utcoffset()
    if is_zone_assumed and (query := basis.find_local_time(period.start)):
        return messages.ZONE_MISMATCH.reason(
            "a watched query compares the period's bounds with a column that has no zone. Name the zone of that "
            f"column's values in the calendar, such as column_zone='UTC' or column_zone='{job.calendar.zone}': {query}"
        )
    query = basis.find_zone_dependent(period.start)
    if not query:
        return None
    return messages.ZONE_MISMATCH.reason(
        "a watched query reads the period's bounds in the session's time zone, so the job may cover other hours than "
        "its period's. For a column without a zone, name the zone of its values in the calendar's column_zone, and "
        f"pass each bound with replace(tzinfo=None). For any other, pass it as it is: {query}"
    )
