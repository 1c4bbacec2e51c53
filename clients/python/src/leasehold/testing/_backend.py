"""What the package does differently in a test."""

import secrets
from collections import Counter
from collections.abc import Callable
from datetime import datetime
from typing import Any

from .._attempt.attempt import Attempt
from .._attempt.renewals import Renewals
from .._backend import Backend
from .._db import sql
from .._errors import LeaseLost
from .._job.chunks import Part

_MARKS = {sql.POSTGRESQL: "SET lease.test_kit = on", sql.MYSQL: "SET @lease_guard_test_kit = 1"}


class LocalBackend(Backend):
    """Jobs have their rows in a table of the kit's, so that those commit and roll back with the work."""

    may_share_transaction, job_table = True, "leasehold_test_job"

    def __init__(self, expire: Callable[[str, str], None]) -> None:
        self.enclosed: list[object] = []
        self.attempts: dict[tuple[str, str], tuple[Attempt, Renewals | None]] = {}
        self.crashes = Counter[tuple[str, str]]()
        """For each run, after how many more chunks it crashes."""
        self.time: datetime | None = None
        """At which calendars stand still."""
        self.rehearsal = Backend()
        """Is told of each period and chunk."""
        self._expire = expire
        self.forget_jobs()

    def forget_jobs(self) -> None:
        """Hides the records so far, as those of earlier tests are."""
        self.job_prefix = f"{secrets.token_hex(8)} "

    def now(self) -> datetime:
        return self.time or super().now()

    def note_grant(self, attempt: Attempt, renewals: Renewals) -> None:
        self.attempts[attempt.kind, attempt.name] = attempt, renewals

    def before_write(self, driver: Any) -> None:
        """The kit pins nothing, so it marks the session, from which a fenced table then takes any fence.

        PostgreSQL takes the mark back with a rollback, so each write repeats it.
        """
        if (dialect := sql.dialect(driver)) and not sql.is_aborted(driver):
            sql.rows(driver, _MARKS[dialect])

    def note_period(self, run: tuple[str, str], job: Any, basis: Any, database: Any) -> None:
        self.rehearsal.note_period(run, job, basis, database)

    def note_position(self) -> None:
        self.rehearsal.note_position()

    def note_discard(self) -> None:
        self.rehearsal.note_discard()

    def before_commit(self, part: Part, connection: Any) -> None:
        self.rehearsal.before_commit(part, connection)

    def after_commit(self, part: Part) -> None:
        self.rehearsal.after_commit(part)
        self.crashes[part.kind, part.name] -= 1
        if self.crashes[part.kind, part.name] == 0:
            self._expire(part.kind, part.name)
            raise LeaseLost(f"{part.kind}/{part.name} has crashed, as the test asked")
