"""The storages of the registered fields, as one Store whose keys are those of the outbox."""

import os
from collections import defaultdict
from collections.abc import Callable, Iterator
from typing import Any

from django.core.files.storage import FileSystemStorage

from .. import _messages as messages
from .._errors import LeaseError
from .._files.store import Listed, OnUnreadable, Spelling, Store
from . import _files, _unwatched
from ._backends import store_of
from ._names import Names

_ARCHIVED_CODES = ("InvalidObjectState", "ObjectNotInActiveTierError", "BlobArchived")


class Archived(LeaseError):
    """A file is in a tier from which the store cannot copy it."""


class Storages(Store):
    def __init__(self) -> None:
        self._cache: dict[tuple[object, ...], Any] = {}

    def delete(self, key: str) -> None:
        store, name = self._find(key)
        with _unwatched.directly():
            store.delete(name)

    def exists(self, key: str) -> bool:
        store, name = self._find(key)
        return store.exists(name)

    def move(self, source: str, target: str) -> None:
        store, name = self._find(source)
        try:
            with _unwatched.directly():
                store.move(name, locate(target)[1])
        except Exception as error:
            if _code_of(error) in _ARCHIVED_CODES:
                raise Archived(messages.FILE_ARCHIVED.reason(name)) from error
            raise

    def put_probe(self, key: str) -> None:
        store, name = self._find(key)
        store.put_probe(name)

    def objects(self, folder: str) -> Iterator[Listed]:
        def fail(_: str, error: Exception) -> None:
            raise error

        return self._readable(folder, fail)

    def canonical_key(self, name: str) -> str:
        try:
            storage, spelled = locate(name)
        except _files.BadKey:  # The deletion reports this later.
            return name
        return _files.key_of(self._prefix_of(name), self._cached(storage, Names).canonical(spelled))

    def stored_versions(self, prefix: str) -> Iterator[tuple[str, str]]:
        store, name = self._find(prefix)
        return ((_files.key_of(self._prefix_of(prefix), key), version) for key, version in store.stored_versions(name))

    def delete_stored_version(self, key: str, version: str) -> None:
        store, name = self._find(key)
        store.delete_stored_version(name, version)

    def _spelling(self) -> Spelling:
        return max((Names(storage).spelling for storage in _files.watched().values()), default=Spelling.EXACT)

    def _target_of(self, key: str) -> str | None:
        store, name = self._find(key)
        target = store._target_of(name)
        return _keys_of_target(self._prefix_of(key), target)[0] if target else None

    def _links(self, files_max: int | None = None) -> Iterator[tuple[str, str]]:
        for prefix, storage in _files.watched().items():
            for link, target in store_of(storage)._links(files_max):
                yield from ((_files.key_of(prefix, link), key) for key in _keys_of_target(prefix, target))

    def _folded_among(self, keys: list[str]) -> list[str]:
        found = []
        for storage, keys_by_name in by_storage(keys):
            names = self._cached(storage, store_of)._folded_among(list(keys_by_name))
            found += [keys_by_name[name] for name in names]
        return found

    def _may_be_one_file(self, key: str, other: str) -> bool:
        store, name = self._find(key)
        return store._may_be_one_file(name, self._name_of(other))

    def _legacy_place(self, key: str) -> str | None:
        storage, name = locate(key)
        is_azure = any(hasattr(member, "azure_container") for member in _files.members_of(storage))
        place = store_of(storage)._legacy_place(name) if is_azure else None
        return place and _files.key_of(self._prefix_of(key), place)

    def _readable(self, folder: str, on_unreadable: OnUnreadable) -> Iterator[Listed]:
        """A storage that is a folder of another lists its own files. One that several fields share is listed once."""
        groups_last = sorted(_files.watched().items(), key=lambda pair: isinstance(pair[1], _files.StorageGroup))
        members = [(prefix, member) for prefix, storage in groups_last for member in _files.members_of(storage)]
        storages = [storage for _, storage in members]
        for index, (prefix, storage) in enumerate(members):
            store = store_of(storage)
            has_no_files = len(members) > 1 and store._is_blank("")
            if has_no_files or any(_files.is_same(storage, earlier) for earlier in storages[:index]):
                continue
            inner_folders = _inner_folders(storage, storages)
            for name, size, changed in store._readable(folder, _with_prefix(prefix, on_unreadable)):
                if not name.startswith(inner_folders):
                    yield _files.key_of(prefix, name), size, changed

    def _under(self, folder: str) -> Iterator[Listed]:
        store, name = self._find(folder)
        prefix = self._prefix_of(folder)
        return ((_files.key_of(prefix, key), size, changed) for key, size, changed in store.objects(name))

    def _prefixes(self) -> list[str]:
        return sorted(_files.watched())

    def _prefixes_of(self, keys: list[str]) -> list[str]:
        """Leaves out a key without a storage, which its deletion reports."""
        return sorted({self._prefix_of(key) for _, known in by_storage(keys) for key in known.values()})

    def _prefix_of(self, key: str) -> str:
        return key[: key.find(":") + 1]

    def _name_of(self, key: str) -> str:
        return _files.split(key)[1]

    def _volume(self, prefix: str) -> object:
        try:
            return self._find(prefix)[0]._volume("")
        except _files.BadKey:  # The deletion reports this later.
            return None

    def _is_blank(self, prefix: str) -> bool:
        return self._find(prefix)[0]._is_blank("")

    def _find(self, key: str) -> tuple[Store, str]:
        storage, name = locate(key)
        return self._cached(storage, store_of), name

    def _cached[T](self, storage: Any, make: Callable[[Any], T]) -> T:
        """Reuses what was made for a folder, where making it would take as long as the move of a file."""
        storage = _files.unwrapped(storage)
        if not isinstance(storage, FileSystemStorage):
            return make(storage)
        key = (make, id(storage), storage.location)
        if key not in self._cache:
            self._cache[key] = make(storage)
        made: T = self._cache[key]
        return made


