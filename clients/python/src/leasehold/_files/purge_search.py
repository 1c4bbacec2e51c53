"""Searches the undeclared columns for the files that are about to be purged.

It reads the same columns as the report's search, but all of their rows. One search serves the purges of many batches.
"""

import contextlib
import math
import threading
import time
from collections.abc import Callable
from functools import partial

from .. import _messages as messages
from .._db import sql
from .._errors import LeaseError
from .calls import Query
from .catalog import TableColumn
from .column_reader import ColumnReader
from .column_search import is_searchable, undeclared_columns
from .columns import Columns
from .mentions import Mentions, like_patterns
from .store import Store

RECHECK_S = 86400
"""A file that the search has kept waits this long for its next check."""
# A search lasts for 30 times its duration, so searches take 3 % of the time. If a purge is too new for the last search,
# the next one waits until their share is down to 10 %.
_LIFETIME_FACTOR = 30
_REST_FACTOR = 9
_LIFETIME_MAX_S = 86400
_WAIT_STEP_S = 1
_ERROR_LENGTH_MAX = 200


class PurgeSearch:
    def __init__(self, store: Store, declared: Columns, quarantine_s: float) -> None:
        self._store = store
        self._declared = declared
        self._lifetime_max_s = min(_LIFETIME_MAX_S, quarantine_s)
        self._lock = threading.Lock()
        self._reasons: dict[str, str | None] = {}
        """Each key of the last search, with the reason to keep its file or None."""
        self._expires_at = -math.inf
        self._rests_until = -math.inf

    def recent(
        self, keys: list[str], upcoming: Callable[[], list[str]], query: Query, check_lease: Callable[[], None]
    ) -> dict[str, str]:
        """Returns the keys to keep, with the reasons. A new search also covers the `upcoming` purges."""
        while not self._lock.acquire(timeout=_WAIT_STEP_S):
            check_lease()
        try:
            if time.monotonic() >= self._expires_at or not all(key in self._reasons for key in keys):
                self._rest(check_lease)
                self._refresh([*keys, *upcoming()], query, check_lease)
            return {key: reason for key in keys if (reason := self._reasons[key])}
        finally:
            self._lock.release()

    def run(self, keys: list[str], query: Query, check_lease: Callable[[], None]) -> dict[str, str]:
        """Searches now. Each column has a transaction of its own, so that no migration waits for the whole search."""
        names = {key: self._store._name_of(self._store.canonical_key(key)) for key in keys}
        wanted = set(filter(is_searchable, names.values()))
        if not wanted:
            return {}
        mentions = Mentions(wanted)
        patterns = like_patterns(wanted)
        reasons: dict[str, str] = {}
        for column in query(partial(undeclared_columns, declared=self._declared)):
            with contextlib.suppress(LeaseError):  # If the lease is lost, the result still serves the next attempt.
                check_lease()
            try:
                found = _search(column, mentions, patterns, query)
                reason = messages.COLUMN_UNDECLARED(column.label)
            except Exception as error:
                found = wanted
                reason = messages.COLUMN_UNSEARCHED(column.label, sql.message_of(error)[:_ERROR_LENGTH_MAX])
            reasons = dict.fromkeys(found, reason) | reasons
        return {key: reasons[name] for key, name in names.items() if name in reasons}

    def _rest(self, check_lease: Callable[[], None]) -> None:
        while (remaining := self._rests_until - time.monotonic()) > 0:
            check_lease()
            time.sleep(min(remaining, _WAIT_STEP_S))

    def _refresh(self, keys: list[str], query: Query, check_lease: Callable[[], None]) -> None:
        began_at = time.monotonic()
        found = self.run(keys, query, check_lease)
        ended_at = time.monotonic()
        seconds = ended_at - began_at
        self._reasons = {key: found.get(key) for key in keys}
        self._expires_at = ended_at + min(seconds * _LIFETIME_FACTOR, self._lifetime_max_s)
        self._rests_until = ended_at + seconds * _REST_FACTOR


def _search(column: TableColumn, mentions: Mentions, patterns: list[str], query: Query) -> set[str]:
    """Leaves out what the login may not read, and large objects that are not text. The report lists both."""

    def scan(connection: sql.Connection) -> set[str]:
        return {name for text in ColumnReader(connection, column).texts(patterns) for name in mentions.find(text)}

    try:
        return query(scan)
    except Exception as error:
        is_not_text = isinstance(error, LeaseError) and error.finding == "column_unchecked"
        if not (is_not_text or sql.is_denied(error)):
            raise
    if column.with_large_object:
        return _search(column._replace(with_large_object=None), mentions, patterns, query)
    return set()
