"""One attempt at a period: it gathers the facts for the decision, and does what that says."""

import contextlib
import contextvars
import functools
import threading
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any, NoReturn

from ... import _backend, _frameworks
from ... import _say as say
from ..._attempt.checks import Check, ChunkScope
from ..._basis import fast_digest
from ..._errors import BasisChanged, CheckFailed, LeaseError, NotCommitted, Unsendable
from ..._link.kafka import log
from ..._link.link import clock
from ..._message import extend, split
from ..._money import paid_marks, redo_doubts
from ..._run import Run
from ..._wire import Json, fields, reason_of
from .. import chunks
from ..checks import table_protection as coverage
from ..rules import period_decision as decision
from ..checks import input_count as doubts
from ..rules import failure_decision as failure
from ..checks import late_changes
from ..calendar import Period
from ..chunks import Chunk, Part, Work
from ..rules.period_decision import Action, Cause, Fact
from ..checks.replica_reads import Detours
from ..output.entries import label_of
from ..rules.failure_decision import Ending, Mark
from .facts import Findings, digests_in
from ..spec import Job
from ..store.part_note import Note
from ..output.output import Counts, Output
from ..store.job_store import PERIOD, PartState, PeriodState, Record, Row
from ..result import result_of, totals_of
from ..seal import Sealed
from ..sealing.seal_faults import find_fault
from ..shutdown import Stop, Stopped
from ..transactions import Open, Transactions

REPORT_S = 5
PROGRESS_CHARACTERS = 200
# In a plan, only while the job declares them.
_DECLARED = ("output", "after", "strict", "sealing", "seal", "seal_checked", "unsendable", "lacks")


class Waiting(Exception):
    """The period is not ready, and its lease was released. The text says why."""


class Closed(Exception):
    """The record says that an operator has closed the period, and its lease was released."""


class Blocked(Exception):
    """The job must not begin the period, and its lease was released. The text says why."""


class Foreign(Exception):
    """The output has rows that the job did not write, and the lease was released."""


