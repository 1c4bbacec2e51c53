"""The registered fields, and how a file is named: in a field, in a storage and in the outbox."""

import functools
import itertools
import logging
import os
import re
import threading
import time
from collections.abc import Callable, Iterable, Mapping
from fnmatch import fnmatchcase
from typing import Any, NamedTuple
from urllib.parse import quote, unquote

from django.apps import apps
from django.conf import settings
from django.core.exceptions import FieldDoesNotExist
from django.core.files.storage import FileSystemStorage, Storage, default_storage
from django.db import DEFAULT_DB_ALIAS, connections, models, router
from django.utils.functional import LazyObject, empty

from .. import _backend
from .._db import outbox
from .._files.store import QUARANTINE_S
from .._link.kafka import log
from .._outbox import Outbox

VENDORS = ("postgresql", "mysql")
_ESCAPED = re.compile("[%\x00-\x1f\x7f-\x9f]")

delays: dict[Any, float] = {}
"""Each registered field, with the seconds for which its files outlive their last reference."""
picked: dict[Any, list[Any]] = {}
"""For each field that picks its storage by row, the further storages that `register` got."""
_installed: set[tuple[object, ...]] = set()
_migrating = threading.Event()


class BadKey(LookupError):
    """A key names a field that was renamed or removed, or was not made by `key_of`."""


class Root(NamedTuple):
    """Where a storage has its files."""

    bucket: str
    path: str


class StorageGroup:
    """The storages among which a field picks by row. A key does not tell which has the file, so the worker looks."""

    def __init__(self, members: list[Any]) -> None:
        self.members: list[Any] = []
        for storage in members:
            if not any(is_same(storage, member) for member in self.members):
                self.members.append(storage)


def storage_in(field: Any) -> Any:
    """Returns the field's storage, or its group of storages. django-filer's field has them in a dictionary."""
    own = getattr(field, "storages", None)
    members = [storage for storage in own.values() if isinstance(storage, Storage)] if isinstance(own, Mapping) else []
    if members or field in picked:
        return StorageGroup([*(members or [field.storage]), *picked.get(field, ())])
    return field.storage


def members_of(storage: Any) -> list[Any]:
    return storage.members if isinstance(storage, StorageGroup) else [storage]


def outbox_of(alias: str) -> Outbox:
    """Each database has a kind of its own, because a worker can only answer for the outbox that it reads."""
    kind = getattr(settings, "LEASEHOLD_FILES_KIND", "files")
    return Outbox(kind if alias == DEFAULT_DB_ALIAS else f"{kind}-{alias.lower()}")


def has_outbox(alias: str) -> bool:
    return connections[alias].vendor in VENDORS or _backend.current.outboxes is not None


