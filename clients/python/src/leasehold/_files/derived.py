"""Finds the files, such as thumbnails, that are named after a file in use.

The rules are in tests/clients/rules/derived.txt. A file's signature is its name without the extension. A derived
file's name contains the signature of its original.
"""

import contextlib
import re
from collections import defaultdict
from collections.abc import Iterator

from .spool import BloomFilter, Spool

_SEPARATOR = re.compile(r"[-._@ ]")
_DIGIT = re.compile("[0-9]")
# Django adds such a random suffix to an upload whose name is taken. That upload is no copy of the first.
_SECOND_UPLOAD = re.compile(r"_(?![^.]*[a-z]{4})(?=[^.]*[a-z])(?=[^.]*[A-Z])[A-Za-z0-9]{7}(\.[A-Za-z0-9]+)*")
_UNIQUE_LENGTH = 20
# A copy's name can have so many words before its original's, and its path so many folders.
_PREFIX_WORDS = 2
_OUTER_FOLDERS = 2


class DerivedFiles:
    """The originals are in a temporary file. A filter tells which signatures are worth looking for there."""

    def __init__(self, open_files: contextlib.ExitStack) -> None:
        self._originals = Spool(open_files)
        self._signatures = BloomFilter()

    def add_original(self, name: str) -> None:
        folder, _, base = name.rpartition("/")
        signature = _signature(folder, base.rpartition(".")[0] or base)
        self._signatures.add(signature)
        self._originals.add(signature, name)

    def originals_of(self, names: list[str]) -> dict[str, str]:
        """Maps each derived name to its original. Call it after the last `add_original`."""
        names_by_signature = defaultdict[str, list[str]](list)
        for name in names:
            for signature in filter(self._signatures.may_have, _signatures_in(name)):
                names_by_signature[signature].append(name)
        if not names_by_signature:
            return {}
        found: dict[str, str] = {}
        for signature, original in self._originals:
            if signature in names_by_signature:
                found |= dict.fromkeys(names_by_signature[signature], original)
        return found


def _signature(folder: str, stem: str) -> str:
    """A stem such as a UUID is recognized in any folder."""
    is_unique = len(stem) >= _UNIQUE_LENGTH and _DIGIT.search(stem)
    return stem if is_unique else f"{folder}/{stem}"


def _signatures_in(name: str) -> set[str]:
    *folders, base = name.split("/")
    stems = list(_stems_in(base))
    signatures = {_signature("/".join(folders[:-1]), stem) for stem in stems}
    for outer in range(min(_OUTER_FOLDERS, len(folders)) + 1):
        signatures.update(_signature("/".join(folders[outer:]), stem) for stem in stems)
        if outer < len(folders):  # The copies may have a folder that is named after their original.
            signatures.add(_signature("/".join(folders[outer:-1]), folders[-1]))
    return signatures


def _stems_in(base: str) -> Iterator[str]:
    separators = [found.start() for found in _SEPARATOR.finditer(base)]
    starts = [0, *(index + 1 for index in separators[:_PREFIX_WORDS] if base[index] != ".")]
    for end in *separators, len(base):
        if not _SECOND_UPLOAD.fullmatch(base, end):
            yield from (base[start:end] for start in starts if start < end)
