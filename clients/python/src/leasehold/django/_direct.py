"""Notices that other code calls storage.delete() for a registered field's file, and can queue the file instead."""

import errno
import functools
import logging
import sys
from collections.abc import Callable
from typing import Any

from django.conf import settings
from django.core.files.storage import FileSystemStorage
from django.db import DatabaseError, connections, router, transaction

from .. import _messages as messages
from .._db import outbox
from .._files.catalog import TableColumn
from .._files.column_reader import ColumnReader
from .._frameworks import hooks
from .._link.kafka import log
from .._outbox import is_key
from . import _changes, _files, _moves, _recent, _rewrites
from ._backends import store_of
from ._files import intercepts
from ._names import Names
from ._unwatched import announced, directly, is_direct
from ._uploads import drop, is_in_test_without_kit, off_the_loop, with_suffix

_told: set[int] = set()
"""The levels at which this process has logged such a deletion."""


def watch_deletions() -> None:
    """Wraps each storage's base classes too, because a library may make a storage of its own from one of them."""
    for field in _files.delays:
        for storage in _files.members_of(_files.storage_in(field)):
            try:
                classes = type(_files.unwrapped(storage)).__mro__
            except Exception as error:  # A command that needs no file may run without the storage's settings.
                log.warning("direct deletions of %s are not noticed, because its storage fails: %r", field, error)
                continue
            for storage_class in classes:
                _wrap(storage_class)


@functools.cache
def _wrap(storage_class: type) -> None:
    """A storage that overwrites may delete the old file to make room."""
    wrappers: dict[str, Callable[..., Any]] = {
        "delete": _delete,
        "save": _save,
        "get_available_name": _call_directly,
    }
    hooks.wrap(storage_class, **{name: wrapper for name, wrapper in wrappers.items() if name in vars(storage_class)})


def _call_directly(original: Callable[..., Any], /, *arguments: Any, **options: Any) -> Any:
    with directly():
        return original(*arguments, **options)


def _save(original: Callable[..., Any], storage: Any, /, *arguments: Any, **options: Any) -> Any:
    save = functools.partial(_call_directly, original, storage, *arguments, **options)
    if is_direct.get() or not intercepts():
        return save()
    call = dict(zip(("name", "content", "max_length"), arguments, strict=False)) | options
    name = str(call.get("name") or getattr(call.get("content"), "name", ""))
    recent = _recent.current()
    deletion = recent.find(storage, name)
    if deletion and off_the_loop(lambda: _rewrites.is_allowed(deletion)):
        saved = off_the_loop(lambda: _rewrites.rewrite(deletion, save))
        recent.forget(deletion)
        return saved
    if deletion:  # Other rows use the file, and the storage may be one that overwrites.
        free_name = with_suffix(name, call.get("max_length") or sys.maxsize)
        options.pop("name", None)
        save = functools.partial(_call_directly, original, storage, free_name, *arguments[1:], **options)
    saved = save()
    recent.note_save(storage)
    if recent.deletions:
        off_the_loop(lambda: _moves.notice(recent, recent.latest_deletions()))
    return saved


def _delete(original: Callable[..., Any], storage: Any, /, *arguments: Any, **options: Any) -> Any:
    name = arguments[0] if arguments else options.get("name")
    if name and name != announced.get() and not is_direct.get() and _intercept(storage, str(name)):
        return None
    try:
        return _call_directly(original, storage, *arguments, **options)
    except OSError as error:
        is_full_folder = error.errno == errno.ENOTEMPTY and isinstance(storage, FileSystemStorage)
        if is_full_folder and not is_direct.get() and off_the_loop(lambda: _has_only_queued_files(storage, str(name))):
            return None
        raise


def _has_only_queued_files(storage: Any, folder: str) -> bool:
    """Whether the folder would be empty if its files had been deleted at once."""
    fields = [field for field in _files.delays if _uses(field, storage) and _files.has_outbox(_database_of(field))]
    prefix = Names(storage).canonical(folder).rstrip("/") + "/"
    names = [name for name, _, _ in store_of(storage).objects(prefix)]

    def is_leaving(name: str) -> bool:
        return any(_is_being_dropped(field, name) or _is_queued(field, name) for field in fields)

    return bool(names) and all(map(is_leaving, names))