def is_ready(alias: str) -> bool:
    """False until the migration that installs the outbox has run. Files that are dropped meanwhile stay."""
    if _backend.current.outboxes is not None or not has_outbox(alias):
        return has_outbox(alias)
    address = _address_of(alias)
    if address not in _installed:
        if not outbox.is_installed(connections[alias]):
            _tell_of_no_outbox(alias, _migrating.is_set(), time.monotonic() // 60)
            return False
        _installed.add(address)
    return True


def _address_of(alias: str) -> tuple[object, ...]:
    return tuple(map(connections[alias].settings_dict.get, ("ENGINE", "HOST", "PORT", "NAME")))


def begin_migrations(**_: object) -> None:
    """A migration may be building a new database under a known name."""
    _installed.clear()
    _migrating.set()


def end_migrations(**_: object) -> None:
    _migrating.clear()


@functools.lru_cache
def _tell_of_no_outbox(alias: str, is_migrating: bool, _minute: float) -> None:
    """Logs once a minute. Outside a migration, a missing outbox is a fault, but no reason to fail a user's save."""
    text = "the database %s has no outbox, so files that are dropped now stay: run leasectl apply, and then "
    log.log(logging.INFO if is_migrating else logging.ERROR, text + "report_files", alias)


def databases() -> list[str]:
    """Lists the databases to which the routers send the registered models."""
    return sorted({router.db_for_write(field.model) for field in delays})


def all_fields() -> list[Any]:
    """Lists the FileFields of every installed model, registered or not."""
    fields = (field for model in apps.get_models() for field in model._meta.local_concrete_fields)
    return [field for field in fields if isinstance(field, models.FileField)]


def is_indexed(field: Any) -> bool:
    meta = field.model._meta
    lists = [index.fields for index in [*meta.indexes, *meta.total_unique_constraints] if not index.condition]
    firsts = {names[0].lstrip("-") for names in [*lists, *meta.unique_together] if names}
    return bool(field.db_index or field.unique or field.name in firsts)


def root_of(storage: Any) -> Root | None:
    """Returns the storage's bucket, or "" for the file system, and its prefix there. None means unknown."""
    if isinstance(storage, FileSystemStorage):
        return Root("", os.path.join(os.path.realpath(storage.location), ""))
    if bucket := getattr(storage, "bucket_name", None) or getattr(storage, "azure_container", None):
        return Root(bucket, f"{getattr(storage, 'location', '').strip('/')}/".lstrip("/"))
    return None


def names_in(other: Any, storage: Any, names: Iterable[str]) -> dict[str, str]:
    """Maps what the other storage would call these files to their names. If in doubt, the two are the same."""
    if isinstance(storage, StorageGroup) or isinstance(other, StorageGroup):
        names = list(names)
        pairs = itertools.product(members_of(other), members_of(storage))
        return {theirs: ours for pair in pairs for theirs, ours in names_in(*pair, names).items()}
    ours, theirs = root_of(storage), root_of(other)
    if ours is None or theirs is None:
        return {name: name for name in names}
    paths = {ours.path + name: name for name in names if ours.bucket == theirs.bucket}
    return {path.removeprefix(theirs.path): name for path, name in paths.items() if path.startswith(theirs.path)}


def overlap(storage: Any, other: Any) -> bool:
    """Whether a file may be in both storages."""
    if isinstance(storage, StorageGroup) or isinstance(other, StorageGroup):
        return any(itertools.starmap(overlap, itertools.product(members_of(storage), members_of(other))))
    ours, theirs = root_of(storage), root_of(other)
    if ours is None or theirs is None:
        return True
    return ours.bucket == theirs.bucket and (ours.path.startswith(theirs.path) or theirs.path.startswith(ours.path))


def unwrapped(storage: Any) -> Any:
    while isinstance(storage, LazyObject):
        if storage._wrapped is empty:
            storage._setup()
        storage = storage._wrapped
    return storage


def is_same(storage: Any, other: Any) -> bool:
    """Whether two storages certainly have the same files. A file may then be deleted through either of them."""
    if isinstance(storage, StorageGroup) or isinstance(other, StorageGroup):
        ours, theirs = members_of(storage), members_of(other)
        return len(ours) == len(theirs) and all(map(is_same, ours, theirs, strict=True))
    if unwrapped(storage) is unwrapped(other):
        return True
    accounts = {(getattr(each, "endpoint_url", None), getattr(each, "account_name", None)) for each in (storage, other)}
    return len(accounts) == 1 and root_of(storage) is not None and root_of(storage) == root_of(other)


def is_watched(storage: Any) -> bool:
    return any(is_same(storage, storage_in(field)) for field in delays)


def prefix_of(storage: Any) -> str:
    """Returns the prefix of a watched storage's keys: `default`, or the first registered field with the storage."""
    if is_same(storage, default_storage):
        return "default:"
    return min(prefix_of_field(field) for field in delays if is_same(storage, storage_in(field)))


def prefix_of_field(field: Any) -> str:
    return f"{field.model._meta.label_lower}.{field.name}:"


def watched() -> dict[str, Any]:
    """The storages of the registered fields, by the prefix of their keys."""
    return {prefix_of(storage): storage for storage in map(storage_in, delays)}


def quarantine_s() -> float | None:
    """It is None only if the project has chosen to delete without a quarantine."""
    return getattr(settings, "LEASEHOLD_FILES_QUARANTINE", QUARANTINE_S)


def intercepts() -> bool:
    return bool(getattr(settings, "LEASEHOLD_FILES_INTERCEPT", False))


def matcher(setting: str) -> Callable[[str], bool]:
    """Returns a test of whether a name matches one of the setting's patterns."""
    patterns = getattr(settings, setting, ())
    if isinstance(patterns, str):
        patterns = [patterns]
    return lambda name: any(fnmatchcase(name, pattern) for pattern in patterns)


def defaults_of(field: Any) -> set[str]:
    """Returns the field's constant defaults, in Python and in the database."""
    db_default = getattr(field, "db_default", None)
    defaults = field.default, getattr(db_default, "value", db_default)
    return {default for default in defaults if isinstance(default, str)}


def key_of(prefix: str, name: str) -> str:
    return prefix + _ESCAPED.sub(lambda found: quote(found[0]), name)


def split(key: str) -> tuple[str, str]:
    """Returns the storage's label and the file's name."""
    label, _, name = key.partition(":")
    return label, unquote(name) if "%" in name else name


def storage_of(label: str) -> Any:
    if label == "default":
        return default_storage
    model, _, field = label.rpartition(".")
    try:
        return storage_in(apps.get_model(model)._meta.get_field(field))
    except LookupError, ValueError, AttributeError, FieldDoesNotExist:
        raise BadKey(f"the key must begin with 'default:' or an existing FileField, not {label!r}") from None
