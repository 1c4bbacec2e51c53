"""Brings files back from the quarantine. It goes by the store, so it also works after a restore of the database."""

from collections.abc import Iterator

from .. import _messages as messages
from .._db import outbox
from .._errors import TooLate
from .._outbox import Outbox
from .context import KEYS_IN_MEMORY, DeleterContext
from .finding import Finding
from .legacy_quarantine import adopt
from .spool import pages
from .store import QUARANTINE

NAMED_BY_OPERATOR = "an operator named it"
"""The reason in the fate of a file that an operator has asked for."""


def restore(context: DeleterContext, named: list[str]) -> Iterator[Finding]:
    """Restores the named files, and then every quarantined file that is in use."""
    for key in named:
        yield _restore_one(context, key, NAMED_BY_OPERATOR, is_named=True)
    unreadable: list[Finding] = []

    def on_unreadable(folder: str, error: Exception) -> None:
        unreadable.append(Finding("failed", folder, None, messages.FOLDER_UNREADABLE(error)))

    keys = (original for _, original, _, _ in context.listing(QUARANTINE, on_unreadable) if original)
    for page in pages(keys, KEYS_IN_MEMORY):
        yield from restore_used(context, page)
    yield from unreadable


def restore_used(context: DeleterContext, keys: list[str]) -> Iterator[Finding]:
    for key, reason in sorted(context.find_used(keys).items()):
        if not context.store.exists(context.store.canonical_key(key)):
            yield _restore_one(context, key, reason)


def _restore_one(context: DeleterContext, name: str, reason: str | None, is_named: bool = False) -> Finding:
    """The reference locks the key, which keeps a purge away during the move."""
    key = context.store.canonical_key(name)
    try:
        adopt(context, key, is_named)
        with context.begin() as connection:
            copies = context.quarantine.copies_of(name)
            if not copies:
                return Finding("failed", key, None, "it is not in the quarantine")
            if context.store.exists(key):
                return Finding("failed", key, None, messages.KEY_TAKEN())
            Outbox(context.kind).reference(connection, key)
            outbox.current().remember(connection, context.kind, [key], "restored", reason)
            context.quarantine.bring_back(key, copies)
    except TooLate:
        return Finding("failed", key, None, messages.RESTORE_BUSY())
    except Exception as error:
        return Finding("failed", key, None, repr(error))
    return Finding("restored", key, None, reason or "in use")
