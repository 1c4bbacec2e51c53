"""The other names under which a row can open a file.

A store tells which file a name means, but an index can only be asked for names. So a survey collects the store's links
and the ways in which the columns spell their folders. Each check then looks those names up too.
"""

import os
import re
from collections import defaultdict
from collections.abc import Callable, Iterable
from typing import Any

from .. import _messages as messages
from .._outbox import is_key
from .columns import Use
from .encodings import readings
from .folding import folded, usual_spellings
from .mentions import Mentions
from .spool import pages
from .store import LINKS_MAX, Store
from .usage import KEYS_PER_QUESTION, find_used

_PART = re.compile(r"[^/:\\]*[/:\\]|[^/:\\]+")  # A colon ends the name of a Django storage.
Prefixes = dict[str, set[str]]
"""Maps a key, or one of its folders, to the texts that a name can have in its place."""


class Aliases:
    def __init__(self, store: Store, files_max: int | None = None) -> None:
        """`files_max` limits how many files of each storage are searched for links."""
        self._store = store
        self._links: Prefixes = defaultdict(set)
        self._folded_links: Prefixes = defaultdict(set)
        self._spellings: Prefixes = defaultdict(set)
        self._link_keys: set[str] = set()
        for link, target in store._links(files_max):
            self._links[target].add(link)
            self._folded_links[folded(target)].add(folded(link))
            self._link_keys.add(link)

    def learn(self, names_and_keys: Iterable[tuple[str, str]]) -> None:
        """Keeps only the prefixes in which a name and its key differ, so all names with ./ are one entry."""
        for name, key in names_and_keys:
            if name == key:
                continue
            name_parts = _PART.findall(name)
            key_parts = _PART.findall(key)
            while name_parts and key_parts and name_parts[-1] == key_parts[-1]:
                name_parts.pop()
                key_parts.pop()
            self._spellings["".join(key_parts)].add("".join(name_parts))

    def is_link(self, key: str) -> bool:
        return key in self._link_keys

    def folders_outside(self) -> list[tuple[str, str]]:
        """Returns each link to a folder outside the store, with its target. No listing follows such a link."""
        targets = [target for target in self._links if os.path.isabs(target) and target.endswith("/")]
        return sorted((link, target) for target in targets for link in self._links[target])

    def is_target(self, key: str) -> bool:
        return key in self._links

    def linked_or_folded(self, keys: list[str]) -> list[str]:
        """Returns the keys whose files a row can open under a tidy name that is not the key."""
        linked = {key for key in keys if _rewritten({key}, self._links)}
        return sorted(linked.union(self._store._folded_among(keys)))

    def find_used(
        self, keys: list[str], in_use: Callable[[list[str]], Any], all_uses: Callable[[], Iterable[Use]]
    ) -> dict[str, str | None]:
        """Returns the keys whose files are used under any name, with the reasons. `all_uses` reads every row."""
        used = find_used(keys, in_use)
        unnamed = [key for key in keys if not used.get(key)]
        folded_keys = set(self._store._folded_among(unnamed))
        keys_by_name = defaultdict[str, list[str]](list)
        for key in unnamed:
            for name in self._other_names(key, is_folded=key in folded_keys):
                keys_by_name[name].append(key)
        for names in pages(sorted(keys_by_name), max(len(keys), KEYS_PER_QUESTION)):
            for name, column in find_used(names, in_use).items():
                reason = messages.NAMED_OTHERWISE(column, self._store._name_of(name)) if column else None
                used |= {key: reason for key in keys_by_name[name] if not used.get(key)}
        if remaining := [key for key in folded_keys if not used.get(key)]:
            used.update(self._find_in_any_spelling(remaining, all_uses()))
        return used

    def _find_in_any_spelling(self, keys: list[str], uses: Iterable[Use]) -> dict[str, str]:
        """No index can be asked for every case of a name, so this compares the keys with all rows."""
        store = self._store
        spelling = store._spelling()
        keys_by_alias = defaultdict[str, list[str]](list)
        keys_by_name = defaultdict[str, list[str]](list)
        for key in keys:
            for alias in _with_links(folded(store.canonical_key(key)), self._folded_links):
                keys_by_alias[alias].append(key)
                keys_by_name[store._name_of(alias)].append(key)
        mentions = Mentions(keys_by_name)
        found: dict[str, str] = {}
        for use in uses:
            if use.type in ("key", "possible key"):
                name = store._name_of(use.value)
                file = store.canonical_key(use.value) if spelling.may_change(name) else use.value
                for key in keys_by_alias.get(folded(file), ()):
                    found[key] = messages.NAMED_OTHERWISE(use.column.label, name)
            elif use.type == "text":
                for name in mentions.find(folded("\n".join(readings(use.value)))):
                    found |= dict.fromkeys(keys_by_name[name], use.column.label)
        return found

    def _other_names(self, key: str, is_folded: bool) -> set[str]:
        names = _with_links(self._store.canonical_key(key), self._links)
        if is_folded:  # A pattern or the application's own check can only be asked for single names.
            names |= usual_spellings(key)
        names |= _rewritten(names, self._spellings)
        return set(filter(is_key, names - {key}))


def _with_links(key: str, links: Prefixes) -> set[str]:
    """Returns the key, and each name that leads to it through one or more links."""
    names = {key}
    newest = {key}
    for _ in range(LINKS_MAX):
        newest = _rewritten(newest, links) - names
        if not newest:
            break
        names |= newest
    return names


def _rewritten(keys: set[str], prefixes: Prefixes) -> set[str]:
    """Returns each name that results from replacing one prefix of a key."""
    names: set[str] = set()
    if not prefixes:
        return names
    for key in keys:
        ends = [0, *(part.end() for part in _PART.finditer(key))]
        for end in ends:
            names.update(prefix + key[end:] for prefix in prefixes.get(key[:end], ()))
    return names
