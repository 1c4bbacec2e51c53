"""The interface to the folder or bucket that has the files."""

import abc
import enum
import os
from collections.abc import Callable, Iterable
from datetime import datetime

QUARANTINE = ".quarantine/"
HIDDEN = f"{QUARANTINE}~/"
"""In this folder, each key has a folder of its own, in which its file has a random name."""
QUARANTINE_S = 30 * 86400
"""The default time from a file's move into the quarantine to its purge."""
NO_QUARANTINE_LINE = "quarantine=None (in Django, LEASEHOLD_FILES_QUARANTINE = None)"
Listed = tuple[str, int, datetime]
OnUnreadable = Callable[[str, Exception], object]
"""Gets a folder that cannot be listed, and the error."""
UNTIDY_PATTERNS = ".%", "/%", "%.", "%/", "%./%", "%//%", "%\\%"
"""These LIKE patterns match the names that `is_untidy` accepts."""
SOFT_DELETED = "soft-deleted"
"""This text stands for the id of a version that only the end of its retention removes."""
LINKS_MAX = 8
"""At most this many links in a row are followed, because links can form a circle."""


class Spelling(enum.IntEnum):
    """Which names a store may change before it opens a file."""

    EXACT = 0
    PATHS = 1
    """The store changes only untidy names, and names that lead through a link."""
    ANY = 2

    def may_change(self, name: str) -> bool:
        if self is Spelling.PATHS:
            return is_untidy(name)
        return self is Spelling.ANY


def is_untidy(name: str) -> bool:
    return "./" in name or "//" in name or "\\" in name or name.strip("./") != name


class Store(abc.ABC):
    """What a `Deleter` needs for its quarantine and its report. The quarantine is the store's folder `.quarantine/`."""

    @abc.abstractmethod
    def delete(self, key: str) -> None:
        """Deletes the object. A missing object is no error."""

    @abc.abstractmethod
    def exists(self, key: str) -> bool:
        """Whether the store has the object. It must raise an error if it cannot tell."""

    @abc.abstractmethod
    def move(self, source: str, target: str) -> None:
        """Replaces the target. After a crash, the whole object must be under one of the keys, or under both."""

    @abc.abstractmethod
    def objects(self, folder: str) -> Iterable[tuple[str, int, datetime]]:
        """The key, size and time of the last change of each object under the folder, which is "" or ends with /."""

    def put_probe(self, key: str) -> None:
        """Creates a small object, with which a worker tests the quarantine and marks the store as its own. Optional."""
        raise NotImplementedError

    def canonical_key(self, name: str) -> str:
        """The key under which `objects` lists the file that this name opens, whether or not the file exists.

        Override it if several names open one file. It must be quick, and return a name that it refuses unchanged.
        """
        return name

    def stored_versions(self, prefix: str) -> Iterable[tuple[str, str]]:
        """The key and id of each version with content whose key begins so, for an erasure. Optional."""
        raise NotImplementedError("it has no method stored_versions")

    def delete_stored_version(self, key: str, version: str) -> None:
        """Deletes one of `stored_versions` for good."""
        raise NotImplementedError("it has no method delete_stored_version")

    def _spelling(self) -> Spelling:
        return Spelling.EXACT if type(self).canonical_key is Store.canonical_key else Spelling.ANY

    def _target_of(self, _key: str) -> str | None:
        """Returns the key to which a link leads, or an absolute path outside the store. A file has no target."""
        return None

    def _links(self, _files_max: int | None = None, /) -> Iterable[tuple[str, str]]:
        """Lists each link with its target, including quarantined links. A folder's key ends with a slash."""
        return ()

    def _targets_of(self, key: str) -> list[str]:
        """Returns the further objects that opening this key needs. The last one has the content."""
        targets: list[str] = []
        while len(targets) < LINKS_MAX and (target := self._target_of(key)):
            if target.endswith("/") or os.path.isabs(target):
                break
            targets.append(target)
            key = target
        return targets

    def _can_open(self, name: str) -> bool:
        key = self.canonical_key(name)
        return all(map(self.exists, [key, *self._targets_of(key)]))

    def _folded_among(self, _keys: list[str]) -> list[str]:
        """Returns the keys whose files also open in another case or Unicode form."""
        return []

    def _may_be_one_file(self, _key: str, _other: str) -> bool:
        """Whether two keys may open one file. They differ only in a way that some stores ignore."""
        return True

    def _legacy_place(self, _key: str) -> str | None:
        """Returns where release 0.6.0 has quarantined the file, if the application may use that place too."""
        return None

    def _prefixes(self) -> list[str]:
        """A store that joins several storages gives the keys of each storage a prefix."""
        return [""]

    def _prefixes_of(self, keys: list[str]) -> list[str]:
        """Returns the prefixes of the storages that have these keys."""
        return [""]

    def _prefix_of(self, _key: str) -> str:
        return ""

    def _name_of(self, key: str) -> str:
        """Returns the name by which the application knows the file, without the storage's prefix."""
        return key

    def _under(self, folder: str) -> Iterable[Listed]:
        """Lists a folder of one storage. The folder begins with that storage's prefix."""
        return self.objects(folder)

    def _readable(self, folder: str, _on_unreadable: OnUnreadable) -> Iterable[Listed]:
        """Lists as `objects` does, but goes on after an inner folder that cannot be read."""
        return self.objects(folder)

    def _volume(self, _prefix: str) -> object:
        """Returns a value that changes if the store is exchanged under a running worker."""
        return None

    def _is_blank(self, _prefix: str) -> bool:
        """Whether the store looks as a mount point does without its volume."""
        return False
