"""Asks a storage which file a name means. It makes no connection, because each save of a new name comes here."""

import functools
import os
import posixpath
from collections.abc import Callable
from typing import Any

from django.core.exceptions import SuspiciousOperation
from django.core.files.storage import FileSystemStorage, Storage

from .._files.folder import FolderStore
from .._files.store import Spelling
from . import _files

_PROBE = " Aa/Bb \u00e9e\u0301%41+?#.Cc "  # A storage that leaves this name alone is taken to tidy only paths.
_BASE = "a"


class Names:
    def __init__(self, storage: Any) -> None:
        members = list(map(_files.unwrapped, _files.members_of(storage)))
        self._locate = _locator_of(members[0])
        self._folders = [FolderStore(member.location) for member in members if isinstance(member, FileSystemStorage)]

    @functools.cached_property
    def spelling(self) -> Spelling:
        if not self._locate:
            return Spelling.EXACT
        return Spelling.PATHS if self._tidied(_PROBE) in (_PROBE, None) else Spelling.ANY

    def canonical(self, name: str) -> str:
        """A name that the storage refuses stays as it is. So does one on which the storages of a field disagree."""
        tidy = self._tidied(name) if self.spelling.may_change(name) else name
        if tidy is None:
            return name
        keys = {folder.canonical_key(tidy) for folder in self._folders}
        return keys.pop() if len(keys) == 1 else tidy

    def needed_by(self, name: str) -> set[str]:
        """Returns the files that the name needs, and the name itself, which an earlier release may have queued."""
        key = self.canonical(name)
        return {name, key}.union(*(folder._targets_of(key) for folder in self._folders))

    def _tidied(self, name: str) -> str | None:
        """The result must lead to the same place, because a storage may also spread its files over folders."""
        if not self._locate or "://" in name:
            return None
        try:
            place, root = self._locate(name), self._locate(_BASE)[: -len(_BASE)]
            for tidy in place.removeprefix(root), posixpath.normpath(name):
                if tidy and place.endswith(tidy) and not tidy.startswith("/") and self._locate(tidy) == place:
                    return tidy
        except SuspiciousOperation, ValueError, NotImplementedError, OSError:
            pass
        return None


def _locator_of(storage: Any) -> Callable[[str], str] | None:
    """Returns the function with which the storage turns a name into a path or an object's key."""
    if hasattr(storage, "_get_valid_path"):
        return lambda name: str(storage._get_valid_path(name))
    if hasattr(storage, "_normalize_name"):
        return lambda name: str(storage._normalize_name(_cleaned(name)))
    if getattr(type(storage), "path", Storage.path) is not Storage.path:
        return lambda name: str(storage.path(name)).replace(os.sep, "/")
    return None


def _cleaned(name: str) -> str:
    """Cleans a name as django-storages does before it uses the name."""
    cleaned = posixpath.normpath(name).replace("\\", "/")
    return f"{cleaned}/" if name.endswith("/") else cleaned
