"""The storages of the registered fields, as one Store whose keys are those of the outbox."""

import functools
from collections.abc import Iterator
from typing import Any

from .. import _say as say
from .._errors import LeaseError
from .._files.store import Listed, Skip, Store
from . import _files, _uploads
from ._backends import store_of


class Archived(LeaseError):
    """A file is in a tier from which the store cannot copy it."""


class Storages(Store):
    def delete(self, key: str) -> None:
        store, name = _find(key)
        with _uploads.directly():
            store.delete(name)

    def exists(self, key: str) -> bool:
        store, name = _find(key)
        return store.exists(name)

    def move(self, source: str, target: str) -> None:
        store, name = _find(source)
        try:
            with _uploads.directly():
                store.move(name, locate(target)[1])
        except Exception as error:
            answer = getattr(error, "response", None)
            code = answer.get("Error", {}).get("Code") if isinstance(answer, dict) else getattr(error, "error_code", "")
            if code in ("InvalidObjectState", "ObjectNotInActiveTierError", "BlobArchived"):
                raise Archived(say.FILE_ARCHIVED(name)) from error
            raise

    def put_probe(self, key: str) -> None:
        store, name = _find(key)
        store.put_probe(name)

    def objects(self, folder: str) -> Iterator[Listed]:
        def fail(_: str, error: Exception) -> None:
            raise error

        return self._readable(folder, fail)

    def _readable(self, folder: str, skip: Skip) -> Iterator[Listed]:
        """A storage that is a folder of another lists its own files, and one that several fields have lists once."""
        watched = sorted(_files.watched().items(), key=lambda pair: isinstance(pair[1], _files.Several))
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
        (store, name), prefix = _find(folder), self._prefix_of(folder)
        return ((_files.key_of(prefix, one), size, changed) for one, size, changed in store.objects(name))

    def _prefixes(self) -> list[str]:
        return sorted(_files.watched())

    def _prefix_of(self, key: str) -> str:
        return "".join(key.partition(":")[:2]) if ":" in key else ""

    def _name_of(self, key: str) -> str:
        return _files.split(key)[1]

    def _volume(self, prefix: str) -> object:
        try:
            return _find(prefix)[0]._volume("")
        except _files.BadKey:  # which the deletion reports
            return None

    def _is_blank(self, prefix: str) -> bool:
        return _find(prefix)[0]._is_blank("")


def locate(key: str) -> tuple[Any, str]:
    label, name = _files.split(key)
    storage = _files.storage_of(label)
    if _files.key_of(f"{label}:", name) != key:  # decoding it would name another file
        raise _files.BadKey("a % in a file's name must be written %25: queue it with leasehold.django.enqueue")
    return storage, name


def _skip(skip: Skip, prefix: str, folder: str, error: Exception) -> None:
    skip(prefix + folder, error)


def _find(key: str) -> tuple[Store, str]:
    storage, name = locate(key)
    return store_of(storage), name
