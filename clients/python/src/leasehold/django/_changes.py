"""Sends the names that a call of the ORM adds and drops to the outbox.

A key's lock lasts until the commit. So a key that is only added, and has no row in the outbox, is locked just before
the commit: otherwise all transactions that assign one placeholder would wait for each other.
"""

import contextlib
import contextvars
import sys
import time
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator
from typing import Any

from django.db import connections, transaction

from .. import _say as say
from .._db import outbox
from .._errors import TooLate
from .._frameworks import hooks
from .._link.kafka import log
from .._wire import NAME_BYTES
from . import _files
from ._names import Names

Rows = dict[Any, tuple[str | None, ...]]
"""The names in some fields, by primary key."""
under_way = contextvars.ContextVar[tuple["Changes", ...]]("leasehold_changes", default=())
"""The changes that the outbox does not know yet, as while a deletion's receivers run."""


def install() -> None:
    hooks.wrap(transaction.Atomic, __exit__=_exit)


class _Unconfirmed:
    """Added keys that are not locked yet. They pose as a commit's callback, which a savepoint's rollback discards."""

    def __init__(self, keys: set[str]) -> None:
        self.keys = keys
        self.since = time.monotonic()

    def __call__(self) -> None:
        pass


class Changes:
    def __init__(self) -> None:
        self.added: dict[Any, set[Any]] = defaultdict(set)
        self.dropped: dict[Any, set[Any]] = defaultdict(set)
        self._successors: dict[tuple[Any, str | None], str] = {}
        """For a field and a dropped name, the name that the row got instead."""

    def compare(self, fields: list[Any], before: Rows, after: Rows) -> None:
        for pk, olds in before.items():
            for field, old, new in zip(fields, olds, after.get(pk, [None] * len(fields)), strict=True):
                if old != new:
                    self.dropped[field].add(old)
                    self.added[field].add(new)
                    if old and new:
                        self._successors[field, old] = new

    def send(self, alias: str, is_fixture: bool) -> None:
        db = connections[alias]
        keys_of = {field: _Keys(field) for field in {*self.added, *self.dropped}}
        added: set[str] = set()
        for field, names in self.added.items():
            added |= keys_of[field].needed_by(names)
        delays: dict[str, float] = {}
        successors: dict[str, str] = {}
        for field in sorted(self.dropped, key=_files.delays.__getitem__):  # The longest delay wins.
            for name in self.dropped[field]:
                key = keys_of[field].of(name)
                if key and key not in added:
                    delays[key] = _files.delays[field]
                    if successor := keys_of[field].of(self._successors.get((field, name))):
                        successors[key] = successor
        if added:
            _reference(db, added, dropped=set(delays), is_fixture=is_fixture)
        _enqueue(db, delays, successors)


def _reference(db: Any, added: set[str], dropped: set[str], is_fixture: bool) -> None:
    """Locks the dropped keys with the added ones, or two rows that exchange their files could deadlock."""
    if not dropped and not is_fixture and _put_off(db, added):
        return
    kind = _files.outbox_of(db.alias).kind
    keys = sorted(added | dropped)
    verdicts = dict(zip(keys, outbox.current().reference(db, kind, keys), strict=True))
    for key in sorted(added):
        if verdicts[key] != "too_late":
            continue
        if not is_fixture:
            raise _too_late(kind, key)
        log.error("a fixture refers to %s/%s, whose deletion has begun", kind, key)


def _enqueue(db: Any, delays: dict[str, float], successors: dict[str, str]) -> None:
    deletions = _files.outbox_of(db.alias)
    for delay in sorted(set(delays.values())):
        keys = [key for key in delays if delays[key] == delay]
        if cleared := [key for key in keys if key not in successors]:
            deletions.enqueue_all(db, cleared, delay=delay)
        replaced = {key: successors[key] for key in keys if key in successors}
        outbox.store_replaced(db, deletions.kind, replaced, delay)


@contextlib.contextmanager
def changing(alias: str, is_fixture: bool = False) -> Iterator[Changes]:
    with transaction.atomic(using=alias, savepoint=False):
        changes = Changes()
        token = under_way.set((*under_way.get(), changes))
        try:
            yield changes
        finally:
            under_way.reset(token)
        changes.send(alias, is_fixture)


class _Keys:
    """The keys of a field's files. A default or a declared placeholder is never deleted, so it gets none."""

    def __init__(self, field: Any) -> None:
        storage = _files.storage_in(field)
        self._prefix = _files.prefix_of(storage)
        self._names = Names(storage)
        self._defaults = _files.defaults_of(field)
        self._is_kept = _files.matcher("LEASEHOLD_FILES_KEEP")

    def of(self, name: Any) -> str | None:
        return self._key(self._names.canonical(name)) if self._is_followed(name) else None

    def needed_by(self, names: Iterable[Any]) -> set[str]:
        needed = (file for name in names if self._is_followed(name) for file in self._names.needed_by(name))
        return set(filter(None, map(self._key, needed)))

    def _is_followed(self, name: Any) -> bool:
        return isinstance(name, str) and name != "" and name not in self._defaults and not self._is_kept(name)

    def _key(self, name: str) -> str | None:
        key = _files.key_of(self._prefix, name)
        if len(key.encode()) > NAME_BYTES:
            log.warning("%s will never be deleted, because its key has more than %d bytes", key, NAME_BYTES)
            return None
        return key


def _too_late(kind: str, key: str) -> TooLate:
    return TooLate(say.TOO_LATE(kind, key))


def _put_off(db: Any, keys: set[str]) -> bool:
    """Leaves the keys to the commit if it can, which needs an atomic() of the application's that will commit."""
    if len(db.atomic_blocks) < 2 or db.atomic_blocks[0]._from_testcase or not db.commit_on_exit:
        return False
    unconfirmed = _Unconfirmed(keys)
    if is_possible := outbox.current().can_confirm(db, _files.outbox_of(db.alias).kind, sorted(keys)):
        db.on_commit(unconfirmed)
    return is_possible


def _exit(original: Callable[..., Any], atomic: Any, *raised: Any) -> None:
    db = transaction.get_connection(atomic.using)
    will_commit = len(db.atomic_blocks) == 1 and raised[0] is None and not db.needs_rollback
    if will_commit and db.run_on_commit:
        try:
            _confirm(db, [entry[1] for entry in db.run_on_commit if isinstance(entry[1], _Unconfirmed)])
        except BaseException:
            original(atomic, *sys.exc_info())
            raise
    original(atomic, *raised)


def _confirm(db: Any, waiting: list[_Unconfirmed]) -> None:
    if waiting and not db.closed_in_transaction:
        kind = _files.outbox_of(db.alias).kind
        keys = sorted({key for unconfirmed in waiting for key in unconfirmed.keys})
        if late := outbox.current().confirm(db, kind, keys, time.monotonic() - waiting[0].since):
            raise _too_late(kind, min(late))
