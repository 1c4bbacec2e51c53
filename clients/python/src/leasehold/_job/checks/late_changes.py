"""Compares what a calendar job's finished periods have read with the present rows, and reports each change once."""

import contextlib
import json
from collections.abc import Callable

from ... import _say as say
from ..._basis import fast_digest
from ..._basis.watch import Watcher, Watchers
from ..._link.kafka import log
from ..._wire import Json, reason_of
from ..calendar import Period
from ..period.facts import digest_of_earlier, digests_in
from ..spec import Job, for_period
from ..store.job_store import PERIOD, PeriodState, Record, Row
from ..transactions import Transactions

_AFTER = "after"


def choose(job: Job, period: Period, keys: list[str], basis: str | None) -> dict[str, str]:
    """The digests of a period's basis that are worth comparing later. `keys` are those of its watched queries.

    A query that the next period has too reads current rows, which are meant to change.
    """
    digests = digests_in(basis)
    if not job.calendar or len(digests) != 1 + len(keys) + bool(job.after):
        return {}
    chosen = {_AFTER: digests[-1]} if job.after and not job.is_release else {}
    if keys and callable(job.watch):
        following = job.calendar._period((job.calendar._number(period.name) or 0) + 1)
        with contextlib.closing(Watchers(job.guard_database)) as watchers:
            shared = {watcher.key for watcher in watchers.of(job.watch(following))}
        for key, digest in zip(keys, digests[1:], strict=False):
            if key not in shared:
                # The key names the form too, so that a client without that form passes over the digest.
                chosen[fast_digest.prefix_of(digest) + key] = digest
    return chosen


def compare(job: Job, periods: list[Period], transactions: Transactions, report: Callable[[str, Json], Json]) -> None:
    with contextlib.closing(Watchers(job.guard_database)) as watchers:
        for period in periods:
            record = Record(run := job.run_of(period.name))
            row = record.read(transactions).get(PERIOD, Row())
            if row.state is not PeriodState.FINISHED or not (stored := row.plan.get("watched")):
                continue
            found, changed = _read_again(run, watchers.of(for_period(job.watch, period)), stored)
            tables = sorted({table for watcher in changed for table in watcher.sources})
            reasons = [say.LATE_ROWS(", ".join(tables) or "the database")] if changed else []
            earlier = job.after and Record(job.run_of(period.name, job.after)).read(transactions).get(PERIOD)
            if _AFTER in stored and (digest := digest_of_earlier(earlier or None)) and digest != stored[_AFTER]:
                found[_AFTER] = digest
                reasons.append(say.EARLIER_REDONE(job.after))
            for reason in reasons:
                log.warning("%s has finished, but %s", run, reason)
                report(period.name, {"code": "changed", "reason": reason_of(reason)})
            if found != stored:
                plan = row.plan | {"watched": found}
                record.replace(transactions, row, PeriodState.FINISHED, json.dumps(plan, ensure_ascii=False))


def _read_again(run: str, watchers: list[Watcher], stored: dict[str, str]) -> tuple[dict[str, str], list[Watcher]]:
    """Returns the digests to store, and the queries whose results have changed."""
    found, changed = dict(stored), []
    spellings = {watcher.key: watcher for own in watchers for watcher in (own, own.as_before())}
    for key, watcher in spellings.items():
        if before := found.pop(fast_digest.PREFIX + key, None):
            watcher.prefer_fast_form()
        elif not (before := found.get(key)):
            continue
        now = fast_digest.to_stored(watcher.read_now())
        found[fast_digest.prefix_of(now) + key] = now
        if fast_digest.prefix_of(now) != fast_digest.prefix_of(before):
            log.warning("%s: %s, so only later changes will be reported", run, say.OTHER_DIGEST_FORM())
        elif now != before:
            log.info("%s: the result of this watched query has changed: %s", run, watcher)
            changed.append(watcher)
    return found, changed
