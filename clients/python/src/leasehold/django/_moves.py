"""Keeps a file private that a library has moved to another storage.

The deletion of the original has only queued it. If the caller also saves any file in another storage, the original does
not wait for its delay: it goes to the quarantine as soon as a commit leaves it without a user.
"""

import contextlib
import functools
import json
import time
from collections.abc import Callable, Iterator
from typing import Any

from django.db import connections, models, transaction
from django.db.models.deletion import Collector

from .._db import outbox
from .._files.alias_cache import AliasCache
from .._files.aliases import Aliases
from .._files.context import DeleterContext
from .._files.quarantine import PURGE, Quarantine
from .._files.successors import find_need
from .._frameworks import hooks
from .._link.kafka import log
from . import _files, _recent
from ._backends import store_of
from ._deleting import OtherUsers
from ._recent import Deletion, Recent
from ._storages import Storages
from ._unwatched import directly

_SLOW_SURVEY_S = 2
# The caller's request cannot wait for a walk through a million files. The check before the purge finds a missed link.
_SURVEYED_FILES_MAX = 10_000


def install() -> None:
    hooks.wrap(models.QuerySet, _update=_update, update=_update)
    hooks.wrap(Collector, delete=_delete_rows)


def notice(recent: Recent, deletions: list[Deletion]) -> None:
    """Begins to complete each deletion beside which the caller has saved a file in another storage."""
    storages = {id(deletion.storage): deletion.storage for deletion in deletions}
    left = {key for key, storage in storages.items() if _has_saved_elsewhere(recent, storage)}
    moves = {deletion for deletion in deletions if id(deletion.storage) in left} - recent.moves
    recent.moves |= moves
    for alias in {move.alias for move in moves}:
        _finish_after_commit(recent, alias)


def _has_saved_elsewhere(recent: Recent, storage: Any) -> bool:
    return any(not _files.is_same(storage, other) for other, _ in recent.saved_at)


def _update(original: Callable[..., Any], queryset: Any, /, *arguments: Any, **options: Any) -> Any:
    """The row often learns of the move after the deletion, and may keep the file's name."""
    result = original(queryset, *arguments, **options)
    _retry_moves_of([queryset.model])
    return result


def _delete_rows(original: Callable[..., Any], collector: Any) -> Any:
    """The copy may belong to a row of another model, which replaces the original's row."""
    deleted_models = [*collector.data, *(queryset.model for queryset in collector.fast_deletes)]
    result = original(collector)
    _retry_moves_of(deleted_models)
    return result


def _retry_moves_of(changed_models: list[Any]) -> None:
    if not _files.intercepts():
        return
    recent = _recent.current()
    moves = [move for move in recent.moves if any(issubclass(model, move.field.model) for model in changed_models)]
    for alias in {move.alias for move in moves}:
        _finish_after_commit(recent, alias)


def _finish_after_commit(recent: Recent, alias: str) -> None:
    """With manual transactions, Django does not tell of a commit. The worker then deletes the original."""
    db = connections[alias]
    if db.in_atomic_block or db.get_autocommit():
        db.on_commit(functools.partial(_finish, recent, alias))


def _finish(recent: Recent, alias: str) -> None:
    moves = [move for move in recent.moves if move.alias == alias]
    for storage in {id(move.storage): move.storage for move in moves}.values():
        by_key = {move.key: move for move in moves if move.storage is storage}
        try:
            for key in _remove_unused(alias, storage, sorted(by_key)):
                recent.forget(by_key[key])
        except Exception:  # The caller's transaction has committed, so it must not seem to fail.
            log.exception("the originals of moved files are still in their old storage: %s", ", ".join(by_key))


def _remove_unused(alias: str, storage: Any, keys: list[str]) -> list[str]:
    """Returns the keys of the removed files. The keys' locks keep a new reference away between check and removal."""
    db = connections[alias]
    users = OtherUsers(lambda field, row: not _files.overlap(getattr(row, field.name).storage, storage))
    named = users(db, keys)
    keys = [key for key in keys if key not in named]
    if not keys:
        return []

    @contextlib.contextmanager
    def begin() -> Iterator[Any]:
        with transaction.atomic(using=alias):
            yield db

    queue = _files.outbox_of(alias)
    context = DeleterContext(
        kind=queue.kind,
        quarantine=Quarantine(Storages()),
        has_quarantine=False,
        in_use=users,
        begin=begin,
        aliases=None,
    )
    context.aliases = _surveys_of(alias).recent(context)
    with begin(), directly():
        queue.enqueue_all(db, keys, delay=max(_files.delays.values()))
        used = set(context.find_used(keys))
        used.update(key for key, names in context.successors(keys).items() if find_need(context, key, names))
        unused = [key for key in keys if key not in used]
        for key in unused:
            _remove(db, queue.kind, storage, key)
    return unused


def _remove(db: Any, kind: str, storage: Any, key: str) -> None:
    """Does what the worker would do after the delay. If this process may not, the worker does it now."""
    name = _files.split(key)[1]
    quarantine_s = _files.quarantine_s()
    if quarantine_s is None:
        storage.delete(name)
        return
    try:
        Quarantine(store_of(storage)).remove(name, is_purge=False)
    except Exception as error:
        log.warning("%s is left to the worker, because it cannot be moved to the quarantine here: %r", key, error)
        outbox.current().store(db, kind, [key], None, 0)
        return
    outbox.current().store(db, kind, [key], json.dumps(PURGE), quarantine_s)
    outbox.current().remember(db, kind, [key], "quarantined", None)


class _Surveys:
    """Finds the links and the unusual names by which a row may use a file. Only a slow survey serves several moves."""

    def __init__(self) -> None:
        self._cache = AliasCache(quarantine=None)
        self._seconds = 0.0

    def recent(self, context: DeleterContext) -> Aliases:
        if self._seconds < _SLOW_SURVEY_S:
            self._cache = AliasCache(quarantine=None)
        return self._cache.recent(lambda: self._survey(context))

    def _survey(self, context: DeleterContext) -> Aliases:
        began = time.monotonic()
        aliases = context.survey(_SURVEYED_FILES_MAX)
        self._seconds = time.monotonic() - began
        return aliases


@functools.cache
def _surveys_of(_alias: str) -> _Surveys:
    return _Surveys()
