"""The third step of an attempt: it checks the result of the work, and records that the period is complete."""

from typing import NamedTuple

from ... import _messages as messages
from ..._attempt.checks import Check
from ..._errors import BasisChanged, NotCommitted
from ..._reason import Reason
from ..loop import chunk_transaction
from ..rules.period_decision import Action, Cause, Fact
from ..store.job_row import PeriodState
from ..store.plan import Plan
from .completion_transaction import CompletionTransaction
from .held_period import HeldPeriod


class Completed(NamedTuple):
    plan: Plan
    has_compared: bool
    """Whether this attempt has just found the basis that the output was computed from."""


class MustStartOver(NamedTuple):
    reason: Reason


class PeriodCompletion:
    def __init__(self, held: HeldPeriod) -> None:
        self._held = held

    def complete(self) -> Completed | MustStartOver:
        """Raises if the period must wait, has failed a check, or needs an operator."""
        held = self._held
        written_tables = held.record.note.usage.writes
        input_doubts = held.warnings.check_input(written_tables) if held.job.after and written_tables else []
        with chunk_transaction.begin(held.transactions, held.attempt) as (opened, scope):
            transaction = CompletionTransaction(held, opened)
            action, cause = transaction.execute(input_doubts)
            # This commit compares the basis, whatever the transaction has found.
            scope.completes_redoable_job = held.job.is_redoable
            scope.is_deferred = False
        if action is Action.FINISH:
            self._confirm_pin(PeriodState.COMPLETE)
            return Completed(transaction.plan, has_compared=Fact.CHANGED not in transaction.facts)
        assert cause
        reason = transaction.facts.explain(cause)
        if action is Action.START_OVER:
            return MustStartOver(reason)
        if cause is Cause.CHECK:  # The check may have failed only because the guarded rows have changed.
            self._confirm_pin(None)
        held.halts.halt(action, cause, reason)

    def _confirm_pin(self, new_state: PeriodState | None) -> None:
        """On MySQL, closes the pin, because only that compares all guarded rows. Elsewhere, the commit has done so."""
        held = self._held
        if not held.basis.compares_at_close:
            return
        with held.attempt.reporting("checking its rows before the finish"):
            verdict = held.basis.verdict([Check.CLOSE])
        if verdict == "changed":
            held.mark_to_start_over(is_outdated=True)
            raise BasisChanged.of(held.run, messages.CHANGED_WITHOUT_TRIGGER())
        if verdict is None:
            raise NotCommitted(messages.ROWS_NOT_COMPARED(held.run))
        with held.transactions.on_driver() as driver:
            held.store.update_period(driver, new_state)