def _intercept(storage: Any, name: str) -> bool:
    """Queues or reports the deletion of a registered field's file. Returns whether the file must stay for now."""
    recent = _recent.current()
    fields = [field for field in _files.delays if _uses(field, storage) and _files.has_outbox(_database_of(field))]
    fields.sort(key=_files.delays.__getitem__, reverse=True)
    if fields and _files.matcher("LEASEHOLD_FILES_ROUTE")(name):
        off_the_loop(lambda: _queue(recent, fields[0], storage, name))
        return True
    fields = [field for field in fields if not is_in_test_without_kit(_database_of(field))]
    if not fields or (logging.WARNING in _told and not intercepts()):
        return False
    try:
        owner = off_the_loop(lambda: _owner_of(name, fields))
    except (AssertionError, RuntimeError) as refusal:  # Django and pytest raise these in a test without a database.
        log.info("the database was not asked about %s: %s", name, refusal)
        return False
    except Exception as error:
        if intercepts():
            log.warning("%s was not deleted, because the database cannot tell whether a row uses it: %r", name, error)
        return intercepts()
    if owner and intercepts():
        off_the_loop(lambda: _queue(recent, owner, storage, name))
        _tell_once(logging.INFO, messages.DELETION_INTERCEPTED(name))
        return True
    if owner:
        _tell_once(logging.WARNING, messages.DELETED_DIRECTLY(name))
    return False


def _owner_of(name: str, fields: list[Any]) -> Any:
    """Finds the field that has the file, or has dropped it. For a mere warning, it reads only indexed columns."""
    for field in fields:
        if name in _files.defaults_of(field) or _is_being_dropped(field, name):
            return field
    for alias in sorted(set(map(_database_of, fields))):
        own = [field for field in fields if _database_of(field) == alias]
        if connections[alias].needs_rollback:
            raise DatabaseError("its transaction has failed")
        with transaction.atomic(using=alias):  # A failed query must not end the caller's transaction.
            for field in {_files.prefix_of(_files.storage_in(field)): field for field in own}.values():
                if _is_queued(field, name):
                    return field
            for field in own:
                if (intercepts() or _files.is_indexed(field)) and _is_named(field, name):
                    return field
    return None


def _queue(recent: _recent.Recent, field: Any, storage: Any, name: str) -> None:
    alias = _database_of(field)
    key = _key(field, name)
    is_being_dropped = _is_being_dropped(field, name)
    dropped_keys = recent.dropped_keys
    is_dropped = is_being_dropped or (key in dropped_keys and _is_queued(field, name))
    if not is_being_dropped:
        drop(alias, field, name)
        recent.dropped_keys = dropped_keys  # No row has dropped the key in this call.
    if intercepts() and is_key(key) and _files.is_ready(alias):
        deletion = _recent.Deletion(field, alias, storage, _canonical(field, name), key, is_dropped)
        recent.add(deletion)
        _moves.notice(recent, [deletion])


def _is_being_dropped(field: Any, name: str) -> bool:
    dropped = [changes.dropped.get(field, ()) for changes in _changes.under_way.get()]
    return any(spelled in names for names in dropped for spelled in (name, _canonical(field, name)))


def _is_queued(field: Any, name: str) -> bool:
    alias = _database_of(field)
    kind = _files.outbox_of(alias).kind
    return _files.is_ready(alias) and outbox.current().has_row(connections[alias], kind, _key(field, name))


def _is_named(field: Any, name: str) -> bool:
    db = connections[_database_of(field)]
    names = {name, _canonical(field, name)}
    table, column = map(db.ops.quote_name, (field.model._meta.db_table, field.column))
    reader = ColumnReader(db, TableColumn(str(field), table, column))
    return not names.isdisjoint(reader.values_equal_to(sorted(names)))


def _canonical(field: Any, name: str) -> str:
    return Names(_files.storage_in(field)).canonical(name)


def _key(field: Any, name: str) -> str:
    return _files.key_of(_files.prefix_of(_files.storage_in(field)), _canonical(field, name))


def _database_of(field: Any) -> str:
    return str(router.db_for_write(field.model))


def _uses(field: Any, storage: Any) -> bool:
    return any(_files.is_same(member, storage) for member in _files.members_of(_files.storage_in(field)))


def _tell_once(level: int, text: str) -> None:
    """The stack shows which code has called."""
    if level not in _told:
        _told.add(level)
        if "deletes_at_once" not in getattr(settings, "LEASEHOLD_SILENCED", ()):
            log.log(level, text, stack_info=level == logging.WARNING)
