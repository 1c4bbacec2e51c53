"""The worker's side: whether any model or declared column still refers to a file."""

import contextlib
import os
from collections import defaultdict
from collections.abc import Iterator
from typing import Any

from django.conf import settings
from django.core.exceptions import SuspiciousFileOperation
from django.core.files.storage import FileSystemStorage
from django.db import DEFAULT_DB_ALIAS, connections, router
from django.db.backends.utils import split_identifier
from django.dispatch import Signal

from .._deleter import Deleter
from .._files.columns import Column, Columns
from . import _files
from ._storages import Storages, locate

file_deleted = Signal()
"""The worker sends it after each deletion, at least once, with `storage` and `name`."""


def deleter(database: str = DEFAULT_DB_ALIAS) -> Deleter:
    """The handler that `manage.py delete_files` runs, for the test kit or a worker of your own."""
    return Deleter(
        _References(),
        Storages(),
        database=database,
        permanent=(_files.BadKey, SuspiciousFileOperation),
        quarantine=getattr(settings, "LEASEHOLD_FILES_QUARANTINE", None),
        after=_announce,
    )


def _announce(key: str) -> None:
    storage, name = locate(key)
    file_deleted.send(None, storage=storage, name=name)


class _References(Columns):
    """A declared column's names count for every storage."""

    def __init__(self) -> None:
        keep = getattr(settings, "LEASEHOLD_FILES_KEEP", ())
        super().__init__(*getattr(settings, "LEASEHOLD_FILES_COLUMNS", ()), keep=keep)

    def __call__(self, db: Any, keys: list[str]) -> dict[str, str]:
        by_label: dict[str, dict[str, str]] = defaultdict(dict)
        for key in keys:
            label, name = _files.split(key)
            by_label[label][name] = key
        used, fields = dict[str, str](), _columns(db.alias)
        for label, keys_by_name in by_label.items():
            try:
                storage = _files.storage_of(label)
            except _files.BadKey:  # which the deletion reports for these keys alone
                continue
            found = super().__call__(db, list(keys_by_name))
            for field, alias in fields:
                names = _files.names_in(field.storage, storage, list(keys_by_name))
                found |= {names[name]: reason for name, reason in _referenced(field, alias, list(names)).items()}
            used |= {key: found[name] for name, key in keys_by_name.items() if name in found}
        return used

    def _stored(self, db: Any) -> Iterator[tuple[str, str]]:
        """A declared column does not tell its storage, so with several it is left to the check."""
        watched = _files.watched()
        for name, label in super()._stored(db) if len(watched) == 1 else ():
            yield _files.key_of(min(watched), name), label
        for field, alias in _columns(db.alias):
            if _files.is_watched(field.storage):
                prefix = _files.prefix_of(field.storage)
                for name, label in _column_of(field)._stored(connections[alias]):
                    yield _files.key_of(prefix, name), label

    def _labels(self, db: Any) -> set[str]:
        fields = (field for field, alias in _columns(db.alias) if alias == db.alias)
        return super()._labels(db) | Columns(*map(_column_of, fields))._labels(db)


def _column_of(field: Any) -> Column:
    column = Column("table.column")  # the real names may have dots
    schema, column._table = split_identifier(field.model._meta.db_table.replace("`", '"'))
    column._schema, column._column, column._name = schema or None, field.column, f"{column._table}.{field.column}"
    return column


def _columns(own: str) -> list[tuple[Any, str]]:
    """Each FileField, with each database that has its table.

    A model's own database is read even if the table seems to be missing: after a migration that this process does not
    know, the check must fail instead of finding nothing.
    """
    tables: dict[str, list[str]] = {}

    def has_table(alias: str, model: Any) -> bool:
        if alias == router.db_for_write(model) and model._meta.can_migrate(alias):
            return True
        options = connections[alias].settings_dict
        if not options["NAME"] or options["TEST"]["MIRROR"]:  # a replica's rows are outdated, and not its own
            return False
        if alias not in (own, router.db_for_write(model)) and not router.allow_migrate_model(alias, model):
            return False
        if alias not in tables:
            tables[alias] = connections[alias].introspection.table_names(include_views=True)
        return model._meta.db_table in tables[alias] or "." in model._meta.db_table

    return [(field, alias) for field in _files.all_fields() for alias in connections if has_table(alias, field.model)]


def _referenced(field: Any, alias: str, names: list[str]) -> dict[str, str]:
    """Compares exactly, because the column's collation may ignore case, accents and trailing spaces."""
    if not names:
        return {}
    defaults = _files.defaults_of(field) | {str(field.get_default())}
    found = dict.fromkeys(defaults, f"the default of {field}") | _column_of(field)._find(connections[alias], names)
    if isinstance(field.storage, FileSystemStorage):  # the file system may be as lenient as the collation
        others = {_identity(field.storage, name): found[name] for name in found.keys() - names}
        others.pop(None, None)
        found |= {name: others[one] for name in names if others and (one := _identity(field.storage, name)) in others}
    return {name: found[name] for name in names if name in found}


def _identity(storage: Any, name: str) -> tuple[int, int] | None:
    with contextlib.suppress(OSError, ValueError, SuspiciousFileOperation):
        if os.path.isfile(path := storage.path(name)):
            return (status := os.stat(path)).st_dev, status.st_ino
    return None
