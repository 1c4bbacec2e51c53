"""Searches the columns that nobody has declared for the names of files."""

import contextlib
import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager

from .. import _say as say
from .._db import sql
from .._db.stream import stream
from . import catalog
from .columns import Columns
from .finding import Finding
from .mentions import Mentions

ROWS_MAX, COLUMN_S, TOTAL_S = 100_000, 20, 600
_SHORTEST = 4  # a shorter name, like a number, occurs anywhere by chance


class ColumnSearch:
    def __init__(
        self, used: set[str], unused: set[str], begin: Callable[[], AbstractContextManager[sql.Connection]]
    ) -> None:
        self._mentions = Mentions(name for name in used | unused if len(name) >= _SHORTEST and not name.isdigit())
        self._unused, self._begin = unused, begin
        self.found: set[str] = set()
        self.naming_unused: dict[str, bool] = {}
        """The columns that name an unused file, and whether each was read in full."""

    def run(self, columns: Columns, progress: Callable[[str], object]) -> Iterator[Finding]:
        with self._begin() as connection:
            declared, undeclared = columns._labels(connection), catalog.text_columns(connection)
        undeclared = [column for column in undeclared if column.label not in declared and not columns._scope.ignores(column)]
        end = time.monotonic() + TOTAL_S
        for number, column in enumerate(undeclared, 1):
            progress(f"searching column {number} of {len(undeclared)}")
            if time.monotonic() > end:
                yield Finding("unsearched", column.label, None, f"the search has used its {TOTAL_S} s")
            else:
                yield from self._search(column)

    def _search(self, column: catalog.TableColumn) -> Iterator[Finding]:
        """Each column has its own transaction, so that no migration waits for the whole search."""
        names: set[str] = set()
        rows, contains, obstacle, end = 0, False, column.obstacle, time.monotonic() + COLUMN_S
        query = f"SELECT {column.text} FROM {column.table} LIMIT {ROWS_MAX + 1}"
        try:
            with self._begin() as connection, contextlib.closing(stream(connection, query)) as values:
                for (value,) in values:
                    if rows == ROWS_MAX or time.monotonic() > end:
                        obstacle = f"only its first {rows} rows were read"
                        break
                    rows += 1
                    if value and (found := self._mentions.find(text := str(sql.text_of(value)))):
                        names |= found
                        contains |= found != {text}
        except Exception as error:
            obstacle = obstacle or str(error).strip()
        self.found |= names
        if not names.isdisjoint(self._unused):
            self.naming_unused[column.label] = not obstacle
        if names:
            verb = "contains" if contains else "holds"
            yield Finding("column", column.label, None, say.COLUMN_FOUND(verb, len(names), min(names)))
        if obstacle:
            yield Finding("unsearched", column.label, None, obstacle)
