"""Sends the names that a call of the ORM adds and drops to the outbox.

A key's lock lasts until the commit. So a key that is only added, and has no row in the outbox, is locked just before
the commit: otherwise all transactions that assign one placeholder would wait for each other.
"""

import contextlib
import sys
import time
from collections import defaultdict
from collections.abc import Callable, Iterator
from typing import Any

from django.db import connections, transaction

from .. import _say as say
from .._db import outbox
from .._errors import TooLate
from .._frameworks import hooks
from .._link.kafka import log
from .._wire import NAME_BYTES
from . import _files

Rows = dict[Any, tuple[str | None, ...]]
"""The names in some fields, by primary key."""


def install() -> None:
    hooks.wrap(transaction.Atomic, __exit__=_exit)


class _Unconfirmed:
    """It waits among the connection's callbacks, because Django discards those of a savepoint that rolls back."""

    def __init__(self, keys: set[str]) -> None:
        self.keys, self.since = keys, time.monotonic()

    def __call__(self) -> None:
        pass


class Changes:
    def __init__(self) -> None:
        self.added: dict[Any, set[Any]] = defaultdict(set)
        self.dropped: dict[Any, set[Any]] = defaultdict(set)

    def compare(self, fields: list[Any], before: Rows, after: Rows) -> None:
        for pk, olds in before.items():
            for field, old, new in zip(fields, olds, after.get(pk, [None] * len(fields)), strict=True):
                if old != new:
                    self.dropped[field].add(old)
                    self.added[field].add(new)

    def send(self, alias: str, is_fixture: bool) -> None:
        db, deletions = connections[alias], _files.outbox_of(alias)
        added = {key for field, names in self.added.items() for key in _keys(field, names)}
        delays: dict[str, float] = {}
        for field in sorted(self.dropped, key=_files.delays.__getitem__):
            delays |= dict.fromkeys(_keys(field, self.dropped[field]) - added, _files.delays[field])
        if added and (delays or is_fixture or not _put_off(db, added)):
            # The dropped keys are locked with them, or two rows that exchange their files could deadlock.
            keys = sorted(added | delays.keys())
            verdicts = zip(keys, outbox.current().reference(db, deletions.kind, keys), strict=True)
            for key in (key for key, verdict in verdicts if verdict == "too_late" and key in added):
                if not is_fixture:
                    raise _too_late(deletions.kind, key)
                log.error("a fixture refers to %s/%s, whose deletion has begun", deletions.kind, key)
        for delay in sorted(set(delays.values())):
            deletions.enqueue_all(db, [key for key in delays if delays[key] == delay], delay=delay)


@contextlib.contextmanager
def changing(alias: str, is_fixture: bool = False) -> Iterator[Changes]:
    with transaction.atomic(using=alias, savepoint=False):
        yield (changes := Changes())
        changes.send(alias, is_fixture)


def _keys(field: Any, names: set[Any]) -> set[str]:
    """A default or a declared placeholder is never deleted, so it needs neither a row nor a lock."""
    prefix, is_kept = _files.prefix_of(_files.storage_in(field)), _files.matcher("LEASEHOLD_FILES_KEEP")
    names = {name for name in names if name and isinstance(name, str)} - _files.defaults_of(field)
    keys = {_files.key_of(prefix, name) for name in names if not is_kept(name)}
    for key in (too_long := {key for key in keys if len(key.encode()) > NAME_BYTES}):
        log.warning("%s will never be deleted, because its key has more than %d bytes", key, NAME_BYTES)
    return keys - too_long


def _too_late(kind: str, key: str) -> TooLate:
    return TooLate(say.TOO_LATE(kind, key))


def _put_off(db: Any, keys: set[str]) -> bool:
    """Only inside the application's own atomic(), if that will commit."""
    if len(db.atomic_blocks) < 2 or db.atomic_blocks[0]._from_testcase or not db.commit_on_exit:
        return False
    unconfirmed = _Unconfirmed(keys)
    if is_possible := outbox.current().can_confirm(db, _files.outbox_of(db.alias).kind, sorted(keys)):
        db.on_commit(unconfirmed)
    return is_possible


def _exit(original: Callable[..., Any], atomic: Any, *raised: Any) -> None:
    db = transaction.get_connection(atomic.using)
    if db.run_on_commit and len(db.atomic_blocks) == 1 and raised[0] is None and not db.needs_rollback:
        try:
            _confirm(db, [entry[1] for entry in db.run_on_commit if isinstance(entry[1], _Unconfirmed)])
        except BaseException:
            original(atomic, *sys.exc_info())
            raise
    original(atomic, *raised)


def _confirm(db: Any, waiting: list[_Unconfirmed]) -> None:
    if waiting and not db.closed_in_transaction:
        kind, keys = _files.outbox_of(db.alias).kind, sorted({key for one in waiting for key in one.keys})
        if late := outbox.current().confirm(db, kind, keys, time.monotonic() - waiting[0].since):
            raise _too_late(kind, min(late))