class Settlement(chunks.Progress):
    """Thread-safe once its parts are running."""

    def __init__(
        self, run: Run, job: Job, period: Period, transactions: Transactions, stop: Stop, warn: Callable[[str], object]
    ) -> None:
        """`warn` tells operators why the total may be wrong."""
        self._run, self._attempt, self._job, self._period = run, run._attempt, job, period
        self._transactions, self._stop, self._output = transactions, stop, Output(job.output, period, job.keep)
        self._record = Record(job.run_of(period.name), run.fence)
        self._rows: dict[str, Row] = {}
        self._plan: Json = {}  # once the period is complete
        self._earlier: str | None = None
        self._warn, self._warnings = warn, dict[str | None, str]()
        self.doubts: list[str] = []
        """What operators must check once the period has finished."""
        self.has_compared = False
        """Whether this attempt has completed the period, and found the basis that the output was computed from."""
        self._attempt.pace.is_redoable = job.is_redoable and self._attempt.basis.has_watches
        self._report_at, self._has_failed = 0.0, threading.Event()
        self._is_mixed = self._is_unchecked = False
        self._block: Cause | None = None
        self._blocked_by: str | None = None
        self._detours = Detours()
        self._attempt.before_read = self._detours.note
        must_compare = self._attempt.basis.compares_at_close and (job.is_strict or job.can_discard)
        self.last_state = PartState.ENDED if must_compare else PartState.COMPARED
        grant = run.kind, run.name, period.name, run.fence, run.claim_id, run._has_pin
        self._parts = [
            Part(*grant, step, number, job.counts[step], job.start)
            for step in job.steps
            for number in range(job.counts[step])
        ]

    def disown(self, fact: str) -> NoReturn:
        """Only an operator can tell whether the output was lost with the record, so the run fails for good."""
        cause = say.RECORD_LOST(fact)
        try:
            self._record.take_over(self._transactions)
            self._set_mixed()
        finally:
            self._run._abort(cause, code="record_lost", retry=False)
        raise LeaseError(f"{self._run} did not begin: {cause}")

    def settle(self, is_table_new: bool) -> None:
        try:
            if is_table_new and self._run.attempt > 1 and not self._record.read(self._transactions):
                self.disown("has had an attempt")
            self._settle()
            self._attempt.basis.confirm_primary()
        except BaseException as error:
            self._end_after(error)
            raise
        self._run._finish_checked(result_of(self._plan))
        self._record.mark_finished(self._transactions)
        self.doubts += [say.BLIND_START_OVER()] * ("blind" in self._plan) + self._plan.get("input", [])
        if "seal" in self._plan:  # they are listed as its doubts
            self.doubts = [self._plan["marks_lost"]] if "marks_lost" in self._plan else []

    def check(self) -> None:
        if self._stop.is_asked or self._has_failed.is_set():
            raise Stopped

    def defers(self, is_last: bool) -> bool:
        pace = self._attempt.pace
        return pace.is_spent and (pace.is_redoable or not is_last)

    def note(self, part: Part, row: Row) -> None:
        self._rows[part._key] = row
        self._warn_of(row.note.repeat)
        if clock() >= self._report_at:
            self._report_at = clock() + REPORT_S
            self._run._report(f"at least {self._describe()}"[:PROGRESS_CHARACTERS])

    def _settle(self) -> None:
        """A period that must start over at its end does so once in the same attempt."""
        label = self._run.kind, self._run.name
        _backend.current.note_period(label, self._job, self._attempt.basis, self._transactions.source)
        if self._attempt.basis.has_pin and self._job.guard_database == self._transactions.source:
            with self._transactions.begin() as (_, driver, _):
                self._attempt.basis.require_primary(driver)
        rows = self._record.take_over(self._transactions)
        if rows[PERIOD].state is PeriodState.CLOSED:  # since the call read it
            raise Closed
        if self._job.is_release and "release" not in rows[PERIOD].plan and (rows[PERIOD].plan or len(rows) > 1):
            raise Blocked(say.SENT_BY_EARLIER_CODE())
        for is_last in (False, True):
            if has_work := self._begin(rows):
                self._add_parts()
                for step, work in self._job.steps.items():
                    if parts := [one for one in self._parts if one.step == step and not self._rows[one._key].has_ended]:
                        self._work(parts, work)
            self._report_tables()
            if not has_work or (cause := self._complete()) is None:
                return
            if is_last:
                raise BasisChanged.of(self._run, cause)
            log.warning("%s cannot finish: %s", self._run, cause)
            rows = self._record.read(self._transactions)

    def _end_after(self, error: BaseException) -> None:
        if isinstance(error, BasisChanged) and not error.has_finished:
            hint = coverage.find_own_change(self._attempt.written, self._attempt.basis)
            error.args = error.args[0], extend(error.args[1], hint)
        mark, ending, code = failure.of(self._find_failure_facts(error))
        if mark is not Mark.KEEP:
            self._spoil(mark is Mark.OUTDATED)
        if ending is Ending.RELEASE:
            self._run.release()
        else:
            retry = ending is Ending.FAIL
            self._run._abort(self._cause_of(error), code=code, retry=retry, progress=self._describe())
        if ending is Ending.RELEASE or (isinstance(error, Exception) and not isinstance(error, LeaseError)):
            self._count_again()

    def _cause_of(self, error: BaseException) -> str | BaseException:
        """Without the exception's advice, because reports give their own."""
        if isinstance(error, BasisChanged):
            return self._blocked_by or str(error.args[1])
        return (
            error.reason if isinstance(error, CheckFailed) else str(error) if isinstance(error, Unsendable) else error
        )

    def _find_failure_facts(self, error: BaseException) -> set[failure.Fact]:
        """A part's loop has recorded its own damage, because it may run in another process."""
        basis, is_changed = self._attempt.basis, isinstance(error, BasisChanged) and not self._block
        holds = {
            failure.Fact.STOP: isinstance(error, Waiting | Closed | Blocked | Foreign | Stopped),
            failure.Fact.LOSS: is_changed and self._is_mixed,
            failure.Fact.BLOCK: self._block not in (None, Cause.KEPT),
            failure.Fact.KEEP: self._block is Cause.KEPT,
            failure.Fact.UNSENDABLE: isinstance(error, Unsendable),
            failure.Fact.REFUTE: isinstance(error, CheckFailed),
            failure.Fact.CHANGED: is_changed,
            failure.Fact.DEFERRED: self._attempt.pace.has_deferred,
            failure.Fact.UNCOMPARED: basis.compares_at_close and not basis.has_changed_watch,
            failure.Fact.SOME: any(row.commits for row in self._rows.values()),
            failure.Fact.ALL: self._is_all_done,
            failure.Fact.DISCARDS: self._job.can_discard,
        }
        return set(filter(holds.get, holds))

    @property
    def _is_all_done(self) -> bool:
        """The last chunk of each part has compared the basis, so all were computed from the same one."""
        return all(self._rows.get(part._key, Row()).state is PartState.COMPARED for part in self._parts)

    @functools.cached_property
    def _digests(self) -> list[tuple[str, str]]:
        return [(label, fast_digest.to_stored(text)) for label, text in self._attempt.basis.sources()]

    def _sources(self) -> list[tuple[str, str]]:
        return self._digests + [(f"the period of the job {self._job.after}", self._earlier or "-")] * bool(
            self._job.after
        )

    def _begin(self, rows: dict[str, Row]) -> bool:
        """False if the period is complete already."""
        findings, job = Findings(self._job, self._period, rows), self._job
        period, self._rows, self._is_mixed = rows.pop(PERIOD), rows, Fact.MIXED in findings
        findings.add_readiness(self._transactions)
        self._earlier = findings.earlier
        findings.add_basis(sources := self._sources())
        if self.last_state is PartState.ENDED:  # a comparison that was enough for earlier code
            findings.pop(Fact.ALL, None)
        if self._run._is_reopened:
            findings[Fact.REOPENED] = ""
        if self._run._accepted_by:
            findings[Fact.ACCEPTED] = ""
        if job.output:
            with self._transactions.begin() as (_, driver, _):
                findings.add_counts(self._output.check(driver))
                if kept := self._output.find_kept(driver, locks=False):
                    findings[Fact.KEPT] = kept
        action, cause = decision.at_beginning(findings)
        basis = " ".join([digest for _, digest in sources] + [f"v{job.version}"] * bool(job.version))
        if cause and action is Action.ACCEPT:
            self._accept(period, findings.explain(cause), basis)
            return self._begin(self._record.read(self._transactions))
        if action is Action.BEGIN:
            carried = fields(reversed=period.plan.get("reversed"), input=self._check_input(frozenset()))
            with self._transactions.begin() as (_, driver, _):
                self._record.reset(driver, basis, job.describe(self._period) | carried, self._rows)
            self._rows = {}
        elif action is Action.CONTINUE:
            log.info("%s continues after %s", self._run, self._describe())
            if self._attempt.basis.compares_at_close and sources[0][1] not in digests_in(period.basis):
                self.doubts.append(say.ROWS_UNCOMPARED())
            self._warn_of(Note.highest(row.note for row in rows.values()).repeat)
            fences = f"{period.fences},{self._run.fence}"
            earlier = {key: value for key, value in period.plan.items() if key not in _DECLARED}
            plan = earlier | job.describe(self._period) | {"since": int(fences.partition(",")[0])}
            with self._transactions.begin() as (_, driver, _):
                self._record.update_period(driver, plan=plan, fences=fences)
        elif action is Action.FINISH:
            self._plan = period.plan
        elif cause and action is Action.START_OVER:
            self._start_over(findings.explain(cause), basis)
        elif cause:
            self._refuse(action, cause, findings.explain(cause))
        if job.after and action is not Action.FINISH:  # leasectl start-over changes that row, and then seeks this plan
            with self._transactions.begin() as (_, driver, _):
                findings.add_earlier(driver, self._earlier)
            if Fact.UNREADY in findings:
                raise Waiting(findings[Fact.UNREADY])
        return action is not Action.FINISH

    def _accept(self, period: Row, change: str, basis: str) -> None:
        """The committed chunks count as those of the present basis and version."""
        actor, self._run._accepted_by = self._run._accepted_by, None
        log.warning("%s goes on, because %s has accepted that %s", self._run, actor, change)
        accepted = [*period.plan.get("accepted", ()), {"actor": actor, "change": f"{change}, after {self._describe()}"}]
        plan = {key: value for key, value in period.plan.items() if key != "outdated"}
        plan |= {"version": self._job.version, "accepted": accepted, "since": int(f"{period.fences}".partition(",")[0])}
        with self._transactions.begin() as (_, driver, _):
            self._record.update_period(driver, PeriodState.WORKING, plan, basis=basis)

    def _check_input(self, own_writes: frozenset[str]) -> list[str] | None:
        """A failure only warns, because the job may have no privilege on all of the earlier job's output."""
        try:
            with self._transactions.begin() as (_, driver, _):
                change = doubts.find_changed_input(self._job, self._period.name, driver, own_writes)
        except Exception as error:
            log.warning(say.INPUT_UNCOUNTED(self._run, self._job.after, error))
            return None
        self._warn_of(change)
        return [change] if change else None

    def _complete(self) -> str | None:
        """Checks the result, and returns why it must start over. The commit compares the basis, whatever was found."""
        writes = Note.highest(row.note for row in self._rows.values()).touched.writes
        changed_input = self._check_input(writes) if self._job.after and writes else None
        with chunks.transaction(self._transactions, self._attempt) as (opened, scope):
            rows = self._record.read_in(opened.driver)
            findings, counts = Findings(self._job, self._period, rows), self._output.count(opened.driver)
            findings.add_earlier(opened.driver, self._earlier)
            findings.add_basis(self._sources())
            findings.add_counts(counts)
            chunk = functools.partial(Chunk, self._parts[0], None, opened.connection, self._period)
            period = rows.get(PERIOD, Row())
            # Before the checks and totals, so that no edit which they have missed is sealed.
            seal = self._seal(opened.driver, period.plan) if self._job.sealing else {}
            for name, check in self._job.checks.items():
                if decision.at_end(findings).action is Action.FINISH:
                    findings.add_check(name, check, chunk())
            action, cause = decision.at_end(findings)
            if action is Action.FINISH:
                watched = late_changes.choose(self._job, self._period, self._attempt.basis.watch_keys(), period.basis)
                totals = totals_of(chunks.ask(self._job.totals, chunk())) if self._job.totals else None
                self._plan = period.plan | fields(rows=counts or None, totals=totals, watched=watched or None)
                self._plan |= seal | fields(input=changed_input, lacks=self._find_lacks() or None)
                self._plan |= self._job.conclude(chunk()) if self._job.conclude else {}
                if seal:
                    run = self._job.run_of(self._period.name)
                    self.doubts += redo_doubts.find(opened.driver, run, self._plan)
                    self._plan |= fields(marks_lost=paid_marks.describe_loss(opened.driver, run, self._plan))
                self._plan |= fields(doubts=self._list_doubts(self._plan) or None)
                is_confirmed = not self._attempt.basis.compares_at_close
                self._record.update_period(opened.driver, PeriodState.COMPLETE if is_confirmed else None, self._plan)
            elif cause is Cause.EMPTY and not any(row.note.wrote for row in self._rows.values()):
                self._record.reset(opened.driver, period.basis or "", period.plan, self._rows)
            elif cause is Cause.CHECK:
                self._record.update_period(opened.driver)
            else:
                self._record.mix(opened.driver, is_outdated=cause is Cause.BASIS)
            scope.completes_redoable_job = self._job.is_redoable
            scope.is_deferred = False
        self.has_compared = Fact.CHANGED not in findings
        if self._attempt.basis.compares_at_close and (action is Action.FINISH or cause is Cause.CHECK):
            self._confirm(PeriodState.COMPLETE if action is Action.FINISH else None)
        if cause and action is not Action.START_OVER:
            self._refuse(action, cause, findings.explain(cause))
        return findings.explain(cause) if cause else None

    def _find_lacks(self) -> list[str | None]:
        basis = self._attempt.basis
        only_watches = basis.has_watches and not basis.guarded_types()
        return self._job.find_lacks(only_watches and any(row.note.uncompared for row in self._rows.values()))

    def _seal(self, driver: Any, plan: Json) -> Json:
        """The members of the plan. A fault stops only the release, because the rows themselves may be right."""
        sealed = Sealed(driver, self._job.run_of(self._period.name), plan, self._period)
        if fault := find_fault(sealed):
            log.error(say.UNSENDABLE(f"{self._run} cannot be released, because it", fault))
        return fields(seal=sealed.digest(), seal_checked=True, unsendable=fault)

    def _list_doubts(self, plan: Json) -> list[str]:
        found = [*plan.get("doubts", ()), *plan.get("input", ()), *self._warnings.values(), *self.doubts]
        found += [say.BLIND_START_OVER()] * ("blind" in plan) + [say.PROTECTION_UNCHECKED()] * self._is_unchecked
        return list(dict.fromkeys(map(reason_of, found)))

    def _confirm(self, state: PeriodState | None) -> None:
        """Closes the pin, which compares all of its rows. Until then, no part counts as having compared them."""
        with self._attempt.reporting("checking its rows before the finish"):
            verdict = self._attempt.basis.verdict([Check.CLOSE])
        if verdict == "changed":
            self._set_mixed(is_outdated=True)
            raise BasisChanged.of(self._run, say.CHANGED_WITHOUT_TRIGGER())
        if verdict is None:
            raise NotCommitted(say.ROWS_NOT_COMPARED(self._run))
        with self._transactions.begin() as (_, driver, _):
            self._record.update_period(driver, state)

    def _refuse(self, action: Action, cause: Cause, reason: str) -> NoReturn:
        if action is Action.WAIT:
            raise Waiting(reason)
        if cause is Cause.FOREIGN:
            raise Foreign(reason)
        if cause is Cause.CHECK:
            raise CheckFailed(self._job.run_of(self._period.name), reason)
        self._block = cause
        if cause is not Cause.KEPT:
            self._blocked_by = f"{split(reason)[0]}, after {self._describe()}"
            reason = (say.BASIS_CHANGED_AFTER_SENDING if self._job.after else say.BASIS_CHANGED)(self._blocked_by)
        raise BasisChanged.of(self._run, reason)

    def _start_over(self, cause: str, basis: str) -> None:
        """A discard that is refused, or fails, changes nothing, so the period can go on once the change is undone."""
        log.warning("%s starts over after %s: %s", self._run, self._describe(), cause)
        before = self._record.read(self._transactions)[PERIOD]
        self._set_mixed()  # in case the function commits a part of its work
        marked, scope = self._record.read(self._transactions)[PERIOD], None
        self._run._announce_discard(cause)
        try:
            with chunks.transaction(self._transactions, self._attempt) as (opened, scope):
                self._record.update_period(opened.driver)  # which shows if it commits this transaction
                self._discard(opened, scope, basis, before.plan.get("reversed", {}))
                scope.is_deferred = False
        except Exception:
            if scope and not scope.other_commits and isinstance(before.state, PeriodState):
                self._record.replace(self._transactions, marked, before.state, before.position)
                self._is_mixed = before.state is PeriodState.MUST_START_OVER
            raise
        self._rows, self._is_mixed = {}, False
        _backend.current.note_discard()

    def _discard(self, opened: Open, scope: ChunkScope, basis: str, booked: Counts) -> None:
        """A function that adds rows to a table has booked reversals there. `booked` has the rows of earlier ones."""
        job, driver, rows = self._job, opened.driver, self._rows.values()
        if kept := self._output.find_kept(driver, locks=True):
            self._refuse(Action.BLOCK, Cause.KEPT, kept)
        before = self._output.count(driver) if job.discard else {}
        if job.discard:
            chunks.call(job.discard, Chunk(self._parts[0], None, opened.connection, self._period), self._attempt, scope)
        else:
            self._output.delete(driver)
        left = {entry: count for entry, count in self._output.count(driver).items() if count}
        for entry, count in left.items():
            if booked.get(entry, 0) < count <= before.get(entry, count):
                self._refuse(
                    Action.BLOCK, Cause.MIXED, f"its discard has left {count} rows of this period in {label_of(entry)}"
                )
        is_blind = not job.is_release and coverage.is_blind(job, rows, driver, scope.targets)
        plan = job.describe(self._period) | fields(blind=is_blind or None, reversed=left or None)
        self._record.reset(driver, basis, plan, self._rows)
        if undiscarded := coverage.find_undiscarded(job, rows, driver):
            if job.output:
                self._refuse(Action.BLOCK, Cause.MIXED, undiscarded)
            self._warn_of(undiscarded)

    def _report_tables(self) -> None:
        rows, basis = self._rows.values(), self._attempt.basis
        self._warn_of(Note.highest(row.note for row in rows).repeat)
        try:
            apart = coverage.find_updated_apart(self._job, rows, self._attempt.updated_apart)
            unprotected = coverage.find_unprotected(self._job, self._period.name, rows, basis, self._transactions)
            read, report = coverage.describe_unprotected(unprotected, basis)
            if report:
                self._warn(report)
            self._warn_of(apart, read, coverage.find_misread_bounds(self._job, self._period, basis))
            self._warn_of(self._detours.describe(self._job, basis, self._transactions))
        except Exception as error:  # a report must not keep a period from finishing
            self._is_unchecked = True
            log.warning(say.TABLES_UNCHECKED(self._run, error))

    def _warn_of(self, *reasons: str | None) -> None:
        """Reports the first reason with each code."""
        for reason in filter(None, reasons):
            if (code := split(reason)[1]) not in self._warnings:
                self._warnings = self._warnings | {code: reason}
                self._warn(reason)

    def _count_again(self) -> None:
        """Chunks count only now and then. With an exact count, the next attempt misses even a single row."""
        begun = [part._key for part in self._parts if self._rows.get(part._key, Row()).commits]
        if not (begun and self._job.output):
            return
        try:
            with self._transactions.begin() as (_, driver, _):
                row = self._rows[begun[-1]]
                note = Note.highest([row.note, Note(False, self._output.count(driver))])
                self._record.annotate(driver, begun[-1], note.text)
        except Exception as error:
            log.info("%s could not count its output: %s", self._run, error)

    def _add_parts(self) -> None:
        if missing := [part._key for part in self._parts if part._key not in self._rows]:
            with self._transactions.begin() as (_, driver, _):
                self._record.add_parts(driver, missing)
            self._rows |= dict.fromkeys(missing, Row(state=PartState.WORKING))

    def _work(self, parts: list[Part], work: Work) -> None:
        self.check()
        if self._job.dispatch:
            self._attempt.pace.has_deferred = True
            self._attempt.hand_out()
            self._job.dispatch(parts)
            self._rows = {key: row for key, row in self._record.read(self._transactions).items() if key != PERIOD}
            if unfinished := [part._key for part in parts if not self._rows.get(part._key, Row()).has_ended]:
                raise NotCommitted(f"{self._run}: dispatch returned before the part {unfinished[0]!r} had ended")
        elif len(parts) > 1 and not _backend.current.may_share_transaction:
            self._work_on_threads(parts, work)
        else:
            for part in parts:
                chunks.work_through(part, work, self._attempt, self._transactions, self)

    def _work_on_threads(self, parts: list[Part], work: Work) -> None:
        def through(part: Part) -> None:
            try:
                with contextlib.closing(Transactions(self._transactions.source)) as transactions:
                    chunks.work_through(part, work, self._attempt, transactions, self)
            except BaseException:
                self._has_failed.set()
                raise
            finally:
                _frameworks.close_connections()

        with ThreadPoolExecutor(len(parts), "leasehold-part") as threads, contextlib.ExitStack() as stopping:
            stopping.push(lambda kind, *_: self._has_failed.set() if kind else None)  # as after Ctrl-C
            futures = [threads.submit(contextvars.copy_context().run, through, part) for part in parts]
            errors = [error for future in futures if (error := future.exception())]
        if errors:
            raise min(errors, key=lambda one: (isinstance(one, Stopped), not isinstance(one, BasisChanged)))

    def _set_mixed(self, is_outdated: bool = False) -> None:
        with self._transactions.begin() as (_, driver, _):
            self._record.mix(driver, is_outdated)
        self._is_mixed = True

    def _spoil(self, is_outdated: bool) -> None:
        """Chunks may have committed since the change, so undoing it must not let the work continue."""
        try:
            self._set_mixed(is_outdated)
        except Exception as error:
            log.warning("could not record that %s must start over: %s", self._run, error)

    def _describe(self) -> str:
        def of(row: Row) -> str:
            count = f"{row.commits} chunk{'s' * (row.commits != 1)}"
            return "done" if row.has_ended else f"{count}, at {row.position}" if row.commits else count

        rows = sorted(pair for pair in dict(self._rows).items() if pair[1].state is not PartState.COMMITTED_ITSELF)
        text = "; ".join(of(row) if len(rows) == 1 else f"{key}: {of(row)}" for key, row in rows)
        return reason_of(text or "0 chunks")[:PROGRESS_CHARACTERS]