def locate(key: str) -> tuple[Any, str]:
    """Returns the key's storage, and the file's name there."""
    label, name = _files.split(key)
    storage = _files.storage_of(label)
    if _files.key_of(f"{label}:", name) != key:  # The decoded name would be that of another file.
        raise _files.BadKey("a % in a file's name must be written %25: queue it with leasehold.django.enqueue")
    return storage, name


def by_storage(keys: list[str]) -> Iterator[tuple[Any, dict[str, str]]]:
    """Yields each storage with its keys, by the names of their files."""
    by_label: dict[str, dict[str, str]] = defaultdict(dict)
    for key in keys:
        label, name = _files.split(key)
        by_label[label][name] = key
    for label, keys_by_name in by_label.items():
        try:
            storage = _files.storage_of(label)
        except _files.BadKey:  # The deletion reports this later, and fails only these keys.
            continue
        yield storage, keys_by_name


def _keys_of_target(prefix: str, target: str) -> list[str]:
    """Returns the keys of a link's target, which may be in several watched storages."""
    if os.path.isabs(target):
        return _keys_of_path(target) or [target]
    storage = _files.storage_of(prefix.removesuffix(":"))
    keys = [_files.key_of(prefix, target)]
    for other_prefix, other in _files.watched().items():
        if other_prefix != prefix and _files.root_of(other):
            keys += [_files.key_of(other_prefix, name) for name in _files.names_in(other, storage, [target])]
    return keys


def _keys_of_path(path: str) -> list[str]:
    keys = []
    for prefix, storage in _files.watched().items():
        for root in map(_files.root_of, _files.members_of(storage)):
            if root and not root.bucket and path.startswith(root.path):
                keys.append(_files.key_of(prefix, path.removeprefix(root.path)))
    return keys


def _inner_folders(storage: Any, others: list[Any]) -> tuple[str, ...]:
    """Returns the folders of this storage that are the roots of other storages."""
    own = _files.root_of(storage)
    if not own:
        return ()
    paths = [root.path for root in map(_files.root_of, others) if root and root.bucket == own.bucket]
    return tuple(path.removeprefix(own.path) for path in paths if path != own.path and path.startswith(own.path))


def _with_prefix(prefix: str, on_unreadable: OnUnreadable) -> OnUnreadable:
    return lambda folder, error: on_unreadable(prefix + folder, error)


def _code_of(error: Exception) -> object:
    """Returns the code in an error of boto3 or of Azure's library."""
    response = getattr(error, "response", None)
    if isinstance(response, dict):
        return response.get("Error", {}).get("Code")
    return getattr(error, "error_code", None)
