"""The storages of the registered fields, as one Store whose keys are those of the outbox."""

import functools
import os
from collections.abc import Callable, Iterator
from typing import Any, TypeVar

from django.core.files.storage import FileSystemStorage

from .. import _say as say
from .._errors import LeaseError
from .._files.store import Listed, Skip, Spelling, Store
from . import _direct, _files
from ._backends import store_of
from ._names import Names

T = TypeVar("T")


class Archived(LeaseError):
    """A file is in a tier from which the store cannot copy it."""


class Storages(Store):
    def __init__(self) -> None:
        self._made: dict[tuple[object, ...], Any] = {}

    def delete(self, key: str) -> None:
        store, name = self._find(key)
        with _direct.directly():
            store.delete(name)

    def exists(self, key: str) -> bool:
        store, name = self._find(key)
        return store.exists(name)

    def move(self, source: str, target: str) -> None:
        store, name = self._find(source)
        try:
            with _direct.directly():
                store.move(name, locate(target)[1])
        except Exception as error:
            answer = getattr(error, "response", None)
            code = answer.get("Error", {}).get("Code") if isinstance(answer, dict) else getattr(error, "error_code", "")
            if code in ("InvalidObjectState", "ObjectNotInActiveTierError", "BlobArchived"):
                raise Archived(say.FILE_ARCHIVED(name)) from error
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
        except _files.BadKey:  # which the deletion reports
            return name
        return _files.key_of(self._prefix_of(name), self._of(storage, Names).canonical(spelled))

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

    def _links(self) -> Iterator[tuple[str, str]]:
        for prefix, storage in _files.watched().items():
            for link, target in store_of(storage)._links():
                yield from ((_files.key_of(prefix, link), key) for key in _keys_of_target(prefix, target))

    def _may_be_one_file(self, key: str, other: str) -> bool:
        store, name = self._find(key)
        return store._may_be_one_file(name, self._name_of(other))

    def _former_place(self, key: str) -> str | None:
        storage, name = locate(key)
        is_azure = any(hasattr(member, "azure_container") for member in _files.members_of(storage))
        place = store_of(storage)._former_place(name) if is_azure else None
        return place and _files.key_of(self._prefix_of(key), place)

    def _readable(self, folder: str, skip: Skip) -> Iterator[Listed]:
        """A storage that is a folder of another lists its own files, and one that several fields have lists once."""
        watched = sorted(_files.watched().items(), key=lambda pair: isinstance(pair[1], _files.StorageGroup))
        parts = [(prefix, one) for prefix, storage in watched for one in _files.members_of(storage)]
        roots = list(filter(None, (_files.root_of(one) for _, one in parts)))
        for at, (prefix, storage) in enumerate(parts):
            bucket, root = _files.root_of(storage) or (None, "")
            inner = tuple(path for other, path in roots if other == bucket and path != root and path.startswith(root))
            store = store_of(storage)
            is_unused = len(parts) > 1 and store._is_blank("")
            if is_unused or any(_files.is_same(storage, other) for _, other in parts[:at]):
                continue
            for name, size, changed in store._readable(folder, functools.partial(_skip, skip, prefix)):
                if not (root + name).startswith(inner):
                    yield _files.key_of(prefix, name), size, changed

    def _under(self, folder: str) -> Iterator[Listed]:
        (store, name), prefix = self._find(folder), self._prefix_of(folder)
        return ((_files.key_of(prefix, one), size, changed) for one, size, changed in store.objects(name))

    def _prefixes(self) -> list[str]:
        return sorted(_files.watched())

    def _prefix_of(self, key: str) -> str:
        return "".join(key.partition(":")[:2]) if ":" in key else ""

    def _name_of(self, key: str) -> str:
        return _files.split(key)[1]

    def _volume(self, prefix: str) -> object:
        try:
            return self._find(prefix)[0]._volume("")
        except _files.BadKey:  # which the deletion reports
            return None

    def _is_blank(self, prefix: str) -> bool:
        return self._find(prefix)[0]._is_blank("")

    def _find(self, key: str) -> tuple[Store, str]:
        storage, name = locate(key)
        return self._of(storage, store_of), name

    def _of(self, storage: Any, make: Callable[[Any], T]) -> T:
        """Reuses what was made for a folder, where making it would take as long as the move of a file."""
        storage = _files.unwrapped(storage)
        if not isinstance(storage, FileSystemStorage):
            return make(storage)
        if (key := (make, id(storage), storage.location)) not in self._made:
            self._made[key] = make(storage)
        made: T = self._made[key]
        return made


def locate(key: str) -> tuple[Any, str]:
    label, name = _files.split(key)
    storage = _files.storage_of(label)
    if _files.key_of(f"{label}:", name) != key:  # decoding it would name another file
        raise _files.BadKey("a % in a file's name must be written %25: queue it with leasehold.django.enqueue")
    return storage, name


def _keys_of_target(prefix: str, target: str) -> list[str]:
    """A link may lead into another watched storage. A path that is in none stays as it is."""
    watched = _files.watched()
    if not os.path.isabs(target):
        storage = _files.storage_of(prefix.removesuffix(":"))
        folders = {label: other for label, other in watched.items() if label != prefix and _files.root_of(other)}
        others = (
            _files.key_of(label, name)
            for label, other in folders.items()
            for name in _files.names_in(other, storage, [target])
        )
        return [_files.key_of(prefix, target), *others]
    keys = []
    for label, other in watched.items():
        for bucket, root in filter(None, map(_files.root_of, _files.members_of(other))):
            if not bucket and target.startswith(root):
                keys.append(_files.key_of(label, target.removeprefix(root)))
    return keys or [target]


def _skip(skip: Skip, prefix: str, folder: str, error: Exception) -> None:
    skip(prefix + folder, error)
