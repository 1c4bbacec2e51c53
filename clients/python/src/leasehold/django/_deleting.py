"""The worker's side: whether any model or declared column still refers to a file."""

from collections.abc import Callable, Iterable, Iterator
from typing import Any

from django.conf import settings
from django.core.exceptions import SuspiciousFileOperation
from django.db import DEFAULT_DB_ALIAS, connections, models, router
from django.db.backends.utils import split_identifier

from .._deleter import Deleter
from .._files.columns import Column, Columns, Use
from .._files.spool import pages
from .._files.store import Store
from . import _checks, _files, _static, _unwatched
from ._names import Names
from ._signals import file_deleted
from ._storages import Archived, Storages, by_storage, locate

_VALUES_PER_PAGE = 1000


def deleter(database: str = DEFAULT_DB_ALIAS) -> Deleter:
    """The handler that `manage.py delete_files` runs, for the test kit or a worker of your own."""
    return Deleter(
        _ModelColumns(),
        Storages(),
        database=database,
        permanent=(_files.BadKey, SuspiciousFileOperation, Archived),
        quarantine=_files.quarantine_s(),
        after=_announce,
    )


def _announce(key: str) -> None:
    storage, name = locate(key)
    token = _unwatched.announced.set(name)
    try:
        for member in _files.members_of(storage):
            file_deleted.send(None, storage=member, name=name)
    finally:
        _unwatched.announced.reset(token)


class _ModelColumns(Columns):
    """The columns of all FileFields, and the declared columns. A declared column's names count for every storage."""

    def __init__(self) -> None:
        keep = getattr(settings, "LEASEHOLD_FILES_KEEP", ())
        ignore = getattr(settings, "LEASEHOLD_FILES_IGNORE", ())
        super().__init__(*getattr(settings, "LEASEHOLD_FILES_COLUMNS", ()), keep=keep, ignore=ignore)

    def _require_ready(self) -> None:
        _checks.require_answers()

    def _named_in_code(self, keys: list[str]) -> dict[str, str]:
        used: dict[str, str] = {}
        for storage, keys_by_name in by_storage(keys):
            found = super()._named_in_code(list(keys_by_name))
            for field in _files.all_fields():
                if _files.overlap(_files.storage_in(field), storage):
                    found |= dict.fromkeys(_defaults_in(storage, field), f"the default of {field}")
            used |= {key: found[name] for name, key in keys_by_name.items() if name in found}
        return used

    def _named_in_columns(self, db: Any, keys: list[str]) -> dict[str, str]:
        used: dict[str, str] = {}
        fields = _fields_with_databases(db.alias)
        for storage, keys_by_name in by_storage(keys):
            found = super()._named_in_columns(db, list(keys_by_name))
            for field, alias in fields:
                names = _files.names_in(_files.storage_in(field), storage, keys_by_name)
                found |= {names[name]: why for name, why in self._referenced(field, alias, list(names)).items()}
            used |= {key: found[name] for name, key in keys_by_name.items() if name in found}
        return used

    def _referenced(self, field: Any, alias: str, names: list[str]) -> dict[str, str]:
        """Compares exactly, because the column's collation may ignore case, accents and trailing spaces."""
        found = _column_of(field)._find(connections[alias], names, self._scope)
        return {name: found[name] for name in names if name in found}

    def _uses(self, db: Any) -> Iterator[Use]:
        """A declared column does not tell its storage, so with several its names are only possible keys of each."""
        watched = _files.watched()
        for use in super()._uses(db):
            if use.type in ("text", "foreign"):
                yield use
            else:
                use_type = use.type if len(watched) == 1 else "possible key"
                yield from (Use(use_type, _files.key_of(prefix, use.value), use.column) for prefix in watched)
        for field, alias in _fields_with_databases(db.alias):
            storage = _files.storage_in(field)
            if overlapping := _watched_overlapping(storage):
                uses = _column_of(field)._uses(connections[alias], self._scope)
                for page in pages(uses, _VALUES_PER_PAGE):
                    yield from _as_keys(page, storage, overlapping)

    def _spellings(self, db: Any, store: Store) -> Iterator[tuple[str, str]]:
        """A field's name is read by the field's own storage, and may mean a file of another that overlaps it."""
        watched = _files.watched()
        for column in self._columns:
            for name in column._unusual_names(db, self._scope, store._spelling()):
                keys = (_files.key_of(prefix, name) for prefix in watched)
                yield from ((key, store.canonical_key(key)) for key in keys)
        for field, alias in _fields_with_databases(db.alias):
            yield from self._spellings_of_field(field, alias)

    def _spellings_of_field(self, field: Any, alias: str) -> Iterator[tuple[str, str]]:
        storage = _files.storage_in(field)
        overlapping = _watched_overlapping(storage)
        if not overlapping:
            return
        names = Names(storage)
        own_prefix = _files.prefix_of_field(field)
        unusual = _column_of(field)._unusual_names(connections[alias], self._scope, names.spelling)
        for page in pages(unusual, _VALUES_PER_PAGE):
            files = {name: names.canonical(name) for name in page}
            for prefix, other in overlapping.items():
                translated = _translate(files.values(), storage, other)
                for name, file in files.items():
                    if file != name and file in translated:
                        yield _files.key_of(own_prefix, name), _files.key_of(prefix, translated[file])

    def _labels(self, db: Any) -> set[str]:
        fields = (field for field, alias in _fields_with_databases(db.alias) if alias == db.alias)
        return super()._labels(db) | Columns(*map(_column_of, fields))._labels(db)

    def _sample(self, db: Any, prefix: str) -> Iterator[str]:
        storage = _files.watched().get(prefix)
        for field, alias in _fields_with_databases(db.alias):
            if field in _files.delays and _files.is_same(_files.storage_in(field), storage):
                names = _column_of(field)._sample(connections[alias], self._scope)
                yield from (_files.key_of(prefix, name) for name in names)

    def _upload_folders(self) -> set[str]:
        folders = set()
        for field in _files.delays:
            if callable(field.upload_to):
                continue
            before_date = f"{field.upload_to}/".partition("%")[0]
            if folder := before_date.rpartition("/")[0].strip("/"):
                folders.add(f"{folder}/")
        return folders

    def _static_files(self) -> Callable[[str], bool]:
        tests = {prefix: _static.files_in(storage) for prefix, storage in _files.watched().items()}

        def is_static(key: str) -> bool:
            label, name = _files.split(key)
            return tests[f"{label}:"](name)

        return is_static


