"""Keeps a file for a row that has got another name. The rules are in tests/clients/rules/successors.txt."""

import posixpath
import unicodedata
from typing import NamedTuple

from .. import _messages as messages
from .context import DeleterContext

RECHECK = {"leasehold.recheck": True}
"""The payload of the outbox's row for a file in doubt. `leasectl stuck` lists such rows."""
RECHECK_S = 86400


class Need(NamedTuple):
    """Why a file must stay although no row has its key."""

    reason: str
    doubtful_successor: str | None
    """The name that a person must look into. It is None if the row's name simply opens the file."""


def find_need(context: DeleterContext, key: str, successors: list[str]) -> Need | None:
    """Follows each successor that is neither stored nor used, because its row may have been renamed again."""
    seen = {key, *successors}
    pending = list(successors)
    while pending:
        successor = pending.pop()
        if _is_stored(context, key, successor):
            if need := _need_of_stored(context, key, successor):
                return need
        elif context.find_used([successor]):
            return Need(messages.SUCCESSOR_MISSING(successor), successor) if _has_file(context, key) else None
        else:
            later = set(context.successors([successor]).get(successor, ())) - seen
            seen |= later
            pending += sorted(later)
    return None


def _need_of_stored(context: DeleterContext, key: str, successor: str) -> Need | None:
    """A stored successor matters only if it is, or may be, another name for the same file."""
    store = context.store
    file = store.canonical_key(successor)
    is_alias = key == file or key in store._targets_of(file)
    if not is_alias and not _may_be_one_file(context, key, successor):
        return None
    used = context.find_used([successor])
    if not used:
        return None
    if is_alias:
        return Need(messages.NAMED_OTHERWISE(used[successor] or "your check", store._name_of(successor)), None)
    return Need(messages.SUCCESSOR_ALIKE(successor), successor)


def _has_file(context: DeleterContext, name: str) -> bool:
    """Whether the content that the name leads to is in its place or in the quarantine."""
    key = context.store.canonical_key(name)
    content = [key, *context.store._targets_of(key)][-1]
    if context.store.exists(content):
        return True
    return context.has_quarantine and bool(context.quarantine.copies_of(content))


def _is_stored(context: DeleterContext, key: str, successor: str) -> bool:
    try:
        return _has_file(context, successor)
    except Exception:
        return _may_only_delete(context, key)


def _may_only_delete(context: DeleterContext, key: str) -> bool:
    """Tells such a worker, which cannot have a quarantine, from a store that refuses only the successor's name."""
    try:
        context.store._can_open(key)
    except Exception:
        if context.has_quarantine:
            raise
        return True
    return False


def _may_be_one_file(context: DeleterContext, key: str, successor: str) -> bool:
    """A store may ignore case or tidy names without telling how."""
    store = context.store
    if _tidied(store._name_of(key)) != _tidied(store._name_of(successor)):
        return False
    return store._may_be_one_file(key, successor) and store.exists(key)


def _tidied(name: str) -> str:
    return unicodedata.normalize("NFC", posixpath.normpath(name.replace("\\", "/"))).lstrip("/").lower()
