"""Finds names within JSON, HTML and URLs. The rules are in tests/clients/rules/mentions.txt."""

import html
import re
import unicodedata
from collections import defaultdict
from collections.abc import Iterable, Iterator
from urllib.parse import unquote

_WORD = re.compile(r"[^\W_]+")
_UP_TO_LAST_WORD = re.compile(r".*[^\W_]", re.DOTALL)
_JSON_ESCAPE = re.compile(r"\\+(?:u([0-9a-fA-F]{4})|([/\"])|[nrt])")  # JSON within JSON has more backslashes


def like_pattern(name: str) -> str:
    """Matches every text that mentions the name, because no encoding changes these characters."""
    return "%".join(["", *re.findall(r"[A-Za-z0-9.-]+", unicodedata.normalize("NFC", name)), ""])


class Mentions:
    """The time for a text does not depend on the number of names, because each is looked up by its last word."""

    def __init__(self, names: Iterable[str]) -> None:
        self._names: dict[str, list[str]] = defaultdict(list)
        self._lengths: dict[str, set[int]] = defaultdict(set)
        self._wordless: list[str] = []
        for name in names:
            if found := _UP_TO_LAST_WORD.match(_plain(name)):
                self._names[found[0]].append(name)
                self._lengths[_WORD.findall(found[0])[-1]].add(len(found[0]))
            else:
                self._wordless.append(name)

    def find(self, value: str) -> set[str]:
        found: set[str] = set()
        for text in map(_plain, _readings(value)):
            found.update(name for name in self._wordless if _plain(name) in text)
            for word in _WORD.finditer(text):
                for length in self._lengths.get(word[0], ()):
                    start = word.end() - length
                    if start == 0 or (start > 0 and not (text[start - 1].isalnum() and text[start].isalnum())):
                        found.update(self._names.get(text[start : word.end()], ()))
        return found


def _plain(text: str) -> str:
    return unicodedata.normalize("NFC", text).replace("+", " ")


def _readings(text: str) -> Iterator[str]:
    """A URL can be a parameter of another."""
    yield text
    for sign, decode in ("\\", _from_json), ("&", html.unescape), ("%", unquote), ("%", unquote):
        if sign in text and (decoded := decode(text)) != text:
            yield (text := decoded)


def _from_json(text: str) -> str:
    units = _JSON_ESCAPE.sub(lambda found: chr(int(found[1], 16)) if found[1] else found[2] or " ", text)
    return units.encode("utf-16", "surrogatepass").decode("utf-16", "replace")