class OtherUsers(_ModelColumns):
    """The worker's check, without the rows for whose field `is_exempt` is true."""

    def __init__(self, is_exempt: Callable[[Any, Any], bool]) -> None:
        super().__init__()
        self._is_exempt = is_exempt

    def _referenced(self, field: Any, alias: str, names: list[str]) -> dict[str, str]:
        found = super()._referenced(field, alias, names)
        return {name: reason for name, reason in found.items() if not self._are_exempt(field, alias, name)}

    def _are_exempt(self, field: Any, alias: str, name: str) -> bool:
        """If the ORM sees no row, another tenant has the name."""
        rows = models.QuerySet(field.model, using=alias).filter(**{field.name: name})[:_VALUES_PER_PAGE]
        return 0 < len(rows) < _VALUES_PER_PAGE and all(self._is_exempt(field, row) for row in rows)


def _defaults_in(storage: Any, field: Any) -> Iterable[str]:
    """Returns the names that the field's default files have in this storage."""
    own_storage = _files.storage_in(field)
    defaults = _files.defaults_of(field) | {str(field.get_default())}
    defaults |= set(map(Names(own_storage).canonical, defaults))
    return _files.names_in(storage, own_storage, defaults)


def _watched_overlapping(storage: Any) -> dict[str, Any]:
    return {prefix: other for prefix, other in _files.watched().items() if _files.overlap(storage, other)}


def _translate(names: Iterable[str], storage: Any, other: Any) -> dict[str, str]:
    """Maps names in one storage to the names that the same files have in the other."""
    return {ours: theirs for theirs, ours in _files.names_in(other, storage, names).items()}


def _as_keys(rows: list[Use], storage: Any, watched: dict[str, Any]) -> Iterator[Use]:
    """Turns the names in a field of this storage into keys of each watched storage that may have their files."""
    if not all(_files.is_same(storage, other) for other in watched.values()):
        names = Names(storage)
        rows = [
            use._replace(value=names.canonical(use.value)) if names.spelling.may_change(use.value) else use
            for use in rows
        ]
    for prefix, other in watched.items():
        is_same = _files.is_same(storage, other)
        translated = _translate((use.value for use in rows), storage, other)
        for use in rows:
            if use.value in translated:
                key = _files.key_of(prefix, translated[use.value])
                yield Use("key" if is_same else "possible key", key, use.column)


def _column_of(field: Any) -> Column:
    column = Column("table.column")  # The real names are set below, because they may have dots.
    schema, column._table = split_identifier(field.model._meta.db_table.replace("`", '"'))
    column._schema = schema or None
    column._column = field.column
    column._name = f"{column._table}.{field.column}"
    return column


def _fields_with_databases(own: str) -> list[tuple[Any, str]]:
    """Lists each FileField with each database that has its table.

    A model's own database is read even if the table seems to be missing: after a migration that this process does not
    know, the check must fail instead of finding nothing.
    """
    tables: dict[str, list[str]] = {}

    def has_table(alias: str, model: Any) -> bool:
        if alias == router.db_for_write(model) and model._meta.can_migrate(alias):
            return True
        options = connections[alias].settings_dict
        if not options["NAME"] or options["TEST"]["MIRROR"]:  # A replica has only outdated copies of rows.
            return False
        if alias not in (own, router.db_for_write(model)) and not router.allow_migrate_model(alias, model):
            return False
        if alias not in tables:
            tables[alias] = connections[alias].introspection.table_names(include_views=True)
        return model._meta.db_table in tables[alias] or "." in model._meta.db_table

    return [(field, alias) for field in _files.all_fields() for alias in connections if has_table(alias, field.model)]
