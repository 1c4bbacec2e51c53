"""The statements that read one column."""

from collections.abc import Iterator, Sequence

from .. import _messages as messages
from .._db import sql
from .._db.stream import stream
from .._errors import LeaseError
from .catalog import TableColumn
from .mentions import text_in
from .store import UNTIDY_PATTERNS

_NOT_UTF8 = "22021"
_NOT_IN_CHARSET = (1267, 1270, 1271, 3988)  # MySQL raises these for a name that an older column could not even hold.


class ColumnReader:
    """`keys` are the keys that the caller looks for. If all are ASCII, a binary value need not be UTF-8."""

    def __init__(self, connection: sql.Connection, column: TableColumn, keys: Sequence[str] = ()) -> None:
        self._connection = connection
        self._column = column
        self._dialect = sql.dialect(sql.driver_of(connection))
        self._are_keys_ascii = "".join(keys).isascii()

    def values(self, order_and_limit: str = "") -> Iterator[str]:
        column = self._column
        return self._read(
            f"SELECT {column.value} FROM {column.table} WHERE {column.value} IS NOT NULL{order_and_limit}"
        )

    def texts(self, patterns: Sequence[str] = ()) -> Iterator[str]:
        """Yields the texts that match one of the LIKE patterns, or all texts if there is no pattern."""
        column = self._column
        if not patterns:
            return self._read(f"SELECT {column.text} FROM {column.table} WHERE {column.value} IS NOT NULL")
        condition = " OR ".join(f"{self._for_like(column.text)} LIKE %s" for _ in patterns)
        return self._read(self._select(column.text, condition), patterns)

    def untidy_values(self) -> Iterator[str]:
        compared = self._for_like(self._column.value)
        condition = " OR ".join(f"{compared} LIKE %s ESCAPE '!'" for _ in UNTIDY_PATTERNS)
        return self._read(self._select(self._column.value, condition), UNTIDY_PATTERNS)

    def values_equal_to(self, keys: list[str]) -> list[str]:
        """Uses the column's index, and so compares by the column's collation."""
        marks = ", ".join(["%s"] * len(keys))
        query = self._select(self._column.value, f"{_escaped(self._column.value)} IN ({marks})")
        read = sql.rows if self._dialect else stream
        try:
            return [sql.text_of(value) for (value,) in read(self._connection, query, keys)]
        except Exception as error:
            if sql.number_of(error) not in _NOT_IN_CHARSET:
                raise
        if len(keys) == 1:
            return []
        return [value for key in keys for value in self.values_equal_to([key])]

    def _for_like(self, expression: str) -> str:
        if self._dialect == sql.POSTGRESQL:  # PostgreSQL has no LIKE for a collation that ignores case.
            return f'({_escaped(expression)})::text COLLATE "C"'
        return _escaped(expression)

    def _select(self, expression: str, condition: str) -> str:
        return f"SELECT {_escaped(expression)} FROM {_escaped(self._column.table)} WHERE {condition}"

    def _read(self, query: str, parameters: Sequence[str] = ()) -> Iterator[str]:
        try:
            for (value,) in stream(self._connection, query, parameters):
                if isinstance(value, (bytes, bytearray)):
                    value = self._decode(bytes(value))
                if value:
                    yield str(value)
        except Exception as error:
            if isinstance(error, UnicodeDecodeError) or sql.sqlstate(error) == _NOT_UTF8:
                raise self._not_text() from error
            raise

    def _decode(self, value: bytes) -> str:
        text = text_in(value, self._are_keys_ascii)
        if text is None:
            raise self._not_text()
        return text

    def _not_text(self) -> LeaseError:
        return LeaseError(messages.COLUMN_UNCHECKED.reason(self._column.label, messages.COLUMN_NOT_TEXT()))


def _escaped(text: str) -> str:
    """In a statement with parameters, the drivers need each percent sign doubled."""
    return text.replace("%", "%%")
