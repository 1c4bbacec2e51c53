"""Calls on the application's own PostgreSQL connection: psycopg 2 or 3, or Django's."""

from typing import Any, Protocol

from ._wire import Json, check_payload, encode


class Connection(Protocol):
    def cursor(self) -> Any: ...


def select(connection: Connection, query: str, *parameters: object) -> Any:
    with connection.cursor() as cursor:
        cursor.execute(query, parameters)
        row = cursor.fetchone()
    return next(iter(row.values() if isinstance(row, dict) else row))


def require_transaction(connection: Connection) -> None:
    with connection.cursor() as cursor:
        driver = cursor.connection
        if driver.autocommit and driver.info.transaction_status == 0:
            raise ValueError("the gate must share a transaction with the effect, but autocommit is on")


def sqlstate(error: BaseException) -> str | None:
    codes = (getattr(cause, name, None) for cause in (error, error.__cause__) for name in ("sqlstate", "pgcode"))
    return next(filter(None, codes), None)


def enqueue(
    connection: Connection,
    kind: str,
    name: str,
    payload: Json | None = None,
    *,
    delay: float | None = None,
    again: bool = False,
) -> None:
    """Requests an item if the connection's transaction commits. Needs the role lease_producer."""
    text = None if payload is None else encode(check_payload(payload)).decode()
    query = "SELECT lease.enqueue(%s, %s, %s::jsonb, %s::float8 * interval '1 s', %s)"
    select(connection, query, kind, name, text, delay, again)
