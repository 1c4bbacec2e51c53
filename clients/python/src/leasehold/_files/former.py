"""Takes over what release 0.6.0 has quarantined in a folder that the application can use too."""

from .._db import outbox
from .site import Site


def adopt(site: Site, kind: str, key: str, is_named: bool = False) -> None:
    """Moves such a file into the present quarantine, if a worker has recorded its move or an operator has named it."""
    place = site.store._former_place(key)
    if not (place and site.store.exists(place)) or site.store.exists(key) or site.quarantine.copies_of(key):
        return
    with site.begin() as connection:
        is_ours = is_named or outbox.current().was_moved(connection, kind, key)
    if is_ours and not site.find_used([place]):
        site.store.move(place, site.quarantine.new_place(key))
