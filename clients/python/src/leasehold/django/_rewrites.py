"""Lets code that has deleted a file save it again under its name, although the deletion has only queued the file."""

from collections.abc import Callable
from typing import Any

from django.db import connections, transaction

from .._files.quarantine import PURGE, Quarantine
from . import _files, _recent
from ._backends import store_of
from ._deleting import OtherUsers
from ._recent import Deletion
from ._unwatched import directly


def is_allowed(deletion: Deletion, uploader: Any = None) -> bool:
    """New content for one row must not replace a file that others use. A plain rewrite is meant for all of its rows."""
    if uploader is None and not deletion.is_dropped:
        return True
    users = OtherUsers(lambda field, row: field == deletion.field and row.pk == getattr(uploader, "pk", None))
    return not users(connections[deletion.alias], [deletion.key])


def rewrite(deletion: Deletion, save: Callable[[], Any]) -> Any:
    """The old content waits under .quarantine/, and comes back if the save fails or the transaction rolls back."""
    store = store_of(deletion.storage)
    old_copy = Quarantine(store).new_place(deletion.name)
    db = connections[deletion.alias]
    outbox = _files.outbox_of(deletion.alias)
    quarantine_s = _files.quarantine_s()

    @directly()
    def bring_back() -> None:
        store.delete(deletion.name)
        store.move(old_copy, deletion.name)

    @directly()
    def discard() -> None:
        store.delete(old_copy)

    with transaction.atomic(using=deletion.alias), directly():
        outbox.reference(db, deletion.key)
        if store.exists(deletion.name):
            store.move(deletion.name, old_copy)
            _recent.on_rollback(deletion.alias, bring_back)
            if quarantine_s is None:
                db.on_commit(discard)
            else:
                outbox.enqueue(db, deletion.key, PURGE, delay=quarantine_s)
        return save()
