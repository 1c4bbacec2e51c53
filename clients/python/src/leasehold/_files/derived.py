"""Finds the files, such as thumbnails, that are named after a file in use.

The rules are in tests/clients/rules/derived.txt. A file's mark is its name without the extension.
"""

import json
import re
from collections import defaultdict
from collections.abc import Iterator
from typing import IO

_SEPARATOR = re.compile(r"[-._@ ]")
_DIGIT = re.compile("[0-9]")
_SECOND_UPLOAD = re.compile(r"_(?![^.]*[a-z]{4})(?=[^.]*[a-z])(?=[^.]*[A-Z])[A-Za-z0-9]{7}(\.[A-Za-z0-9]+)*")
_UNIQUE_LENGTH, _PREFIX_WORDS, _OUTER_FOLDERS = 20, 2, 2
_BITS, _NAMES_PER_LINE = 1 << 27, 1000  # the bits take 16 MB


class DerivedFiles:
    """The names in use are in a temporary file. A bit for each mark tells which marks are worth looking for there."""

    def __init__(self, file: IO[str]) -> None:
        self._file, self._bits = file, bytearray(_BITS // 8)
        self._unwritten: dict[str, str] = {}

    def add(self, name: str) -> None:
        folder, _, base = name.rpartition("/")
        mark = _mark(folder, base.rpartition(".")[0] or base)
        at, bit = divmod(hash(mark) % _BITS, 8)
        self._bits[at] |= 1 << bit
        self._unwritten[mark] = name
        if len(self._unwritten) == _NAMES_PER_LINE:
            self._file.write(json.dumps(self._unwritten) + "\n")
            self._unwritten = {}

    def find(self, names: list[str]) -> dict[str, str]:
        """The original of each name that has one. Call it after the last `add`."""
        wanted = defaultdict[str, list[str]](list)
        for name in names:
            for mark in filter(self._may_have, _marks_in(name)):
                wanted[mark].append(name)
        found: dict[str, str] = {}
        for originals in self._read() if wanted else ():
            for mark in originals.keys() & wanted.keys():
                found |= dict.fromkeys(wanted[mark], originals[mark])
        return found

    def _may_have(self, mark: str) -> bool:
        at, bit = divmod(hash(mark) % _BITS, 8)
        return bool(self._bits[at] >> bit & 1)

    def _read(self) -> Iterator[dict[str, str]]:
        self._file.seek(0)
        yield from map(json.loads, self._file)
        yield self._unwritten


def _mark(folder: str, stem: str) -> str:
    """A stem such as a UUID is recognized in any folder."""
    return stem if len(stem) >= _UNIQUE_LENGTH and _DIGIT.search(stem) else f"{folder}/{stem}"


def _marks_in(name: str) -> set[str]:
    *folders, base = name.split("/")
    stems, marks = list(_stems_in(base)), set[str]()
    for outer in range(min(_OUTER_FOLDERS, len(folders)) + 1):
        marks.update(_mark("/".join(folders[outer:]), stem) for stem in stems)
        if outer < len(folders):  # the copies may have a folder that is named after their original
            marks.add(_mark("/".join(folders[outer:-1]), folders[-1]))
    marks.update(_mark("/".join(folders[:-1]), stem) for stem in stems)
    return marks


def _stems_in(base: str) -> Iterator[str]:
    cuts = [found.start() for found in _SEPARATOR.finditer(base)]
    starts = [0, *(cut + 1 for cut in cuts[:_PREFIX_WORDS] if base[cut] != ".")]
    for end in *cuts, len(base):
        if not _SECOND_UPLOAD.fullmatch(base, end):
            yield from (base[start:end] for start in starts if start < end)
