"""The calls that reach a storage: an upload's name, FieldFile.delete(), and a library's own deletions."""

import contextlib
import contextvars
import functools
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from types import SimpleNamespace
from typing import Any, TypeVar

from django.conf import settings
from django.db import connections, models, router
from django.db.models.fields.files import FieldFile
from django.utils.crypto import get_random_string

from .. import _async, _backend
from .._db import outbox
from .._frameworks import hooks
from .._link.kafka import log
from . import _files
from ._changes import changing

T = TypeVar("T")
_is_direct = contextvars.ContextVar("leasehold_deletes_directly", default=False)


def install() -> None:
    hooks.wrap(models.FileField, generate_filename=_generate_filename)
    hooks.wrap(FieldFile, delete=_delete_file)


def route_deletions() -> None:
    if getattr(settings, "LEASEHOLD_FILES_ROUTE", ()):
        for storage in _files.watched().values():
            for one in _files.members_of(storage):
                _route(_files.unwrapped(one).__class__)


@contextlib.contextmanager
def directly() -> Iterator[None]:
    """Meanwhile storage.delete() deletes."""
    token = _is_direct.set(True)
    try:
        yield
    finally:
        _is_direct.reset(token)


@functools.cache
def _route(storage_class: type) -> None:
    def call_directly(original: Callable[..., Any], *arguments: Any, **options: Any) -> Any:
        with directly():  # a storage that overwrites may delete the old file to make room
            return original(*arguments, **options)

    hooks.wrap(storage_class, delete=_delete_name, save=call_directly, get_available_name=call_directly)


def _delete_name(original: Callable[..., Any], storage: Any, name: Any, *more: Any, **options: Any) -> Any:
    is_routed = not _is_direct.get() and name and _files.matcher("LEASEHOLD_FILES_ROUTE")(str(name))
    if fields := [field for field in _files.delays if is_routed and _uses(field, storage)]:
        field = max(fields, key=_files.delays.__getitem__)
        if _files.has_outbox(alias := router.db_for_write(field.model)):
            return _off_the_loop(lambda: _drop(alias, field, str(name)))
    return original(storage, name, *more, **options)


def _uses(field: Any, storage: Any) -> bool:
    return any(_files.is_same(one, storage) for one in _files.members_of(_files.storage_in(field)))


def _delete_file(original: Callable[..., Any], file: Any, save: bool = True) -> None:
    """FieldFile.delete() would remove the file at once, although another row may use it or a rollback may follow."""
    alias = router.db_for_write(type(file.instance), instance=file.instance) if file.field in _files.delays else ""
    if not (file and alias and _files.has_outbox(alias)) or _is_in_test_without_kit(alias):
        original(file, save)
        return
    storage, name = file.storage, file.name
    file.storage = SimpleNamespace(delete=lambda _: None)
    try:
        original(file, False)
    finally:
        file.storage = storage
    _off_the_loop(lambda: _drop(alias, file.field, name, file.instance if save else None))


def _is_in_test_without_kit(alias: str) -> bool:
    """A TestCase rolls the outbox's row back, so the file would stay and meet the next test."""
    return _backend.current.cluster is None and any(one._from_testcase for one in connections[alias].atomic_blocks)


def _drop(alias: str, field: Any, name: str, to_save: Any = None) -> None:
    with changing(alias) as changes:
        changes.dropped[field].update([name] if _files.is_ready(alias) else [])
        if to_save is not None:
            to_save.save()


def _off_the_loop(call: Callable[[], T]) -> T:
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
    if not _files.is_watched(storage := _files.storage_in(field)):
        return name
    own = [router.db_for_write(type(instance), instance=instance)] if field in _files.delays else []
    key = _files.key_of(_files.prefix_of(storage), name)

    def is_queued() -> bool:
        aliases = filter(_files.is_ready, {*own, *_files.databases()})
        return any(outbox.current().has_row(connections[one], _files.outbox_of(one).kind, key) for one in aliases)

    try:
        return _with_suffix(name, field.max_length) if _off_the_loop(is_queued) else name
    except (AssertionError, RuntimeError) as refusal:  # of Django's and pytest's tests that may not use the database
        log.info("the outbox was not asked about %s: %s", key, refusal)
        return name


def _with_suffix(name: str, max_length: int) -> str:
    """As Django names a second file. A storage that overwrites would return the name unchanged."""
    folder, slash, base = name.rpartition("/")
    stem, dot, extensions = base.partition(".")
    suffix = f"_{get_random_string(7)}"
    excess = max(0, len(name) + len(suffix) - max_length)
    return folder + slash + stem[: max(1, len(stem) - excess)] + suffix + dot + extensions
