"""The facts that a period's record, its basis and its output give to the decision, and the words for them."""

import hashlib
from collections.abc import Mapping
from typing import Any

from ... import _say as say
from ..._basis import fast_digest
from ..calendar import Period
from ..chunks import Chunk, Part, Work, ask, key_of
from ..rules.period_decision import Cause, Fact
from ..output.entries import label_of
from ..spec import Job
from ..store.part_note import Note, find_loss
from ..output.output import Counts
from ..store.job_store import PERIOD, PartState, PeriodState, Record, Row
from ..transactions import Transactions

_STATES = {
    PeriodState.MUST_START_OVER: Fact.MIXED,
    PeriodState.COMPLETE: Fact.COMPLETE,
    PeriodState.FINISHED: Fact.FINISHED,
}
_REASONS = {
    Cause.SUPERSEDED: Fact.OLDER,
    Cause.FOREIGN: Fact.ROWS,
    Cause.VERSION: Fact.NEWER,
    Cause.BASIS: Fact.CHANGED,
    Cause.CHECK: Fact.REFUTED,
}


class Unready(Exception):
    """A readiness function of the client's own says why the period must wait."""


def hash_of(text: str) -> str:
    return hashlib.sha256(text.encode()).hexdigest()


def digest_of_earlier(row: Row | None) -> str | None:
    """Stands for the finished period of the job that comes first. A redo gives it another fence."""
    return hash_of(f"after {row.fence}") if row and row.state is PeriodState.FINISHED else None


def digests_in(basis: str | None) -> list[str]:
    """Without the version, which is there so that a client without plans never continues the period."""
    return [word for word in (basis or "").split() if not word.startswith("v")]


