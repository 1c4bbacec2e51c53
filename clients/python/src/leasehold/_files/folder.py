"""The store for a folder of a file system. The rules for its names are in tests/clients/rules/paths.txt."""

import contextlib
import itertools
import os
import shutil
from collections.abc import Callable, Iterable, Iterator
from datetime import UTC, datetime
from pathlib import Path

from .. import _messages as messages
from .._link.kafka import log
from .folding import folded_among
from .quarantine import original_of
from .store import HIDDEN, QUARANTINE, Listed, OnUnreadable, Spelling, Store, is_untidy

FOLDER_TRIES = 10
"""A file is put into its folder this often, because a worker may remove that folder while it is empty."""


class FolderStore(Store):
    """A folder of a file system. Only its owner can enter the quarantine, so a web server's user cannot."""

    def __init__(self, path: str | os.PathLike[str]) -> None:
        self._root = Path(os.path.abspath(path))

    def delete(self, key: str) -> None:
        self._path(key).unlink(missing_ok=True)
        self._prune(key)

    def exists(self, key: str) -> bool:
        with contextlib.suppress(FileNotFoundError, NotADirectoryError):
            path = self._path(key)
            path.lstat()
            return not os.path.isdir(path)
        self._root.stat()  # A missing volume raises an error, because the file may still be on it.
        return False

    def move(self, source: str, target: str) -> None:
        (self._root / QUARANTINE).mkdir(0o700, exist_ok=True)
        self._path(source).lstat()
        self._put(target, lambda path: shutil.move(self._path(source), path))
        self._prune(source)

    def put_probe(self, key: str) -> None:
        if key.startswith(QUARANTINE):
            (self._root / QUARANTINE).mkdir(0o700, parents=True, exist_ok=True)
        self._put(key, lambda path: path.write_text("A test of Leasehold's quarantine."))

    def objects(self, folder: str) -> Iterator[tuple[str, int, datetime]]:
        return self._walk(folder, lambda name, error: log.warning("%s: %s", name, messages.FOLDER_UNREADABLE(error)))

    def canonical_key(self, name: str) -> str:
        """Resolves dots, doubled slashes and links to folders. A link to a file is an object of its own."""
        if "://" in name or "\0" in name:
            return name
        if not is_untidy(name) and not self._is_behind_link(name):
            return name
        if os.path.isabs(name) and (key := self._key_at(name)):
            return key
        relative = name.strip("/")
        if key := self._key_at(f"{self._root}/{relative}"):
            return key
        # The name leaves the root, as through a link to another volume.
        parts = [part for part in relative.split("/") if part not in ("", ".")]
        return "/".join(parts) if parts and ".." not in parts else name

    def stored_versions(self, prefix: str) -> Iterable[tuple[str, str]]:
        return ()

    def _spelling(self) -> Spelling:
        return Spelling.PATHS if type(self).canonical_key is FolderStore.canonical_key else Spelling.ANY

    def _is_behind_link(self, name: str) -> bool:
        while name := name.rpartition("/")[0]:
            if os.path.islink(f"{self._root}/{name}"):
                return True
        return False

    def _key_at(self, path: str) -> str | None:
        """Returns None if the path is not below the root."""
        folder, base = os.path.split(path)
        real = os.path.normpath(os.path.join(os.path.realpath(folder), base))
        root = os.path.join(os.path.realpath(self._root), "")
        return real.removeprefix(root).replace(os.sep, "/") if real.startswith(root) else None

    def _target_of(self, key: str) -> str | None:
        try:
            written = os.readlink(f"{self._root}/{key}")
        except OSError, ValueError:
            return None
        path = os.path.join(self._root, os.path.dirname(original_of(key) or key), written)
        real = os.path.realpath(path)
        if os.path.isdir(real):
            return "" if os.path.samefile(real, self._root) else f"{self._key_at(real) or real}/"
        return self._key_at(path) or self._key_at(real) or real

    def _links(self, files_max: int | None = None) -> Iterator[tuple[str, str]]:
        """Skips the folders that cannot be read, which the report names."""
        with contextlib.suppress(FileNotFoundError, PermissionError):
            for prefix, entry in itertools.islice(self._entries("", lambda *_: None), files_max):
                if not entry.is_symlink():
                    continue
                key = prefix + entry.name
                target = self._target_of(key)
                if target is None:
                    continue
                if target == "" or target.endswith("/"):
                    yield f"{key}/", target
                else:
                    yield original_of(key) or key, target

    def _folded_among(self, keys: list[str]) -> list[str]:
        return folded_among(str(self._root), keys)

    def _may_be_one_file(self, key: str, other: str) -> bool:
        with contextlib.suppress(FileNotFoundError):
            return os.path.samefile(f"{self._root}/{key}", f"{self._root}/{other}")
        return False

    def _readable(self, folder: str, on_unreadable: OnUnreadable) -> Iterator[Listed]:
        """A subclass's listing may leave files out, which must then never be orphans."""
        if type(self).objects is not FolderStore.objects:
            return self.objects(folder)
        return self._walk(folder, on_unreadable)

    def _walk(self, folder: str, on_unreadable: OnUnreadable) -> Iterator[Listed]:
        for prefix, entry in self._entries(folder, on_unreadable):
            if entry.is_symlink() and os.path.isdir(entry):
                continue
            try:
                status = entry.stat(follow_symlinks=False)
            except FileNotFoundError:
                continue
            yield prefix + entry.name, status.st_size, datetime.fromtimestamp(status.st_mtime, UTC)

    def _entries(self, folder: str, on_unreadable: OnUnreadable) -> Iterator[tuple[str, os.DirEntry[str]]]:
        """Yields the folder's key and the entry of each file and link."""
        self._root.stat()
        folders = [folder]
        while folders:
            prefix = folders.pop()
            try:
                entries = os.scandir(self._root / prefix)
            except FileNotFoundError, NotADirectoryError:
                continue
            except PermissionError as error:
                if prefix == folder:
                    raise
                on_unreadable(prefix, error)
                continue
            with entries:
                for entry in entries:
                    if entry.is_dir(follow_symlinks=False):
                        folders.append(f"{prefix}{entry.name}/")
                    else:
                        yield prefix, entry

    def _volume(self, _prefix: str) -> object:
        with contextlib.suppress(OSError):
            status = self._root.stat()
            return status.st_dev, status.st_ino
        return None

    def _is_blank(self, _prefix: str) -> bool:
        with contextlib.suppress(FileNotFoundError), os.scandir(self._root) as entries:
            return all(entry.name == "lost+found" for entry in entries)
        return True

    def _put(self, key: str, write: Callable[[Path], object]) -> None:
        path = self._path(key)
        for tries_left in reversed(range(FOLDER_TRIES)):
            try:
                path.parent.mkdir(parents=True, exist_ok=True)
                write(path)
                return
            except FileNotFoundError, FileExistsError:
                if not tries_left:
                    raise

    def _prune(self, key: str) -> None:
        """Removes the empty folders of a quarantined copy. An upload may count on any other folder."""
        folder = key.rpartition("/")[0]
        with contextlib.suppress(OSError):
            while folder.startswith(HIDDEN):
                self._path(folder).rmdir()
                folder = folder.rpartition("/")[0]

    def _path(self, key: str) -> Path:
        if any(part in ("", ".", "..") for part in key.split("/")):
            raise ValueError(messages.KEY_OUTSIDE(repr(key)))
        return self._root / key
