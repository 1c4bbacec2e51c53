"""One attempt at a period: it decides from the record whether to begin, continue or start over, and does the work."""

import contextlib
import contextvars
import dataclasses
import hashlib
import threading
from collections.abc import Callable, Mapping
from concurrent.futures import ThreadPoolExecutor
from typing import Any, NoReturn

from .. import _frameworks
from .._errors import BasisChanged, LeaseError, NotCommitted
from .._link.kafka import log
from .._link.link import clock
from .._run import Run
from .._wire import check_name, reason_of
from . import chunks
from .chunks import Chunk, Part, Work
from .record import PERIOD, TABLE, Record, Row
from .transactions import Transactions

REPORT_S = 5
PARTS = 1000
PROGRESS_CHARACTERS = 200
_ADVICE = ". Give the job a discard function, or delete the period's output and use leasectl start-over"


@dataclasses.dataclass(frozen=True)
class Plan:
    """What the user has asked for."""

    period: str
    steps: Mapping[str, Work]
    counts: Mapping[str, int]
    start: str
    discard: Work | None
    dispatch: Callable[[list[Part]], object] | None

    @classmethod
    def of(cls, period: str, work: Work | Mapping[str, Work], parts: int | Mapping[str, int], *rest: Any) -> "Plan":
        steps = dict(work) if isinstance(work, Mapping) else {"main": work}
        if not steps or not all(map(callable, steps.values())):
            raise TypeError("a job's work is a function, or a dict of names and functions")
        if not isinstance(parts, Mapping) and parts != 1 and len(steps) > 1:
            raise TypeError("a job with several steps names those that have parts, as in parts={'pay': 4}")
        counts = dict.fromkeys(steps, 1) | (dict(parts) if isinstance(parts, Mapping) else dict.fromkeys(steps, parts))
        for step, count in counts.items():
            if check_name(step, 100) not in steps or not 1 <= count <= PARTS:
                raise ValueError(f"invalid parts: {step!r} must be a step, and {count} from 1 to {PARTS}")
        return cls(period, steps, counts, *rest)


