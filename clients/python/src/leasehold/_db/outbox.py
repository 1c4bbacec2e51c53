"""The calls of the outbox, on PostgreSQL and MySQL. Each is part of the caller's transaction."""

import contextlib
import json
from collections.abc import Iterator

from .. import _backend
from .._errors import LeaseError
from . import sql

KEYS_PER_CALL = 5000
_BYTES_PER_CALL = 1_000_000  # well below the smallest max_allowed_packet that a supported server has by default
_PAYLOAD_AND_DELAY = "%s::text::jsonb, %s::float8 * interval '1 s'"
_REFERENCE_ALL = "SELECT lease_outbox.reference(%s, k) FROM unnest(%s::text[]) WITH ORDINALITY t (k, n) ORDER BY n"
_HAS_ROW = {
    sql.POSTGRESQL: "SELECT 1 FROM lease_outbox.item WHERE kind = %s AND name = %s",
    sql.MYSQL: "SELECT 1 FROM leasehold_outbox WHERE kind = %s AND name = UNHEX(%s)",
}


def current() -> _backend.Outboxes:
    return _backend.current.outboxes or _Tables()


@contextlib.contextmanager
def _dialect_of(connection: sql.Connection) -> Iterator[str]:
    dialect = sql.dialect(sql.driver_of(connection))
    if dialect is None:
        raise ValueError("the outbox needs PostgreSQL, MySQL or MariaDB; tests on other databases need the test kit")
    try:
        yield dialect
    except Exception as error:
        if sql.is_missing_routine(error) or sql.sqlstate(error) == "42P01" or sql.number_of(error) == 1146:
            advice = "this database has no outbox, or one of an earlier release: run 'leasectl outbox install'"
            advice += ", or the migration that installs it"
            raise LeaseError(advice) from error
        raise


def _parts(keys: list[str]) -> Iterator[list[str]]:
    part: list[str] = []
    size = 0
    for key in keys:
        if len(part) == KEYS_PER_CALL or size > _BYTES_PER_CALL:
            yield part
            part, size = [], 0
        part.append(key)
        size += len(key.encode())
    if part:
        yield part


def _call(connection: sql.Connection, routine: str, kind: str, keys: str | list[str], *more: object) -> list[str]:
    """`more` is nothing, or a payload and a delay. Returns the first column."""
    with _dialect_of(connection) as dialect:
        if dialect == sql.MYSQL:
            query = f"CALL leasehold_{routine}(%s, %s{', %s' * len(more)})"
            keys = keys if isinstance(keys, str) else json.dumps(keys, ensure_ascii=False)
        else:
            second = "%s::text" if isinstance(keys, str) else "%s::text[]"
            query = f"SELECT lease_outbox.{routine}(%s, {second}{f', {_PAYLOAD_AND_DELAY}' if more else ''})"
        return [sql.text_of(row[0]) for row in sql.rows(connection, query, [kind, keys, *more])]


class _Tables:
    def store(self, connection: sql.Connection, kind: str, keys: list[str], text: str | None, delay: float) -> None:
        if len(keys) == 1:  # which version 1 of the outbox can do too
            _call(connection, "enqueue", kind, keys[0], text, delay)
        else:
            for part in _parts(keys):
                _call(connection, "enqueue_all", kind, part, text, delay)

    def remove(self, connection: sql.Connection, kind: str, key: str) -> str:
        return _call(connection, "withdraw", kind, key)[0]

    def reference(self, connection: sql.Connection, kind: str, keys: list[str]) -> list[str]:
        with _dialect_of(connection) as dialect:
            if dialect == sql.MYSQL:
                query = "CALL leasehold_reference(%s, %s)"
                return [sql.text_of(sql.select(connection, query, kind, key)[0]) for key in keys]
            return [row[0] for part in _parts(keys) for row in sql.rows(connection, _REFERENCE_ALL, [kind, part])]

    def has_row(self, connection: sql.Connection, kind: str, key: str) -> bool:
        with _dialect_of(connection) as dialect:
            name = key.encode().hex() if dialect == sql.MYSQL else key
            return bool(sql.rows(connection, _HAS_ROW[dialect], [kind, name]))

    def lock_sent(self, connection: sql.Connection, kind: str, keys: list[str]) -> list[str]:
        with _dialect_of(connection) as dialect:
            if dialect == sql.POSTGRESQL:  # a snapshot would date from before the wait for the locks
                sql.rows(connection, "SET TRANSACTION ISOLATION LEVEL READ COMMITTED")
        return _call(connection, "lock_sent", kind, keys)

    def begin_work(self, connection: sql.Connection, kind: str, keys: list[str]) -> list[str]:
        return _call(connection, "begin_work", kind, keys)
