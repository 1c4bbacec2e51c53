"""Joins what the store, the outbox and the columns say about each key.

The facts are spread over temporary files by their key's hash, and only one of those files is in memory at a time.
"""

import contextlib
from collections import defaultdict
from collections.abc import Iterator
from typing import Any

from .catalog import TableColumn
from .mentions import NameFilter, stem_of
from .spool import Spool
from .store import Store

_PARTITIONS = 128
_OBJECT, _COPY, _QUEUED, _ROW, _POSSIBLE_ROW, _MENTION = range(6)


class Facts:
    """What is known about one key."""

    size: int | None = None
    """The size of its file, or None if the store has no such file."""
    copy_size: int | None = None
    """The size of its quarantined copy, or None if it has none."""
    is_old = False
    is_queued = False
    has_row = False
    """Whether a row has the key as its value, so that the store should have the file."""
    column: str | None = None
    """The first column that names the key. The application's own columns come before those of other schemas."""
    is_own_column = False

    @property
    def is_stored(self) -> bool:
        return self.size is not None or self.copy_size is not None

    @property
    def is_left_over(self) -> bool:
        """Whether its file is in place, and nothing is about to remove it."""
        return self.size is not None and self.copy_size is None and not self.is_queued

    def add(self, fact: int, value: Any) -> None:
        if fact == _OBJECT:
            self.size, self.is_old = value
        elif fact == _COPY:
            self.copy_size = value
        elif fact == _QUEUED:
            self.is_queued = True
        else:
            self.has_row |= fact == _ROW
            self.add_column(*value)

    def add_column(self, label: str | None, is_own: bool) -> None:
        if self.column is None or (is_own and not self.is_own_column):
            self.column = label
            self.is_own_column = is_own


class Inventory:
    """Add the texts last, because only the names that are known by then are found in them."""

    def __init__(self, store: Store, open_files: contextlib.ExitStack, *, has_texts: bool) -> None:
        self._store = store
        self._partitions = [Spool(open_files) for _ in range(_PARTITIONS)]
        self._names = NameFilter() if has_texts else None

    def add_object(self, key: str, size: int, *, is_old: bool) -> None:
        self._add(key, _OBJECT, (size, is_old))

    def add_copy(self, key: str, size: int) -> None:
        self._add(key, _COPY, size)

    def add_queued(self, key: str) -> None:
        self._add(key, _QUEUED, None)

    def add_row(self, key: str, column: TableColumn) -> None:
        self._add(key, _ROW, (column.label, column.is_own))

    def add_possible_row(self, key: str, column: TableColumn) -> None:
        self._add(key, _POSSIBLE_ROW, (column.label, column.is_own))

    def add_text(self, text: str, column: TableColumn) -> None:
        if self._names:
            for stem in self._names.find(text):
                self._partition_of(stem).add(stem, _MENTION, (column.label, column.is_own))

    def __iter__(self) -> Iterator[tuple[str, Facts]]:
        for partition in self._partitions:
            yield from self._join(partition)

    def _add(self, key: str, fact: int, value: object) -> None:
        """A key's facts go to the same partition as the mentions of its name."""
        stem = self._stem_of(key) if self._names else key
        if self._names and fact in (_OBJECT, _COPY, _QUEUED):
            self._names.add(stem)
        self._partition_of(stem).add(key, fact, value)

    def _join(self, partition: Spool) -> Iterator[tuple[str, Facts]]:
        by_key = defaultdict[str, Facts](Facts)
        by_stem = defaultdict[str, Facts](Facts)
        for subject, fact, value in partition:
            facts = by_stem[subject] if fact == _MENTION else by_key[subject]
            facts.add(fact, value)
        for key, facts in by_key.items():
            if by_stem and (mention := by_stem.get(self._stem_of(key))):
                facts.add_column(mention.column, mention.is_own_column)
            if facts.has_row or facts.is_queued or facts.is_stored:
                yield key, facts

    def _stem_of(self, key: str) -> str:
        return stem_of(self._store._name_of(key))

    def _partition_of(self, stem: str) -> Spool:
        return self._partitions[hash(stem) % _PARTITIONS]