class Period(chunks.Progress):
    """Thread-safe once its parts are running."""

    last_state = "done"

    def __init__(self, run: Run, plan: Plan, transactions: Transactions) -> None:
        self._run, self._attempt, self._plan, self._transactions = run, run._attempt, plan, transactions
        self._record = Record(f"{run.kind}/{run.name}", run.fence)
        self._rows: dict[str, Row] = {}
        self._report_at, self._is_mixed, self._stop = 0.0, False, threading.Event()
        grant = run.kind, run.name, plan.period, run.fence, run.claim_id, run._has_pin
        self._parts = [
            Part(*grant, step, number, plan.counts[step], plan.start)
            for step in plan.steps
            for number in range(plan.counts[step])
        ]

    def disown(self, fact: str) -> NoReturn:
        """Only an operator can tell whether the output was lost with the record, so the run fails for good."""
        cause = (
            f"it {fact}, but {TABLE} in this database does not show that. Was the database restored, or does another "
            "one use the same job name? If the output is incomplete, delete it and use leasectl start-over"
        )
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
        except BaseException as error:
            is_changed = isinstance(error, BasisChanged)
            if is_changed and self._attempt.pace.has_deferred:
                self._spoil()
            is_doomed = self._is_mixed or (self._has_output and not self._is_all_done)
            is_blocked = is_changed and self._plan.discard is None and is_doomed
            cause = str(error.args[1]).partition(_ADVICE)[0] if is_changed else error  # reports give their own advice
            self._run._abort(cause, code="basis_changed" if is_blocked else None, progress=self._describe())
            raise
        self._run._finish_checked()
        self._record.mark_finished(self._transactions)

    def defers(self, is_last: bool) -> bool:
        return not is_last and self._attempt.pace.is_spent

    def note(self, part: Part, row: Row) -> None:
        self._rows[part._key] = row
        if clock() >= self._report_at:
            self._report_at = clock() + REPORT_S
            self._run._report(f"at least {self._describe()}"[:PROGRESS_CHARACTERS])
        if self._stop.is_set():
            raise _Stopped

    def _settle(self) -> None:
        self._rows = self._record.take_over(self._transactions)
        period = self._rows.pop(PERIOD)
        if period.state in ("complete", "finished"):
            return
        sources = self._attempt.basis.sources()
        basis = " ".join(hashlib.sha256(text.encode()).hexdigest() for _, text in sources)
        self._is_mixed = period.state == "mixed"
        if not (self._has_output or self._is_mixed):
            with self._transactions.begin() as (_, driver, _):
                self._record.reset(driver, basis, self._rows)
            self._rows = {}
        elif cause := self._objection(period, basis, [label for label, _ in sources]):
            self._start_over(cause, basis)
        else:
            log.info("%s continues after %s", self._run, self._describe())
            with self._transactions.begin() as (_, driver, _):
                self._record.update_period(driver, fences=f"{period.fences},{self._run.fence}")
        self._add_parts()
        for step, work in self._plan.steps.items():
            if parts := [one for one in self._parts if one.step == step and not self._rows[one._key].has_ended]:
                self._work(parts, work)
        with chunks.transaction(self._transactions, self._attempt) as (opened, scope):
            self._record.update_period(opened.driver, state="complete")
            scope.is_deferred = False

    @property
    def _has_output(self) -> bool:
        return any(row.commits for row in self._rows.values())

    @property
    def _is_all_done(self) -> bool:
        """The last chunk of each part has compared the basis, so all were computed from the same one."""
        return all(self._rows.get(part._key, Row()).state == "done" for part in self._parts)

    def _objection(self, period: Row, basis: str, labels: list[str]) -> str | None:
        """Why the committed chunks cannot be continued."""
        if self._is_mixed:
            return "an earlier attempt has left output that cannot be continued"
        if any(row.state in ("loose", "torn") for row in self._rows.values()):
            return "a chunk committed writes by itself, so its position may be behind its output"
        if gone := {key for key, row in self._rows.items() if row.commits} - {part._key for part in self._parts}:
            return f"it no longer has the part {min(gone)!r}"
        if period.basis == basis or self._is_all_done:
            return None
        old, new = (period.basis or "").split(), basis.split()
        changed = [label for label, one, other in zip(labels, old, new, strict=False) if one != other]
        return f"{' and '.join(changed) if len(old) == len(new) else 'the list of what it reads'} changed"

    def _start_over(self, cause: str, basis: str) -> None:
        run, discard = self._run, self._plan.discard
        if discard is None:
            raise BasisChanged.of(run, f"{cause}, after {self._describe()}{_ADVICE}")
        log.warning("%s starts over after %s: %s", run, self._describe(), cause)
        self._set_mixed()  # in case the function commits a part of its work
        with chunks.transaction(self._transactions, self._attempt) as (opened, scope):
            chunks.call(discard, Chunk(self._parts[0], None, opened.connection), self._attempt, scope)
            self._record.reset(opened.driver, basis, self._rows)
            scope.is_deferred = False
        self._rows, self._is_mixed = {}, False

    def _add_parts(self) -> None:
        if missing := [part._key for part in self._parts if part._key not in self._rows]:
            with self._transactions.begin() as (_, driver, _):
                self._record.add_parts(driver, missing)
            self._rows |= dict.fromkeys(missing, Row())

    def _work(self, parts: list[Part], work: Work) -> None:
        if self._plan.dispatch:
            self._attempt.pace.has_deferred = True
            self._attempt.hand_out()
            self._plan.dispatch(parts)
            self._rows = {key: row for key, row in self._record.read(self._transactions).items() if key != PERIOD}
            if unfinished := [part._key for part in parts if not self._rows.get(part._key, Row()).has_ended]:
                raise NotCommitted(f"{self._run}: dispatch returned before the part {unfinished[0]!r} had ended")
        elif len(parts) > 1 and uses_threads():
            self._work_on_threads(parts, work)
        else:
            for part in parts:
                chunks.work_through(part, work, self._attempt, self._transactions, self)

    def _work_on_threads(self, parts: list[Part], work: Work) -> None:
        def through(part: Part) -> None:
            try:
                with contextlib.closing(Transactions(self._transactions.source)) as transactions:
                    chunks.work_through(part, work, self._attempt, transactions, self)
            except _Stopped:
                pass
            except BaseException:
                self._stop.set()
                raise
            finally:
                _frameworks.close_connections()

        with ThreadPoolExecutor(len(parts), "leasehold-part") as threads, contextlib.ExitStack() as stopping:
            stopping.push(lambda kind, *_: self._stop.set() if kind else None)  # as after Ctrl-C
            futures = [threads.submit(contextvars.copy_context().run, through, part) for part in parts]
            errors = [error for future in futures if (error := future.exception())]
        if errors:
            raise next((one for one in errors if isinstance(one, BasisChanged)), errors[0])

    def _set_mixed(self) -> None:
        with self._transactions.begin() as (_, driver, _):
            self._record.update_period(driver, state="mixed")
        self._is_mixed = True

    def _spoil(self) -> None:
        """Chunks may have committed since the change, so undoing it must not let the work continue."""
        try:
            if not self._is_all_done:
                self._set_mixed()
        except Exception as error:
            log.warning("could not record that %s must start over: %s", self._run, error)

    def _describe(self) -> str:
        def of(row: Row) -> str:
            count = f"{row.commits} chunk{'s' * (row.commits != 1)}"
            return "done" if row.has_ended else f"{count}, at {row.position}" if row.commits else count

        rows = sorted(pair for pair in dict(self._rows).items() if pair[1].state != "torn")
        text = "; ".join(of(row) if len(rows) == 1 else f"{key}: {of(row)}" for key, row in rows)
        return reason_of(text or "0 chunks")[:PROGRESS_CHARACTERS]


class _Stopped(LeaseError):
    """Ends a part between two chunks, because another part has failed."""


def uses_threads() -> bool:
    """False in the test kit, because other threads would not see a test's transaction."""
    return True
