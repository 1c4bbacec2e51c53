"""Finds names within JSON, HTML and URLs. The rules are in tests/clients/rules/mentions.txt."""

import re
import unicodedata
from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator

from .encodings import readings
from .spool import BloomFilter

_WORD = re.compile(r"[^\W_]+")
_UP_TO_LAST_WORD = re.compile(r".*[^\W_]", re.DOTALL)
_CONTROL = re.compile(rb"[\x00-\x08\x0e-\x1f]")
_PATTERNS_MAX = 10  # The server reads each text once for each pattern. For more, the client searches faster.
_WORD_GROUPS = 1 << 12  # A NameFilter keeps the lengths of its names for so many groups of last words.


def like_pattern(name: str) -> str:
    """Returns a pattern for every text that mentions the name. No encoding changes ASCII letters and digits."""
    return "%".join(["", *re.findall(r"[A-Za-z0-9]+", unicodedata.normalize("NFC", name)), ""])


def like_patterns(names: Collection[str]) -> list[str]:
    """Returns a few patterns that match every text with one of the names, or none if all texts must be read.

    Many names usually share their folder or their extension. The rules are in tests/clients/rules/patterns.txt.
    """
    words_of_names = [like_pattern(name).split("%")[1:-1] for name in names]
    choices: list[Callable[[list[str]], list[str]]] = [
        lambda words: words,
        lambda words: words[:1] + words[1:][-1:],
        lambda words: words[:1],
        lambda words: words[-1:],
    ]
    for choose in choices:
        patterns = {"%".join(["", *choose(words), ""]) for words in words_of_names}
        if len(patterns) <= _PATTERNS_MAX:
            return sorted(patterns)
    return []


def text_in(value: bytes, are_names_ascii: bool) -> str | None:
    """Returns None if a name could hide in these bytes. The rules are in tests/clients/rules/bytes.txt."""
    try:
        return value.decode()
    except UnicodeDecodeError:
        return value.decode("ascii", "replace") if are_names_ascii and not _CONTROL.search(value) else None


def stem_of(name: str) -> str:
    """Returns the part of the name that is looked for. It ends with the name's last word, if there is one."""
    plain = _plain(name)
    if plain[-1:].isalnum():
        return plain
    found = _UP_TO_LAST_WORD.match(plain)
    return found[0] if found else plain


class Mentions:
    """The time for a text does not depend on the number of names, because each is looked up by its last word."""

    def __init__(self, names: Iterable[str]) -> None:
        self._names: dict[str, list[str]] = defaultdict(list)
        self._lengths: dict[str, set[int]] = defaultdict(set)
        self._wordless: set[str] = set()
        for name in names:
            stem = stem_of(name)
            self._names[stem].append(name)
            if word := _last_word(stem):
                self._lengths[word].add(len(stem))
            else:
                self._wordless.add(stem)

    def find(self, value: str) -> set[str]:
        stems = _stems_in(value, self._lengths.get, self._wordless)
        return {name for stem in stems for name in self._names.get(stem, ())}


class NameFilter:
    """Works as `Mentions` does, for any number of names in fixed memory. It finds their stems, and a few others."""

    def __init__(self) -> None:
        self._stems_and_words = BloomFilter()
        self._lengths: dict[int, set[int]] = defaultdict(set)
        self._wordless: set[str] = set()

    def add(self, stem: str) -> None:
        self._stems_and_words.add(stem)
        if word := _last_word(stem):
            self._stems_and_words.add(word)
            self._lengths[hash(word) % _WORD_GROUPS].add(len(stem))
        else:
            self._wordless.add(stem)

    def find(self, value: str) -> set[str]:
        return set(filter(self._stems_and_words.may_have, _stems_in(value, self._lengths_of, self._wordless)))

    def _lengths_of(self, word: str) -> set[int] | None:
        lengths = self._lengths.get(hash(word) % _WORD_GROUPS)
        return lengths if lengths and self._stems_and_words.may_have(word) else None


def _stems_in(value: str, lengths_of: Callable[[str], set[int] | None], wordless: set[str]) -> Iterator[str]:
    """Yields each part of the text that could be a stem, by its last word and its length."""
    for text in map(_plain, readings(value)):
        for stem in wordless:
            if stem in text:
                yield stem
        for word in _WORD.finditer(text):
            for length in lengths_of(word[0]) or ():
                start = word.end() - length
                if start >= 0 and not _is_inside_word(text, start):
                    yield text[start : word.end()]


def _is_inside_word(text: str, index: int) -> bool:
    return index > 0 and text[index - 1].isalnum() and text[index].isalnum()


def _last_word(stem: str) -> str | None:
    extension = stem.rpartition(".")[2]
    if extension.isalnum():  # This is the usual case, and much faster than the search.
        return extension
    words = _WORD.findall(stem)
    return words[-1] if words else None


def _plain(text: str) -> str:
    return unicodedata.normalize("NFC", text).replace("+", " ")
