"""Reads where each of a job's periods stands, for one request to its approval page."""

import contextlib
from collections.abc import Callable, Iterator
from typing import Any

from .._db import sql
from .._db.database import Source
from .._job.store import job_table, schema
from .._job.store.calendar_row import CalendarNote
from .._job.store.job_row import JobRow, PartState, PeriodState
from .._job.store.job_store import JobStore
from .._job.store.plan import Plan
from .._job.transactions import Transactions
from . import approval_row, page_queries, page_rules
from .rule import Rule, select

_OPEN = ("approved", "waiting", "blocked")


class SealedPeriods:
    """clients/approval/page.toml explains the facts."""

    def __init__(self, database: Source, job: str, read_approvers: Callable[[str], list[str]], needed: int) -> None:
        """`job` includes its kind. `read_approvers` takes a seal, which is approved once it has `needed` approvers."""
        self._database = database
        self.job = job
        self.read_approvers = read_approvers
        self.needed = needed
        self._kind, _, self._name = job.partition("/")
        self._rows: dict[str, JobRow] = {}
        self._releases: dict[str, str] = {}
        self._release_states: list[tuple[str, PeriodState | PartState]] = []
        self._firsts: list[str] = []
        self._released_seals: dict[str, str | None] = {}
        self.has_transfer_tables = False
        with self.transaction() as driver:
            if schema.can_read(driver, job_table.name()):
                self._read_rows(driver)
        self._plans = {name: row.plan for name, row in self._rows.items()}
        self._halts = self._read_halts()
        self.names = self._sort()
        self._facts = {name: self._gather_facts(name) for name in self.names}

    @contextlib.contextmanager
    def transaction(self) -> Iterator[Any]:
        with contextlib.closing(Transactions(self._database)) as transactions, transactions.reading() as driver:
            yield driver

    @property
    def has_decisions(self) -> bool:
        """Whether this login can read the outbox's copy of the operators' decisions."""
        return self._halts is not None

    def plan_of(self, period: str) -> Plan:
        return self._plans.get(period, Plan())

    def facts_of(self, period: str) -> set[str]:
        if period not in self._facts:
            return {"unfinished"} if self.names else {"no_periods"}
        return self._facts[period] | ({"open"} if self.label_of(period).name in _OPEN else set())

    def label_of(self, period: str) -> Rule:
        return select(page_rules.LABELS, self._facts[period])[0]

    def choose(self) -> str:
        """Returns the oldest period that waits for an approval, or else the latest that has finished, or else ""."""
        waiting = [name for name in self.names if self.label_of(name).name == "waiting"]
        finished = [name for name in self.names if "unfinished" not in self._facts[name]] or self.names
        return (waiting[:1] or finished[-1:] or [""])[0]

    def find_blocker(self, period: str) -> str | None:
        """Returns the earlier period that the release must send first. One without a calendar keeps no order."""
        if self._releases and not self._firsts:
            return None
        return next((name for name in self._before(period) if "open" in self.facts_of(name)), None)

    def find_previous(self, period: str) -> str | None:
        """Returns the latest earlier period whose amounts can be compared with this one's."""
        sealed = [name for name in self._before(period) if "sealed" in self._facts[name]]
        is_comparable = sealed and self._plans[sealed[-1]].has_currency == self.plan_of(period).has_currency
        return sealed[-1] if is_comparable else None

    def _before(self, period: str) -> list[str]:
        return self.names[: self.names.index(period)] if period in self._facts else []

    def _read_rows(self, driver: Any) -> None:
        self._rows = job_table.read_periods(driver, self.job)
        self._releases = approval_row.read_releases(driver, self.job)
        for name in self._releases:
            release = f"{self._kind}/{name}"
            self._release_states += [(its, row.state) for its, row in job_table.read_periods(driver, release).items()]
            if terms := CalendarNote.parse(JobStore(release).read_period_in(driver).position).terms:
                self._firsts.append(terms["first"])
        # A login that may not read the tables of a known release gets an error, and not a month that seems unpaid.
        self.has_transfer_tables = bool(self._releases) or schema.can_read(driver, job_table.name_of("due"))
        if self.has_transfer_tables:
            query = f"SELECT min(seal) FROM {job_table.name_of('due')} WHERE run = %s"
            for name in self._rows:
                self._released_seals[name] = sql.texts(driver, query, job_table.key_of(f"{self.job}/{name}"))[0][0]

    def _read_halts(self) -> dict[str, str] | None:
        """Returns the decisions by kind and name. A pause has an empty name."""
        try:
            with self.transaction() as driver:
                rows = page_queries.read(driver, "halts", set(), lambda _: None) if sql.dialect(driver) else None
        except Exception as error:
            if not schema.is_missing(error):
                raise
            return None
        return None if rows is None else {f"{kind}/{name}": decision for kind, name, decision in rows}

    def _sort(self) -> list[str]:
        """The names alone are out of order if the periods' length has changed."""
        ends = {name: plan.bounds[1] for name, plan in self._plans.items() if plan.bounds}
        return sorted(self._plans, key=ends.__getitem__) if len(ends) == len(self._plans) else sorted(self._plans)

    def _gather_facts(self, period: str) -> set[str]:
        plan, state = self._plans[period], self._rows[period].state
        is_finished = state is PeriodState.FINISHED
        seal = plan.seal if is_finished and not plan.seal_fault else None
        released_seal = self._released_seals.get(period)
        is_released = bool(seal) and released_seal == seal
        halts = self._halts or {}
        decisions = {halts.get(f"{self._kind}/{job}/{period}") for job in (self._name, *self._releases)}
        is_paused = any(f"{kind}/" in halts for kind in self._releases.values())
        has_closed_row = state is PeriodState.CLOSED or (period, PeriodState.CLOSED) in self._release_states
        is_sent_by_earlier_code = not released_seal and (period, PeriodState.FINISHED) in self._release_states
        approvers = self.read_approvers(seal) if seal and not is_released else []
        candidates = {
            "unfinished": not is_finished,
            "unsealed": is_finished and plan.seal is None,
            "unsendable": is_finished and plan.seal_fault,
            "sealed": seal,
            "currencies": plan.has_currency,
            "statement": plan.has_statement,
            "accounts": plan.accounts,
            "paid_elsewhere": "paid_elsewhere" in decisions,
            "abandoned": "abandoned" in decisions,
            "closed": has_closed_row or decisions & {"paid_elsewhere", "abandoned"},
            "outside": is_sent_by_earlier_code or period < min(self._firsts, default=""),
            "paused": is_paused,
            "halted": is_paused or f"{self._kind}/" in halts or "cancelled" in decisions,
            "released": is_released,
            "released_before": released_seal and not is_released,
            "approved": len(approvers) >= self.needed,
        }
        return {fact for fact, is_true in candidates.items() if is_true}
