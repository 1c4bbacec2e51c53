"""The columns that name files, and the check of keys against them."""

import re
from collections.abc import Callable, Iterable, Iterator, Sequence
from fnmatch import fnmatchcase
from typing import Any, Literal, NamedTuple

from .. import _say as say
from .._db import sql
from .._db.stream import stream
from .._errors import LeaseError
from . import catalog
from .catalog import TableColumn
from .mentions import Mentions, like_pattern, text_in
from .scope import Scope, warn_once
from .store import UNTIDY_PATTERNS, Spelling, Store
from .urls import UrlKey

_NAMES_PER_QUERY = 1000  # for more, one pass over the column is cheaper than many that may lack an index
_PATTERNS_PER_QUERY = 10  # the server reads each text once for each; for more, we search it faster ourselves
_UNDECODED = re.compile(r"[%&+?#\\]|//")  # in a key, a sign that the key function has not finished with a URL
_SAMPLE, _NOT_UTF8 = 20, "22021"
_NOT_IN_CHARSET = (1267, 1270, 1271, 3988)  # MySQL's errors for a name that an older column could not even hold


class Use(NamedTuple):
    """What the report learns from a column."""

    sort: Literal["key", "possible key", "foreign", "text", "unchecked"]
    """The store should have each key. A possible key keeps a file if there is one, and so does a name in a text.
    The key function has left a foreign value to another store."""
    value: str
    place: TableColumn


class Column:
    """A column that holds keys, named `table.column` in every schema, or `schema.table.column` in one.

    With `contains`, keys may occur anywhere in its text, as in JSON, HTML or a URL. `key` turns a value such as a URL
    into its key, or into None for a file of another store. Neither can use an index. An array, JSON or a large
    object of PostgreSQL is always searched as a text.
    """

    def __init__(self, name: str, *, contains: bool = False, key: Callable[[str], str | None] | None = None) -> None:
        parts = [part.strip('"`') for part in name.split(".")]
        if len(parts) not in (2, 3) or not all(parts):
            raise ValueError(say.COLUMN_INVALID(repr(name)))
        if contains and key:
            raise ValueError(f"give {name} either contains or key")
        self._name, self._contains, self._key = name, contains, key
        self._schema, self._table, self._column = parts[0] if len(parts) == 3 else None, parts[-2], parts[-1]

    def _places(self, connection: sql.Connection) -> list[TableColumn]:
        return catalog.places_of(connection, self._schema, self._table, self._column)

    def _select(self, connection: sql.Connection, scope: Scope) -> list[TableColumn]:
        places = scope.select(self._name, self._places(connection))
        for place in places:
            if self._contains and place.sort == "scalar" and not place.with_object:
                warn_once(say.COLUMN_NOT_TEXTUAL(place.label))
        return places

    def _is_text(self, place: TableColumn) -> bool:
        return self._contains or place.sort == "compound"

    def _is_key(self, place: TableColumn) -> bool:
        """A key function gets a compound value whole."""
        return bool(self._key) or not self._is_text(place)

    def _find(self, connection: sql.Connection, keys: list[str], scope: Scope) -> dict[str, str]:
        """Each of the keys that it has, with the first place. A lenient collation adds other spellings."""
        found: dict[str, str] = {}
        for place in self._select(connection, scope) if keys else ():
            if not place.obstacle:
                found = dict.fromkeys(self._find_in(connection, place, keys), place.label) | found
        return found

    def _find_in(self, connection: sql.Connection, place: TableColumn, keys: list[str]) -> Iterator[str]:
        if self._is_text(place):
            is_few = len(keys) <= _PATTERNS_PER_QUERY and place.sort != "bytes"
            mentions, patterns = Mentions(keys), sorted(set(map(like_pattern, keys))) if is_few else []
            yield from (key for text in _texts(connection, place, patterns, keys) for key in mentions.find(text))
        if self._is_key(place) and not self._key and len(keys) <= _NAMES_PER_QUERY:
            yield from _matches(connection, place, keys)
        elif self._is_key(place):  # LIKE cannot narrow the rows, because a key function may decode a value in any way
            asked, mentions = set(keys), Mentions(keys if self._key else ())
            for value in _values(connection, place, place.value, keys=keys):
                yield from asked.intersection((value, key := self._key_in(value)))
                if self._key and (_UNDECODED.search(key) if key else isinstance(self._key, UrlKey)):
                    yield from mentions.find(value)

    def _uses(self, connection: sql.Connection, scope: Scope) -> Iterator[Use]:
        for place in self._select(connection, scope):
            if place.obstacle:
                yield Use("unchecked", place.obstacle, place)
                continue
            if self._is_text(place):
                yield from (Use("text", text, place) for text in _texts(connection, place, []))
            for value in _values(connection, place, place.value) if self._is_key(place) else ():
                yield Use("key", key, place) if (key := self._key_in(value)) else Use("foreign", value, place)
                if key != value:
                    yield Use("possible key", value, place)

    def _sample(self, connection: sql.Connection, scope: Scope) -> Iterator[str]:
        """Some keys from both ends, because the oldest rows' files may be lost."""
        for place in self._select(connection, scope):
            if not (place.obstacle or self._is_text(place)):
                for order in "", " ORDER BY 1", " ORDER BY 1 DESC":
                    values = list(_values(connection, place, place.value, f"{order} LIMIT {_SAMPLE}"))
                    yield from filter(None, map(self._key_in, values))

    def _unusual(self, connection: sql.Connection, scope: Scope, spelling: Spelling) -> Iterator[str]:
        """The names that a store with this spelling may change."""
        for place in self._select(connection, scope) if spelling is not Spelling.EXACT else ():
            if place.obstacle or place.sort in ("scalar", "bytes") or not self._is_key(place):
                continue
            if self._key or spelling is Spelling.ANY:
                names = filter(None, map(self._key_in, _values(connection, place, place.value)))
                yield from filter(spelling.may_change, names)
            else:
                yield from _untidy(connection, place)

    def _key_in(self, value: str) -> str | None:
        try:
            return self._key(value) if self._key else value
        except Exception as error:
            raise LeaseError(say.KEY_FUNCTION_FAILS(self._name, repr(value[:200]), repr(error))) from error


