"""Where the files are."""

import abc
import contextlib
import os
import shutil
from collections.abc import Iterable, Iterator
from datetime import datetime, timezone
from pathlib import Path

from .. import _say as say

QUARANTINE = ".quarantine/"


class Store(abc.ABC):
    """What a `Deleter` needs for its quarantine and its report. The quarantine is the store's folder `.quarantine/`."""

    @abc.abstractmethod
    def delete(self, key: str) -> None:
        """It must accept a missing object."""

    @abc.abstractmethod
    def exists(self, key: str) -> bool:
        """It must raise if it cannot tell."""

    @abc.abstractmethod
    def move(self, source: str, target: str) -> None:
        """Replaces the target. After a crash, the whole object must be under one of the keys, or under both."""

    @abc.abstractmethod
    def objects(self, folder: str) -> Iterable[tuple[str, int, datetime]]:
        """The key, size and time of the last change of each object under the folder, which is "" or ends with /."""

    def _name_of(self, key: str) -> str:
        """The end of the key, by which the application knows the file."""
        return key

    def _quarantined(self, key: str) -> str:
        name = self._name_of(key)
        return key.removesuffix(name) + QUARANTINE + name

    def _original(self, key: str) -> str | None:
        """None unless the key is in the quarantine."""
        name = self._name_of(key)
        return key.removesuffix(name) + name.removeprefix(QUARANTINE) if name.startswith(QUARANTINE) else None


class FolderStore(Store):
    """A folder of a file system. Only its owner can enter the quarantine, so a web server's user cannot."""

    def __init__(self, path: str | os.PathLike[str]) -> None:
        self._root = Path(os.path.abspath(path))

    def delete(self, key: str) -> None:
        self._path(key).unlink(missing_ok=True)

    def exists(self, key: str) -> bool:
        with contextlib.suppress(FileNotFoundError, NotADirectoryError):
            (path := self._path(key)).lstat()
            return not os.path.isdir(path)
        self._root.stat()  # a volume that is missing has not lost the file
        return False

    def move(self, source: str, target: str) -> None:
        (self._root / QUARANTINE).mkdir(0o700, exist_ok=True)
        (path := self._path(target)).parent.mkdir(parents=True, exist_ok=True)
        shutil.move(self._path(source), path)

    def objects(self, folder: str) -> Iterator[tuple[str, int, datetime]]:
        self._root.stat()
        folders = [folder] if (self._root / folder).exists() else []
        while folders:
            with os.scandir(self._root / (prefix := folders.pop())) as entries:
                for entry in entries:
                    if entry.is_dir(follow_symlinks=False):
                        folders.append(f"{prefix}{entry.name}/")
                    elif not entry.is_dir():
                        with contextlib.suppress(FileNotFoundError):
                            status = entry.stat(follow_symlinks=False)
                            changed = datetime.fromtimestamp(status.st_mtime, timezone.utc)
                            yield prefix + entry.name, status.st_size, changed

    def _path(self, key: str) -> Path:
        if any(part in ("", ".", "..") for part in key.split("/")):
            raise ValueError(say.KEY_OUTSIDE(repr(key)))
        return self._root / key
