"""Compares what a calendar job's finished periods have read with the present rows, and reports each change once."""

import contextlib
import dataclasses
from collections.abc import Callable

from ... import _messages as messages
from ..._basis import fast_digest
from ..._basis.watch import Watcher, Watchers
from ..._link.kafka import log
from ..._wire import Json, reason_of
from ..calendar import Period
from ..spec import JobSpec, for_period
from ..store.job_row import PeriodState
from ..store.job_store import JobStore
from ..transactions import Transactions
from .basis_digests import digest_of_finished, digests_in

_EARLIER_JOB = "after"  # A plan's watched digests have that of the earlier job's period under this key.


def choose_digests(job: JobSpec, period: Period, watch_keys: list[str], stored_basis: str | None) -> dict[str, str]:
    """Returns the digests of a period's basis that are worth comparing later.

    A query that the next period has too is left out. It reads current rows, which are meant to change.
    """
    digests = digests_in(stored_basis)
    other_sources = 2 if job.after else 1  # The guarded rows come before the queries, and the earlier job after them.
    if not job.calendar or len(digests) != len(watch_keys) + other_sources:
        return {}
    chosen = {}
    if job.after and not job.is_release:
        chosen[_EARLIER_JOB] = digests[-1]
    if watch_keys and callable(job.watch):
        next_period = job.calendar._period((job.calendar._number(period.name) or 0) + 1)
        with contextlib.closing(Watchers(job.guard_database)) as watchers:
            shared_keys = {watcher.key for watcher in watchers.of(job.watch(next_period))}
        for key, digest in zip(watch_keys, digests[1:], strict=False):
            if key not in shared_keys:
                # The key names the digest's form too, so that a client without that form ignores the digest.
                chosen[fast_digest.prefix_of(digest) + key] = digest
    return chosen


class LateChangeCheck:
    def __init__(self, job: JobSpec, transactions: Transactions, report: Callable[[str, Json], Json]) -> None:
        """`report` takes a period's name."""
        self._job = job
        self._transactions = transactions
        self._report = report

    def compare(self, periods: list[Period]) -> None:
        with contextlib.closing(Watchers(self._job.guard_database)) as watchers:
            for period in periods:
                self._compare_period(period, watchers)

    def _compare_period(self, period: Period, watchers: Watchers) -> None:
        job = self._job
        run = job.run_of(period.name)
        row = JobStore(run).read_period(self._transactions)
        stored = row.plan.watched_digests
        if row.state is not PeriodState.FINISHED or not stored:
            return
        present, changed = _read_again(run, watchers.of(for_period(job.watch, period)), stored)
        reasons = []
        if changed:
            tables = sorted({table for watcher in changed for table in watcher.sources})
            reasons.append(messages.LATE_ROWS(", ".join(tables) or "the database"))
        if job.after and _EARLIER_JOB in stored:
            digest = digest_of_finished(JobStore(job.earlier_run_of(period.name)).read_period(self._transactions))
            if digest and digest != stored[_EARLIER_JOB]:
                present[_EARLIER_JOB] = digest
                reasons.append(messages.EARLIER_REDONE(job.after))
        for reason in reasons:
            log.warning("%s has finished, but %s", run, reason)
            self._report(period.name, {"code": "changed", "reason": reason_of(reason)})
        if present != stored:
            plan = dataclasses.replace(row.plan, watched_digests=present)
            JobStore(run).replace(self._transactions, row, PeriodState.FINISHED, plan.to_text())


def _read_again(run: str, watchers: list[Watcher], stored: dict[str, str]) -> tuple[dict[str, str], list[Watcher]]:
    """Returns the digests to store, and the queries whose results have changed."""
    present = dict(stored)
    changed = []
    # An earlier release may have stored a query under another key.
    by_key = {spelling.key: spelling for watcher in watchers for spelling in (watcher, watcher.as_before())}
    for key, watcher in by_key.items():
        fast_before = present.pop(fast_digest.PREFIX + key, None)
        before = fast_before or present.get(key)
        if not before:
            continue
        if fast_before:
            watcher.prefer_fast_form()
        now = fast_digest.to_stored(watcher.read_now())
        present[fast_digest.prefix_of(now) + key] = now
        if fast_digest.prefix_of(now) != fast_digest.prefix_of(before):
            log.warning("%s: %s, so only later changes will be reported", run, messages.OTHER_DIGEST_FORM())
        elif now != before:
            log.info("%s: the result of this watched query has changed: %s", run, watcher)
            changed.append(watcher)
    return present, changed
