"""The columns that name files, and the check of keys against them."""

from collections.abc import Callable, Iterable, Iterator
from fnmatch import fnmatchcase

from .._db import sql
from .._db.stream import stream
from .._errors import LeaseError
from . import catalog
from .catalog import Place
from .mentions import Mentions, like_pattern

_NAMES_PER_QUERY = 1000  # for more, one pass over the column is cheaper than many that may lack an index
_NOT_IN_CHARSET = (1267, 1270, 1271, 3988)  # MySQL's errors for a name that an older column could not even hold


class Column:
    """A column that holds keys, named `table.column` in every schema, or `schema.table.column` in one.

    With `contains`, keys may occur anywhere in its text, as in JSON, HTML or a URL. `key` turns a value such as a URL
    into the key that it contains, or into None for a file of another store. Neither can use an index.
    """

    def __init__(self, name: str, *, contains: bool = False, key: Callable[[str], str | None] | None = None) -> None:
        parts = [part.strip('"`') for part in name.split(".")]
        if len(parts) not in (2, 3) or not all(parts):
            raise ValueError(f"invalid column {name!r}: write table.column or schema.table.column")
        if contains and key:
            raise ValueError(f"give {name} either contains or key")
        self._name, self._contains, self._key = name, contains, key
        self._schema, self._table, self._column = parts[0] if len(parts) == 3 else None, parts[-2], parts[-1]

    def _places(self, connection: sql.Connection) -> list[Place]:
        """Raises unless all their rows can be seen."""
        places = catalog.places_of(connection, self._schema, self._table, self._column)
        if not places:
            raise LeaseError(f"no file is deleted, because this login sees no column {self._name}")
        for place in places:
            if place.obstacle:
                raise LeaseError(f"no file is deleted, because {place.label} cannot be checked: {place.obstacle}")
        return places

    def _find(self, connection: sql.Connection, keys: list[str]) -> dict[str, str]:
        """Each of the keys that it has, with the place. A lenient collation adds other spellings."""
        found: dict[str, str] = {}
        is_few, asked = len(keys) <= _NAMES_PER_QUERY, set(keys)
        mentions = Mentions(keys) if self._contains else None
        for place in self._places(connection) if keys else ():
            if is_few and not (mentions or self._key):
                found |= dict.fromkeys(_matches(connection, place, keys), place.label)
                continue
            for value in values(connection, place, sorted(set(map(like_pattern, keys))) if is_few else []):
                named = mentions.find(value) if mentions else asked.intersection((value, self._key_in(value)))
                found |= dict.fromkeys(named, place.label)
        return found

    def _stored(self, connection: sql.Connection) -> Iterator[tuple[str, str]]:
        """The key and the place of each row. Text that merely contains keys cannot tell."""
        for place in () if self._contains else self._places(connection):
            yield from ((key, place.label) for key in map(self._key_in, values(connection, place, [])) if key)

    def _key_in(self, value: str) -> str | None:
        return self._key(value) if self._key else value


class Columns:
    """An `in_use` for a `Deleter` that searches these columns, and remembers which of them has kept a file.

    `keep` has patterns of the keys that your code names, such as placeholders. In them, `*` also matches `/`.
    """

    def __init__(self, *columns: Column | str, keep: Iterable[str] = ()) -> None:
        self._columns = [one if isinstance(one, Column) else Column(one) for one in columns]
        self._keep = [keep] if isinstance(keep, str) else list(keep)

    def __call__(self, connection: sql.Connection, keys: list[str]) -> dict[str, str]:
        found = {key: f"the pattern {one}" for one in self._keep for key in keys if fnmatchcase(key, one)}
        for column in self._columns:
            found = column._find(connection, [key for key in keys if key not in found]) | found
        return found

    def _stored(self, connection: sql.Connection) -> Iterator[tuple[str, str]]:
        return (pair for column in self._columns for pair in column._stored(connection))

    def _labels(self, connection: sql.Connection) -> set[str]:
        return {place.label for column in self._columns for place in column._places(connection)}


def values(connection: sql.Connection, place: Place, patterns: list[str]) -> Iterator[str]:
    """Those that match one of the LIKE patterns, or all."""
    query = f"SELECT {place.value} FROM {place.table} WHERE "
    if patterns:
        query = query.replace("%", "%%") + _any_of([f"{place.value.replace('%', '%%')} LIKE %s"] * len(patterns))
    else:
        query += f"{place.value} IS NOT NULL"
    return (str(sql.text_of(value)) for (value,) in stream(connection, query, patterns) if value)


def _any_of(conditions: list[str]) -> str:
    """In groups, because SQLite limits an expression's depth."""
    groups = (" OR ".join(conditions[at : at + 100]) for at in range(0, len(conditions), 100))
    return " OR ".join(f"({group})" for group in groups)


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
