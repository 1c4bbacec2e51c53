"""The first step of an attempt: it takes the record over, and begins, continues or starts over the period."""

from dataclasses import replace

from ... import _backend
from ... import _messages as messages
from ..._link.kafka import log
from ..._reason import Reason
from ..checks import readiness
from ..rules import period_decision
from ..rules.period_decision import Action, Fact
from ..store.job_row import PERIOD, JobRow, PeriodState, part_rows_in
from ..store.plan import Plan
from .facts import PeriodFacts
from .halts import Blocked, Closed, Waiting
from .held_period import HeldPeriod
from .start_over import StartOverTransaction


class PeriodBeginning:
    def __init__(self, held: HeldPeriod) -> None:
        self._held = held
        self._accepted_by = held.run._accepted_by
        """The operator who has accepted a change, until the attempt has used that for one change."""

    def has_lost_record(self) -> bool:
        """Whether the coordinator knows of an earlier attempt, but the database has no record of the period."""
        return self._held.run.attempt > 1 and not self._held.store.read(self._held.transactions)

    def take_over(self) -> dict[str, JobRow]:
        """Shuts earlier attempts out of the record, and returns its rows."""
        held, job = self._held, self._held.job
        _backend.current.note_period((held.run.kind, held.run.name), job, held.basis, held.transactions.source)
        if held.basis.has_pin and job.guard_database == held.transactions.source:
            with held.transactions.on_driver() as driver:
                held.basis.require_primary(driver)
        rows = held.store.take_over(held.transactions)
        if rows[PERIOD].state is PeriodState.CLOSED:
            raise Closed(Reason("an operator has closed it since the call read its record"))
        plan = rows[PERIOD].plan
        has_begun = plan.exists or bool(part_rows_in(rows))
        if job.is_release and has_begun and not plan.is_release:
            raise Blocked(messages.SENT_BY_EARLIER_CODE.reason())
        return rows

    def begin(self, rows: dict[str, JobRow]) -> bool:
        """Prepares the record for the work. Returns False if the period is complete, and raises if it cannot go on."""
        held = self._held
        row = rows[PERIOD]
        held.record.part_rows = part_rows_in(rows)
        held.record.must_start_over = row.state is PeriodState.MUST_START_OVER
        facts = self._gather_facts(rows)
        action, cause = period_decision.at_beginning(facts)
        if action is Action.FINISH:
            return False
        if action is Action.BEGIN:
            self._begin_anew(row)
        elif action is Action.CONTINUE:
            self._continue(row)
        else:
            assert cause
            reason = facts.explain(cause)
            if action is Action.ACCEPT:
                self._accept(row, reason)
                return self.begin(held.store.read(held.transactions))
            if action is not Action.START_OVER:
                held.halts.halt(action, cause, reason)
            StartOverTransaction(held).execute(reason)
        self._require_same_earlier_period()
        return True

    def _gather_facts(self, rows: dict[str, JobRow]) -> PeriodFacts:
        held = self._held
        facts = PeriodFacts(held.job, rows)
        if Fact.FINISHED not in facts:
            ready = readiness.check(held.job, held.period, held.transactions)
            held.digests.of_earlier_job = ready.earlier_digest
            facts.add_readiness(ready)
        facts.add_basis(held.digests)
        if held.basis.compares_at_close:
            facts.discard(Fact.ALL)  # On MySQL, only closing the pin sees every change.
        if held.run._is_reopened:
            facts.add(Fact.REOPENED)
        if self._accepted_by:
            facts.add(Fact.ACCEPTED)
        if held.job.output:
            with held.transactions.on_driver() as driver:
                facts.add_counts(held.output.check_and_count(driver))
                if kept := held.output.find_kept(driver, locks=False):
                    facts.add(Fact.KEPT, kept)
        return facts

    def _begin_anew(self, row: JobRow) -> None:
        held = self._held
        input_doubts = held.warnings.check_input()
        plan = Plan(builds=held.job.builds, reversed_rows=row.plan.reversed_rows, input_doubts=input_doubts)
        plan = held.job.declare_in(plan, held.period)
        with held.transactions.on_driver() as driver:
            held.store.reset(driver, held.digests.to_text(), plan, held.record.part_rows)
        held.record.part_rows = {}

    def _continue(self, row: JobRow) -> None:
        held = self._held
        log.info("%s continues after %s", held.run, held.record.describe_progress())
        # A completion that was never confirmed may have left these, for options that the job no longer declares.
        plan = replace(row.plan, seal=None, is_seal_checked=False, seal_fault=None, doctor_codes=[])
        plan = replace(plan, has_statement=False, accounts=None)
        plan = replace(held.job.declare_in(plan, held.period), first_fence=row.require_first_fence())
        if not all(held.record.row_of(part).has_ended for part in held.parts):
            plan = replace(plan, builds=list(dict.fromkeys(plan.builds + held.job.builds)))
        with held.transactions.on_driver() as driver:
            held.store.update_period(driver, plan=plan, fences=f"{row.fences},{held.run.fence}")

    def _accept(self, row: JobRow, change: Reason) -> None:
        """Records that the committed chunks count as those of the present basis and version."""
        held = self._held
        actor = str(self._accepted_by)
        self._accepted_by = None
        log.warning("%s goes on, because %s has accepted that %s", held.run, actor, change)
        accepted = {"actor": actor, "change": f"{change}, after {held.record.describe_progress()}"}
        plan = replace(
            row.plan,
            first_fence=row.require_first_fence(),
            version=held.job.version,
            builds=held.job.builds,
            is_outdated=False,
            accepted_changes=[*row.plan.accepted_changes, accepted],
        )
        with held.transactions.on_driver() as driver:
            held.store.update_period(driver, PeriodState.WORKING, plan, basis=held.digests.to_text())

    def _require_same_earlier_period(self) -> None:
        """Reads the earlier job's row again, now that this job's plan is stored.

        `leasectl start-over` first changes that row, and then looks for the plans of later jobs. With the opposite
        order here, at least one of the two sees the other.
        """
        held = self._held
        if not held.job.after:
            return
        with held.transactions.on_driver() as driver:
            earlier = readiness.check_earlier_job(held.job, held.period, driver, held.digests.of_earlier_job)
        if earlier.obstacle:
            raise Waiting(earlier.obstacle)
