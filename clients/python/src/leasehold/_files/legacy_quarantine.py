"""Takes over what release 0.6.0 has quarantined in a folder that the application can use too."""

from .._db import outbox
from .context import DeleterContext


def adopt(context: DeleterContext, key: str, is_named: bool = False) -> None:
    """Moves the file into the present quarantine, if a worker has recorded its move or an operator has named it."""
    store = context.store
    place = store._legacy_place(key)
    if not place or not store.exists(place):
        return
    if store.exists(key) or context.quarantine.copies_of(key):
        return
    with context.begin() as connection:
        is_ours = is_named or outbox.current().was_moved(connection, context.kind, key)
    if is_ours and not context.find_used([place]):
        store.move(place, context.quarantine.new_place(key))
