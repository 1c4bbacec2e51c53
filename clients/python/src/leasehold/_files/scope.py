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
    is_strict: bool = True
    """Whether an unreadable table in another schema stops the check. It must not stop an application with the settings
    of release 0.5.0, which read no other schema."""

    def ignores(self, column: TableColumn) -> bool:
        return any(fnmatchcase(column.label, pattern) for pattern in self.ignore)

    def select(self, name: str, found: list[TableColumn]) -> list[TableColumn]:
        """Returns the application's own columns first. The caller must skip a column that has an obstacle."""
        own = [column for column in found if column.is_own]
        others = [column for column in found if not column.is_own and not self.ignores(column)]
        if not own and not others:
            raise LeaseError(messages.COLUMN_MISSING.reason(name))
        for column in own + others:
            if not column.obstacle:
                continue
            if column.is_own:
                raise LeaseError(messages.COLUMN_UNCHECKED.reason(column.label, column.obstacle))
            if self.is_strict or not own:
                raise LeaseError(messages.OTHER_COLUMN_UNCHECKED.reason(column.label, column.obstacle))
            warn_once(messages.OTHER_COLUMN_SKIPPED(column.label, column.obstacle))
        return own + others


@functools.cache
def warn_once(text: str) -> None:
    log.warning(text)
