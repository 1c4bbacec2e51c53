"""The calendar and the kind that a release takes from the job that it follows, through that job's own row."""

from .. import _backend
from .. import _messages as messages
from .._errors import LeaseError
from .._wire import Json
from .calendar import Calendar
from .store import job_table
from .store.calendar_row import CalendarNote, calendar_of
from .store.job_row import PeriodState
from .store.job_store import JobStore
from .transactions import Transactions

TOGETHER_S = 86400  # A release that is first called this soon after its job was deployed together with that.


def find(
    transactions: Transactions, *, kind: str | None, release: str, job: str, first: str | None
) -> tuple[str, Calendar]:
    """Returns the job's kind, and the release's calendar. `kind` and `first` are the release's options."""
    JobStore("").read_or_create(transactions)
    with transactions.on_driver() as driver:
        texts = job_table.read_calendars(driver)
    notes = {label: CalendarNote.parse(text) for label, text in texts.items()}
    terms_by_kind = dict[str, Json]()
    for label, note in notes.items():
        its_kind, _, its_name = label.partition("/")
        if note.terms and its_name == job and kind in (None, its_kind):
            terms_by_kind[its_kind] = note.terms
    if not terms_by_kind:
        raise LeaseError(messages.NO_CALENDAR.reason(release, job))
    if len(terms_by_kind) > 1:
        raise LeaseError(messages.KIND_AMBIGUOUS.reason(release, " and ".join(sorted(terms_by_kind)), job))
    kind, terms = terms_by_kind.popitem()
    own_note = notes.get(f"{kind}/{release}")
    if first is None and own_note and own_note.terms and own_note.terms["every"] != terms["every"]:
        # The job's periods have a new length. The release follows once it has sent those of the old length.
        old, new = calendar_of(own_note.terms, own_note.terms["first"]), calendar_of(terms, terms["first"])
        if old._first_day < new._first_day:
            unsent = _read_unsent(transactions, f"{kind}/{job}", f"{kind}/{release}")
            numbers = [number for number in map(old._number, unsent) if number is not None and number >= 0]
            return kind, old if any(old._period(number).start < new._period(0).start for number in numbers) else new
    if first is None and own_note is None and _has_older_periods(transactions, f"{kind}/{job}", notes):
        raise LeaseError(messages.RELEASE_ADDED.reason(job, release, terms["first"]))
    if first := choose_first(first, own_note, terms["first"]):
        return kind, calendar_of(terms, first)
    if own_note and own_note.terms:
        raise LeaseError(messages.FIRST_LATER.reason(job, terms["first"], release, own_note.terms["first"]))
    raise LeaseError(messages.FIRST_UNKNOWN.reason(release))


def _has_older_periods(transactions: Transactions, job: str, notes: dict[str, CalendarNote]) -> bool:
    """Whether the job has been finishing periods for so long that other means may have paid them."""
    if _backend.current.now().timestamp() - notes[job].began_at < TOGETHER_S:
        return False
    return PeriodState.FINISHED in job_table.read_period_states(transactions, job).values()


def _read_unsent(transactions: Transactions, job: str, release: str) -> list[str]:
    """Returns the periods that the job has finished, and that the release has neither finished nor closed."""
    released = job_table.read_period_states(transactions, release)
    return [
        name
        for name, state in job_table.read_period_states(transactions, job).items()
        if state is PeriodState.FINISHED and released.get(name) not in (PeriodState.FINISHED, PeriodState.CLOSED)
    ]


def choose_first(given: str | None, own_note: CalendarNote | None, first_of_job: str) -> str | None:
    """Returns the release's first period, or None if the user must name it. See tests/clients/rules/followers.txt."""
    if given is not None:
        return given
    if own_note is None:
        return first_of_job
    if not own_note.terms:
        return None
    own_first: str = own_note.terms["first"]
    return own_first if own_first <= first_of_job else None
