"""Which tables of one name the check reads. The rules are in tests/clients/rules/places.txt."""

import functools
from fnmatch import fnmatchcase
from typing import NamedTuple

from .. import _messages as messages
from .._errors import LeaseError
from .._link.kafka import log
from .catalog import TableColumn


class Scope(NamedTuple):
    ignore: tuple[str, ...] = ()
    """Patterns of the columns whose rows need no file."""

    def ignores(self, column: TableColumn) -> bool:
        return bool(self._patterns_for(column))

    def select(self, name: str, found: list[TableColumn]) -> list[TableColumn]:
        """Returns the application's own columns first. It fails if one of the columns cannot be read in full."""
        own = [column for column in found if column.is_own]
        others = [column for column in found if not column.is_own and not self._exempts(column)]
        if not own and not others:
            raise LeaseError(messages.COLUMN_MISSING.reason(name))
        for column in own + others:
            if column.obstacle:
                message = messages.COLUMN_UNCHECKED if column.is_own else messages.OTHER_COLUMN_UNCHECKED
                raise LeaseError(message.reason(column.label, column.obstacle))
        return own + others

    def _exempts(self, column: TableColumn) -> bool:
        """A checked column is left out only by its schema's name, because a wildcard also matches future tenants."""
        patterns = self._patterns_for(column)
        schema = column.label.partition(".")[0]
        if patterns and not any(pattern.startswith(f"{schema}.") for pattern in patterns):
            raise LeaseError(messages.IGNORE_TOO_WIDE.reason(patterns[0], column.label, schema))
        return bool(patterns)

    def _patterns_for(self, column: TableColumn) -> list[str]:
        return [pattern for pattern in self.ignore if fnmatchcase(column.label, pattern)]


@functools.cache
def warn_once(text: str) -> None:
    log.warning(text)
