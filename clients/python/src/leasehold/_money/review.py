"""One period on the approval page: its state, what its reader sees, and what an approver may do.

clients/approval/page.toml has the rules. All texts are plain, so a page must escape them.
"""

import hashlib
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import IO, Any

from .. import _messages as messages
from .._db import sql
from .._job.store import job_table, schema
from .._job.store.late_note import LateNote
from .._link.kafka import log
from . import page_rules
from .approval_row import ApprovalRow
from .figures import Figures
from .page_tables import FindNames, PageTables, Table, Totals
from .rule import Rule, TableRule, holds, select
from .sealed_list import warnings_of
from .sealed_periods import SealedPeriods


@dataclass(kw_only=True)
class View:
    state: Rule
    notes: list[Rule]
    actions: list[Rule]
    reasons: list[str]
    """The doubts and warnings in an operator's words."""
    total: str = ""
    """It is empty if the amounts cannot be shown."""
    payments: str = ""
    tables: list[Table] = field(default_factory=list)
    accounts: str = ""
    """The digest of the changed accounts that are shown. An approval must bring it back."""


class Review:
    """It serves one request. `currency` applies if the seal names none, and `payee` is one that the reader seeks."""

    def __init__(
        self, periods: SealedPeriods, period: str, *, user: str, currency: str, find_names: FindNames, payee: str = ""
    ) -> None:
        self._periods = periods
        self.period = period
        self._run = f"{periods.job}/{period}"
        self._user = user
        self._payee = payee
        self._plan = periods.plan_of(period)
        self._facts = periods.facts_of(period)
        self.seal = (self._plan.seal or "") if "sealed" in self._facts else ""
        self.earlier = periods.find_blocker(period) if "open" in self._facts else None
        self._figures = Figures(periods, period, currency, payee)
        self._approvers = periods.read_approvers(self.seal) if self.seal else []
        self._words = {
            "job": periods.job,
            "period": period,
            "earlier": self.earlier,
            "previous": self._figures.previous,
            "needed": periods.needed,
            "approvers": " and ".join(self._approvers),
        }
        self._tables = PageTables(currency, find_names, self._words)
        if period in periods.names:
            self._add_facts()

    def describe(self) -> View:
        totals = Totals(self._figures.read("totals", self._facts) if self.seal else [])
        self._facts |= totals.facts
        self._words |= {"made": f"{totals.made:,}", "count": f"{totals.count:,}"}
        if self.seal:
            self._add_previous()
            self._read_tables()
            self._compare()  # This comes last, so that it also finds an edit that was made during the reading.
        view = View(
            state=self._say(page_rules.STATES)[0],
            notes=self._say(page_rules.NOTES),
            actions=self._say(page_rules.ACTIONS),
            reasons=self._list_reasons(),
        )
        tables = [self._tables.of_rows(rule, rows) for rule, rows in self._read_tables()]
        view.tables = [table for table in tables if table.rows]
        if "listed" in self._facts:
            self._add_totals(view, totals)
        return view

    def write_csv(self, file: IO[bytes]) -> bool:
        """Returns False if the amounts differ from the seal. The file must then be discarded."""
        self._tables.write_csv(file, self._run, self._figures.stream("download", self._facts))
        return "released" in self._facts or self._figures.matches_seal(self.period)

    def approve(self, accounts: str, store: Callable[[], object], record: Callable[[Any, str], object]) -> bool:
        """Returns False unless the period is as the approver has seen it.

        `store` adds the application's row. `record` gets the driver and all approvers once the approval is complete.
        """
        if self._facts & {"own_approval", "approved"}:
            return True
        self._add_previous()
        self._compare()
        if not self._may("approve") or accounts != self._digest_accounts():
            return False
        with self._periods.transaction() as driver:
            schema.require_books(driver)
            row = ApprovalRow(driver, self._run)
            if not row.count_decision(self.seal) or self._periods.read_approvers(self.seal) != self._approvers:
                return False
            store()
            is_complete = len(self._approvers) + 1 >= self._periods.needed
            row.write_incomplete("" if is_complete else self.seal)
            if is_complete:
                record(driver, " and ".join([*self._approvers, self._user]))
                row.kept.delete()
                row.kept.insert_earned(self._figures.list_of(driver, self.period))
        return True

    def withdraw(self, delete: Callable[[], object]) -> bool:
        """Returns False if the release has been faster. `delete` removes the application's rows for the seal."""
        if not self._may("withdraw"):
            return False
        with self._periods.transaction() as driver:
            schema.require_books(driver)
            row = ApprovalRow(driver, self._run)
            if not row.count_decision(self.seal):
                return False
            delete()
            row.write_incomplete("")
            recorded = f"DELETE FROM {job_table.name_of('approval')} WHERE run = %s AND seal = %s"
            if sql.change(driver, recorded, job_table.key_of(self._run), self.seal):
                row.kept.delete()
        return True

    # ---- facts ----

    def _add_facts(self) -> None:
        plan, is_open = self._plan, "open" in self._facts
        with self._periods.transaction() as driver:
            row = ApprovalRow(driver, self._run)
            has_books = schema.can_read(driver, job_table.name_of("approval"))
            former = self._read_former_approver(driver) if has_books else None
            is_kept = has_books and row.kept.exist()
        obstacle = row.read_obstacle(plan)
        late = plan.late or LateNote()
        is_held = (late.holds and late.unanswered) or obstacle == messages.RELEASE_OUTDATED.code
        candidates = {
            "signed": self._approvers,
            "own_approval": self._user in self._approvers,
            "was_approved": former,
            "kept": is_kept,
            "behind": self.earlier,
            "late": late.unanswered,
            "held": is_open and is_held,
            "doubted": is_open and (plan.doubts if obstacle is None else obstacle == messages.RELEASE_IN_DOUBT.code),
            "has_decisions": self._periods.has_decisions,
            "listed": self.seal,
            "search": self._payee,
        }
        self._facts |= {fact for fact, is_true in candidates.items() if is_true}
        self._words["former"] = former
        if self._periods.has_transfer_tables and self._figures.read("any_record", self._facts):
            self._facts.add("recorded")

    def _read_former_approver(self, driver: Any) -> str | None:
        query = f"SELECT approver FROM {job_table.name_of('approval')} WHERE run = %s AND seal <> %s"
        rows = sql.texts(driver, f"{query} ORDER BY approved_at DESC LIMIT 1", job_table.key_of(self._run), self.seal)
        return rows[0][0] if rows else None

    def _add_previous(self) -> None:
        previous = self._figures.previous
        if previous and "released" in self._periods.facts_of(previous):
            self._facts |= {"previous", "previous_released"}
        elif previous:
            self._facts.add("previous" if self._try_to_match(previous) else "previous_unknown")

    def _compare(self) -> None:
        if "released" in self._facts:
            matches = self._try_to_match(self.period)
            self._facts |= set() if matches else {"uncompared" if matches is None else "edited"}
        elif not self._figures.matches_seal(self.period):
            self._facts = self._facts - {"listed"} | {"edited"}

    def _try_to_match(self, period: str) -> bool | None:
        """A column that was renamed since must hide neither a period's payments nor the next period."""
        try:
            return self._figures.matches_seal(period)
        except Exception as error:
            log.warning("cannot read the payouts of %s/%s: %s", self._periods.job, period, error)
            return None

    def _may(self, action: str) -> bool:
        return any(rule.name == action for rule in select(page_rules.ACTIONS, self._facts))

    # ---- what is shown ----

    def _say(self, rules: list[Rule]) -> list[Rule]:
        return [rule._replace(text=rule.text.format_map(self._words)) for rule in select(rules, self._facts)]

    def _read_tables(self) -> list[tuple[TableRule, list[list[Any]]]]:
        rules = [rule for rule in page_rules.TABLES if holds(rule.when, self._facts)]
        return [(rule, self._figures.read(rule.query, self._facts)) for rule in rules]

    def _add_totals(self, view: View, totals: Totals) -> None:
        view.total, view.payments = self._tables.format_sums(totals), f"{totals.due_count:,}"
        view.accounts = self._digest_accounts()
        if self._payee:
            view.notes += [] if view.tables else [Rule("not_found", "", messages.PAGE_NO_PAYEE(self._payee))]
            return
        previous = self._figures.read("previous_totals", self._facts) if "previous" in self._facts else []
        view.tables.insert(0, self._tables.of_totals(totals, previous))
        view.tables.append(self._tables.of_own_totals(self._plan.totals or {}))
        view.tables = [table for table in view.tables if table.rows]

    def _digest_accounts(self) -> str:
        rows = self._figures.read("accounts", self._facts) if holds("open accounts !approved", self._facts) else []
        return hashlib.sha256(repr(rows).encode()).hexdigest() if rows else ""

    def _list_reasons(self) -> list[str]:
        if "unfinished" in self._facts:
            return []
        doubts = self._plan.doubts if "doubted" in self._facts else []
        return [*doubts, *warnings_of(self._periods.job, self._plan)]
