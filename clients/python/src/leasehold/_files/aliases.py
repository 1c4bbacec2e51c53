"""The other names under which a row can open a file.

A store tells which file a name means, but an index can only be asked for names. So a survey collects the store's links
and the ways in which the columns spell their folders. Each check then looks those names up too.
"""

import math
import re
import threading
import time
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator
from typing import Any

from .. import _say as say
from .._outbox import is_key
from .store import LINKS_MAX, Store
from .usage import KEYS_PER_QUESTION, find_used

_PART = re.compile(r"[^/:\\]*[/:\\]|[^/:\\]+")  # a colon ends the name of a Django storage
# Surveys take at most 3 % of a busy worker's time. One of 3 s is repeated after 15 minutes, and one of 30 s daily.
_REST_FACTOR_MIN, _REST_FACTOR_PER_S, _REST_MAX_S = 30, 100, 86400
Beginnings = dict[str, set[str]]
"""For a key or one of its folders, what a name can have in that place."""


class Aliases:
    def __init__(self, store: Store) -> None:
        self._store = store
        self._links: Beginnings = defaultdict(set)
        self._spellings: Beginnings = defaultdict(set)
        self.link_keys: set[str] = set()
        for link, target in store._links():
            self._links[target].add(link)
            self.link_keys.add(link)

    def learn(self, pairs: Iterable[tuple[str, str]]) -> None:
        """Takes names with their keys. Only the beginnings that differ are kept, so all names with ./ are one entry."""
        for name, key in pairs:
            spelled, plain = _PART.findall(name), _PART.findall(key)
            while spelled and plain and spelled[-1] == plain[-1]:
                del spelled[-1], plain[-1]
            if name != key:
                self._spellings["".join(plain)].add("".join(spelled))

    def is_target(self, key: str) -> bool:
        return key in self._links

    def is_linked(self, key: str) -> bool:
        """Whether a link leads to the file, or to one of its folders."""
        return any(_rewritten([key], self._links))

    def names_of(self, key: str) -> set[str]:
        """The other names that need this key's file."""
        names = {self._store.canonical_key(key)}
        newest = set(names)
        for _ in range(LINKS_MAX):
            if not (newest := set(_rewritten(newest, self._links)) - names):
                break
            names |= newest
        names |= set(_rewritten(names, self._spellings))
        return set(filter(is_key, names - {key}))

    def find_used(self, keys: list[str], in_use: Callable[[list[str]], Any]) -> dict[str, str | None]:
        """The keys whose files are used under any name, with the reasons."""
        used = find_used(keys, in_use)
        keys_by_name = defaultdict[str, list[str]](list)
        for key in (key for key in keys if not used.get(key)):
            for name in self.names_of(key):
                keys_by_name[name].append(key)
        names, size = sorted(keys_by_name), max(len(keys), KEYS_PER_QUESTION)
        for at in range(0, len(names), size):
            for name, column in find_used(names[at : at + size], in_use).items():
                reason = column and say.NAMED_OTHERWISE(column, self._store._name_of(name))
                used |= {key: reason for key in keys_by_name[name] if not used.get(key)}
        return used


class AliasCache:
    """Shares the aliases among a worker's bundles. A purge never relies on the survey that allowed the move."""

    def __init__(self, quarantine: float | None) -> None:
        self._rest_max_s = _REST_MAX_S if quarantine is None else min(_REST_MAX_S, quarantine)
        self._lock = threading.Lock()
        self._aliases: Aliases | None = None
        self._due_at = -math.inf

    def recent(self, take: Callable[[], Aliases]) -> Aliases:
        with self._lock:
            began = time.monotonic()
            if self._aliases is None or began >= self._due_at:
                self._aliases = take()
                seconds = time.monotonic() - began
                rest = seconds * max(_REST_FACTOR_MIN, _REST_FACTOR_PER_S * seconds)
                self._due_at = time.monotonic() + min(rest, self._rest_max_s)
            return self._aliases


def _rewritten(keys: Iterable[str], beginnings: Beginnings) -> Iterator[str]:
    for key in keys if beginnings else ():
        for end in 0, *(part.end() for part in _PART.finditer(key)):
            yield from (other + key[end:] for other in beginnings.get(key[:end], ()))
