"""Gathers the facts for rules/period_decision.py, each with the reason that an operator would be given."""

from collections.abc import Mapping

from ... import _messages as messages
from ..._reason import Reason
from ..checks.basis_digests import BasisDigests
from ..checks.readiness import Readiness
from ..output.entries import label_of
from ..output.output import Counts, find_loss
from ..rules.period_decision import Cause, Fact
from ..spec import JobSpec
from ..store.job_row import PERIOD, JobRow, PartState, PeriodState, part_key, part_rows_in
from ..store.part_note import PartNote
from ..store.plan import Step


class PeriodFacts:
    """Begins with the facts of the job and of the period's rows. The caller adds those that need other queries."""

    def __init__(self, job: JobSpec, rows: Mapping[str, JobRow]) -> None:
        self._job = job
        self._row = rows.get(PERIOD, JobRow())
        self._plan = self._row.plan
        self._part_rows = part_rows_in(rows)
        self._reasons: dict[Fact, Reason] = {}
        if job.can_discard:
            self.add(Fact.BUILT_IN if job.deletes_output else Fact.FUNCTION)
        self._add_state()
        self._add_version()
        if any(row.commits for row in self._part_rows.values()):
            self._add_progress()
            self._add_steps()
            self._add_code()

    def __contains__(self, fact: object) -> bool:
        return fact in self._reasons

    def add(self, fact: Fact, reason: Reason | str = "") -> None:
        """Only a fact that explains a Cause needs a reason."""
        self._reasons[fact] = Reason(reason) if isinstance(reason, str) else reason

    def discard(self, fact: Fact) -> None:
        self._reasons.pop(fact, None)

    def explain(self, cause: Cause) -> Reason:
        if cause is Cause.BASIS and Fact.UNREADY in self:  # The earlier job's period is part of the basis.
            return self._reasons[Fact.UNREADY]
        return self._reasons[cause.value]

    def add_readiness(self, readiness: Readiness) -> None:
        if readiness.obstacle:
            self.add(Fact.UNREADY, readiness.obstacle)

    def add_basis(self, digests: BasisDigests) -> None:
        if change := digests.find_change(self._row.basis):
            self.add(Fact.CHANGED, change)
            if digests.has_earlier_job_changed(self._row.basis):
                self.discard(Fact.ALL)  # No chunk compares the earlier job's period.

    def add_counts(self, counts: Counts) -> None:
        """Adds what the present size of the declared output shows."""
        if not counts:
            return
        note = PartNote.merged(row.note for row in self._part_rows.values())
        filled = [entry for entry, count in counts.items() if count > self._plan.reversed_rows.get(entry, 0)]
        if filled:
            count = counts[filled[0]]
            rows = "1 row" if count == 1 else f"{count} rows"
            self.add(Fact.ROWS, messages.FOREIGN_ROWS.reason(label_of(filled[0]), rows))
        elif note.has_written and not any(note.row_counts.values()):
            self.add(Fact.UNSEEN, messages.OUTPUT_UNSEEN(", ".join(map(label_of, counts))))
        expected = self._plan.row_counts or self._counts_of_latest_step() or note.row_counts
        if loss := find_loss(expected, counts):
            self.add(Fact.GONE, loss)
        first_entry = self._job.output[0]
        if first_entry not in filled and not self._job.allow_empty:
            self.add(Fact.EMPTY, f"its output {label_of(first_entry)} ended empty, which only allow_empty permits")

    def _counts_of_latest_step(self) -> Counts:
        """A later step may delete rows of an earlier one, so the last step that has counted them is believed."""
        for step in reversed(self._job.planned_steps):
            notes = [self._part_rows[key].note for key in _keys_of([step]) if key in self._part_rows]
            if counts := PartNote.merged(notes).row_counts:
                return counts
        return {}

    def _add_state(self) -> None:
        if self._row.state is PeriodState.COMPLETE:
            self.add(Fact.COMPLETE)
        elif self._row.state is PeriodState.FINISHED:
            self.add(Fact.FINISHED)
        elif self._row.state is PeriodState.MUST_START_OVER:
            self._add_mark_to_start_over()

    def _add_mark_to_start_over(self) -> None:
        have_parts_ended = bool(self._part_rows) and all(row.has_ended for row in self._part_rows.values())
        if self._plan.is_outdated:
            self.add(Fact.MIXED, messages.CHANGED_WHILE_RUNNING())
            self.add(Fact.OUTDATED)
        elif have_parts_ended and not self._plan.exists:  # `leasectl start-over` removes the plan.
            self.add(Fact.MIXED, "an operator has started it over")
            self.add(Fact.OUTDATED)
        else:
            self.add(Fact.MIXED, messages.MARKED_TO_DISCARD())

    def _add_version(self) -> None:
        stored, own = self._plan.version, self._job.version
        if own > stored:
            self.add(Fact.NEWER, messages.VERSION_CHANGED(stored, own))
        elif own < stored:
            advice = "to go back to that for good, use leasectl start-over"
            self.add(Fact.OLDER, f"version {stored} has begun it, and this host has version {own} ({advice})")

    def _add_progress(self) -> None:
        self.add(Fact.SOME)
        states = {key: row.state for key, row in self._part_rows.items()}
        if all(states.get(key) is PartState.COMPARED for key in _keys_of(self._job.planned_steps)):
            self.add(Fact.ALL)
        if any(state in (PartState.WROTE_ELSEWHERE, PartState.COMMITTED_ITSELF) for state in states.values()):
            self.add(Fact.UNTRUSTED, "a chunk committed writes by itself, so its position may be behind its output")

    def _add_code(self) -> None:
        """A job that follows another may have sent money, so a mere deployment never makes it start over."""
        if self._plan.builds and self._plan.builds != self._job.builds and not self._job.after:
            self.add(Fact.RECODED, messages.CODE_DEPLOYED())

    def _add_steps(self) -> None:
        stored, own = self._plan.steps, self._job.planned_steps
        committed_parts = {key for key, row in self._part_rows.items() if row.commits}
        if stored is not None and stored != own:
            self.add(Fact.STEPS, f"its steps changed from {_describe(stored)} to {_describe(own)}")
        elif unknown_parts := committed_parts.difference(_keys_of(own)):
            self.add(Fact.STEPS, f"it no longer has the part {min(unknown_parts)!r}")


def _keys_of(steps: list[Step]) -> list[str]:
    return [part_key(step.name, number, step.parts) for step in steps for number in range(step.parts)]


def _describe(steps: list[Step]) -> str:
    return ", ".join(step.name if step.parts == 1 else f"{step.name} in {step.parts} parts" for step in steps)
