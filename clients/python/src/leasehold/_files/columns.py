"""The columns that name files, and the check of keys against them."""

import re
from collections.abc import Callable, Iterable, Iterator
from fnmatch import fnmatchcase
from typing import Literal, NamedTuple

from .. import _messages as messages
from .._db import sql
from .._errors import LeaseError
from . import catalog
from .catalog import TableColumn
from .column_reader import ColumnReader
from .mentions import Mentions, like_pattern
from .scope import Scope, warn_once
from .store import Spelling, Store
from .urls import UrlKey

_KEYS_PER_LOOKUP = 1000  # For more keys, one pass over the column is cheaper than many lookups that may lack an index.
_PATTERNS_PER_QUERY = 10  # The server reads each text once for each pattern. For more, the client searches faster.
_UNDECODED = re.compile(r"[%&+?#\\]|//")  # In a key, this shows that the key function has not fully decoded a URL.
_SAMPLE_ROWS = 20


class Use(NamedTuple):
    """What a pass over the columns learns from one value."""

    type: Literal["key", "possible key", "foreign", "text"]
    """The store should have a `key`. A `possible key` keeps a file if there is one, and so does a name in a `text`.
    A `foreign` value belongs to another store."""
    value: str
    column: TableColumn


class Column:
    """A column that holds keys, named `table.column` in every schema, or `schema.table.column` in one.

    With `contains`, keys may occur anywhere in its text, as in JSON, HTML or a URL. `key` turns a value such as a URL
    into its key, or into None for a file of another store. Neither can use an index. An array, JSON or a large
    object of PostgreSQL is always searched as a text.
    """

    def __init__(self, name: str, *, contains: bool = False, key: Callable[[str], str | None] | None = None) -> None:
        parts = [part.strip('"`') for part in name.split(".")]
        if len(parts) not in (2, 3) or not all(parts):
            raise ValueError(messages.COLUMN_INVALID(repr(name)))
        if contains and key:
            raise ValueError(f"give {name} either contains or key")
        self._name = name
        self._contains = contains
        self._key = key
        self._schema = parts[0] if len(parts) == 3 else None
        self._table, self._column = parts[-2:]

    def _in_all_schemas(self, connection: sql.Connection) -> list[TableColumn]:
        return catalog.find_columns(connection, self._schema, self._table, self._column)

    def _in_scope(self, connection: sql.Connection, scope: Scope) -> list[TableColumn]:
        columns = scope.select(self._name, self._in_all_schemas(connection))
        for column in columns:
            if self._contains and column.category == "scalar" and not column.with_large_object:
                warn_once(messages.COLUMN_NOT_TEXTUAL(column.label))
        return columns

    def _has_texts(self, column: TableColumn) -> bool:
        return self._contains or column.category == "compound"

    def _has_keys(self, column: TableColumn) -> bool:
        """A compound value is both a text and a key if there is a key function, which gets the whole value."""
        return bool(self._key) or not self._has_texts(column)

    def _find(self, connection: sql.Connection, keys: list[str], scope: Scope) -> dict[str, str]:
        """Maps each key that a row names to the first column with it. A lenient collation adds other spellings."""
        found: dict[str, str] = {}
        if not keys:
            return found
        for column in self._in_scope(connection, scope):
            reader = ColumnReader(connection, column, keys)
            named: set[str] = set()
            if self._has_texts(column):
                named.update(_find_in_texts(reader, column, keys))
            if self._has_keys(column):
                named.update(self._find_in_values(reader, keys))
            found = dict.fromkeys(named, column.label) | found
        return found

    def _find_in_values(self, reader: ColumnReader, keys: list[str]) -> Iterator[str]:
        """LIKE cannot narrow the rows for a key function, because the function may decode a value in any way."""
        if not self._key and len(keys) <= _KEYS_PER_LOOKUP:
            yield from reader.values_equal_to(keys)
            return
        wanted = set(keys)
        mentions = Mentions(keys if self._key else ())
        for value in reader.values():
            key = self._key_in(value)
            yield from wanted.intersection((value, key))
            if self._key and self._may_be_wrong(key):
                yield from mentions.find(value)

    def _may_be_wrong(self, key: str | None) -> bool:
        """Whether the key function may have missed an encoding, or a base that the application has forgotten."""
        if not key:
            return isinstance(self._key, UrlKey)
        return bool(_UNDECODED.search(key))

    def _uses(self, connection: sql.Connection, scope: Scope) -> Iterator[Use]:
        for column in self._in_scope(connection, scope):
            reader = ColumnReader(connection, column)
            if self._has_texts(column):
                yield from (Use("text", text, column) for text in reader.texts())
            if not self._has_keys(column):
                continue
            for value in reader.values():
                key = self._key_in(value)
                yield Use("key", key, column) if key else Use("foreign", value, column)
                if key != value:
                    yield Use("possible key", value, column)

    def _sample(self, connection: sql.Connection, scope: Scope) -> Iterator[str]:
        """Yields some keys from both ends of the column, because the oldest rows' files may be lost."""
        for column in self._in_scope(connection, scope):
            if self._has_texts(column):
                continue
            for order in "", " ORDER BY 1", " ORDER BY 1 DESC":
                values = list(ColumnReader(connection, column).values(f"{order} LIMIT {_SAMPLE_ROWS}"))
                yield from filter(None, map(self._key_in, values))

    def _unusual_names(self, connection: sql.Connection, scope: Scope, spelling: Spelling) -> Iterator[str]:
        """Yields the names that a store with this spelling may change."""
        if spelling is Spelling.EXACT:
            return
        for column in self._in_scope(connection, scope):
            if column.category in ("scalar", "bytes") or not self._has_keys(column):
                continue
            reader = ColumnReader(connection, column)
            if self._key or spelling is Spelling.ANY:
                names = filter(None, map(self._key_in, reader.values()))
                yield from filter(spelling.may_change, names)
            else:
                yield from reader.untidy_values()

    def _key_in(self, value: str) -> str | None:
        try:
            return self._key(value) if self._key else value
        except Exception as error:
            raise LeaseError(messages.KEY_FUNCTION_FAILS.reason(self._name, repr(value[:200]), repr(error))) from error


