"""Which tables of one name the check reads. The rules are in tests/clients/rules/places.txt."""

import functools
from fnmatch import fnmatchcase
from typing import NamedTuple

from .. import _say as say
from .._errors import LeaseError
from .._link.kafka import log
from .catalog import TableColumn


class Scope(NamedTuple):
    ignore: tuple[str, ...] = ()
    is_strict: bool = True
    """False for the settings of 0.5.0, which read no other schema and so cannot be stopped by one."""

    def ignores(self, place: TableColumn) -> bool:
        return any(fnmatchcase(place.label, pattern) for pattern in self.ignore)

    def select(self, name: str, found: list[TableColumn]) -> list[TableColumn]:
        """The application's own come first. One that still has an obstacle is not to be read."""
        own = [place for place in found if place.is_own]
        places = own + [place for place in found if not (place.is_own or self.ignores(place))]
        if not places:
            raise LeaseError(say.COLUMN_MISSING(name))
        for place in (place for place in places if place.obstacle):
            if place.is_own:
                raise LeaseError(say.COLUMN_UNCHECKED(place.label, place.obstacle))
            if self.is_strict or not own:
                raise LeaseError(say.OTHER_COLUMN_UNCHECKED(place.label, place.obstacle))
            warn_once(say.OTHER_COLUMN_SKIPPED(place.label, place.obstacle))
        return places


@functools.cache
def warn_once(text: str) -> None:
    log.warning(text)
