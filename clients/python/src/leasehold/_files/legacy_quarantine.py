"""Takes over what release 0.6.0 has quarantined in a folder that the application can use too."""

from .._db import outbox
from .context import DeleterContext


def adopt(context: DeleterContext, kind: str, key: str, is_named: bool = False) -> None:
    """Moves such a file into the present quarantine, if a worker has recorded its move or an operator has named it."""
    place = context.store._former_place(key)
    if not (place and context.store.exists(place)) or context.store.exists(key) or context.quarantine.copies_of(key):
        return
    with context.begin() as connection:
        is_ours = is_named or outbox.current().was_moved(connection, kind, key)
    if is_ours and not context.find_used([place]):
        context.store.move(place, context.quarantine.new_place(key))
