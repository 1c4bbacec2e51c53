"""Where the files are."""

import abc
import contextlib
import os
import shutil
from collections.abc import Callable, Iterable, Iterator
from datetime import datetime, timezone
from pathlib import Path

from .. import _say as say
from .._link.kafka import log

QUARANTINE = ".quarantine/"
HIDDEN = f"{QUARANTINE}~/"
"""Below it, each key is a folder, in which its file has a random name."""
Listed = tuple[str, int, datetime]
Skip = Callable[[str, Exception], object]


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

    def put_probe(self, key: str) -> None:
        """Creates a small object, with which a worker tests the quarantine before it moves a real file. Optional."""
        raise NotImplementedError

    def _prefixes(self) -> list[str]:
        """A store that joins several tells them apart by the beginning of a key."""
        return [""]

    def _prefix_of(self, _key: str) -> str:
        return ""

    def _name_of(self, key: str) -> str:
        """The end of the key, by which the application knows the file."""
        return key

    def _under(self, folder: str) -> Iterable[Listed]:
        """As `objects`, for a folder that is written as a key."""
        return self.objects(folder)

    def _readable(self, folder: str, _skip: Skip) -> Iterable[Listed]:
        """As `objects`, but it goes on after an inner folder that cannot be read."""
        return self.objects(folder)

    def _volume(self, _prefix: str) -> object:
        """It changes if the store is exchanged under a running worker."""
        return None

    def _is_blank(self, _prefix: str) -> bool:
        """Whether it looks as a mount point does without its volume."""
        return False


class FolderStore(Store):
    """A folder of a file system. Only its owner can enter the quarantine, so a web server's user cannot."""

    def __init__(self, path: str | os.PathLike[str]) -> None:
        self._root = Path(os.path.abspath(path))

    def delete(self, key: str) -> None:
        self._path(key).unlink(missing_ok=True)
        self._prune(key)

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
        self._prune(source)

    def put_probe(self, key: str) -> None:
        (path := self._path(key)).parent.mkdir(parents=True, exist_ok=True)
        path.write_text("A test of Leasehold's quarantine.")

    def objects(self, folder: str) -> Iterator[tuple[str, int, datetime]]:
        return self._walk(folder, lambda name, error: log.warning("%s: %s", name, say.FOLDER_UNREADABLE(error)))

    def _readable(self, folder: str, skip: Skip) -> Iterator[Listed]:
        """A subclass's listing may leave files out, which must then never be orphans."""
        return self._walk(folder, skip) if type(self).objects is FolderStore.objects else self.objects(folder)

    def _walk(self, folder: str, skip: Skip) -> Iterator[Listed]:
        self._root.stat()
        folders = [folder]
        while folders:
            try:
                entries = os.scandir(self._root / (prefix := folders.pop()))
            except (FileNotFoundError, NotADirectoryError):
                continue
            except PermissionError as error:
                if prefix == folder:
                    raise
                skip(prefix, error)
                continue
            with entries:
                for entry in entries:
                    if entry.is_dir(follow_symlinks=False):
                        folders.append(f"{prefix}{entry.name}/")
                    elif not entry.is_dir():
                        with contextlib.suppress(FileNotFoundError):
                            status = entry.stat(follow_symlinks=False)
                            changed = datetime.fromtimestamp(status.st_mtime, timezone.utc)
                            yield prefix + entry.name, status.st_size, changed

    def _volume(self, _prefix: str) -> object:
        with contextlib.suppress(OSError):
            return (status := self._root.stat()).st_dev, status.st_ino
        return None

    def _is_blank(self, _prefix: str) -> bool:
        with contextlib.suppress(FileNotFoundError), os.scandir(self._root) as entries:
            return all(entry.name == "lost+found" for entry in entries)
        return True

    def _prune(self, key: str) -> None:
        if key.startswith(HIDDEN):
            with contextlib.suppress(OSError):
                self._path(key).parent.rmdir()

    def _path(self, key: str) -> Path:
        if any(part in ("", ".", "..") for part in key.split("/")):
            raise ValueError(say.KEY_OUTSIDE(repr(key)))
        return self._root / key