class Columns:
    """An `in_use` for a `Deleter` that searches these columns, and remembers which of them has kept a file.

    `keep` has patterns of the keys that your code names, such as placeholders. In them, `*` also matches `/`.
    `ignore` has patterns of the `schema.table.column` whose rows need no file, such as `backup.*`. It never applies to
    one of `columns` in the connection's own schema. To leave one out in another schema, it must name that schema.
    """

    def __init__(self, *columns: Column | str, keep: Iterable[str] = (), ignore: Iterable[str] = ()) -> None:
        self._columns = [column if isinstance(column, Column) else Column(column) for column in columns]
        self._keep = [keep] if isinstance(keep, str) else list(keep)
        self._scope = Scope((ignore,) if isinstance(ignore, str) else tuple(ignore))

    def __call__(self, connection: sql.Connection, keys: list[str]) -> dict[str, str]:
        found = self._named_in_code(keys)
        return self._named_in_columns(connection, [key for key in keys if key not in found]) | found

    def _named_in_code(self, keys: list[str]) -> dict[str, str]:
        return {key: f"the pattern {pattern}" for pattern in self._keep for key in keys if fnmatchcase(key, pattern)}

    def _named_in_columns(self, connection: sql.Connection, keys: list[str]) -> dict[str, str]:
        found: dict[str, str] = {}
        for column in self._columns:
            found = column._find(connection, [key for key in keys if key not in found], self._scope) | found
        return found

    def _uses(self, connection: sql.Connection) -> Iterator[Use]:
        """Reads in one pass all that `_named_in_columns` could find."""
        return (use for column in self._columns for use in column._uses(connection, self._scope))

    def _spellings(self, connection: sql.Connection, store: Store) -> Iterator[tuple[str, str]]:
        """Yields the names in the columns that may differ from their files' keys, each with that key."""
        for column in self._columns:
            for name in column._unusual_names(connection, self._scope, store._spelling()):
                yield name, store.canonical_key(name)

    def _labels(self, connection: sql.Connection) -> set[str]:
        return {column.label for declared in self._columns for column in declared._in_all_schemas(connection)}

    def _has_texts(self, connection: sql.Connection) -> bool:
        return any(
            declared._has_texts(column) for declared in self._columns for column in declared._in_all_schemas(connection)
        )

    def _sample(self, connection: sql.Connection, _prefix: str) -> Iterator[str]:
        """Yields some keys with this prefix that the store should have."""
        return (key for column in self._columns for key in column._sample(connection, self._scope))

    def _require_ready(self) -> None:
        """Raises an error at a worker's start if the application has a question about its files to answer first."""

    def _upload_folders(self) -> set[str]:
        """Returns the folders to which the application's code is known to upload."""
        return set()

    def _static_files(self) -> Callable[[str], bool]:
        """Returns a test for the files that are part of the application's code, which the report leaves out."""
        return lambda _: False


def all_uses(in_use: object, connection: sql.Connection) -> Iterable[Use]:
    """Reads every row of a check's columns. A function of the application's own has no known columns."""
    return in_use._uses(connection) if isinstance(in_use, Columns) else ()


def _find_in_texts(reader: ColumnReader, column: TableColumn, keys: list[str]) -> Iterator[str]:
    patterns = []
    if len(keys) <= _PATTERNS_PER_QUERY and column.category != "bytes":
        patterns = sorted(set(map(like_pattern, keys)))
    mentions = Mentions(keys)
    for text in reader.texts(patterns):
        yield from mentions.find(text)
