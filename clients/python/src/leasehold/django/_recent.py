"""What the present request or thread has lately done to files, with LEASEHOLD_FILES_INTERCEPT.

A deletion can be one half of a rewrite or of a move. Only the calls around it tell.
"""

import dataclasses
import itertools
import time
from collections import OrderedDict
from collections.abc import Callable
from typing import Any

from asgiref.local import Local
from django.core.signals import request_finished
from django.db import transaction
from django.db.backends.base.base import BaseDatabaseWrapper

from .._frameworks import hooks
from .._link.kafka import log
from . import _files
from ._names import Names

_LIFETIME_S = 3600
_COMPARED_MAX = 1000  # So many deletions may stand between the two halves of a move.
_STORAGES_MAX = 10  # Some code makes a new storage for each file.
_local = Local()


@dataclasses.dataclass(eq=False)
class Deletion:
    """A call of storage.delete that has only queued its file."""

    field: Any
    alias: str
    storage: Any
    name: str
    key: str
    is_dropped: bool
    """The caller's row has given the name up, so any row that still has it is another user of the file."""
    called_at: float = dataclasses.field(default_factory=time.monotonic)


class Recent:
    def __init__(self) -> None:
        self.deletions: OrderedDict[str, Deletion] = OrderedDict()
        """By canonical name, oldest first."""
        self.moves: set[Deletion] = set()
        """The deletions beside which the caller has saved a file in another storage."""
        self.saved_at: list[tuple[Any, float]] = []
        """Each storage in which the caller has saved a file, with the latest time."""
        self.dropped_keys: set[str] = set()
        """The keys that the latest call of the ORM has dropped."""

    def add(self, deletion: Deletion) -> None:
        if earlier := self.deletions.get(deletion.name):
            self.forget(earlier)
        self.deletions[deletion.name] = deletion
        on_rollback(deletion.alias, lambda: self.forget(deletion))

    def note_save(self, storage: Any) -> None:
        others = [save for save in self.saved_at[-_STORAGES_MAX:] if not _files.is_same(save[0], storage)]
        self.saved_at = [*others, (storage, time.monotonic())]

    def find(self, storage: Any, name: str) -> Deletion | None:
        if not self.deletions:
            return None
        deletion = self.deletions.get(Names(storage).canonical(name))
        return deletion if deletion and _files.is_same(storage, deletion.storage) else None

    def latest_deletions(self) -> list[Deletion]:
        return list(itertools.islice(reversed(self.deletions.values()), _COMPARED_MAX))

    def forget(self, deletion: Deletion) -> None:
        self.moves.discard(deletion)
        if self.deletions.get(deletion.name) is deletion:
            del self.deletions[deletion.name]

    def note_dropped(self, keys: set[str]) -> None:
        self.dropped_keys = keys
        for key in keys if self.deletions else ():
            if deletion := self.deletions.get(_files.split(key)[1]):
                deletion.is_dropped = True

    def expire(self) -> None:
        earliest = time.monotonic() - _LIFETIME_S
        self.saved_at = [(storage, at) for storage, at in self.saved_at if at > earliest]
        self.moves -= {move for move in self.moves if move.called_at <= earliest}
        while oldest := next(iter(self.deletions.values()), None):
            if oldest.called_at > earliest:
                return
            self.forget(oldest)


def current() -> Recent:
    if not hasattr(_local, "recent"):
        reset()
    recent: Recent = _local.recent
    recent.expire()
    return recent


def reset(**_: object) -> None:
    _local.recent = Recent()


def install() -> None:
    request_finished.connect(reset)
    hooks.wrap(BaseDatabaseWrapper, rollback=_roll_back, savepoint_rollback=_roll_back)


class _Undo:
    """It poses as a commit's callback, because Django discards exactly those of the block that rolls back."""

    def __init__(self, undo: Callable[[], None]) -> None:
        self.undo = undo

    def __call__(self) -> None:
        pass


def on_rollback(alias: str, undo: Callable[[], None]) -> None:
    if transaction.get_connection(alias).in_atomic_block:
        transaction.on_commit(_Undo(undo), alias)


def _roll_back(original: Callable[..., None], db: Any, *arguments: Any, **options: Any) -> None:
    """If the rollback fails, the connection is lost, and the server rolls everything back."""
    before = _undos_of(db)
    surviving: set[_Undo] = set()
    try:
        original(db, *arguments, **options)
        surviving = set(_undos_of(db))
    finally:
        for discarded in reversed([undo for undo in before if undo not in surviving]):
            undo, discarded.undo = discarded.undo, lambda: None
            try:
                undo()
            except Exception:  # The caller must get the error that has caused the rollback.
                log.exception("a rewritten file did not get its old content back, which is under .quarantine/")


def _undos_of(db: Any) -> list[_Undo]:
    return [entry[1] for entry in db.run_on_commit if isinstance(entry[1], _Undo)]
