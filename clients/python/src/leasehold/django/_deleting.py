"""The worker's side: whether any model still refers to a file, and its deletion."""

import contextlib
import os
from collections import defaultdict
from collections.abc import Iterator
from typing import Any

from django.core.exceptions import SuspiciousFileOperation
from django.core.files.storage import FileSystemStorage
from django.db import DEFAULT_DB_ALIAS, DatabaseError, connections, models, router

from .._db import sql
from .._deleter import Deleter
from . import _files

_NAMES_PER_QUERY = 1000
_NOT_IN_CHARSET = (1267, 1270, 1271, 3988)  # MySQL's errors for a name that an older column could not even hold


def deleter(database: str = DEFAULT_DB_ALIAS) -> Deleter:
    """The handler that `manage.py delete_files` runs, for the test kit or a worker of your own."""
    return Deleter(_in_use, _delete, database=database, permanent=(_files.BadKey, SuspiciousFileOperation))


def _delete(key: str) -> None:
    label, name = _files.split(key)
    storage = _files.storage_of(label)
    if _files.key_of(f"{label}:", name) != key:  # decoding it would name another file
        raise _files.BadKey("a % in a file's name must be written %25: queue it with leasehold.django.enqueue")
    storage.delete(name)


def _in_use(db: Any, keys: list[str]) -> Iterator[str]:
    by_label: dict[str, dict[str, str]] = defaultdict(dict)
    for key in keys:
        label, name = _files.split(key)
        by_label[label][name] = key
    columns = _columns(db.alias)
    for label, keys_by_name in by_label.items():
        try:
            storage = _files.storage_of(label)
        except _files.BadKey:  # which `_delete` reports for these keys alone
            continue
        yield from (key for name, key in keys_by_name.items() if _files.is_kept(name))
        for field, alias in columns:
            names = _files.names_in(field.storage, storage, list(keys_by_name))
            yield from (keys_by_name[names[name]] for name in _referenced(field, alias, list(names)))


def _columns(own: str) -> list[tuple[Any, str]]:
    """Each FileField, with each database that has its table.

    A model's own database is read even if the table seems to be missing: after a migration that this process does not
    know, the check must fail instead of finding nothing.
    """
    tables: dict[str, list[str]] = {}

    def has_table(alias: str, model: Any) -> bool:
        if alias == router.db_for_write(model) and model._meta.can_migrate(alias):
            return True
        settings = connections[alias].settings_dict
        if not settings["NAME"] or settings["TEST"]["MIRROR"]:  # a replica's rows are outdated, and not its own
            return False
        if alias not in (own, router.db_for_write(model)) and not router.allow_migrate_model(alias, model):
            return False
        if alias not in tables:
            tables[alias] = connections[alias].introspection.table_names(include_views=True)
        return model._meta.db_table in tables[alias] or "." in model._meta.db_table

    return [(field, alias) for field in _files.all_fields() for alias in connections if has_table(alias, field.model)]


def _referenced(field: Any, alias: str, names: list[str]) -> set[str]:
    """Compares exactly, because the column's collation may ignore case, accents and trailing spaces."""
    if not names:
        return set()
    defaults = field.get_default(), getattr(field, "db_default", None)
    found = {str(getattr(default, "value", default)) for default in defaults}
    for at in range(0, len(names), _NAMES_PER_QUERY):
        found.update(_matches(field, alias, names[at : at + _NAMES_PER_QUERY]))
    if isinstance(field.storage, FileSystemStorage):  # the file system may be as lenient as the collation
        others = {_identity(field.storage, name) for name in found.difference(names)} - {None}
        found.update(name for name in names if others and _identity(field.storage, name) in others)
    return found.intersection(names)


def _matches(field: Any, alias: str, names: list[str]) -> list[str]:
    rows = models.QuerySet(field.model, using=alias).order_by().values_list(field.name, flat=True)
    try:
        return list(rows.filter(**{f"{field.name}__in": names}))
    except DatabaseError as error:
        if sql.number_of(error) not in _NOT_IN_CHARSET:
            raise
    return [match for name in names for match in _matches(field, alias, [name])] if len(names) > 1 else []


def _identity(storage: Any, name: str) -> tuple[int, int] | None:
    with contextlib.suppress(OSError, ValueError, SuspiciousFileOperation):
        if os.path.isfile(path := storage.path(name)):
            return (status := os.stat(path)).st_dev, status.st_ino
    return None
