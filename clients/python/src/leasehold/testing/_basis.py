"""A run's basis in a test: no database is asked, and it changes only when the test says so."""

import contextlib
from collections.abc import Iterator
from typing import Any

from .._basis.basis import Basis
from .._db import database as _database
from .._db import sql as _sql
from .._errors import BasisChanged


class LocalBasis(Basis):
    def __init__(self, database: _database.Source, watch: Any, resources: list[str]) -> None:
        super().__init__()
        if database is not None:
            _database.check_source(database)
        self.is_changed = False
        self._is_checked = watch is not None or (database is not None and bool(resources))

    @property
    def has_checks(self) -> bool:
        return self._is_checked

    @contextlib.contextmanager
    def committing(self, driver: Any, found: _sql.Description) -> Iterator[None]:
        with self._refusing():
            if self._is_checked and self.is_changed and found.may_have_written:
                raise BasisChanged.of(self._run, "the test has changed its basis")
        yield

    def verdict(self) -> str | None:
        return ("changed" if self.is_changed else "unchanged") if self._is_checked else None
