"""The storages of the registered fields, as one Store whose keys are those of the outbox."""

from collections.abc import Iterator
from datetime import datetime
from pathlib import Path
from typing import Any

from django.core.files.storage import FileSystemStorage

from .._files.store import QUARANTINE, FolderStore, Store
from . import _files, _uploads

Listed = tuple[str, int, datetime]
_COPIED = ("ACL", "ServerSideEncryption", "SSEKMSKeyId", "StorageClass")  # what a copy on S3 does not inherit


class Storages(Store):
    def delete(self, key: str) -> None:
        storage, name = locate(key)
        with _uploads.directly():
            storage.delete(name)

    def exists(self, key: str) -> bool:
        storage, name = locate(key)
        return _store_of(storage).exists(name)

    def move(self, source: str, target: str) -> None:
        storage, name = locate(source)
        with _uploads.directly():
            _store_of(storage).move(name, locate(target)[1])

    def objects(self, folder: str) -> Iterator[Listed]:
        """A storage that is a folder of another lists its own files."""
        watched = _files.watched()
        roots = [root for root in map(_files.root_of, watched.values()) if root]
        for prefix, storage in watched.items():
            bucket, root = _files.root_of(storage) or (None, "")
            inner = [path for other, path in roots if other == bucket and path != root and path.startswith(root)]
            for name, size, changed in _store_of(storage).objects(folder):
                if not (root + name).startswith(tuple(inner)):
                    yield _files.key_of(prefix, name), size, changed

    def _name_of(self, key: str) -> str:
        return _files.split(key)[1]

    def _quarantined(self, key: str) -> str:
        return key.replace(":", f":{QUARANTINE}", 1)

    def _original(self, key: str) -> str | None:
        return key.replace(QUARANTINE, "", 1) if self._name_of(key).startswith(QUARANTINE) else None


def locate(key: str) -> tuple[Any, str]:
    label, name = _files.split(key)
    storage = _files.storage_of(label)
    if _files.key_of(f"{label}:", name) != key:  # decoding it would name another file
        raise _files.BadKey("a % in a file's name must be written %25: queue it with leasehold.django.enqueue")
    return storage, name


def _store_of(storage: Any) -> Store:
    if isinstance(storage, FileSystemStorage):
        return _Folder(storage)
    return _Bucket(storage) if hasattr(getattr(storage, "bucket", None), "Object") else _Any(storage)


class _Folder(FolderStore):
    def __init__(self, storage: Any) -> None:
        super().__init__(storage.location)
        self._storage = storage

    def _path(self, key: str) -> Path:
        return Path(self._storage.path(key))


class _Any(Store):
    """With the methods of every Storage, a move is a download and an upload."""

    def __init__(self, storage: Any) -> None:
        self._storage = storage

    def delete(self, key: str) -> None:
        self._storage.delete(key)

    def exists(self, key: str) -> bool:
        return bool(self._storage.exists(key))

    def move(self, source: str, target: str) -> None:
        if self.exists(target):
            self.delete(target)
        with self._storage.open(source) as content:
            saved = self._storage.save(target, content)
        if saved != target:
            self.delete(saved)
            raise OSError(f"the storage has renamed {target} to {saved}, so it cannot have a quarantine")
        self.delete(source)

    def objects(self, folder: str) -> Iterator[Listed]:
        folders = [folder] if not folder or folder.rstrip("/") in self._storage.listdir("")[0] else []
        while folders:
            inner, names = self._storage.listdir(prefix := folders.pop())
            folders += [f"{prefix}{name}/" for name in inner]
            for name in (prefix + name for name in names if name):
                yield name, self._storage.size(name), self._storage.get_modified_time(name)


class _Bucket(_Any):
    """The S3 storage of django-storages. The server copies, and lists a thousand objects in one call."""

    def exists(self, key: str) -> bool:
        """Some versions of the storage deny every file if they may overwrite it."""
        try:
            self._object(key).load()
        except self._storage.bucket.meta.client.exceptions.ClientError as error:
            if error.response["ResponseMetadata"]["HTTPStatusCode"] == 404:
                return False
            raise
        return True

    def move(self, source: str, target: str) -> None:
        """In the quarantine, an object has no public ACL."""
        old, wanted = self._object(source), {"ACL": self._storage.default_acl}
        wanted |= self._storage.get_object_parameters(target.removeprefix(QUARANTINE))
        wanted |= {"ACL": None} if target.startswith(QUARANTINE) else {}
        options = {name: value for name in _COPIED if (value := wanted.get(name))}
        self._object(target).copy_from(CopySource={"Bucket": old.bucket_name, "Key": old.key}, **options)
        self.delete(source)

    def objects(self, folder: str) -> Iterator[Listed]:
        root = self._object("").key
        for one in self._storage.bucket.objects.filter(Prefix=root + folder):
            if not one.key.endswith("/"):
                yield one.key.removeprefix(root), one.size, one.last_modified

    def _object(self, name: str) -> Any:
        return self._storage.bucket.Object(f"{self._storage.location.strip('/')}/".lstrip("/") + name)
