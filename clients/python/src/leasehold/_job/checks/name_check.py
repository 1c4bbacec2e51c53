"""Keeps a job that is new in its database from taking the name of another database's job."""

from collections.abc import Callable

from ... import _say as say
from ..._errors import LeaseError, Refused
from ..._wire import Json, fields, reason_of
from ..store import database_identity as place
from ..spec import Job
from ..store.job_store import PeriodState, Record
from ..transactions import Transactions


class NameCheck:
    """That of one call. `report` takes a lease's name."""

    def __init__(self, job: Job, transactions: Transactions, report: Callable[[str, Json], Json]) -> None:
        self._job, self._transactions, self._report = job, transactions, report
        self._has_passed = False

    def require(self, period: str) -> None:
        """Comes before each report and start, which would replace the other job's calendar or take its period."""
        if self._has_passed:
            return
        if self._job.after:
            self._check(self._job.after, period)
        self._check(self._job.name, period)
        self._has_passed = True

    def _check(self, name: str, period: str) -> None:
        label, lease, run = f"{self._job.kind}/{name}", f"{name}/{period}", self._job.run_of(period)
        if Record(label).has_attempts(self._transactions) or not (here := place.find(self._transactions)):
            return
        try:
            answer = self._report(lease, fields(code="new", place=here, after=self._job.after))
        except Refused:  # A coordinator before 0.8.0 does not know the question. Any other refusal comes again.
            return
        if not (there := answer.get("place")):
            return
        if answer.get("state") == "finished" and not self._job.after:  # This may be a restore to another server.
            reason = say.FINISHED_IN_COPY(there, here)
            Record(run).mark(self._transactions, PeriodState.MUST_START_OVER)
            self._report(lease, {"code": "blocked", "reason": reason_of(reason)})
        else:
            reason = say.NAME_TAKEN(label, there, here)
        raise LeaseError(f"{run} did not begin: {reason}")
