"""The gate for a test's database, which needs no gate.sql and may be SQLite.

Effect keys are rows of a table that is created on first use, so they commit and roll back with the work.
"""

import secrets
from typing import Any

from .. import _backend
from .._db import sql

_CREATE = "CREATE {}TABLE IF NOT EXISTS leasehold_test_effect (kit text, resource text, effect text)"
_TURN = "SELECT pg_current_xact_id()::text AS xid, pg_advisory_xact_lock(hashtext('leasehold_test_effect')) AS turn"


class Stale(Exception):
    sqlstate = "LE101"


class Effects:
    def __init__(self) -> None:
        self._kit = secrets.token_hex(8)  # rows that an earlier test committed do not count
        self._highest: dict[str, int] = {}

    def require(
        self, driver: sql.Connection, resources: list[str], fence: int, claim_id: str, effect: str | None
    ) -> tuple[list[bool], str]:
        if any(fence < self._highest.get(resource, 0) for resource in resources):
            raise Stale
        self._highest.update(dict.fromkeys(resources, fence))
        _backend.current.before_write(driver)
        xid = sql.select(driver, _TURN)[0] if sql.dialect(driver) == sql.POSTGRESQL else ""
        done = set() if effect is None else self.recorded(driver, effect, claim_id, resources)
        for resource in () if effect is None else set(resources) - done:
            self._run(driver, "INSERT INTO leasehold_test_effect VALUES (%s, %s, %s)", resource, effect)
        return [resource not in done for resource in resources], xid

    def recorded(self, driver: sql.Connection, effect: str, _claim_id: str, resources: list[str]) -> set[str]:
        is_mysql = sql.dialect(driver) == sql.MYSQL  # where any other CREATE TABLE would commit
        sql.rows(driver, _CREATE.format("TEMPORARY " if is_mysql else ""))
        found = self._run(driver, "SELECT resource, effect FROM leasehold_test_effect WHERE kit = %s")
        return {resource for resource, key in found if key == effect}.intersection(resources)

    def _run(self, driver: sql.Connection, statement: str, *values: object) -> list[tuple[Any, ...]]:
        mark = "?" if sql.is_from(driver, "sqlite3") else "%s"
        return sql.rows(driver, statement.replace("%s", mark), [self._kit, *values])
