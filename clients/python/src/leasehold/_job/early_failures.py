"""Tells the coordinator of the two failures of a job's call that would leave no trace there."""

import contextlib
from collections.abc import Callable, Iterator

from .. import _messages as messages
from .._errors import LeaseLost
from .._link.kafka import log
from .._wire import Json, reason_of
from .store import job_table
from .transactions import Transactions


class EarlyFailureReporter:
    def __init__(self, label: str, report: Callable[[Json], object], tell: Callable[[Json], None]) -> None:
        """Both functions send a report. `report` waits for the coordinator's answer, and `tell` does not."""
        self._label = label
        self._report = report
        self._tell = tell
        self._is_preparing = True

    def end_preparation(self) -> None:
        """Call this before the first command to the coordinator, or in a copy of the database, which must send none."""
        self._is_preparing = False

    @contextlib.contextmanager
    def watching(self, transactions: Transactions) -> Iterator[None]:
        try:
            yield
        except Exception as error:
            self._try_report(error, transactions)
            raise

    def _try_report(self, failure: Exception, transactions: Transactions) -> None:
        try:
            if self._is_preparing:
                self._report({"code": "unprepared", "reason": reason_of(failure)})
            elif isinstance(failure, LeaseLost):
                # A coordinator that was installed anew grants fences that the record refuses. This shows it why.
                self._tell({"code": "lost", "highest_fence": job_table.read_highest_fence(transactions)})
        except Exception as error:
            log.warning(messages.REPORT_LOST(self._label, error))
