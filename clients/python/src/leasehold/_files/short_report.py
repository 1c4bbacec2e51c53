"""Shortens the report for a person. Derived files need no action, and thousands of them would bury the other lines."""

from collections.abc import Iterable, Iterator

from .. import _messages as messages
from .finding import Finding

_DERIVED_LINES = 10


def shorten(findings: Iterable[Finding], option_for_all: str) -> Iterator[Finding]:
    derived = 0
    for finding in findings:
        if finding.type == "derived":
            derived += 1
        if finding.type != "derived" or derived <= _DERIVED_LINES:
            yield finding
        elif derived == _DERIVED_LINES + 1:
            yield Finding("omitted", "derived", None, messages.DERIVED_OMITTED(option_for_all))
