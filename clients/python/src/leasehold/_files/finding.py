"""A line of a report."""

import re
from typing import NamedTuple

_UNPRINTABLE = re.compile("[\\\\\x00-\x1f\x7f-\x9f\ud800-\udfff]")


class Finding(NamedTuple):
    """A line of `Deleter.report` or `Deleter.restore`. As a string, its fields are separated by tabs."""

    type: str
    subject: str
    """A key, or a column."""
    size: int | None
    detail: str

    def __str__(self) -> str:
        texts = ("" if field is None else str(field) for field in self)
        return "\t".join(_UNPRINTABLE.sub(lambda found: f"\\u{ord(found[0]):04x}", text) for text in texts)
