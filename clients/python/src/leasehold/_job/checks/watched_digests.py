"""Chooses the digests that a finished period keeps, and compares them with the present rows.

tests/clients/rules/changes.txt has the rules.
"""

import contextlib

from ... import _messages as messages
from ..._basis import fast_digest
from ..._basis.watch import Watcher, Watchers
from ..._link.kafka import log
from ..._reason import Reason
from ..calendar import Period
from ..spec import JobSpec, for_period
from ..store.plan import Plan
from .basis_digests import digests_in

EARLIER_JOB = "after"  # A plan's watched digests have that of the earlier job's period under this key.


def choose(job: JobSpec, period: Period, watch_keys: list[str], stored_basis: str | None) -> dict[str, str]:
    """Returns the digests of a period's basis that are worth comparing later.

    A query that the next period has too is left out. It reads current rows, which are meant to change.
    """
    digests = digests_in(stored_basis)
    other_sources = 2 if job.after else 1  # The guarded rows come before the queries, and the earlier job after them.
    if not job.calendar or len(digests) != len(watch_keys) + other_sources:
        return {}
    chosen = {}
    if job.after and not job.is_release:
        chosen[EARLIER_JOB] = digests[-1]
    if watch_keys and callable(job.watch):
        with contextlib.closing(Watchers(job.guard_database)) as watchers:
            shared_keys = _keys_of_next(job, period, watchers)
        for key, digest in zip(watch_keys, digests[1:], strict=False):
            if key not in shared_keys:
                # The key names the digest's form too, so that a client without that form ignores the digest.
                chosen[fast_digest.prefix_of(digest) + key] = digest
    return chosen


def columns_of(digests: dict[str, str], columns_by_query: dict[str, list[str]]) -> dict[str, list[str]]:
    """Returns the columns of the chosen digests, under the digests' keys."""
    return {key: names for key in digests if (names := columns_by_query.get(key.removeprefix(fast_digest.PREFIX)))}


def _keys_of_next(job: JobSpec, period: Period, watchers: Watchers) -> set[str]:
    assert job.calendar
    next_period = job.calendar._period((job.calendar._number(period.name) or 0) + 1)
    return {watcher.key for watcher in watchers.of(for_period(job.watch, next_period))}


class WatchedDigests:
    """One comparison. Afterwards, `present` and `former` are the digests to store, and `columns` what they cover."""

    def __init__(self, job: JobSpec, period: Period, plan: Plan, *, is_recent: bool) -> None:
        """For a period that is no longer recent, neither archiving all of its rows nor a new query is a change."""
        stored = plan.watched_digests
        self._is_recent = is_recent
        self._job = job
        self._period = period
        self._run = job.run_of(period.name)
        self._unused = dict(stored)
        """The stored digests that no query has claimed yet."""
        self._is_fast = any(map(fast_digest.prefix_of, stored))
        self.present = {EARLIER_JOB: self._unused.pop(EARLIER_JOB)} if EARLIER_JOB in stored else {}
        self.former = dict(plan.late.former if plan.late else {})
        self._stored_columns = plan.watched_columns
        self.columns: dict[str, list[str]] = {}

    def find_change(self, watchers: Watchers) -> Reason | None:
        changed: list[Watcher] = []
        differing: list[Watcher] = []
        unknown = []
        for watcher in self._queries(watchers).values():
            # An earlier release may have stored a query under another key.
            for spelling in (watcher, watcher.as_before()):
                if before := self._take_digest(spelling.key):
                    covered = self._stored_columns.get(fast_digest.prefix_of(before) + spelling.key)
                    if self._has_changed(spelling, before, covered):
                        (differing if _has_lost_column(spelling, covered) else changed).append(spelling)
                    break
            else:
                unknown.append(watcher)
        differing += self._adopt(unknown, watchers) if unknown else []
        self.former = self._unused or self.former
        if changed:
            return messages.LATE_ROWS.reason(_tables_of(changed + differing))
        return messages.QUERY_CHANGED.reason(_tables_of(differing)) if differing and self._is_recent else None

    def _queries(self, watchers: Watchers) -> dict[str, Watcher]:
        return {watcher.key: watcher for watcher in watchers.of(for_period(self._job.watch, self._period))}

    def _take_digest(self, key: str) -> str | None:
        for digests in (self._unused, self.former):
            if digest := digests.pop(fast_digest.PREFIX + key, None) or digests.pop(key, None):
                return digest
        return None

    def _has_changed(self, watcher: Watcher, before: str, covered: list[str] | None) -> bool:
        now = self._read(watcher, is_fast=bool(fast_digest.prefix_of(before)))
        if fast_digest.prefix_of(now) != fast_digest.prefix_of(before):
            log.warning("%s: %s, so only later changes will be reported", self._run, messages.OTHER_DIGEST_FORM())
            return False
        if not self._is_recent and fast_digest.is_of_no_rows(now):
            return False
        if now == before or _has_only_gained_columns(watcher, covered, before):
            return False
        log.info("%s: the result of this watched query has changed: %s", self._run, watcher)
        return True

    def _adopt(self, unknown: list[Watcher], watchers: Watchers) -> list[Watcher]:
        """Begins to compare the queries of a new deployment. Returns those that replace one with another result."""
        # A query that differs each time it is made, as by the time of day, can never be compared.
        comparable = self._queries(watchers).keys() - _keys_of_next(self._job, self._period, watchers)
        replaced = dict(self._unused)
        differing = []
        for watcher in (one for one in unknown if one.key in comparable):
            digest = self._read(watcher, is_fast=self._is_fast)
            for key, before in replaced.items():
                if digest == before or _has_only_gained_columns(watcher, self._stored_columns.get(key), before):
                    del replaced[key]
                    break
            else:
                differing.append(watcher)
        return differing if replaced else []

    def _read(self, watcher: Watcher, *, is_fast: bool) -> str:
        if is_fast:
            watcher.prefer_fast_form()
        digest = fast_digest.to_stored(watcher.read_now())
        key = fast_digest.prefix_of(digest) + watcher.key
        self.present[key] = digest
        if watcher.columns:
            self.columns[key] = watcher.columns
        return digest


def _has_only_gained_columns(watcher: Watcher, covered: list[str] | None, before: str) -> bool:
    """Whether the columns that a stored digest has covered still give that digest."""
    narrowed = watcher.narrowed_to(covered) if covered and covered != watcher.columns else None
    return narrowed is not None and fast_digest.to_stored(narrowed.read_now()) == before


def _has_lost_column(watcher: Watcher, covered: list[str] | None) -> bool:
    """Then nothing can show whether its rows have changed, as with a new query."""
    return not set(covered or ()) <= set(watcher.columns)


def _tables_of(watchers: list[Watcher]) -> str:
    return ", ".join(sorted({table for watcher in watchers for table in watcher.sources})) or "the database"
