"""What a Deleter with a quarantine does in the store. The rules are in tests/clients/rules/deletions.txt.

The store alone says where a file is, so each step can be repeated after a crash or a restore of the database. A file
lies at .quarantine/~/KEY/RANDOM, which only a listing finds. Release 0.6.0 has put files at .quarantine/KEY.
"""

import re
import secrets
from typing import NamedTuple

from .. import _say as say
from .._link.kafka import log
from .store import HIDDEN, QUARANTINE, Store

PURGE = {"leasehold.purge": True}
"""The payload of the outbox's row that ends a quarantine."""
_COPY = re.compile(f"{re.escape(HIDDEN)}(.+)/[0-9a-f]{{32}}|{re.escape(QUARANTINE)}(.+)", re.DOTALL)


class Fate(NamedTuple):
    name: str
    reason: str | None = None
    needs_purge: bool = False


def original_of(key: str, prefix: str = "") -> str | None:
    """None unless the key is in the quarantine."""
    return prefix + (found[1] or found[2]) if (found := _COPY.fullmatch(key, len(prefix))) else None


class Quarantine:
    def __init__(self, store: Store) -> None:
        self.store = store
        self._can_hide: dict[str, bool] = {}
        """By prefix: whether a listing has found the first file that was moved."""

    def keep(self, key: str, reason: str | None, is_purge: bool) -> Fate:
        """A copy never replaces a file that has its key now, and still waits for its purge."""
        if not (copies := self.copies_of(key)):
            return Fate("kept", reason)
        if not self.store.exists(key):
            self.bring_back(key, copies)
            return Fate("restored", reason)
        if is_purge:
            self.delete(copies)
        return Fate("kept", reason, needs_purge=not is_purge)

    def remove(self, key: str, is_purge: bool) -> Fate:
        is_there, copies = self.store.exists(key), self.copies_of(key)
        if is_purge:
            self.delete(copies)
            return Fate("kept", "it is in the store again") if is_there else Fate("deleted")
        if is_there:
            self.put_away(key, copies)
        return Fate("quarantined", None if is_there or copies else "the store did not have it", True)

    def copies_of(self, key: str) -> list[str]:
        """The newest comes first. There are several only after a crash, or if two workers had the key."""
        return self._hidden_copies(key) + list(filter(self.store.exists, [self._place(QUARANTINE, key)]))

    def put_away(self, key: str, copies: list[str]) -> None:
        """It takes the place of an older copy, so that two workers with one key never delete each other's."""
        prefix, plain = self.store._prefix_of(key), self._place(QUARANTINE, key)
        new = f"{self._place(HIDDEN, key)}/{secrets.token_hex(16)}" if self._can_hide.get(prefix, True) else plain
        place = min((one for one in copies if one != plain), default=new)
        try:
            self.store.move(key, place)
        except FileNotFoundError:  # a store for keys without folders may not create any
            if prefix in self._can_hide or not self.store.exists(key):
                raise
            place = key
        if prefix not in self._can_hide:
            self._can_hide[prefix] = place in self._hidden_copies(key) or not self.store.exists(place)
        if not self._can_hide[prefix] and place != plain:
            log.warning(say.QUARANTINE_GUESSABLE())
            self.store.move(place, place := plain)
        self.delete([one for one in copies if one != place])

    def bring_back(self, key: str, copies: list[str]) -> None:
        self.store.move(copies[0], key)
        self.delete(copies[1:])

    def delete(self, copies: list[str]) -> None:
        for copy in copies:
            self.store.delete(copy)

    def _hidden_copies(self, key: str) -> list[str]:
        try:
            listed = sorted(self.store._under(f"{self._place(HIDDEN, key)}/"), key=lambda one: one[2], reverse=True)
        except (NotImplementedError, FileNotFoundError):
            return []
        prefix, plain = self.store._prefix_of(key), self._place(QUARANTINE, key)
        return [copy for copy, _, _ in listed if copy != plain and original_of(copy, prefix) == key]

    def _place(self, folder: str, key: str) -> str:
        prefix = self.store._prefix_of(key)
        return prefix + folder + key.removeprefix(prefix)
