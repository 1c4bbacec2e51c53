"""Counts, seals, checks and totals a period's output in one transaction, and records what that has found."""

from dataclasses import replace

from ... import _messages as messages
from ..._basis import fast_digest
from ..._link.kafka import log
from ..._reason import Reason
from ..._wire import reason_of
from ..checks import doctor, paid_marks, readiness, watched_digests
from ..checks.contradictions import ContradictionCheck
from ..checks.table_protection import TableProtectionCheck
from ..chunks import Work, call_function, require_boolean
from ..output.output import Counts
from ..result import totals_as_text
from ..rules import period_decision
from ..rules.period_decision import Action, Cause, Decision, Fact
from ..sealing import seal_faults
from ..sealing.sealed_rows import SealedRows
from ..store.job_row import PERIOD, JobRow, PeriodState
from ..store.plan import Plan
from ..transactions import OpenTransaction
from .closing import close_books
from .facts import PeriodFacts
from .held_period import HeldPeriod


class CompletionTransaction:
    def __init__(self, held: HeldPeriod, opened: OpenTransaction) -> None:
        self._held = held
        self._opened = opened
        self._driver = opened.driver
        rows = held.store.read_in(opened.driver)
        self._row = rows.get(PERIOD, JobRow())
        self.facts = PeriodFacts(held.job, rows)
        self.plan = replace(self._row.plan, has_statement=False)
        """The plan with all that has been found so far. It is stored only if the period is complete."""

    def execute(self, input_doubts: list[str]) -> Decision:
        held = self._held
        counts = held.output.count(self._driver)
        earlier = readiness.check_earlier_job(held.job, held.period, self._driver, held.digests.of_earlier_job)
        self.facts.add_readiness(earlier)
        self.facts.add_basis(held.digests)
        self.facts.add_counts(counts)
        if held.job.seal_columns:
            self._add_seal()  # It comes before the checks and totals, so that no edit which they have missed is sealed.
        for name, check in held.job.checks.items():
            if period_decision.at_end(self.facts).action is Action.FINISH:
                self._run_check(name, check)
        decision = period_decision.at_end(self.facts)
        if decision.action is Action.FINISH:
            if self.plan.seal and not self.plan.seal_fault:
                self._add_books()
            self._add_result(counts)
            self._add_doubts(input_doubts)
            # On MySQL, the period is complete only once its pin has been closed.
            state = None if held.basis.compares_at_close else PeriodState.COMPLETE
            held.store.update_period(self._driver, state, self.plan)
        else:
            self._record_incomplete(decision.cause)
        return decision

    def _add_seal(self) -> None:
        """A fault in the sealed list stops only the release, because the rows themselves may be right."""
        held = self._held
        sealed = SealedRows(self._driver, held.label, self.plan, held.period)
        fault = seal_faults.find_fault(sealed) or seal_faults.find_unpayable(sealed, held.job.exempt)
        self.plan = replace(self.plan, seal=sealed.digest(), is_seal_checked=True, seal_fault=fault)
        self._log_fault()

    def _add_books(self) -> None:
        """This comes after the checks, so that a period which fails them takes no entry."""
        self.plan = close_books(self._driver, self._held.job, self._held.period, self.plan)
        self._log_fault()

    def _log_fault(self) -> None:
        if fault := self.plan.seal_fault:
            log.error(messages.UNSENDABLE(f"{self._held.run} cannot be released, because it", fault))

    def _run_check(self, name: str, check: Work) -> None:
        label = f"its check {name}".strip()
        try:
            if not require_boolean(call_function(check, self._held.chunk_in(self._opened)), "check"):
                self.facts.add(Fact.REFUTED, f"{label} returned false")
        except AssertionError as error:
            self.facts.add(Fact.REFUTED, f"{label} failed: {error}".removesuffix(": "))

    def _add_result(self, counts: Counts) -> None:
        held, job, plan = self._held, self._held.job, self.plan
        if counts:
            plan = replace(plan, row_counts=counts)
        if digests := watched_digests.choose(job, held.period, held.basis.watch_keys(), self._row.basis):
            columns = watched_digests.columns_of(digests, held.basis.watched_columns())
            plan = replace(plan, watched_digests=digests, watched_columns=columns)
        if job.totals:
            plan = replace(plan, totals=totals_as_text(call_function(job.totals, held.chunk_in(self._opened))))
        watches_rates = bool(self._find_shared_watches(digests))
        plan = replace(plan, doctor_codes=doctor.find_codes(job, held.basis, held.record.note, watches_rates))
        if job.seal_columns:
            plan = replace(plan, output_use=TableProtectionCheck(job, held.record.note).find_output_use(held.basis))
        if job.release:
            plan = job.release.conclude(held.chunk_in(self._opened), plan)
        self.plan = plan

    def _find_shared_watches(self, digests_of_period: dict[str, str]) -> list[int]:
        """Returns the numbers of the watched queries that are the same for each period, as one of rates is."""
        held = self._held
        if not held.job.calendar:
            return held.basis.find_unfiltered_watches()
        own_keys = {key.removeprefix(fast_digest.PREFIX) for key in digests_of_period}
        return [number for number, key in enumerate(held.basis.watch_keys()) if key not in own_keys]

    def _find_contradictions(self, plan: Plan) -> list[Reason]:
        held = self._held
        places = [0, *(number + 1 for number in self._find_shared_watches(plan.watched_digests))]
        check = ContradictionCheck(self._driver, held.job, held.period.name, plan)
        return check.find(self._row.basis, {place: held.digests.label_at(place) for place in places})

    def _add_doubts(self, input_doubts: list[str]) -> None:
        held, warnings, plan = self._held, self._held.warnings, self.plan
        if input_doubts:
            plan = replace(plan, input_doubts=input_doubts)
        doubts: list[str | Reason] = [*plan.doubts, *plan.input_doubts, *warnings.reported]
        doubts += self._find_contradictions(plan)
        if plan.seal:
            doubts += held.job.redo_check(self._driver, held.label, plan)
            if lost_marks := paid_marks.describe_loss(self._driver, held.label, plan):
                plan = replace(plan, lost_marks=lost_marks)
        if plan.started_over_blind:
            doubts.append(messages.BLIND_START_OVER())
        if warnings.has_failed_check:
            doubts.append(messages.PROTECTION_UNCHECKED())
        distinct_doubts = list(dict.fromkeys(map(reason_of, doubts)))
        self.plan = replace(plan, doubts=distinct_doubts)

    def _record_incomplete(self, cause: Cause | None) -> None:
        held = self._held
        if cause is Cause.EMPTY and not held.record.note.has_written:
            # There is nothing to discard, so the next call simply begins again.
            held.store.reset(self._driver, self._row.basis or "", self._row.plan, held.record.part_rows)
        elif cause is Cause.CHECK:
            # The output stays, because the check itself may be wrong.
            held.store.touch_period(self._driver)
        else:
            held.store.mark_to_start_over(self._driver, is_outdated=cause is Cause.BASIS)
