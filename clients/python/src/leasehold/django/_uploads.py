"""The calls that reach a storage: an upload's name and folder, and FieldFile.delete()."""

import functools
import os
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from types import SimpleNamespace
from typing import Any

from django.core.files.storage import FileSystemStorage
from django.db import connections, models, router
from django.db.models.fields.files import FieldFile
from django.utils.crypto import get_random_string

from .. import _async, _backend
from .._db import outbox
from .._files.folder import FOLDER_TRIES
from .._frameworks import hooks
from .._link.kafka import log
from . import _files, _moves, _recent, _rewrites
from ._changes import changing, deletable_key
from ._names import Names


def install() -> None:
    hooks.wrap(models.FileField, generate_filename=_generate_filename)
    hooks.wrap(FieldFile, delete=_delete_file)
    hooks.wrap(FileSystemStorage, _save=_save_into_folder)


def _save_into_folder(original: Callable[..., str], storage: Any, name: str, content: Any) -> str:
    """A worker may remove an empty folder just after Django has made it. No content has been read by then."""
    for _ in range(FOLDER_TRIES - 1):
        try:
            return original(storage, name, content)
        except FileNotFoundError, FileExistsError:
            if os.path.lexists(storage.path(name)):
                raise
    return original(storage, name, content)


def _delete_file(original: Callable[..., Any], file: Any, save: bool = True) -> None:
    """FieldFile.delete() would remove the file at once, although another row may use it or a rollback may follow."""
    alias = router.db_for_write(type(file.instance), instance=file.instance) if file.field in _files.delays else ""
    if not (file and alias and _files.has_outbox(alias)) or is_in_test_without_kit(alias):
        original(file, save)
        return
    storage, name = file.storage, file.name
    file.storage = SimpleNamespace(delete=lambda _: None)
    try:
        original(file, False)
    finally:
        file.storage = storage
    off_the_loop(lambda: drop(alias, file.field, name, file.instance if save else None))
    recent = _recent.current()
    if _files.intercepts() and recent.saved_at:
        off_the_loop(lambda: _notice_move(recent, alias, file.field, storage, name))


def _notice_move(recent: _recent.Recent, alias: str, field: Any, storage: Any, name: str) -> None:
    """The deletion allows no rewrite, so a replaced upload still keeps its file until the delay has passed."""
    key = deletable_key(field, name)
    if key and _files.is_ready(alias):
        deletion = _recent.Deletion(field, alias, storage, _files.split(key)[1], key, is_dropped=True)
        _recent.on_rollback(alias, lambda: recent.forget(deletion))
        _moves.notice(recent, [deletion])


def is_in_test_without_kit(alias: str) -> bool:
    """A TestCase rolls the outbox's row back, so the file would stay and meet the next test."""
    return _backend.current.cluster is None and any(block._from_testcase for block in connections[alias].atomic_blocks)


def drop(alias: str, field: Any, name: str, to_save: Any = None) -> None:
    with changing(alias) as changes:
        if _files.is_ready(alias):
            changes.dropped[field].add(name)
        if to_save is not None:
            to_save.save()


def off_the_loop[T](call: Callable[[], T]) -> T:
    """Django refuses a query on the thread of an event loop, where a call of the storage alone would only block."""
    if _async.running_loop() is None:
        return call()

    def call_and_close() -> T:
        try:
            return call()
        finally:
            connections.close_all()

    with ThreadPoolExecutor(1) as thread:
        return thread.submit(call_and_close).result()


def _generate_filename(original: Callable[..., str], field: Any, instance: Any, filename: str) -> str:
    """An upload avoids a name that is in the outbox: a worker may be deleting it, or its file may be wanted back."""
    name = original(field, instance, filename)
    storage = _files.storage_in(field)
    if not _files.is_watched(storage):
        return name
    recent = _recent.current()
    for deletion in filter(None, (recent.find(member, name) for member in _files.members_of(storage))):
        if off_the_loop(functools.partial(_rewrites.is_allowed, deletion, instance)):
            return name
        deletion.is_dropped = True
    own = [router.db_for_write(type(instance), instance=instance)] if field in _files.delays else []
    key = _files.key_of(_files.prefix_of(storage), Names(storage).canonical(name))

    def is_queued() -> bool:
        aliases = filter(_files.is_ready, {*own, *_files.databases()})
        return any(outbox.current().has_row(connections[alias], _files.outbox_of(alias).kind, key) for alias in aliases)

    try:
        return with_suffix(name, field.max_length) if off_the_loop(is_queued) else name
    except (AssertionError, RuntimeError) as refusal:  # Django and pytest raise these in a test without a database.
        log.info("the outbox was not asked about %s: %s", key, refusal)
        return name


def with_suffix(name: str, max_length: int) -> str:
    """Adds a random suffix, as Django does. A storage that overwrites would return the name unchanged."""
    folder, slash, base = name.rpartition("/")
    stem, dot, extensions = base.partition(".")
    suffix = f"_{get_random_string(7)}"
    excess = max(0, len(name) + len(suffix) - max_length)
    return folder + slash + stem[: max(1, len(stem) - excess)] + suffix + dot + extensions
