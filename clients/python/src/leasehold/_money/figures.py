"""Reads one period's figures for the approval page. The server computes them, so only the rows shown are loaded."""

import functools
from collections.abc import Iterator
from decimal import Decimal
from typing import Any

from .._db import sql
from .._job.books.accounts import Accounts
from .._job.sealing.minor_units import DECIMALS
from .._job.sealing.sealed_rows import Query, SealedRows
from .._job.store import job_table
from . import page_queries
from .approval_row import ApprovalRow
from .sealed_periods import SealedPeriods

_TABLES = ("due", "transfer", "account", "entry", "statement")
_DECIMALS_MAX = 18  # The queries compute with so many.


class Figures:
    """Each method has a transaction of its own."""

    def __init__(self, periods: SealedPeriods, period: str, currency: str, payee: str) -> None:
        self._periods = periods
        self._period = period
        self._plan = periods.plan_of(period)
        self.previous = periods.find_previous(period) or ""
        run, previous_run = (job_table.key_of(f"{periods.job}/{name}") for name in (period, self.previous))
        self._texts = {
            "job": job_table.key_of(periods.job),
            "period": period,
            "run": run,
            "run_and_slash": f"{run}/",
            "seal": self._plan.seal,
            "previous_run": previous_run,
            "previous_seal": periods.plan_of(self.previous).seal,
            "payee": payee,
            "payee_and_slash": f"{payee}/",
        }
        self._decimals = _DECIMALS_MAX if self._plan.has_currency else DECIMALS.get(currency.upper(), _DECIMALS_MAX)
        self._lists: dict[str, Query] = {}
        self._results: dict[str, list[list[Any]]] = {}

    def read(self, query: str, facts: set[str]) -> list[list[Any]]:
        """Runs each query only once."""
        if query not in self._results:
            with self._periods.transaction() as driver:
                page_queries.read(driver, "settings", facts, lambda _: None)
                self._results[query] = page_queries.read(driver, query, facts, functools.partial(self._value, driver))
        return self._results[query]

    def stream(self, query: str, facts: set[str]) -> Iterator[list[Any]]:
        with self._periods.transaction() as driver:
            yield from page_queries.stream(driver, query, facts, functools.partial(self._value, driver))

    def matches_seal(self, period: str) -> bool:
        with self._periods.transaction() as driver:
            digest = self._rows_of(driver, period).digest(self.list_of(driver, period))
        return digest == self._periods.plan_of(period).seal

    def list_of(self, driver: Any, period: str) -> Query:
        """The query is kept, because building that of an aggregate reads all rows."""
        if period not in self._lists:
            self._lists[period] = self._rows_of(driver, period).payable_query()
        return self._lists[period]

    def _rows_of(self, driver: Any, period: str) -> SealedRows:
        return SealedRows(driver, f"{self._periods.job}/{period}", self._periods.plan_of(period))

    def _value(self, driver: Any, hole: str) -> Query | None:
        if hole in self._texts:
            return sql.mark_of(driver), [self._texts[hole]]
        if hole in _TABLES:
            return job_table.name_of(hole), []
        if hole in ("sealed", "previous_sealed"):
            return self.list_of(driver, self._period if hole == "sealed" else self.previous)
        if hole == "output":
            return self._rows_of(driver, self._period).listing_query()
        if hole == "kept":
            return ApprovalRow(driver, f"{self._periods.job}/{self._period}").kept.payable_query()
        if hole == "declared" and self._plan.accounts:
            return Accounts(driver, self._plan.accounts).marks_query(), []
        return (str(self._decimals), []) if hole == "decimals" else None


def number_of(value: Any) -> Decimal:
    """SQLite computes with doubles, which have 15 exact digits."""
    return Decimal(f"{value:.15g}" if isinstance(value, float) else value)
