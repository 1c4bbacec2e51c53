"""Brings files back from the quarantine. It goes by the store, so it also works after a restore of the database."""

import itertools
from collections.abc import Iterator

from .. import _say as say
from .._db import outbox
from .._errors import TooLate
from .._outbox import Outbox
from .finding import Finding
from .report import PAGE, Site, listing
from .store import QUARANTINE


def restore(site: Site, kind: str, named: list[str]) -> Iterator[Finding]:
    deletions = Outbox(kind)
    for key in named:
        yield _restore_one(site, deletions, key, "an operator named it")
    keys = filter(None, (site.store._original(copy) for copy, _, _ in listing(site.store, QUARANTINE)))
    while page := list(itertools.islice(keys, PAGE)):
        for key, reason in sorted(site.find_used(page).items()):
            if not site.store.exists(key):
                yield _restore_one(site, deletions, key, reason)


def _restore_one(site: Site, deletions: Outbox, key: str, reason: str | None) -> Finding:
    """The key's lock keeps a purge away meanwhile."""
    store, copy = site.store, site.store._quarantined(key)
    try:
        with site.begin() as connection:
            if not store.exists(copy):
                return Finding("failed", key, None, "it is not in the quarantine")
            if store.exists(key):
                return Finding("failed", key, None, say.KEY_TAKEN())
            deletions.reference(connection, key)
            outbox.current().remember(connection, deletions.kind, [key], "restored", reason)
            store.move(copy, key)
    except TooLate:
        return Finding("failed", key, None, say.RESTORE_BUSY())
    except Exception as error:
        return Finding("failed", key, None, repr(error))
    return Finding("restored", key, None, reason or "in use")
