"""Where the files are."""

import abc
import enum
import os
from collections.abc import Callable, Iterable
from datetime import datetime

QUARANTINE = ".quarantine/"
HIDDEN = f"{QUARANTINE}~/"
"""Below it, each key is a folder, in which its file has a random name."""
Listed = tuple[str, int, datetime]
Skip = Callable[[str, Exception], object]
UNTIDY_PATTERNS = ".%", "/%", "%.", "%/", "%./%", "%//%", "%\\%"
"""What `is_untidy` finds, for LIKE."""
SOFT_DELETED = "soft-deleted"
"""It stands for the id of a version that only the end of its retention removes."""
LINKS_MAX = 8
"""So many links in a row are followed, which also ends a circle."""


class Spelling(enum.IntEnum):
    """Which names a store may change before it opens a file."""

    EXACT = 0
    PATHS = 1
    """Only untidy ones, and those that lead through a link."""
    ANY = 2

    def may_change(self, name: str) -> bool:
        return is_untidy(name) if self is Spelling.PATHS else self is Spelling.ANY


def is_untidy(name: str) -> bool:
    return "./" in name or "//" in name or "\\" in name or name.strip("./") != name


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
        """If this is a link: the key to which it leads, or an absolute path outside the store."""
        return None

    def _links(self) -> Iterable[tuple[str, str]]:
        """Each link with its target, also those in the quarantine. A folder's key ends with a slash."""
        return ()

    def _targets_of(self, key: str) -> list[str]:
        """The further objects that opening this key needs. The last one has the content."""
        targets: list[str] = []
        while len(targets) < LINKS_MAX and (target := self._target_of(key)):
            if target.endswith("/") or os.path.isabs(target):
                break
            targets.append(key := target)
        return targets

    def _can_open(self, name: str) -> bool:
        key = self.canonical_key(name)
        return all(map(self.exists, [key, *self._targets_of(key)]))

    def _may_be_one_file(self, _key: str, _other: str) -> bool:
        """For two keys that differ only in a way that some stores ignore."""
        return True

    def _former_place(self, _key: str) -> str | None:
        """Where release 0.6.0 has quarantined the file, if the application can have a file of its own there."""
        return None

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