class Findings(dict[Fact, str]):
    """Each fact that holds, with its description if a decision may rest on it."""

    def __init__(self, job: Job, period: Period, rows: Mapping[str, Row]) -> None:
        super().__init__()
        self._job, self._period, self._row = job, period, rows.get(PERIOD, Row())
        self._parts = {key: row for key, row in rows.items() if key != PERIOD}
        self._keys = [[key_of(step, at, job.counts[step]) for at in range(job.counts[step])] for step in job.steps]
        self.earlier: str | None = None
        """The digest of the job that comes first, if that has finished the period."""
        if job.can_discard:
            self[Fact.BUILT_IN if job.deletes_output else Fact.FUNCTION] = ""
        if isinstance(self._row.state, PeriodState) and self._row.state in _STATES:
            self[_STATES[self._row.state]] = say.MARKED_TO_DISCARD()
        if Fact.MIXED in self and "outdated" in self._row.plan:
            self[Fact.OUTDATED] = self[Fact.MIXED] = say.CHANGED_WHILE_RUNNING()
        elif Fact.MIXED in self and not self._row.plan and self._has_ended():  # leasectl's mark removes the plan
            self[Fact.OUTDATED] = self[Fact.MIXED] = "an operator has started it over"
        self._add_parts()
        self._add_version()

    def explain(self, cause: Cause) -> str:
        if cause is Cause.BASIS and Fact.UNREADY in self:
            return self[Fact.UNREADY]
        return self[_REASONS.get(cause) or Fact[cause.name]]

    def add_readiness(self, transactions: Transactions) -> None:
        job = self._job
        if Fact.FINISHED in self or not (job.after or job.ready):
            return
        with transactions.begin() as opened:
            self.add_earlier(opened.driver)
            part = Part(job.kind, f"{job.name}/{self._period}", self._period.name, 0, "", False, "", 0, 1, "")
            if Fact.UNREADY in self or not job.ready:
                return
            try:
                if not answer_of(ask(job.ready, Chunk(part, None, opened.connection, self._period)), "ready"):
                    self[Fact.UNREADY] = "its readiness function says no"
            except Unready as unready:
                self[Fact.UNREADY] = str(unready)

    def add_earlier(self, driver: Any, expected: str | None = None) -> None:
        """`expected` is the digest from which this attempt has worked."""
        if (after := self._job.after) is None:
            return
        row = Record(self._job.run_of(self._period.name, after)).read_in(driver).get(PERIOD)
        self.earlier = digest_of_earlier(row)
        if row and row.state is PeriodState.CLOSED:
            self[Fact.UNREADY] = say.EARLIER_CLOSED(after)
        elif expected not in (None, self.earlier):
            self[Fact.UNREADY] = say.EARLIER_STARTED_OVER(after)
        elif self.earlier is None:
            self[Fact.UNREADY] = say.EARLIER_UNFINISHED(after)

    def add_basis(self, sources: list[tuple[str, str]]) -> None:
        """Each source has a description and a digest."""
        stored = digests_in(self._row.basis)
        if stored == [digest for _, digest in sources]:
            return
        changed = [label for (label, digest), old in zip(sources, stored, strict=False) if digest != old]
        what = " and ".join(changed) if len(stored) == len(sources) else "the list of what it reads"
        self[Fact.CHANGED] = f"{what} changed"
        forms = [fast_digest.prefix_of(digest) for _, digest in sources]
        if len(stored) == len(sources) and forms != [fast_digest.prefix_of(digest) for digest in stored]:
            self[Fact.CHANGED] = say.OTHER_DIGEST_FORM()
        if self._job.after and self.earlier not in stored:  # no chunk compares that
            self.pop(Fact.ALL, None)

    def add_counts(self, counts: Counts) -> None:
        """A later step may delete rows of an earlier one, so the last step that has counted them is believed."""
        notes = {key: row.note for key, row in self._parts.items()}
        by_step = [Note.highest(notes[key] for key in keys if key in notes).rows for keys in self._keys]
        every = Note.highest(notes.values())
        expected = self._row.plan.get("rows") or next(filter(None, reversed(by_step)), every.rows)
        booked = self._row.plan.get("reversed", {})
        if filled := next((entry for entry, count in counts.items() if count > booked.get(entry, 0)), None):
            rows = f"{counts[filled]} row{'s' * (counts[filled] != 1)}"
            self[Fact.ROWS] = say.FOREIGN_ROWS(label_of(filled), rows)
        elif counts and every.wrote and not any(every.rows.values()):
            self[Fact.UNSEEN] = say.OUTPUT_UNSEEN(", ".join(map(label_of, counts)))
        if loss := find_loss(expected, counts):
            self[Fact.GONE] = loss
        if counts and counts[first := self._job.output[0]] <= booked.get(first, 0) and not self._job.allow_empty:
            self[Fact.EMPTY] = f"its output {label_of(first)} ended empty, which only allow_empty permits"

    def add_check(self, name: str, check: Work, chunk: Chunk) -> None:
        label = f"its check {name}".strip()
        try:
            if not answer_of(ask(check, chunk), "check"):
                self[Fact.REFUTED] = f"{label} returned false"
        except AssertionError as error:
            self[Fact.REFUTED] = f"{label} failed: {error}".removesuffix(": ")

    def _has_ended(self) -> bool:
        ended = (PartState.ENDED, PartState.COMPARED)
        return bool(self._parts) and all(row.state in ended for row in self._parts.values())

    def _add_parts(self) -> None:
        committed, keys = {key for key, row in self._parts.items() if row.commits}, sum(self._keys, [])
        if not committed:
            return
        self[Fact.SOME] = ""
        if all(key in self._parts and self._parts[key].state is PartState.COMPARED for key in keys):
            self[Fact.ALL] = ""
        if any(row.state in (PartState.WROTE_ELSEWHERE, PartState.COMMITTED_ITSELF) for row in self._parts.values()):
            self[Fact.UNTRUSTED] = "a chunk committed writes by itself, so its position may be behind its output"
        stored, own = self._row.plan.get("steps"), self._job.describe(self._period)["steps"]
        if stored not in (None, own):
            self[Fact.STEPS] = f"its steps changed from {_list(stored)} to {_list(own)}"
        elif gone := committed.difference(keys):
            self[Fact.STEPS] = f"it no longer has the part {min(gone)!r}"

    def _add_version(self) -> None:
        stored, own = self._row.plan.get("version", 0), self._job.version
        if own > stored:
            self[Fact.NEWER] = say.VERSION_CHANGED(stored, own)
        elif own < stored:
            self[Fact.OLDER] = (
                f"version {stored} has begun it, and this host has version {own} (to go back to that for good, use "
                "leasectl start-over)"
            )


def _list(steps: Any) -> str:
    return ", ".join(name if count == 1 else f"{name} in {count} parts" for name, count in steps or ())


def answer_of(result: object, function: str) -> bool:
    """A forgotten `return` must neither pass nor fail a period, and a row of a query is true whatever it holds."""
    if isinstance(result, int):
        return bool(result)
    raise TypeError(f"a job's {function} function must return True or False, not {type(result).__name__}")
