"""The outbox's rows of transfers on hold, in the last minute before they are due."""

import json
from typing import Any

from .._db import outbox, sql

LEAD_S = 60
_PAGE = 1000
_HELD = '%"held"%'
_SOON_MYSQL = (
    f"kind = %s AND is_sent = 0 AND due_at BETWEEN UTC_TIMESTAMP(6) AND UTC_TIMESTAMP(6) + INTERVAL {LEAD_S} SECOND"
)
_SOON = f"kind = %s AND serial IS NULL AND due_at BETWEEN now() AND now() + interval '{LEAD_S} s'"


class HeldRows:
    def __init__(self, driver: Any, kind: str) -> None:
        self._driver = driver
        self._kind = kind
        self._is_mysql = sql.dialect(driver) == sql.MYSQL

    def read_names(self) -> list[str]:
        rows = f"leasehold_outbox WHERE {_SOON_MYSQL}" if self._is_mysql else f"lease_outbox.item WHERE {_SOON}"
        query = f"SELECT name FROM {rows} AND payload LIKE %s ORDER BY due_at LIMIT {_PAGE}"
        return [name for (name,) in sql.texts(self._driver, query, self._kind, _HELD)]

    def read_payload(self, name: str, *, locks: bool = False) -> str | None:
        """Returns None if the row has been forwarded, postponed, set aside or replaced meanwhile."""
        if self._is_mysql:
            query = (
                f"SELECT payload FROM leasehold_outbox FORCE INDEX (PRIMARY) WHERE {_SOON_MYSQL} AND name = UNHEX(%s)"
            )
            rows = sql.texts(self._driver, query + (" FOR UPDATE" if locks else ""), self._kind, name.encode().hex())
        else:
            query = f"SELECT payload FROM lease_outbox.item WHERE ({_SOON}) IS TRUE AND kind = %s AND name = %s"
            rows = sql.texts(self._driver, query, self._kind, self._kind, name)
        return rows[0][0] if rows else None

    def move(self, name: str, delay_s: float) -> None:
        """Makes the row due after that delay, unless it has changed. This must begin its transaction."""
        if not self._is_mysql:  # The login may not lock the row. At this level, the write fails if the row has changed.
            sql.rows(self._driver, "SET TRANSACTION ISOLATION LEVEL REPEATABLE READ")
        payload = self.read_payload(name, locks=True)
        if payload and json.loads(payload).get("held"):
            outbox.current().store(self._driver, self._kind, [name], payload, delay_s)
