"""A run's basis in a test: no database is asked, and it changes only when the test says so."""

from collections.abc import Container
from contextlib import AbstractContextManager, nullcontext
from typing import Any

from .._attempt.checks import Check
from .._basis.basis import RunBasis
from .._db.database import Source, check_source
from .._errors import BasisChanged


class LocalBasis(RunBasis):
    def __init__(self, database: Source, watch: Any, resources: list[str]) -> None:
        super().__init__()
        if database is not None:
            check_source(database)
        self.is_changed = False
        self.has_checks = self.has_content = watch is not None or (database is not None and bool(resources))

    def checking(self, checks: Container[Check], *_: Any) -> AbstractContextManager[bool]:  # type: ignore[override]
        if self.has_checks and self.is_changed and Check.WATCH in checks:
            raise BasisChanged.of(self._attempt, "the test has changed its basis")
        return nullcontext(False)

    def verdict(self, checks: Container[Check]) -> str | None:
        return ("changed" if self.is_changed else "unchanged") if self.has_checks else None
