"""Brings files back from the quarantine. It goes by the store, so it also works after a restore of the database."""

import itertools
import time
from collections.abc import Iterator

from .. import _say as say
from .._db import outbox
from .._errors import TooLate
from .._link.kafka import log
from .._outbox import Outbox
from .finding import Finding
from .legacy_quarantine import adopt
from .context import PAGE, DeleterContext
from .store import QUARANTINE

_LOOK_S, _REST_MAX_S, _IDLE_S = 2, 5, 10


def restore(context: DeleterContext, kind: str, named: list[str]) -> Iterator[Finding]:
    for key in named:
        yield _restore_one(context, kind, key, "an operator named it", is_named=True)
    unread: list[Finding] = []

    def skip(folder: str, error: Exception) -> None:
        unread.append(Finding("failed", folder, None, say.FOLDER_UNREADABLE(error)))

    keys = filter(None, (original for _, original, _, _ in context.listing(QUARANTINE, skip)))
    while page := list(itertools.islice(keys, PAGE)):
        yield from _restore_used(context, kind, page)
    yield from unread


def _restore_used(context: DeleterContext, kind: str, keys: list[str]) -> Iterator[Finding]:
    for key, reason in sorted(context.find_used(keys).items()):
        if not context.store.exists(context.store.canonical_key(key)):
            yield _restore_one(context, kind, key, reason)


def _restore_one(context: DeleterContext, kind: str, name: str, reason: str | None, is_named: bool = False) -> Finding:
    """The key's lock keeps a purge away meanwhile."""
    key = context.store.canonical_key(name)
    try:
        adopt(context, kind, key, is_named)
        with context.begin() as connection:
            if not (copies := context.quarantine.copies_of(name)):
                return Finding("failed", key, None, "it is not in the quarantine")
            if context.store.exists(key):
                return Finding("failed", key, None, say.KEY_TAKEN())
            Outbox(kind).reference(connection, key)
            outbox.current().remember(connection, kind, [key], "restored", reason)
            context.quarantine.bring_back(key, copies)
    except TooLate:
        return Finding("failed", key, None, say.RESTORE_BUSY())
    except Exception as error:
        return Finding("failed", key, None, repr(error))
    return Finding("restored", key, None, reason or "in use")


class EarlyRestore:
    """Lets a busy worker restore the files that are wanted back, which would otherwise wait for all the deletions that
    were due before them. An idle worker gets their items at once."""

    def __init__(self) -> None:
        self._asked_at = self._due_at = time.monotonic() - _IDLE_S

    def is_due(self) -> bool:
        was_idle, self._asked_at = (now := time.monotonic()) - self._asked_at >= _IDLE_S, now
        is_due = now >= self._due_at
        if was_idle or is_due:
            self._due_at = now + _LOOK_S
        return is_due and not was_idle

    def restore(self, context: DeleterContext, kind: str, own_keys: list[str]) -> int:
        """Returns how many are back. The looks take a fifth of one thread's time, unless the database is very slow."""
        began, count = time.monotonic(), 0
        try:
            with context.begin() as connection:
                wanted = set(outbox.wanted_back(connection, kind)).difference(own_keys)
            for finding in _restore_used(context, kind, sorted(wanted)):
                log.info("%s/%s ahead of its turn: %s: %s", kind, finding.subject, finding.type, finding.detail)
                count += finding.type == "restored"
        except Exception as error:
            log.warning("%s: files that are wanted back wait for their turn: %r", kind, error)
        self._due_at = (now := time.monotonic()) + min(max(_LOOK_S, 4 * (now - began)), _REST_MAX_S)
        return count
