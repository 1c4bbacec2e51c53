"""The columns that name files, and the check of keys against them."""

from collections.abc import Callable, Iterable, Iterator
from fnmatch import fnmatchcase
from typing import Literal, NamedTuple

from .. import _say as say
from .._db import sql
from .._db.stream import stream
from .._errors import LeaseError
from . import catalog
from .catalog import Place
from .mentions import Mentions, like_pattern
from .scope import Scope

_NAMES_PER_QUERY = 1000  # for more, one pass over the column is cheaper than many that may lack an index
_PATTERNS_PER_QUERY = 10  # the server reads each text once for each; for more, we search it faster ourselves
_NOT_IN_CHARSET = (1267, 1270, 1271, 3988)  # MySQL's errors for a name that an older column could not even hold


class Use(NamedTuple):
    """What the report learns from a column."""

    sort: Literal["key", "possible key", "text", "unchecked"]
    """The store should have each key. A possible key keeps a file if there is one, and so does a name in a text."""
    value: str
    place: Place


class Column:
    """A column that holds keys, named `table.column` in every schema, or `schema.table.column` in one.

    With `contains`, keys may occur anywhere in its text, as in JSON, HTML or a URL. `key` turns a value such as a URL
    into its key, or into None for a file of another store. Neither can use an index.
    """

    def __init__(self, name: str, *, contains: bool = False, key: Callable[[str], str | None] | None = None) -> None:
        parts = [part.strip('"`') for part in name.split(".")]
        if len(parts) not in (2, 3) or not all(parts):
            raise ValueError(say.COLUMN_INVALID(repr(name)))
        if contains and key:
            raise ValueError(f"give {name} either contains or key")
        self._name, self._contains, self._key = name, contains, key
        self._schema, self._table, self._column = parts[0] if len(parts) == 3 else None, parts[-2], parts[-1]

    def _places(self, connection: sql.Connection) -> list[Place]:
        return catalog.places_of(connection, self._schema, self._table, self._column)

    def _find(self, connection: sql.Connection, keys: list[str], scope: Scope) -> dict[str, str]:
        """Each of the keys that it has, with the first place. A lenient collation adds other spellings."""
        found: dict[str, str] = {}
        is_few, asked = len(keys) <= _NAMES_PER_QUERY, set(keys)
        mentions = Mentions(keys) if self._contains else None
        # LIKE cannot narrow the rows for a key function, because that may add to a value or decode it in any way.
        patterns = sorted(set(map(like_pattern, keys))) if mentions and len(keys) <= _PATTERNS_PER_QUERY else []
        for place in scope.select(self._name, self._places(connection)) if keys else ():
            if place.obstacle:
                continue
            if is_few and not (mentions or self._key):
                found = dict.fromkeys(_matches(connection, place, keys), place.label) | found
                continue
            for value in values(connection, place, patterns):
                for key in mentions.find(value) if mentions else asked.intersection((value, self._key_in(value))):
                    found.setdefault(key, place.label)
        return found

    def _uses(self, connection: sql.Connection, scope: Scope) -> Iterator[Use]:
        for place in scope.select(self._name, self._places(connection)):
            if place.obstacle:
                yield Use("unchecked", place.obstacle, place)
                continue
            for value in values(connection, place, []):
                if self._contains:
                    yield Use("text", value, place)
                    continue
                if key := self._key_in(value):
                    yield Use("key", key, place)
                if key != value:
                    yield Use("possible key", value, place)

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

    def _labels(self, connection: sql.Connection) -> set[str]:
        return {place.label for column in self._columns for place in column._places(connection)}


def values(connection: sql.Connection, place: Place, patterns: list[str]) -> Iterator[str]:
    """Those that match one of the LIKE patterns, or all."""
    query = f"SELECT {place.value} FROM {place.table} WHERE "
    if patterns:
        query = query.replace("%", "%%") + " OR ".join([f"{place.value.replace('%', '%%')} LIKE %s"] * len(patterns))
    else:
        query += f"{place.value} IS NOT NULL"
    return (str(sql.text_of(value)) for (value,) in stream(connection, query, patterns) if value)


def _matches(connection: sql.Connection, place: Place, keys: list[str]) -> list[str]:
    query = f"SELECT {place.value} FROM {place.table} WHERE {place.value} IN ".replace("%", "%%")
    query += f"({', '.join(['%s'] * len(keys))})"
    read = sql.rows if sql.dialect(sql.driver_of(connection)) else stream
    try:
        return [sql.text_of(value) for (value,) in read(connection, query, keys)]
    except Exception as error:
        if sql.number_of(error) not in _NOT_IN_CHARSET:
            raise
    return [match for key in keys for match in _matches(connection, place, [key])] if len(keys) > 1 else []
