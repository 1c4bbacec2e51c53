"""The outbox in the application's own database."""

import contextlib
import re
from collections.abc import Iterator

from . import _backend
from ._db import bridge, sql
from ._errors import LeaseError, TooLate
from ._wire import Json, check_name, check_payload, encode

DELAY_MAX_S = 365000 * 86400
_ENQUEUE = {
    sql.POSTGRESQL: "SELECT lease_outbox.enqueue(%s, %s, %s::text::jsonb, %s::float8 * interval '1 s')",
    sql.MYSQL: "CALL leasehold_enqueue(%s, %s, %s, %s)",
}
_WITHDRAW = {sql.POSTGRESQL: "SELECT lease_outbox.withdraw(%s, %s)", sql.MYSQL: "CALL leasehold_withdraw(%s, %s)"}


class Outbox:
    """Requests items of a pool kind if the application's transaction commits. It needs no Client.

    The key becomes the item's name. Methods with the prefix a are the asyncio forms of the others.
    """

    def __init__(self, kind: str) -> None:
        if not re.fullmatch("[a-z][a-z0-9_-]{0,31}", kind):
            raise ValueError(f"invalid kind {kind!r}: use 1 to 32 lower-case letters, digits, _ or -, a letter first")
        self.kind = kind

    def enqueue(self, connection: sql.Connection, key: str, payload: Json | None = None, *, delay: float = 0) -> None:
        """Replaces a waiting row with this key, delay and payload included. After one that was sent, it is new work."""
        if not 0 <= delay <= DELAY_MAX_S:
            raise ValueError(f"delay must be 0 to {DELAY_MAX_S} seconds, not {delay}")
        text = None if payload is None else encode(check_payload(payload)).decode()
        _check(connection, key)
        (_backend.current.outboxes or _Tables()).store(connection, self.kind, key, text, float(delay))

    def withdraw(self, connection: sql.Connection, key: str, *, missing_ok: bool = False) -> bool:
        """Removes the waiting row. Raises TooLate if its work may have begun.

        Without a row, the work may be done, so that raises too. With `missing_ok` it returns False instead.
        """
        _check(connection, key)
        verdict = (_backend.current.outboxes or _Tables()).remove(connection, self.kind, key)
        if verdict == "too_late":
            raise TooLate(f"{self.kind}/{key} cannot be withdrawn: its work may have begun")
        if verdict == "none" and not missing_ok:
            raise TooLate(f"{self.kind}/{key} cannot be withdrawn: it has ended, or was never enqueued")
        return verdict == "withdrawn"

    async def aenqueue(
        self, connection: sql.Connection, key: str, payload: Json | None = None, *, delay: float = 0
    ) -> None:
        await bridge.call(connection, lambda one: self.enqueue(one, key, payload, delay=delay))

    async def awithdraw(self, connection: sql.Connection, key: str, *, missing_ok: bool = False) -> bool:
        return await bridge.call(connection, lambda one: self.withdraw(one, key, missing_ok=missing_ok))


def _check(connection: sql.Connection, key: str) -> None:
    if check_name(key).startswith("~bundle/"):
        raise ValueError(f"invalid key {key!r}: keys that begin with ~bundle/ are reserved")
    sql.require_transaction(sql.driver_of(connection), "the outbox must share a transaction with the change")


@contextlib.contextmanager
def _dialect_of(connection: sql.Connection) -> Iterator[str]:
    dialect = sql.dialect(sql.driver_of(connection))
    if dialect is None:
        raise ValueError("the outbox needs PostgreSQL, MySQL or MariaDB; tests on other databases need the test kit")
    try:
        yield dialect
    except Exception as error:
        if sql.is_missing_routine(error):
            raise LeaseError("this database has no outbox: run 'leasectl outbox install'") from error
        raise


class _Tables:
    def store(self, connection: sql.Connection, kind: str, key: str, text: str | None, delay: float) -> None:
        with _dialect_of(connection) as dialect:
            sql.rows(connection, _ENQUEUE[dialect], [kind, key, text, delay])

    def remove(self, connection: sql.Connection, kind: str, key: str) -> str:
        with _dialect_of(connection) as dialect:
            return str(sql.text_of(sql.select(connection, _WITHDRAW[dialect], kind, key)[0]))
