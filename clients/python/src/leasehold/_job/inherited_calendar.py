"""The calendar and the kind that a release takes from the job that it follows, through that job's row in the record."""

from .. import _say as say
from .._errors import LeaseError
from .._wire import Json, fields, millis, parse_object
from .calendar import Calendar
from .store.job_store import Record
from .transactions import Transactions


def terms_of(calendar: Calendar) -> Json:
    """What a job's row stores of its calendar."""
    times = {"delay_ms": calendar.delay, "late_ms": calendar.late_after}
    terms = fields(every=calendar.every, first=calendar.first, zone=calendar.zone, catch_up=calendar.catch_up)
    return terms | {key: millis(time.total_seconds()) or 0 for key, time in times.items()}


def first_of(given: str | None, own: Json | None, earlier: Json) -> str | None:
    """As in tests/clients/rules/followers.txt. The last two are the rows of the release and of the job."""
    if given is not None:
        return given
    first: str | None = (earlier if own is None else own).get("terms", {}).get("first")
    return first if first and first <= earlier["terms"]["first"] else None


def follow(
    transactions: Transactions, kind: str | None, name: str, after: str, first: str | None
) -> tuple[str, Calendar]:
    """Returns the job's kind, and the release's calendar."""
    rows = {run: parse_object(text) for run, text in Record("").read_calendars(transactions).items()}
    kinds = [run.partition("/")[0] for run, row in rows.items() if run.partition("/")[2] == after and "terms" in row]
    kinds = [one for one in kinds if kind in (None, one)]
    if not kinds:
        raise LeaseError(say.NO_CALENDAR(name, after))
    if len(kinds) > 1:
        raise LeaseError(say.KIND_AMBIGUOUS(name, " and ".join(sorted(kinds)), after))
    earlier, own = rows[f"{kinds[0]}/{after}"], rows.get(f"{kinds[0]}/{name}")
    terms = earlier["terms"]
    if not (first := first_of(first, own, earlier)):
        stored = (own or {}).get("terms", {}).get("first")
        raise LeaseError(say.FIRST_LATER(after, terms["first"], name, stored) if stored else say.FIRST_UNKNOWN(name))
    times = {"delay": terms["delay_ms"] / 1000, "late_after": terms["late_ms"] / 1000}
    return kinds[0], Calendar(terms["every"], first=first, zone=terms["zone"], catch_up=terms.get("catch_up"), **times)
