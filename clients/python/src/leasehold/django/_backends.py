"""Chooses the `Store` for a Django storage."""

import contextlib
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from django.core.files.storage import FileSystemStorage

from .._files.folder import FolderStore
from .._files.quarantine import original_of
from .._files.store import HIDDEN, QUARANTINE, Listed, Store
from . import _files
from ._remote_stores import AzureStore, GenericStore, GoogleStore, S3Store


def store_of(storage: Any) -> Store:
    if isinstance(storage, _files.StorageGroup):
        return _GroupStore(list(map(store_of, storage.members)))
    if isinstance(storage, FileSystemStorage):
        return _FileSystemStore(storage)
    if hasattr(storage, "azure_container"):
        return AzureStore(storage)
    bucket = getattr(storage, "bucket", None)
    if hasattr(bucket, "Object"):
        return S3Store(storage)
    if hasattr(bucket, "get_blob"):
        return GoogleStore(storage)
    return GenericStore(storage)


class _FileSystemStore(FolderStore):
    def __init__(self, storage: Any) -> None:
        super().__init__(storage.location)
        self._storage = storage

    def delete(self, key: str) -> None:
        self._storage.delete(key)
        self._prune(key)
        self._prune_upload_folders(original_of(key) or key)

    def _prune_upload_folders(self, name: str) -> None:
        """Removes the folders that this deletion has emptied. Django makes them again for an upload.

        Those at the top and those that `upload_to` names may be the administrator's. A folder also stays while a file
        may come back to it, so that it keeps its owner and its mode.
        """
        named = [f"{field.upload_to}/" for field in _files.all_fields() if not callable(field.upload_to)]
        folder = name.rpartition("/")[0]
        with contextlib.suppress(OSError):
            while "/" in folder and not folder.startswith(QUARANTINE):
                if any(path.startswith(f"{folder}/") for path in named) or self._path(HIDDEN + folder).exists():
                    return
                self._path(folder).rmdir()
                folder = folder.rpartition("/")[0]

    def _path(self, key: str) -> Path:
        return Path(self._storage.path(key))


class _GroupStore(Store):
    """The storages among which a field picks by row. A storage may lack its folder until it has a file."""

    def __init__(self, members: list[Store]) -> None:
        self._members = [member for member in members if not member._is_blank("")] or members

    def delete(self, key: str) -> None:
        for member in self._members:
            member.delete(key)

    def exists(self, key: str) -> bool:
        return any(member.exists(key) for member in self._members)

    def move(self, source: str, target: str) -> None:
        """A copy from before the file's move to another member goes, or a restore would put it back there too."""
        having = [member for member in self._members if member.exists(source)]
        for member in self._members:
            if member in having:
                member.move(source, target)
            elif having and original_of(target):
                member.delete(target)

    def objects(self, folder: str) -> Iterator[Listed]:
        return (listed for member in self._members for listed in member.objects(folder))

    def put_probe(self, key: str) -> None:
        for member in self._members:
            member.put_probe(key)

    def stored_versions(self, prefix: str) -> Iterator[tuple[str, str]]:
        return (version for member in self._members for version in member.stored_versions(prefix))

    def delete_stored_version(self, key: str, version: str) -> None:
        for member in self._members:
            if (key, version) in member.stored_versions(key):
                member.delete_stored_version(key, version)

    def _target_of(self, key: str) -> str | None:
        return next(filter(None, (member._target_of(key) for member in self._members)), None)

    def _links(self, files_max: int | None = None) -> Iterator[tuple[str, str]]:
        return (link for member in self._members for link in member._links(files_max))

    def _folded_among(self, keys: list[str]) -> list[str]:
        return [key for member in self._members for key in member._folded_among(keys)]

    def _may_be_one_file(self, key: str, other: str) -> bool:
        return any(member._may_be_one_file(key, other) for member in self._members)

    def _legacy_place(self, key: str) -> str | None:
        return next(filter(None, (member._legacy_place(key) for member in self._members)), None)

    def _volume(self, prefix: str) -> object:
        return [member._volume(prefix) for member in self._members]

    def _is_blank(self, prefix: str) -> bool:
        return all(member._is_blank(prefix) for member in self._members)
