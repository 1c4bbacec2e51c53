"""Keeps a job that is new in its database from taking the name of another database's job."""

from collections.abc import Callable

from ... import _messages as messages
from ..._errors import did_not_begin
from ..._wire import Json, fields, reason_of
from ..spec import JobSpec
from ..store import database_identity, job_table
from ..store.job_row import PeriodState
from ..store.job_store import JobStore
from ..transactions import Transactions


class NameCheck:
    """Checks the name once for each call of a job."""

    def __init__(self, job: JobSpec, transactions: Transactions, report: Callable[[str, Json], Json]) -> None:
        """`report` takes a lease's name."""
        self._job = job
        self._transactions = transactions
        self._report = report
        self._has_passed = False

    def require(self, period: str) -> None:
        """Call this before each report and start, which would replace the other job's calendar or take its period."""
        if self._has_passed:
            return
        if self._job.after:
            self._check(self._job.after, period)
        self._check(self._job.name, period)
        self._has_passed = True

    def _check(self, name: str, period: str) -> None:
        label = f"{self._job.kind}/{name}"
        if job_table.has_attempts(self._transactions, label):
            return
        this_database = database_identity.find(self._transactions)
        if not this_database:
            return
        lease = f"{name}/{period}"
        answer = self._report(lease, fields(code="new", place=this_database, after=self._job.after))
        other_database = answer.get("place")
        if not other_database:
            return
        run = self._job.run_of(period)
        if answer.get("state") == "finished" and not self._job.after:  # This may be a restore to another server.
            reason = messages.FINISHED_IN_COPY.reason(other_database, this_database)
            JobStore(run).set_state(self._transactions, PeriodState.MUST_START_OVER)
            self._report(lease, {"code": "blocked", "reason": reason_of(reason)})
        else:
            reason = messages.NAME_TAKEN.reason(label, other_database, this_database)
        raise did_not_begin(run, reason)
