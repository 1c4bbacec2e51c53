"""Reads a job's periods for its approval page."""

import contextlib
import math
from collections.abc import Iterator
from decimal import Decimal
from typing import Any

from .. import _messages as messages
from .._db.database import Source
from .._job.sealing.sealed_rows import SealedRows
from .._job.store import job_table
from .._job.store.job_row import JobRow, PeriodState
from .._job.store.plan import Plan
from .._job.store.schema import is_missing
from .._job.transactions import Transactions
from .._link.kafka import log
from . import names
from .preview import add_up
from .sealed_list import SealedList, read_list

NEIGHBORS = 6  # The page links to so many periods on either side of its own.


class SealedPeriods:
    """It serves one request. The finished periods are ordered by their ends, or by name without a calendar."""

    def __init__(self, database: Source, job: str) -> None:
        """`job` includes its kind."""
        self._database = database
        self._job = job
        self._rows = self._read_rows()
        self._plans = {name: row.plan for name, row in self._rows.items() if row.state is PeriodState.FINISHED}
        self._finished = sorted(self._plans, key=lambda name: (_end_of(self._plans[name]), name))

    @property
    def latest(self) -> str:
        """It is empty if no period has finished."""
        return self._finished[-1] if self._finished else ""

    def before(self, period: str) -> str | None:
        index = self._finished.index(period)
        return self._finished[index - 1] if index else None

    def seals_around(self, period: str) -> dict[str, str | None]:
        """Returns the seals by period, oldest first. An unfinished period counts as the last."""
        index = self._finished.index(period) if period in self._plans else len(self._finished)
        neighbors = self._finished[max(0, index - NEIGHBORS) : index + NEIGHBORS + 1]
        return {name: self._plans[name].seal for name in neighbors}

    def read_list(self, period: str) -> SealedList | None:
        return read_list(self._database, self._job, period) if period in self._plans else None

    def explain_missing_list(self, period: str) -> str:
        if self._rows.get(period, JobRow()).state is PeriodState.CLOSED:
            return messages.PAGE_CLOSED()
        return messages.PAGE_UNFINISHED() if self._rows else messages.PAGE_NO_PERIODS(self._job)

    def read_totals(self, period: str) -> dict[str, Decimal] | None:
        """Returns the totals of a period's list, at a part of the list's cost, or None unless they are as sealed."""
        run, plan = f"{self._job}/{period}", self._plans[period]
        if plan.seal is None or plan.seal_fault:
            return None
        try:
            with self._reading() as driver:
                sealed = SealedRows(driver, run, plan)
                rows = sealed.read_payable()
                if sealed.digest() != plan.seal:
                    return None
            amounts = ((names.currency_of(key, plan), Decimal(amount)) for key, amount in rows)
            return add_up((currency, amount) for currency, amount in amounts if amount > 0)
        except Exception as error:  # A column that was renamed since must not block the next period's approval.
            log.warning("cannot read the totals of %s: %s", run, error)
            return None

    def _read_rows(self) -> dict[str, JobRow]:
        try:
            with self._reading() as driver:
                return job_table.read_periods(driver, self._job)
        except Exception as error:
            if not is_missing(error):
                raise
            return {}

    @contextlib.contextmanager
    def _reading(self) -> Iterator[Any]:
        with contextlib.closing(Transactions(self._database)) as transactions, transactions.reading() as driver:
            yield driver


def _end_of(plan: Plan) -> float:
    return plan.bounds[1].timestamp() if plan.bounds else -math.inf
