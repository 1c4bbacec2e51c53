"""The exceptions with which an attempt stops when its period cannot go on."""

from typing import NoReturn

from ... import _messages as messages
from ..._errors import BasisChanged, CheckFailed
from ..._reason import Reason
from ..._run import Run
from ..rules.period_decision import Action, Cause
from ..spec import JobSpec
from .record import PeriodRecord


class Halt(Exception):
    """Makes the attempt release its lease. call.py then turns it into an outcome or an error."""

    def __init__(self, reason: Reason) -> None:
        super().__init__(reason)
        self.reason = reason


class Waiting(Halt):
    """The period is not ready."""


class Closed(Halt):
    """The record says that an operator has closed the period."""


class Blocked(Halt):
    """The job must not begin the period."""


class ForeignRows(Halt):
    """The output has rows that the job did not write."""


class HaltSignal:
    """Raises the exception for a decision to wait or to block, and remembers a block for the attempt's ending."""

    def __init__(self, run: Run, job: JobSpec, record: PeriodRecord) -> None:
        self._run = run
        self._job = job
        self._record = record
        self.block_cause: Cause | None = None
        """Why the period needs an operator, if it must start over but cannot."""
        self.block_reason: str | None = None
        """The same in words, without the advice that the exception adds."""

    def halt(self, action: Action, cause: Cause, reason: Reason) -> NoReturn:
        if action is Action.WAIT:
            raise Waiting(reason)
        if cause is Cause.FOREIGN:
            raise ForeignRows(reason)
        if cause is Cause.CHECK:
            raise CheckFailed(f"{self._run.kind}/{self._run.name}", str(reason))
        self.block(cause, reason)

    def block(self, cause: Cause, reason: Reason) -> NoReturn:
        self.block_cause = cause
        if cause is Cause.KEPT:  # That reason has its own advice.
            raise BasisChanged.of(self._run, reason)
        self.block_reason = f"{reason.text}, after {self._record.describe_progress()}"
        advice = messages.BASIS_CHANGED_AFTER_SENDING if self._job.after else messages.BASIS_CHANGED
        raise BasisChanged.of(self._run, advice.reason(self.block_reason))