class Columns:
    """An `in_use` for a `Deleter` that searches these columns, and remembers which of them has kept a file.

    `keep` has patterns of the keys that your code names, such as placeholders. In them, `*` also matches `/`.
    `ignore` has patterns of the `schema.table.column` whose rows need no file, such as `backup.*`. It never applies to
    one of `columns` in the connection's own schema.
    """

    def __init__(self, *columns: Column | str, keep: Iterable[str] = (), ignore: Iterable[str] = ()) -> None:
        self._columns = [one if isinstance(one, Column) else Column(one) for one in columns]
        self._keep = [keep] if isinstance(keep, str) else list(keep)
        self._scope = Scope((ignore,) if isinstance(ignore, str) else tuple(ignore))

    def __call__(self, connection: sql.Connection, keys: list[str]) -> dict[str, str]:
        found = self._named_in_code(keys)
        return self._named_in_columns(connection, [key for key in keys if key not in found]) | found

    def _named_in_code(self, keys: list[str]) -> dict[str, str]:
        return {key: f"the pattern {one}" for one in self._keep for key in keys if fnmatchcase(key, one)}

    def _named_in_columns(self, connection: sql.Connection, keys: list[str]) -> dict[str, str]:
        found: dict[str, str] = {}
        for column in self._columns:
            found = column._find(connection, [key for key in keys if key not in found], self._scope) | found
        return found

    def _uses(self, connection: sql.Connection) -> Iterator[Use]:
        """All that `_named_in_columns` could find, in one pass."""
        return (use for column in self._columns for use in column._uses(connection, self._scope))

    def _spellings(self, connection: sql.Connection, store: Store) -> Iterator[tuple[str, str]]:
        """The names in the columns that may differ from their files' keys, each with that key."""
        for column in self._columns:
            for name in column._unusual(connection, self._scope, store._spelling()):
                yield name, store.canonical_key(name)

    def _labels(self, connection: sql.Connection) -> set[str]:
        return {place.label for column in self._columns for place in column._places(connection)}

    def _has_texts(self, connection: sql.Connection) -> bool:
        return any(column._is_text(place) for column in self._columns for place in column._places(connection))

    def _sample(self, connection: sql.Connection, _prefix: str) -> Iterator[str]:
        """Keys with this prefix that the store should have."""
        return (key for column in self._columns for key in column._sample(connection, self._scope))

    def _upload_folders(self) -> set[str]:
        """As far as the code tells."""
        return set()

    def _static_files(self) -> Callable[[str], bool]:
        """Whether a key belongs to the application's code, so that the report leaves it out."""
        return lambda _: False


