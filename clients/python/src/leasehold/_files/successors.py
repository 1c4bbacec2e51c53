"""Keeps a replaced file while its row's new name opens nothing. The rules are in tests/clients/rules/successors.txt."""

import posixpath
import unicodedata

from .. import _say as say
from .._db import outbox
from .context import DeleterContext

RECHECK_S = 7 * 86400
_RENAMES_MAX = 100  # it ends a circle


def doubt_about(context: DeleterContext, key: str, successor: str) -> str | None:
    """Why the unused file must stay, if it must. The row may have been renamed again since."""
    for _ in range(_RENAMES_MAX):
        if _is_stored(context, key, successor):
            is_same = _may_be_one_file(context, key, successor) and context.find_used([successor])
            return say.SUCCESSOR_ALIKE(successor) if is_same else None
        if context.find_used([successor]):
            return say.SUCCESSOR_MISSING(successor)
        with context.begin() as connection:
            later = outbox.current().successors(connection, context.kind, successor)
        if not later:
            break
        successor = later[successor]
    return None


def _is_stored(context: DeleterContext, key: str, successor: str) -> bool:
    try:
        return context.store._can_open(successor) or (context.has_quarantine and bool(context.quarantine.copies_of(successor)))
    except Exception:
        return not _gives_answers(context, key)


def _gives_answers(context: DeleterContext, key: str) -> bool:
    """Tells a name that the store refuses from a worker that may only delete, which cannot have a quarantine."""
    try:
        context.store._can_open(key)
    except Exception:
        if context.has_quarantine:
            raise
        return False
    return True


def _may_be_one_file(context: DeleterContext, key: str, successor: str) -> bool:
    """A file system may ignore case, and a storage may tidy names without telling how."""
    store = context.store
    if _folded(store._name_of(key)) != _folded(store._name_of(successor)):
        return False
    return store._may_be_one_file(key, successor) and store.exists(key)


def _folded(name: str) -> str:
    return unicodedata.normalize("NFC", posixpath.normpath(name.replace("\\", "/"))).lstrip("/").lower()
