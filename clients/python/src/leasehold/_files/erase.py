"""Removes one file and its quarantined copies at once."""

from collections.abc import Callable

from .. import _say as say
from .._db import outbox
from .._wire import NAME_BYTES
from .finding import Finding
from .site import Site


def erase(site: Site, kind: str, key: str, actor: str, reason: str, after: Callable[[str], object]) -> Finding:
    """The outbox's row stays, so that the worker still calls `forget`. The worker then replaces the key's fate, so the
    record also stands under ~erased/KEY. It comes first, because a crash must not lose who asked."""
    own = f"~erased/{key}".encode()[:NAME_BYTES].decode(errors="ignore")

    def was_asked_for() -> bool:
        """A repetition calls the hook again."""
        with site.begin() as connection:
            return outbox.current().has_fate(connection, kind, own)

    def record(fate: str, text: str) -> None:
        with site.begin() as connection:
            outbox.current().remember(connection, kind, [key, own], fate, text)

    if not (site.store.exists(key) or site.quarantine.copies_of(key) or was_asked_for()):
        return Finding("failed", key, None, say.NOTHING_TO_ERASE())
    record("deleted", detail := say.ERASED_BY(actor, reason))
    try:
        for _ in range(2):  # a worker may be moving it in either direction
            site.store.delete(key)
            site.quarantine.delete(site.quarantine.copies_of(key))
        if site.store.exists(key) or site.quarantine.copies_of(key):
            raise OSError("the store still has it")
    except Exception as error:
        record("kept", detail := say.ERASE_FAILED(actor, repr(error)))
        return Finding("failed", key, None, detail)
    try:
        after(key)
        used = site.find_used([key])
    except Exception as error:
        return Finding("failed", key, None, say.ERASE_UNFINISHED(repr(error)))
    return Finding("erased", key, None, say.ERASED_IN_USE(used[key] or "your check") if used else detail)