def _values(
    connection: sql.Connection, place: TableColumn, value: str, end: str = "", keys: Sequence[str] = ()
) -> Iterator[str]:
    query = f"SELECT {value} FROM {place.table} WHERE {place.value} IS NOT NULL{end}"
    return _decoded(place, stream(connection, query, []), keys)


def _texts(connection: sql.Connection, place: TableColumn, patterns: list[str], keys: Sequence[str] = ()) -> Iterator[str]:
    """Those that match one of the LIKE patterns, or all."""
    if not patterns:
        return _values(connection, place, place.text, keys=keys)
    text, table = place.text.replace("%", "%%"), place.table.replace("%", "%%")
    query = f"SELECT {text} FROM {table} WHERE " + " OR ".join([f"{text} LIKE %s"] * len(patterns))
    return _decoded(place, stream(connection, query, patterns), keys)


def _untidy(connection: sql.Connection, place: TableColumn) -> Iterator[str]:
    value, table = place.value.replace("%", "%%"), place.table.replace("%", "%%")
    is_postgresql = sql.dialect(sql.driver_of(connection)) == sql.POSTGRESQL
    compared = f'{value}::text COLLATE "C"' if is_postgresql else value  # a lenient collation has no LIKE there
    condition = " OR ".join([f"{compared} LIKE %s ESCAPE '!'"] * len(UNTIDY_PATTERNS))
    return _decoded(place, stream(connection, f"SELECT {value} FROM {table} WHERE {condition}", UNTIDY_PATTERNS), ())


def _decoded(place: TableColumn, rows: Iterable[Any], keys: Sequence[str]) -> Iterator[str]:
    refusal, is_ascii = LeaseError(say.COLUMN_UNCHECKED(place.label, say.COLUMN_NOT_TEXT())), "".join(keys).isascii()
    try:
        for (value,) in rows:
            if isinstance(value, bytes | bytearray) and (value := text_in(bytes(value), is_ascii)) is None:
                raise refusal
            if value:
                yield str(value)
    except Exception as error:
        if not isinstance(error, UnicodeDecodeError) and sql.sqlstate(error) != _NOT_UTF8:
            raise
        raise refusal from error


def _matches(connection: sql.Connection, place: TableColumn, keys: list[str]) -> list[str]:
    query = f"SELECT {place.value} FROM {place.table} WHERE {place.value} IN ".replace("%", "%%")
    query += f"({', '.join(['%s'] * len(keys))})"
    read = sql.rows if sql.dialect(sql.driver_of(connection)) else stream
    try:
        return [sql.text_of(value) for (value,) in read(connection, query, keys)]
    except Exception as error:
        if sql.number_of(error) not in _NOT_IN_CHARSET:
            raise
    return [match for key in keys for match in _matches(connection, place, [key])] if len(keys) > 1 else []
