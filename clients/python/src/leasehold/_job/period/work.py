"""The second step of an attempt: it runs the parts that have not ended, here, on threads or in other processes."""

import contextlib
import contextvars
import threading
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

from ... import _backend, _frameworks
from ..._errors import BasisChanged, NotCommitted
from ..._link.link import clock
from ..chunks import ChunkLoop, LoopListener, Part, Work
from ..shutdown import Stop, Stopped
from ..store.job_row import JobRow, PartState, part_rows_in
from ..transactions import Transactions
from .held_period import HeldPeriod
from .record import PROGRESS_CHARACTERS

PROGRESS_EVERY_S = 5


class PeriodWork(LoopListener):
    def __init__(self, held: HeldPeriod, stop: Stop) -> None:
        self._held = held
        self._stop = stop
        self._has_failed = threading.Event()
        self._next_report_at = 0.0
        self.final_state = PartState.ENDED if held.basis.compares_at_close else PartState.COMPARED
        held.attempt.pace.is_redoable = held.job.is_redoable and held.basis.has_watches

    def run_steps(self) -> None:
        held = self._held
        self._add_missing_parts()
        for step, work in held.job.steps.items():
            parts = [part for part in held.parts if part.step == step and not held.record.row_of(part).has_ended]
            if parts:
                self._run_step(parts, work)

    def _add_missing_parts(self) -> None:
        held = self._held
        missing = [part._key for part in held.parts if part._key not in held.record.part_rows]
        if missing:
            with held.transactions.on_driver() as driver:
                held.store.add_parts(driver, missing)
            held.record.part_rows |= dict.fromkeys(missing, JobRow(state=PartState.WORKING))

    def _run_step(self, parts: list[Part], work: Work) -> None:
        held = self._held
        self.before_chunk()
        if held.job.dispatch:
            self._dispatch(parts, held.job.dispatch)
        elif len(parts) > 1 and not _backend.current.may_share_transaction:
            self._run_on_threads(parts, work)
        else:
            for part in parts:
                ChunkLoop(part, held.attempt, held.transactions, self).run(work)

    def _dispatch(self, parts: list[Part], dispatch: Callable[[list[Part]], object]) -> None:
        held = self._held
        held.attempt.pace.has_deferred = True  # Other processes do not compare the watched queries.
        held.attempt.hand_out()
        dispatch(parts)
        held.record.part_rows = part_rows_in(held.store.read(held.transactions))
        for part in parts:
            if not held.record.row_of(part).has_ended:
                raise NotCommitted(f"{held.run}: dispatch returned before the part {part._key!r} had ended")

    def _run_on_threads(self, parts: list[Part], work: Work) -> None:
        with ThreadPoolExecutor(len(parts), "leasehold-part") as threads:
            try:
                futures = [threads.submit(contextvars.copy_context().run, self._run_part, part, work) for part in parts]
                errors = [error for future in futures if (error := future.exception())]
            except BaseException:  # After Ctrl-C, the parts stop at their next chunk.
                self._has_failed.set()
                raise
        if errors:
            raise min(errors, key=_precedence)

    def _run_part(self, part: Part, work: Work) -> None:
        try:
            with contextlib.closing(Transactions(self._held.transactions.source)) as transactions:
                ChunkLoop(part, self._held.attempt, transactions, self).run(work)
        except BaseException:
            self._has_failed.set()
            raise
        finally:
            _frameworks.close_connections()

    # The loops call the following methods, each on its part's thread.

    def before_chunk(self) -> None:
        if self._stop.is_asked or self._has_failed.is_set():
            raise Stopped

    def defers_comparison(self, is_last: bool) -> bool:
        """A part's last chunk may leave the comparison to the completion only if the job can then start over."""
        pace = self._held.attempt.pace
        return pace.is_spent and (pace.is_redoable or not is_last)

    def after_chunk(self, part: Part, row: JobRow) -> None:
        held = self._held
        held.record.part_rows[part._key] = row
        if clock() >= self._next_report_at:
            self._next_report_at = clock() + PROGRESS_EVERY_S
            held.run._report(f"at least {held.record.describe_progress()}"[:PROGRESS_CHARACTERS])


def _precedence(error: BaseException) -> int:
    """A changed basis decides how the attempt ends, and a part that has merely stopped says the least."""
    if isinstance(error, BasisChanged):
        return 0
    return 2 if isinstance(error, Stopped) else 1
