"""A text of the catalogue, and the code at its end. _say.py has the texts."""

import re
from typing import NamedTuple

_ENDING = re.compile(r" \[([a-z_]+)\]\Z")


class Message(NamedTuple):
    code: str | None
    template: str

    def __call__(self, *values: object) -> str:
        """A value may be another message, which then gives up its code for this one's."""
        if self.code is None:
            return self.template.format(*values)
        return f"{self.template.format(*(split(str(value))[0] for value in values))} [{self.code}]"


def split(text: str) -> tuple[str, str | None]:
    """The text without its code, and the code."""
    found = _ENDING.search(text)
    return (text[: found.start()], found[1]) if found else (text, None)


def extend(text: str, more: str) -> str:
    """Keeps the code at the end."""
    body, code = split(text)
    return f"{body}{more} [{code}]" if code else body + more


def shorten(text: str, limit: int) -> str:
    """Keeps the code."""
    body = split(text)[0]
    return body[: limit - (len(text) - len(body))] + text[len(body) :]
