"""The means by which the report handles millions of names in bounded memory."""

import contextlib
import itertools
import json
import tempfile
from collections.abc import Iterable, Iterator
from typing import Any

_ROWS_PER_LINE = 50  # One call of JSON for many rows is several times as fast as a call for each.
_BITS = 1 << 27  # They take 16 MB. With ten million texts, one other text in fourteen passes by chance.


class Spool:
    """Rows in a temporary file. All rows are added first, and can then be read any number of times."""

    def __init__(self, open_files: contextlib.ExitStack) -> None:
        self._file = open_files.enter_context(tempfile.TemporaryFile("w+"))
        self._unwritten: list[Any] = []

    def add(self, *row: object) -> None:
        self._unwritten.append(row)
        if len(self._unwritten) == _ROWS_PER_LINE:
            self._file.write(json.dumps(self._unwritten) + "\n")
            self._unwritten = []

    def __iter__(self) -> Iterator[Any]:
        self._file.seek(0)
        written = itertools.chain.from_iterable(map(json.loads, self._file))
        return itertools.chain(written, self._unwritten)


class BloomFilter:
    """A set of texts in fixed memory. It has every text that was added, and a few others by chance."""

    def __init__(self) -> None:
        self._bytes = bytearray(_BITS // 8)

    def add(self, text: str) -> None:
        index, bit = divmod(hash(text) % _BITS, 8)
        self._bytes[index] |= 1 << bit

    def may_have(self, text: str) -> bool:
        index, bit = divmod(hash(text) % _BITS, 8)
        return bool(self._bytes[index] >> bit & 1)


def pages[T](items: Iterable[T], size: int) -> Iterator[list[T]]:
    remaining = iter(items)
    while page := list(itertools.islice(remaining, size)):
        yield page
