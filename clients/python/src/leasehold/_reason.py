"""The types of the catalogue's messages. _messages.py has the messages themselves."""

import re
from dataclasses import dataclass
from typing import ClassVar

_BRACKETED_ENDING = re.compile(r" \[([a-z_]+)\]\Z")


@dataclass(frozen=True)
class Reason:
    """A text, and the code of its finding if it has one. `str` gives the form that is logged, stored and sent."""

    text: str
    code: str | None = None

    @classmethod
    def parse(cls, printed: str) -> Reason:
        """Reads a reason that exists only as text, such as a stored one. Only the catalogue's codes count."""
        ending = _BRACKETED_ENDING.search(printed)
        if ending and ending[1] in Message.codes:
            return cls(printed[: ending.start()], ending[1])
        return cls(printed)

    def __str__(self) -> str:
        return f"{self.text} [{self.code}]" if self.code else self.text

    def with_prefix(self, prefix: str) -> Reason:
        return Reason(prefix + self.text, self.code)

    def with_suffix(self, suffix: str) -> Reason:
        return Reason(self.text + suffix, self.code)


class Message:
    """A template of the catalogue. Call it for a text to log or send, and use `reason` for an exception."""

    codes: ClassVar[set[str]] = set()
    """The codes of all messages."""

    def __init__(self, code: str | None, template: str) -> None:
        self.code = code
        self.template = template
        if code:
            self.codes.add(code)

    def __call__(self, *values: object) -> str:
        return str(self.reason(*values))

    def reason(self, *values: object) -> Reason:
        """Fills the template in. If a value is another finding, only this message's code is shown."""
        if self.code:
            values = tuple(Reason.parse(str(value)).text for value in values)
        return Reason(self.template.format(*values), self.code)


def shorten(printed: str, limit: int) -> str:
    """Cuts a text to `limit` characters, but keeps a finding's code at its end."""
    text = Reason.parse(printed).text
    ending = printed.removeprefix(text)
    return text[: limit - len(ending)] + ending
