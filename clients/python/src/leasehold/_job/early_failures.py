"""Tells the coordinator of the two failures of a job's call that leave no trace there."""

import contextlib
from collections.abc import Callable, Iterator

from .. import _say as say
from .._errors import LeaseLost
from .._link.kafka import log
from .._wire import Json, reason_of
from .store.job_store import Record
from .transactions import Transactions


class Unheard:
    """`report` waits for the coordinator's answer, and `tell` does not."""

    def __init__(self, label: str, report: Callable[[Json], object], tell: Callable[[Json], None]) -> None:
        self._label, self._report, self._tell = label, report, tell
        self.is_heard = False
        """The call sets it when it first turns to the coordinator, or finds that it is in a held copy."""

    @contextlib.contextmanager
    def watching(self, transactions: Transactions) -> Iterator[None]:
        """A lease is also lost if the coordinator was installed anew, which it can tell from the record's fences."""
        try:
            yield
        except Exception as error:
            try:
                if not self.is_heard:
                    self._report({"code": "unprepared", "reason": reason_of(error)})
                elif isinstance(error, LeaseLost):
                    self._tell({"code": "lost", "highest_fence": Record("").read_highest_fence(transactions)})
            except Exception as other:
                log.warning(say.REPORT_LOST(self._label, other))
            raise
