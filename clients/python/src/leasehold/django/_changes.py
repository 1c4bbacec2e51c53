"""Sends the names that a call of the ORM adds and drops to the outbox.

A key's lock lasts until the commit. So a key that is only added, and has no row in the outbox, is locked just before
the commit: otherwise all transactions that assign one placeholder would wait for each other.
"""

import contextlib
import contextvars
import sys
import time
from collections import defaultdict
from collections.abc import Callable, Iterator
from typing import Any

from django.db import connections, transaction

from .. import _messages as messages
from .._db import outbox
from .._errors import TooLate
from .._frameworks import hooks
from .._link.kafka import log
from .._wire import NAME_BYTES
from . import _files, _recent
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
        self._replaced: set[tuple[Any, str, str]] = set()
        """The field, the old name and the new name of each row that has exchanged one name for another."""

    def compare(self, fields: list[Any], before: Rows, after: Rows) -> None:
        for pk, olds in before.items():
            for field, old, new in zip(fields, olds, after.get(pk, [None] * len(fields)), strict=True):
                if old != new:
                    self.dropped[field].add(old)
                    self.added[field].add(new)
                    if old and new:
                        self._replaced.add((field, old, new))

    def send(self, alias: str, is_fixture: bool) -> None:
        db = connections[alias]
        keys_of = {field: _Keys(field) for field in {*self.added, *self.dropped}}
        needed = self._needed_keys(keys_of)
        added = {key for key, _ in needed}
        delays = {key: delay for key, delay in self._dropped_keys(keys_of).items() if key not in added}
        if _files.intercepts():
            _recent.current().note_dropped(set(delays))
        already_sent = _reference(db, added, dropped=set(delays), is_fixture=is_fixture)
        deletions = _files.outbox_of(alias)
        for delay in sorted(set(delays.values())):
            deletions.enqueue_all(db, [key for key in delays if delays[key] == delay], delay=delay)
        # The worker that gets a sent key may have surveyed the unusual names already, so it is told of a new one.
        new_aliases = {(key, name) for key, name in needed if name and key != name and key in already_sent}
        successors = self._successors(keys_of) | new_aliases
        if successors:
            outbox.current().add_successors(db, deletions.kind, successors)

    def _needed_keys(self, keys_of: dict[Any, _Keys]) -> set[tuple[str, str | None]]:
        """Returns each key that an added name needs, together with that name in the form of a key."""
        needed: set[tuple[str, str | None]] = set()
        for field, names in self.added.items():
            keys = keys_of[field]
            for name in names:
                needed.update((key, keys.as_spelled(name)) for key in keys.needed_by(name))
        return needed

    def _dropped_keys(self, keys_of: dict[Any, _Keys]) -> dict[str, float]:
        """Returns each dropped key with the longest delay of the fields that have dropped it."""
        delays: dict[str, float] = {}
        for field in sorted(self.dropped, key=_files.delays.__getitem__):
            for key in filter(None, map(keys_of[field].of, self.dropped[field])):
                delays[key] = _files.delays[field]
        return delays

    def _successors(self, keys_of: dict[Any, _Keys]) -> set[tuple[str, str]]:
        """If the old name is a link, its targets get the successor too."""
        successors: set[tuple[str, str]] = set()
        for field, old, new in self._replaced:
            if successor := keys_of[field].as_spelled(new):
                successors.update((key, successor) for key in keys_of[field].needed_by(old) if key != successor)
        return successors


def _reference(db: Any, added: set[str], dropped: set[str], is_fixture: bool) -> set[str]:
    """Returns the added keys whose deletion could not be withdrawn, and which a worker will therefore check.

    It locks the dropped keys with the added ones, or two rows that exchange their files could deadlock.
    """
    if not added:
        return set()
    if not dropped and not is_fixture and _put_off(db, added):
        return set()
    kind = _files.outbox_of(db.alias).kind
    keys = sorted(added | dropped)
    verdicts = dict(zip(keys, outbox.current().reference(db, kind, keys), strict=True))
    for key in sorted(added):
        if verdicts[key] != "too_late":
            continue
        if not is_fixture:
            raise _too_late(kind, key)
        log.error("a fixture refers to %s/%s, whose deletion has begun", kind, key)
    return {key for key in added if verdicts[key] == "sent"}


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

    def as_spelled(self, name: Any) -> str | None:
        return self._key(name) if self._is_followed(name) else None

    def needed_by(self, name: Any) -> set[str]:
        if not self._is_followed(name):
            return set()
        return set(filter(None, map(self._key, self._names.needed_by(name))))

    def _is_followed(self, name: Any) -> bool:
        return isinstance(name, str) and name != "" and name not in self._defaults and not self._is_kept(name)

    def _key(self, name: str) -> str | None:
        key = _files.key_of(self._prefix, name)
        if len(key.encode()) > NAME_BYTES:
            log.warning("%s will never be deleted, because its key has more than %d bytes", key, NAME_BYTES)
            return None
        return key


def deletable_key(field: Any, name: str) -> str | None:
    return _Keys(field).of(name)


def _too_late(kind: str, key: str) -> TooLate:
    return TooLate(messages.TOO_LATE.reason(kind, key))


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
