"""Discards a period's output and resets its record, in one transaction."""

from ... import _backend
from ..._attempt.checks import ChunkScope
from ..._link.kafka import log
from ..._reason import Reason
from ..checks.table_protection import TableProtectionCheck
from ..chunks import call_function
from ..loop import chunk_transaction
from ..output.entries import label_of
from ..output.output import Counts
from ..rules.period_decision import Cause
from ..store.job_row import PERIOD, JobRow, PeriodState
from ..store.plan import Plan
from ..transactions import OpenTransaction
from .held_period import HeldPeriod


class StartOverTransaction:
    def __init__(self, held: HeldPeriod) -> None:
        self._held = held

    def execute(self, reason: Reason) -> None:
        """A discard that is refused or fails changes nothing, so the period can go on once the change is undone."""
        held = self._held
        log.warning("%s starts over after %s: %s", held.run, held.record.describe_progress(), reason)
        unmarked = held.store.read(held.transactions)[PERIOD]
        held.mark_to_start_over()  # The user's function may commit a part of its work, and then fail.
        marked = held.store.read(held.transactions)[PERIOD]
        held.run._announce_discard(str(reason))
        scope = None
        try:
            with chunk_transaction.begin(held.transactions, held.attempt) as (opened, scope):
                # If the function commits this transaction itself, the row differs from `marked`, and keeps its mark.
                held.store.touch_period(opened.driver)
                reversed_rows = self._discard(opened, scope, unmarked.plan.reversed_rows)
                self._reset_record(opened, scope, reversed_rows)
                scope.is_deferred = False
        except Exception:
            if scope and not scope.other_commits:
                self._remove_mark(marked, unmarked)
            raise
        held.record.part_rows = {}
        held.record.must_start_over = False
        _backend.current.note_discard()

    def _discard(self, opened: OpenTransaction, scope: ChunkScope, reversed_before: Counts) -> Counts:
        """Returns the rows that remain. They are allowed only as reversals, of this discard or of earlier ones."""
        held = self._held
        if kept := held.output.find_kept(opened.driver, locks=True):
            held.halts.block(Cause.KEPT, kept)
        before = Counts()
        if held.job.discard:
            before = held.output.count(opened.driver)
            call_function(held.job.discard, held.chunk_in(opened))
            chunk_transaction.require_all_writes(held.attempt, scope)
        else:
            held.output.delete(opened.driver)
        remaining = {entry: count for entry, count in held.output.count(opened.driver).items() if count}
        for entry, count in remaining.items():
            has_added_reversals = count > before.get(entry, count)
            if count > reversed_before.get(entry, 0) and not has_added_reversals:
                reason = Reason(f"its discard has left {count} rows of this period in {label_of(entry)}")
                held.halts.block(Cause.MIXED, reason)
        return remaining

    def _reset_record(self, opened: OpenTransaction, scope: ChunkScope, reversed_rows: Counts) -> None:
        """Also checks that the discard has written every table that the chunks had written."""
        held, job = self._held, self._held.job
        protection = TableProtectionCheck(job, held.record.note)
        is_blind = not job.is_release and protection.is_discard_blind(opened.driver, scope.targets)
        plan = Plan(builds=job.builds, started_over_blind=is_blind, reversed_rows=reversed_rows)
        plan = job.declare_in(plan, held.period)
        held.store.reset(opened.driver, held.digests.to_text(), plan, held.record.part_rows)
        undiscarded = protection.find_undiscarded(opened.driver)
        if undiscarded and job.output:
            held.halts.block(Cause.MIXED, undiscarded)
        held.warnings.add(undiscarded)

    def _remove_mark(self, marked: JobRow, unmarked: JobRow) -> None:
        assert isinstance(unmarked.state, PeriodState)
        self._held.store.replace(self._held.transactions, marked, unmarked.state, unmarked.position)
        self._held.record.must_start_over = unmarked.state is PeriodState.MUST_START_OVER
