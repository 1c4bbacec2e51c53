"""What a Deleter with a quarantine does in the store. The rules are in tests/clients/rules/deletions.txt.

The store alone says where a file is, so each step can be repeated after a crash or a restore of the database. A file
lies at .quarantine/~/KEY/RANDOM, which only a listing finds. Release 0.6.0 has put files at .quarantine/KEY.
"""

import re
import secrets
from typing import NamedTuple

from .. import _messages as messages
from .._link.kafka import log
from .store import HIDDEN, LINKS_MAX, QUARANTINE, Store

PURGE = {"leasehold.purge": True}
"""The payload of the outbox's row that ends a quarantine."""
_COPY = re.compile(f"{re.escape(HIDDEN)}(.+)/[0-9a-f]{{32}}|{re.escape(QUARANTINE)}(.+)", re.DOTALL)


class Fate(NamedTuple):
    """What a worker has decided for a key."""

    name: str
    reason: str | None = None
    needs_purge: bool = False
    successor: str | None = None
    """The new name of the file's row, if the file is kept because that name opens nothing."""
    is_lost: bool = False
    """The worker would have kept the file, but it is gone."""
    is_postponed: bool = False
    """The search has kept the file from its purge."""


def original_of(key: str, prefix: str = "") -> str | None:
    """Returns the key that a quarantined copy had before its move, or None for any other object."""
    found = _COPY.fullmatch(key, len(prefix))
    if not found:
        return None
    return prefix + (found[1] or found[2])


class Quarantine:
    def __init__(self, store: Store) -> None:
        self.store = store
        self._can_hide: dict[str, bool] = {}
        """For each storage's prefix, whether a listing has found the first file that got a random name."""

    def keep(self, key: str, reason: str | None, is_purge: bool) -> Fate:
        """Brings a used file back. If a new file has the key by now, the quarantined copy waits for its purge."""
        copies = self.copies_of(key)
        if not copies:
            return self.leave(key, reason)
        if not self.store.exists(self.store.canonical_key(key)):
            self.bring_back(key, copies)
            return Fate("restored", reason)
        if is_purge:
            self.delete(copies)
        return Fate("kept", reason, needs_purge=not is_purge)

    def leave(self, key: str, reason: str | None) -> Fate:
        """Returns the fate of a file in use that needs no move."""
        try:
            is_lost = not (self.store.exists(self.store.canonical_key(key)) or self.copies_of(key))
        except Exception as error:  # The worker may only be allowed to delete.
            log.debug("the store does not say whether it has %s: %r", key, error)
            is_lost = False
        if is_lost:
            return Fate("kept", messages.FILE_LOST(reason or "your check"), is_lost=True)
        return Fate("kept", reason)

    def remove(self, name: str, is_purge: bool) -> Fate:
        """Moves an unused file into the quarantine, or purges its copies there."""
        key = self.store.canonical_key(name)
        is_there = self.store.exists(key)
        copies = self._copies(key, name)
        if is_purge:
            self.delete(copies)
            return Fate("kept", "it is in the store again") if is_there else Fate("deleted")
        if is_there:
            self.put_away(key, copies)
        reason = None if is_there or copies else "the store did not have it"
        return Fate("quarantined", reason, needs_purge=True)

    def copies_of(self, name: str) -> list[str]:
        """Lists the file's quarantined copies, newest first. Only a crash or a race of workers leaves several."""
        return self._copies(self.store.canonical_key(name), name)

    def versions_of(self, key: str) -> list[tuple[str, str]]:
        """Lists the stored versions of the file, and of each copy that it has ever had."""
        prefix = self.store._prefix_of(key)
        places = (key, self._place(QUARANTINE, key), f"{self._place(HIDDEN, key)}/")
        listed = {pair for place in places for pair in self.store.stored_versions(place)}
        return sorted((found, version) for found, version in listed if key in (found, original_of(found, prefix)))

    def new_place(self, key: str) -> str:
        return f"{self._place(HIDDEN, key)}/{secrets.token_hex(16)}"

    def put_away(self, key: str, copies: list[str]) -> None:
        """The file replaces an older copy, so that two workers with one key never delete each other's copies."""
        prefix = self.store._prefix_of(key)
        guessable = self._place(QUARANTINE, key)
        new = self.new_place(key) if self._can_hide.get(prefix, True) else guessable
        place = min((copy for copy in copies if copy != guessable), default=new)
        try:
            self.store.move(key, place)
        except FileNotFoundError:  # A store whose keys have no folders may be unable to create any.
            if prefix in self._can_hide or not self.store.exists(key):
                raise
            place = key
        if prefix not in self._can_hide:
            self._can_hide[prefix] = place in self._hidden_copies(key) or not self.store.exists(place)
        if not self._can_hide[prefix] and place != guessable:
            log.warning(messages.QUARANTINE_GUESSABLE())
            self.store.move(place, guessable)
            place = guessable
        self.delete([copy for copy in copies if copy != place])

    def bring_back(self, name: str, copies: list[str]) -> None:
        """A link comes back with the file to which it leads."""
        key = self.store.canonical_key(name)
        for _ in range(LINKS_MAX + 1):
            self.store.move(copies[0], key)
            self.delete(copies[1:])
            targets = self.store._targets_of(key)
            if not targets or self.store.exists(targets[-1]):
                return
            key = targets[-1]
            copies = self.copies_of(key)
            if not copies:
                return

    def delete(self, copies: list[str]) -> None:
        for copy in copies:
            self.store.delete(copy)

    def _copies(self, key: str, name: str) -> list[str]:
        """Up to release 0.7.0, a file was put away under the name that its row had."""
        has_own_place = name != key and {"", ".", ".."}.isdisjoint(self.store._name_of(name).split("/"))
        keys = [key, name] if has_own_place else [key]
        hidden = [copy for spelled in keys for copy in self._hidden_copies(spelled)]
        guessable = [self._place(QUARANTINE, spelled) for spelled in keys]
        return hidden + list(filter(self.store.exists, guessable))

    def _hidden_copies(self, key: str) -> list[str]:
        try:
            listed = self.store._under(f"{self._place(HIDDEN, key)}/")
            changed_at = {copy: changed for copy, _, changed in listed}
        except NotImplementedError, FileNotFoundError:
            return []
        prefix = self.store._prefix_of(key)
        guessable = self._place(QUARANTINE, key)
        copies = [copy for copy in changed_at if copy != guessable and original_of(copy, prefix) == key]
        return sorted(copies, key=changed_at.__getitem__, reverse=True)

    def _place(self, folder: str, key: str) -> str:
        prefix = self.store._prefix_of(key)
        return prefix + folder + key.removeprefix(prefix)
