"""A run's basis in a test: no database is asked, and it changes only when the test says so."""

from collections import Counter
from collections.abc import Container
from contextlib import AbstractContextManager, nullcontext
from typing import Any

from .._attempt.checks import Check
from .._basis.basis import RunBasis
from .._db.database import Source, check_source
from .._errors import BasisChanged


class LocalBasis(RunBasis):
    def __init__(self, edits: Counter[tuple[str, str]], database: Source, watch: Any, resources: list[str]) -> None:
        super().__init__()
        self._edits = edits
        self.types, self.watch = {resource.partition("/")[0] for resource in resources}, watch
        if database:
            check_source(database)
        self.is_changed = False
        self.has_checks = self.has_content = watch is not None or bool(database and resources)

    def checking(self, checks: Container[Check], *_: Any) -> AbstractContextManager[bool]:  # type: ignore[override]
        if self.has_checks and self.is_changed and Check.WATCH in checks:
            raise BasisChanged.of(self._attempt, "the test has changed its basis")
        return nullcontext(False)

    def sources(self) -> list[tuple[str, str]]:
        return [("the basis that the test controls", str(self._edits[self._attempt.kind, self._attempt.name]))]

    def verdict(self, checks: Container[Check]) -> str | None:
        return ("changed" if self.is_changed else "unchanged") if self.has_checks else None
