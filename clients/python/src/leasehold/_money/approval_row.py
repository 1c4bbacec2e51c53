"""The rows in leasehold_job through which a release and the approval page know of each other.

A period's row counts its approvals and withdrawals. A release reads that count before it asks the application, and its
copy commits only if the count is still the same. The copy also writes its seal into the row, after which the count
cannot change for that seal. So either a withdrawal succeeds and no money leaves, or it is refused.
"""

from typing import Any

from .._db import sql
from .._job.books.statement_rows import StatementRows
from .._job.store import job_table, schema
from .._job.store.job_row import JobRow
from .._job.store.job_store import JobStore
from .._job.store.plan import Plan

_COUNT, _OBSTACLE, _INCOMPLETE = "count", "obstacle", "incomplete"


class ApprovalRow:
    """It works in the driver's open transaction. `run` is the sealed period."""

    def __init__(self, driver: Any, run: str) -> None:
        self._driver = driver
        self._run = run.replace("/", "/~approval/", 1)
        self._parts = JobStore(self._run).read_in(driver)
        self._row = self._parts.get(_COUNT, JobRow())
        self._incomplete_seal = self._parts.get(_INCOMPLETE, JobRow()).position or ""
        self.kept = StatementRows(driver, self._run)
        """The amounts of the latest approval. The page keeps them until the release, to show what a redo changes."""

    @property
    def count(self) -> int:
        return self._row.commits

    def count_decision(self, seal: str) -> bool:
        """Returns False if the seal is released, or if the row has changed since it was read."""
        return self._row.position != seal and self._replace(self.count, self._row.position)

    def mark_released(self, seal: str, seen_count: int) -> bool:
        """Returns False if the page has stored a decision since the release read that count."""
        if self._row.position == seal:
            return True
        if not self._replace(seen_count, seal):
            return False
        self.kept.delete()
        return True

    def lacks_approver(self, seal: str | None) -> bool:
        """Whether the page has some approvals of the seal, and needs more."""
        return self._incomplete_seal == seal

    def write_incomplete(self, seal: str) -> None:
        """An empty seal says that no approval is incomplete."""
        if self._incomplete_seal != seal:
            _write(self._driver, self._run, _INCOMPLETE, seal)

    def read_obstacle(self, plan: Plan) -> str | None:
        """Returns the code with which the release has last waited, or "". None if it has not seen this result."""
        fence, _, code = (self._parts.get(_OBSTACLE, JobRow()).position or "").partition(" ")
        return code if fence == str(plan.first_fence) else None

    def write_obstacle(self, plan: Plan, code: str) -> None:
        _write(self._driver, self._run, _OBSTACLE, f"{plan.first_fence} {code}")

    def _replace(self, count: int, seal: str | None) -> bool:
        _insert(self._driver, self._run, _COUNT)
        update = f"UPDATE {job_table.name()} SET commits = commits + 1, last_position = %s"
        update += " WHERE run = %s AND part = %s AND commits = %s"
        return sql.change(self._driver, update, seal, job_table.key_of(self._run), _COUNT, count) == 1


def read_releases(driver: Any, job: str) -> dict[str, str]:
    """Returns the kind of the transfers of each release that follows the job, by the release's name."""
    return {name: row.position or "" for name, row in JobStore(_run_of_releases(job)).read_in(driver).items()}


def register_release(driver: Any, job: str, release: str, transfer_kind: str) -> None:
    if read_releases(driver, job).get(release) != transfer_kind:
        _write(driver, _run_of_releases(job), release, transfer_kind)


def _run_of_releases(job: str) -> str:
    return job.replace("/", "/~releases/", 1)


def _write(driver: Any, run: str, part: str, text: str) -> None:
    _insert(driver, run, part)
    update = f"UPDATE {job_table.name()} SET last_position = %s WHERE run = %s AND part = %s"
    sql.change(driver, update, text, job_table.key_of(run), part)


def _insert(driver: Any, run: str, part: str) -> None:
    insert = f"INSERT INTO {job_table.name()} (run, part, fence, commits, state) VALUES (%s, %s, 0, 0, 'done')"
    sql.change(driver, f"{insert} {schema.unless_present(driver, 'run')}", job_table.key_of(run), part)
