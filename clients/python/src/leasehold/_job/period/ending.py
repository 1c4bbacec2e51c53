"""The last step of an attempt: it tells the coordinator that the run has finished, has failed or is released."""

from typing import NamedTuple, NoReturn

from ... import _messages as messages
from ..._errors import BasisChanged, CheckFailed, LeaseError, Unsendable, did_not_begin
from ..._link.kafka import log
from ..._reason import Reason
from ..checks import contradictions
from ..checks.table_protection import hint_at_own_change
from ..result import published_result
from ..rules import failure_decision
from ..rules.failure_decision import Ending, Fact, Mark
from ..rules.period_decision import Cause
from ..shutdown import Stopped
from ..store.job_row import PartState
from ..store.part_note import PartNote
from ..store.plan import Plan
from .completion import Completed
from .halts import Halt
from .held_period import HeldPeriod


class Finished(NamedTuple):
    reports: list[str]
    """What operators must check now that the period has finished."""
    has_compared: bool
    """Whether this attempt has just found the basis that the output was computed from."""


class PeriodEnding:
    def __init__(self, held: HeldPeriod) -> None:
        self._held = held

    def finish(self, completed: Completed) -> Finished:
        held = self._held
        held.run._finish_checked(published_result(completed.plan))
        held.store.mark_finished(held.transactions)
        return Finished(self._reports_after(completed.plan), completed.has_compared)

    def fail_without_record(self, known_to_coordinator: str) -> NoReturn:
        """Fails the run for good, because only an operator can tell whether the output was lost with the record."""
        held = self._held
        reason = messages.RECORD_LOST.reason(known_to_coordinator)
        try:
            held.store.take_over(held.transactions)
            held.mark_to_start_over()
        finally:
            held.run._abort(str(reason), code="record_lost", retry=False)
        raise did_not_begin(str(held.run), reason)

    def _reports_after(self, plan: Plan) -> list[str]:
        reports = [plan.lost_marks] if plan.lost_marks else []
        if plan.seal:  # Operators see a sealed period's doubts already, because those hold its release.
            return reports
        reports += [doubt for doubt in plan.doubts if Reason.parse(doubt).code in contradictions.CODES]
        if plan.started_over_blind:
            reports.append(messages.BLIND_START_OVER())
        return reports + plan.input_doubts


class FailureEnding:
    """Ends the run after an exception, as rules/failure_decision.py decides."""

    def __init__(self, held: HeldPeriod, error: BaseException) -> None:
        self._held = held
        self._error = error

    def end(self) -> None:
        held = self._held
        self._add_hint()
        failure = failure_decision.decide(self._gather_facts())
        if failure.mark is not Mark.KEEP:
            self._try_to_mark(is_outdated=failure.mark is Mark.OUTDATED)
        if failure.ending is Ending.RELEASE:
            held.run.release()
        else:
            may_retry = failure.ending is Ending.FAIL
            held.run._abort(self._cause(), code=failure.code, retry=may_retry, progress=held.record.describe_progress())
        is_users_error = isinstance(self._error, Exception) and not isinstance(self._error, LeaseError)
        if failure.ending is Ending.RELEASE or is_users_error:
            self._try_to_count_output()

    def _add_hint(self) -> None:
        """Adds to the exception's text if the job's own writes may have changed a watched query."""
        error = self._error
        if isinstance(error, BasisChanged) and not error.has_finished:
            result, cause = error.args
            hint = hint_at_own_change(self._held.attempt.written, self._held.basis)
            error.args = result, str(Reason.parse(cause).with_suffix(hint))

    def _gather_facts(self) -> set[Fact]:
        """What a failed chunk has damaged is not among these. Its loop records that, perhaps in another process."""
        held, error = self._held, self._error
        block_cause = held.halts.block_cause
        has_changed = isinstance(error, BasisChanged) and block_cause is None
        candidates = {
            Fact.STOP: isinstance(error, Halt | Stopped),
            Fact.LOSS: has_changed and held.record.must_start_over,
            Fact.BLOCK: block_cause not in (None, Cause.KEPT),
            Fact.KEEP: block_cause is Cause.KEPT,
            Fact.UNSENDABLE: isinstance(error, Unsendable),
            Fact.REFUTE: isinstance(error, CheckFailed),
            Fact.CHANGED: has_changed,
            Fact.DEFERRED: held.attempt.pace.has_deferred,
            Fact.UNCOMPARED: held.basis.compares_at_close and not held.basis.has_changed_watch,
            Fact.SOME: any(row.commits for row in held.record.part_rows.values()),
            Fact.ALL: all(held.record.row_of(part).state is PartState.COMPARED for part in held.parts),
            Fact.DISCARDS: held.job.can_discard,
        }
        return {fact for fact, holds in candidates.items() if holds}

    def _cause(self) -> str | BaseException:
        """Returns the cause without the exception's advice, because the coordinator's reports give their own."""
        error = self._error
        if isinstance(error, BasisChanged):
            return self._held.halts.block_reason or str(error.args[1])
        if isinstance(error, CheckFailed):
            return error.reason
        if isinstance(error, Unsendable):
            return str(error)
        return error

    def _try_to_mark(self, *, is_outdated: bool) -> None:
        try:
            self._held.mark_to_start_over(is_outdated=is_outdated)
        except Exception as error:
            log.warning("could not record that %s must start over: %s", self._held.run, error)

    def _try_to_count_output(self) -> None:
        """Chunks count the output only now and then. With an exact count, the next attempt notices one missing row."""
        held = self._held
        begun_parts = [part for part in held.parts if held.record.row_of(part).commits]
        if not (begun_parts and held.job.output):
            return
        part = begun_parts[-1]
        try:
            with held.transactions.on_driver() as driver:
                counted = PartNote(row_counts=held.output.count(driver))
                held.store.write_note(driver, part._key, PartNote.merged([held.record.row_of(part).note, counted]))
        except Exception as error:
            log.info("%s could not count its output: %s", held.run, error)
