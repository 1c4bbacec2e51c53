"""Finds names within JSON, HTML and URLs. The rules are in tests/clients/rules/mentions.txt."""

import contextlib
import html
import re
import unicodedata
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator

_WORD = re.compile(r"[^\W_]+")
_UP_TO_LAST_WORD = re.compile(r".*[^\W_]", re.DOTALL)
_JSON_ESCAPE = re.compile(r"\\+(?:u([0-9a-fA-F]{4})|([/\"])|[nrt])")  # JSON within JSON has more backslashes
_URL_ESCAPES = re.compile("(?:%[0-9a-fA-F]{2})+")
_CONTROL = re.compile(rb"[\x00-\x08\x0e-\x1f]")
_SIEVE_BITS, _SIEVE_WORDS = 1 << 27, 1 << 12  # with 16 MB and 10^7 names, one word in seven passes by chance


def like_pattern(name: str) -> str:
    """Matches every text that mentions the name, because no encoding changes these characters."""
    return "%".join(["", *re.findall(r"[A-Za-z0-9]+", unicodedata.normalize("NFC", name)), ""])


def text_in(value: bytes, are_names_ascii: bool) -> str | None:
    """None if a name could hide in these bytes. The rules are in tests/clients/rules/bytes.txt."""
    try:
        return value.decode()
    except UnicodeDecodeError:
        return value.decode("ascii", "replace") if are_names_ascii and not _CONTROL.search(value) else None


def stem_of(name: str) -> str:
    """The name as it is looked for: up to its last word, if it has one."""
    return found[0] if (found := _UP_TO_LAST_WORD.match(plain := _plain(name))) else plain


class Mentions:
    """The time for a text does not depend on the number of names, because each is looked up by its last word."""

    def __init__(self, names: Iterable[str]) -> None:
        self._names: dict[str, list[str]] = defaultdict(list)
        self._lengths: dict[str, set[int]] = defaultdict(set)
        self._wordless: set[str] = set()
        for name in names:
            self._names[stem := stem_of(name)].append(name)
            if words := _WORD.findall(stem):
                self._lengths[words[-1]].add(len(stem))
            else:
                self._wordless.add(stem)

    def find(self, value: str) -> set[str]:
        stems = _stems_in(value, self._lengths.get, self._wordless)
        return {name for stem in stems for name in self._names.get(stem, ())}


class NameFilter:
    """As `Mentions`, for any number of names in fixed memory. It finds their stems, and a few others by chance."""

    def __init__(self) -> None:
        self._bits = bytearray(_SIEVE_BITS // 8)
        self._lengths: dict[int, set[int]] = defaultdict(set)
        self._wordless: set[str] = set()

    def add(self, stem: str) -> None:
        if words := _WORD.findall(stem):
            self._lengths[hash(words[-1]) % _SIEVE_WORDS].add(len(stem))
        else:
            self._wordless.add(stem)
        for text in stem, *words[-1:]:
            at, bit = divmod(hash(text) % _SIEVE_BITS, 8)
            self._bits[at] |= 1 << bit

    def find(self, value: str) -> set[str]:
        return set(filter(self._has, _stems_in(value, self._lengths_of, self._wordless)))

    def _lengths_of(self, word: str) -> set[int] | None:
        return self._lengths.get(hash(word) % _SIEVE_WORDS) if self._has(word) else None

    def _has(self, text: str) -> bool:
        at, bit = divmod(hash(text) % _SIEVE_BITS, 8)
        return bool(self._bits[at] >> bit & 1)


def _stems_in(value: str, lengths_of: Callable[[str], set[int] | None], wordless: set[str]) -> Iterator[str]:
    """Each part of the text that could be a stem, by its last word and its length."""
    for text in map(_plain, readings(value)):
        yield from (stem for stem in wordless if stem in text)
        for word in _WORD.finditer(text):
            for length in lengths_of(word[0]) or ():
                start = word.end() - length
                if start == 0 or (start > 0 and not (text[start - 1].isalnum() and text[start].isalnum())):
                    yield text[start : word.end()]


def _plain(text: str) -> str:
    return unicodedata.normalize("NFC", text).replace("+", " ")


def readings(text: str) -> Iterator[str]:
    """HTML can be escaped twice or have JSON in an attribute, and a URL can be a parameter of another."""
    yield text
    for sign, decode in _ENCODINGS:
        if sign in text and (decoded := decode(text)) != text:
            yield (text := decoded)


def _from_json(text: str) -> str:
    units = _JSON_ESCAPE.sub(lambda found: chr(int(found[1], 16)) if found[1] else found[2] or " ", text)
    return units.encode("utf-16", "surrogatepass").decode("utf-16", "replace")


def from_url(text: str) -> str:
    """Older Korean sites encode their URLs in EUC-KR. Escapes that are neither that nor UTF-8 stay."""

    def decode(escapes: re.Match[str]) -> str:
        for encoding in "utf-8", "euc-kr":
            with contextlib.suppress(UnicodeDecodeError):
                return bytes.fromhex(escapes[0].replace("%", "")).decode(encoding)
        return escapes[0]

    return _URL_ESCAPES.sub(decode, text)


_ENCODINGS = ("\\", _from_json), *[("&", html.unescape)] * 2, ("\\", _from_json), *[("%", from_url)] * 2
