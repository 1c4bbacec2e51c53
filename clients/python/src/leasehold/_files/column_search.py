"""Searches the columns that nobody has declared for the names of all files."""

import contextlib
import time
from collections.abc import Callable, Iterator

from .. import _messages as messages
from .._db import sql
from .._db.stream import stream
from .catalog import TableColumn, text_columns
from .columns import Columns
from .context import DeleterContext
from .finding import Finding
from .mentions import NameFilter, stem_of
from .spool import Spool

# The report names each column that these limits keep it from reading in full.
ROWS_MAX = 100_000
_COLUMN_S = 20
_TOTAL_S = 600
_SHORTEST_NAME = 4  # A shorter name, like a number, occurs anywhere by chance.


def is_searchable(name: str) -> bool:
    return len(name) >= _SHORTEST_NAME and not name.isdigit()


def undeclared_columns(connection: sql.Connection, declared: Columns) -> list[TableColumn]:
    """Lists the columns that could name a file, and that are neither checked nor ignored."""
    labels = declared._labels(connection)
    unchecked = (column for column in text_columns(connection) if column.label not in labels)
    return [column for column in unchecked if not declared._scope.ignores(column)]


class ColumnSearch:
    """A filter picks the parts of a column that may be names. One pass over the real names then confirms them."""

    def __init__(self, context: DeleterContext, open_files: contextlib.ExitStack) -> None:
        self._context = context
        self._filter = NameFilter()
        self._names = Spool(open_files)
        self.found: set[str] = set()
        """The names of the unused files that an undeclared column has."""
        self.partly_read: list[str] = []
        """The columns that name an unused file, and may name more in rows that were not read."""

    def add_name(self, name: str, *, is_used: bool) -> None:
        if is_searchable(name):
            self._filter.add(stem_of(name))
            self._names.add(name, is_used)

    def run(self, declared: Columns, progress: Callable[[str], object]) -> Iterator[Finding]:
        with self._context.begin() as connection:
            columns = undeclared_columns(connection, declared)
        deadline = time.monotonic() + _TOTAL_S
        for number, column in enumerate(columns, 1):
            progress(f"searching column {number} of {len(columns)}")
            if time.monotonic() > deadline:
                yield Finding("unsearched", column.label, None, f"the search has used its {_TOTAL_S} s")
            else:
                yield from self._search(column)

    def _search(self, column: TableColumn) -> Iterator[Finding]:
        scan = _Scan(column, self._filter)
        try:
            with self._context.begin() as connection:  # No migration should have to wait for the whole search.
                scan.run(connection)
        except Exception as error:
            scan.obstacle = scan.obstacle or str(error).strip()
        names = self._names_with(scan.stems)
        unused = {name for name, is_used in names.items() if not is_used}
        self.found |= unused
        if unused and scan.obstacle:
            self.partly_read.append(column.label)
        if names:
            verb = "holds" if all(map(scan.has_only_whole, names)) else "contains"
            yield Finding("column", column.label, None, messages.COLUMN_FOUND(verb, len(names), min(names)))
        if scan.obstacle:
            yield Finding("unsearched", column.label, None, scan.obstacle)

    def _names_with(self, stems: dict[str, int | None]) -> dict[str, bool]:
        """Maps each name with one of these stems to whether its files are used. Several storages may have it."""
        names: dict[str, bool] = {}
        if not stems:
            return names
        for name, is_used in self._names:
            if stem_of(name) in stems:
                names[name] = is_used and names.get(name, True)
        return names


class _Scan:
    """One reading of a column."""

    def __init__(self, column: TableColumn, names: NameFilter) -> None:
        self._column = column
        self._names = names
        self.obstacle = column.obstacle
        self.stems: dict[str, int | None] = {}
        """Maps each possible stem to the hash of the value that has it, or to None if different values have it."""

    def run(self, connection: sql.Connection) -> None:
        deadline = time.monotonic() + _COLUMN_S
        query = f"SELECT {self._column.text} FROM {self._column.table} LIMIT {ROWS_MAX + 1}"
        with contextlib.closing(stream(connection, query)) as rows:
            for count, (value,) in enumerate(rows):
                if count == ROWS_MAX or time.monotonic() > deadline:
                    self.obstacle = f"only its first {count} rows were read"
                    return
                if value:
                    self._add(str(sql.text_of(value)))

    def has_only_whole(self, name: str) -> bool:
        """Whether every value with this name is the name and nothing else."""
        return self.stems[stem_of(name)] == hash(name)

    def _add(self, text: str) -> None:
        for stem in self._names.find(text):
            if self.stems.setdefault(stem, hash(text)) != hash(text):
                self.stems[stem] = None
