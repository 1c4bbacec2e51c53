"""What a Deleter with a quarantine does in the store. The rules are in tests/clients/rules/deletions.txt.

The store alone says where a file is, so each step can be repeated after a crash or a restore of the database.
"""

from typing import NamedTuple

from .store import Store

PURGE = {"leasehold.purge": True}
"""The payload of the outbox's row that ends a quarantine."""


class Fate(NamedTuple):
    name: str
    reason: str | None = None
    needs_purge: bool = False


def keep(store: Store, key: str, reason: str | None, is_purge: bool) -> Fate:
    """A copy never replaces a file that has its key now, and still waits for its purge."""
    if not store.exists(copy := store._quarantined(key)):
        return Fate("kept", reason)
    if not store.exists(key):
        store.move(copy, key)
        return Fate("restored", reason)
    if is_purge:
        store.delete(copy)
    return Fate("kept", reason, needs_purge=not is_purge)


def remove(store: Store, key: str, is_purge: bool) -> Fate:
    copy, is_there = store._quarantined(key), store.exists(key)
    if is_purge:
        store.delete(copy)
        return Fate("kept", "it is in the store again") if is_there else Fate("deleted")
    if is_there:
        store.move(key, copy)
    return Fate("quarantined", None if is_there or store.exists(copy) else "the store did not have it", True)
