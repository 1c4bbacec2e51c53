"""Requests that share the application's transaction."""

from . import _backend
from ._db import bridge, sql
from ._wire import Json, check_payload, encode

_ENQUEUE = "SELECT lease.enqueue(%s, %s, %s::text::jsonb, %s::float8 * interval '1 s', %s)"


def enqueue(
    connection: sql.Connection,
    kind: str,
    name: str,
    payload: Json | None = None,
    *,
    delay: float | None = None,
    again: bool = False,
) -> None:
    """Requests an item if the connection's transaction commits. Needs the role lease_producer."""
    sql.refuse_async(connection)
    store = cluster.enqueue if (cluster := _backend.current.cluster) else _store
    store(connection, kind, name, None if payload is None else encode(check_payload(payload)).decode(), delay, again)


async def aenqueue(
    connection: sql.Connection,
    kind: str,
    name: str,
    payload: Json | None = None,
    *,
    delay: float | None = None,
    again: bool = False,
) -> None:
    """`enqueue` for an asyncio connection or session."""
    await bridge.call(connection, lambda one: enqueue(one, kind, name, payload, delay=delay, again=again))


def _store(
    connection: sql.Connection, kind: str, name: str, text: str | None, delay: float | None, again: bool
) -> None:
    advice = "enqueue needs a connection to the coordinator's database; in the application's, use leasehold.Outbox"
    if sql.dialect(sql.driver_of(connection)) == sql.MYSQL:
        raise ValueError(advice)
    try:
        sql.select(connection, _ENQUEUE, kind, name, text, delay, again)
    except Exception as error:
        if sql.is_missing_routine(error):
            raise ValueError(advice) from error
        raise
