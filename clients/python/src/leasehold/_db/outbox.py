"""The calls of the outbox, on PostgreSQL and MySQL. Each is part of the caller's transaction."""

import contextlib
import json
from collections.abc import Iterator
from typing import Any

from .. import _backend
from .. import _messages as messages
from .._errors import LeaseError
from . import sql, successors
from .stream import stream

KEYS_PER_CALL = 5000
_BYTES_PER_CALL = 1_000_000  # well below the smallest max_allowed_packet that a supported server has by default
_PAYLOAD_AND_DELAY = ", %s::text::jsonb, %s::float8 * interval '1 s'"
_MORE = {
    "enqueue": _PAYLOAD_AND_DELAY,
    "enqueue_all": _PAYLOAD_AND_DELAY,
    "confirm": ", %s::float8",
    "remember": ", %s::text, %s::text",
}
_CAN_CONFIRM = """
    SELECT current_setting('transaction_isolation') = 'read committed'
           AND NOT EXISTS (SELECT FROM lease_outbox.item WHERE kind = %s AND name = ANY (%s::text[]))"""
_IS_INSTALLED = {
    sql.POSTGRESQL: "SELECT 1 FROM pg_namespace WHERE nspname = 'lease_outbox'",
    sql.MYSQL: "SELECT 1 FROM information_schema.tables WHERE table_schema = DATABASE() "
    "AND table_name = 'leasehold_outbox'",
}
_REFERENCE_ALL = "SELECT lease_outbox.reference(%s, k) FROM unnest(%s::text[]) WITH ORDINALITY t (k, n) ORDER BY n"
_ENQUEUE_EACH = """SELECT count(lease_outbox.enqueue(%s, k, p::jsonb))
    FROM unnest(%s::text[], %s::text[]) t (k, p)"""
# As leasehold_enqueue, which costs a call for each row. The caller has checked the keys and the payloads.
# next_payload comes first, because on MariaDB an assignment to `payload` overwrites the text of VALUES(payload).
_ENQUEUE_EACH_MYSQL = """INSERT INTO leasehold_outbox (kind, name, payload, due_at) VALUES {}
    ON DUPLICATE KEY UPDATE next_payload = IF(is_sent, VALUES(payload), NULL),
    due_at = IF(is_sent, due_at, VALUES(due_at)), payload = IF(is_sent, payload, VALUES(payload)),
    next_due_at = IF(is_sent, VALUES(due_at), NULL)"""
_BEGIN_ONE_MYSQL = "UPDATE leasehold_outbox SET has_begun = true WHERE kind = %s AND name = UNHEX(%s) AND serial > 0"
_NOT_BEGUN = {
    sql.POSTGRESQL: "SELECT 1 FROM lease_outbox.item WHERE kind = %s AND name = %s AND NOT has_begun",
    sql.MYSQL: "SELECT 1 FROM leasehold_outbox WHERE kind = %s AND name = UNHEX(%s) AND NOT has_begun",
}
_SINCE_SENT = """SELECT (extract(epoch FROM clock_timestamp()) * 1000000)::bigint - max(serial)
    FROM lease_outbox.item WHERE kind = %s AND name = ANY (%s::text[])"""
_SINCE_SENT_MYSQL = """SELECT TIMESTAMPDIFF(MICROSECOND, '1970-01-01', UTC_TIMESTAMP(6)) - MAX(serial)
    FROM leasehold_outbox WHERE kind = %s AND name IN ({})"""
# `reference` makes a purge a check that is due now, so it is among the last rows to become due, or has been sent.
_WANTED_BACK = """SELECT i.name FROM (
    (SELECT name, payload, has_begun FROM {rows} WHERE kind = %s AND {waits} AND due_at <= {now}
      ORDER BY due_at DESC LIMIT 2000)
    UNION ALL SELECT name, payload, has_begun FROM {rows} WHERE kind = %s AND {is_sent}) i
    WHERE i.payload IS NULL AND NOT i.has_begun
      AND (SELECT f.fate FROM {fates} f WHERE f.kind = %s AND f.name = i.name) = 'quarantined' LIMIT 1000"""
_WANTED_BACK_IN = {
    sql.POSTGRESQL: _WANTED_BACK.format(
        rows="lease_outbox.item",
        fates="lease_outbox.fate",
        waits="serial IS NULL",
        is_sent="serial IS NOT NULL",
        now="now()",
    ),
    sql.MYSQL: _WANTED_BACK.format(
        rows="leasehold_outbox FORCE INDEX (by_time)",
        fates="leasehold_fate",
        waits="is_sent = 0",
        is_sent="is_sent = 1",
        now="UTC_TIMESTAMP(6)",
    ),
}
_PURGES = """SELECT name FROM {rows} WHERE kind = %s AND {state} AND due_at < {now} + INTERVAL '1' DAY
    AND payload LIKE '%%leasehold.purge%%' ORDER BY due_at LIMIT {limit}"""
# These repeat lease_outbox.place and leasehold_outbox_place, which need a forwarder's privileges.
_PLACE = {
    sql.POSTGRESQL: """SELECT left(encode(sha256(convert_to(
        s.system_identifier || '/' || 'lease_outbox.item'::regclass::oid || '/' || d.oid, 'UTF8')), 'hex'), 16)
        FROM pg_catalog.pg_control_system() s, pg_catalog.pg_database d WHERE d.datname = current_database()""",
    sql.MYSQL: """SELECT LEFT(SHA2(CONCAT(COALESCE(MIN(claim_id), ''), HEX(DATABASE())), 256), 16)
        FROM lease_gate.resource WHERE resource = '~outbox/server'""",
}
_NEVER_FORWARDED_KIND = "leasehold-origin"


def _has(connection: sql.Connection, table: str, mysql_table: str, kind: str, key: str, condition: str = "") -> bool:
    with _dialect_of(connection) as dialect:
        if dialect == sql.MYSQL:
            query, key = f"SELECT 1 FROM {mysql_table} WHERE kind = %s AND name = UNHEX(%s)", key.encode().hex()
        else:
            query = f"SELECT 1 FROM {table} WHERE kind = %s AND name = %s"
        return bool(sql.rows(connection, query + condition, [kind, key]))


def current() -> _backend.Outboxes:
    return _backend.current.outboxes or _Tables()


def is_installed(connection: sql.Connection) -> bool:
    with _dialect_of(connection) as dialect:
        return bool(sql.rows(connection, _IS_INSTALLED[dialect]))


def have_begun(connection: sql.Connection, kind: str, keys: list[str]) -> bool:
    with _dialect_of(connection) as dialect:
        names = (key.encode().hex() if dialect == sql.MYSQL else key for key in keys)
        return not any(sql.rows(connection, _NOT_BEGUN[dialect], [kind, name]) for name in names)


def seconds_since_sent(connection: sql.Connection, kind: str, keys: list[str]) -> float:
    """Returns the time since a forwarder first sent the newest of these keys. A row's serial is that moment."""
    with _dialect_of(connection) as dialect:
        if dialect == sql.MYSQL:
            query = _SINCE_SENT_MYSQL.format(", ".join(["UNHEX(%s)"] * len(keys)))
            (microseconds,) = sql.select(connection, query, kind, *(key.encode().hex() for key in keys))
        else:
            (microseconds,) = sql.select(connection, _SINCE_SENT, kind, keys)
    return max(0, int(microseconds or 0)) / 1e6


def wanted_back(connection: sql.Connection, kind: str) -> list[str]:
    """Quarantined files whose check is due. It reads a bounded number of rows, however many wait."""
    with _dialect_of(connection) as dialect:
        return [sql.text_of(key) for (key,) in sql.rows(connection, _WANTED_BACK_IN[dialect], [kind] * 3)]


def upcoming_purges(connection: sql.Connection, kind: str, limit: int) -> list[str]:
    """Returns the keys whose purge was sent or is due within a day, with at most `limit` of each sort."""
    with _dialect_of(connection) as dialect:
        if dialect == sql.MYSQL:
            table, now, states = "leasehold_outbox", "UTC_TIMESTAMP(6)", ("is_sent = 1", "is_sent = 0")
        else:
            table, now, states = "lease_outbox.item", "now()", ("serial IS NOT NULL", "serial IS NULL")
        queries = (_PURGES.format(rows=table, state=state, now=now, limit=limit) for state in states)
        return [sql.text_of(key) for query in queries for (key,) in sql.rows(connection, query, [kind])]


def place(connection: sql.Connection) -> str:
    """Identifies the database. A standby has the same place, and a database that was loaded from a dump has another."""
    with _dialect_of(connection) as dialect:
        return str(sql.text_of(sql.rows(connection, _PLACE[dialect])[0][0]))


def require_original(connection: sql.Connection) -> None:
    """Raises an error that `is_held` accepts if the outbox was installed in another place.

    For a kind that was never forwarded, `lock_sent` compares the present place with that of the installation.
    """
    _call(connection, "lock_sent", _NEVER_FORWARDED_KIND, [])


def is_held(error: Exception) -> bool:
    """Of `lock_sent`, which signals nothing else. MySQL's drivers give a signal's number, and not its SQLSTATE."""
    return sql.sqlstate(error) == "55000" or sql.number_of(error) == sql.SIGNALLED


@contextlib.contextmanager
def _dialect_of(connection: sql.Connection) -> Iterator[str]:
    dialect = sql.dialect(sql.driver_of(connection))
    if dialect is None:
        raise ValueError(messages.OUTBOX_UNSUPPORTED())
    try:
        yield dialect
    except Exception as error:
        if sql.is_missing_routine(error) or sql.sqlstate(error) == "42P01" or sql.number_of(error) == 1146:
            raise LeaseError(messages.NO_OUTBOX.reason()) from error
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
    """Returns the first column."""
    with _dialect_of(connection) as dialect:
        if dialect == sql.MYSQL:
            query = f"CALL leasehold_{routine}(%s, %s{', %s' * len(more)})"
            keys = keys if isinstance(keys, str) else json.dumps(keys, ensure_ascii=False)
        else:
            second = "%s::text" if isinstance(keys, str) else "%s::text[]"
            query = f"SELECT lease_outbox.{routine}(%s, {second}{_MORE.get(routine, '')})"
        return [sql.text_of(row[0]) for row in sql.rows(connection, query, [kind, keys, *more])]


def _call_in_parts(connection: sql.Connection, routine: str, kind: str, keys: list[str]) -> list[Any]:
    """Returns all columns of a procedure on MySQL."""
    query, rows = f"CALL leasehold_{routine}(%s, %s)", []
    for part in _parts(keys):
        rows += sql.rows(connection, query, [kind, json.dumps(part, ensure_ascii=False)])
    return [tuple(map(sql.text_of, row)) for row in rows]


class _Tables:
    def store(self, connection: sql.Connection, kind: str, keys: list[str], text: str | None, delay: float) -> None:
        if len(keys) == 1:
            _call(connection, "enqueue", kind, keys[0], text, delay)
        else:
            for part in _parts(keys):
                _call(connection, "enqueue_all", kind, part, text, delay)

    def store_each(self, connection: sql.Connection, kind: str, payloads: dict[str, str]) -> None:
        """One statement for a page of keys, each with its own payload."""
        keys = sorted(payloads)
        with _dialect_of(connection) as dialect:
            if dialect == sql.POSTGRESQL:
                sql.rows(connection, _ENQUEUE_EACH, [kind, keys, [payloads[key] for key in keys]])
                return
            marks = ", ".join(["(%s, UNHEX(%s), %s, UTC_TIMESTAMP(6))"] * len(keys))
            values = [value for key in keys for value in (kind, key.encode().hex(), payloads[key])]
            sql.rows(connection, _ENQUEUE_EACH_MYSQL.format(marks), values)

    def remove(self, connection: sql.Connection, kind: str, key: str) -> str:
        return _call(connection, "withdraw", kind, key)[0]

    def reference(self, connection: sql.Connection, kind: str, keys: list[str]) -> list[str]:
        with _dialect_of(connection) as dialect:
            if dialect == sql.MYSQL:
                verdicts = dict(_call_in_parts(connection, "reference_all", kind, keys))
                return [verdicts[key] for key in keys]
            return [row[0] for part in _parts(keys) for row in sql.rows(connection, _REFERENCE_ALL, [kind, part])]

    def can_confirm(self, connection: sql.Connection, kind: str, keys: list[str]) -> bool:
        """Whether `confirm` before the commit can take the place of `reference`, because no key has a row."""
        with _dialect_of(connection) as dialect:
            if dialect == sql.MYSQL:
                return not _call_in_parts(connection, "queued", kind, keys)
            return all(sql.select(connection, _CAN_CONFIRM, kind, part)[0] for part in _parts(keys))

    def confirm(self, connection: sql.Connection, kind: str, keys: list[str], seconds: float) -> list[str]:
        return [key for part in _parts(keys) for key in _call(connection, "confirm", kind, part, seconds)]

    def remember(self, connection: sql.Connection, kind: str, keys: list[str], fate: str, reason: str | None) -> None:
        _call(connection, "remember", kind, keys, fate, reason)

    def has_fate(self, connection: sql.Connection, kind: str, key: str) -> bool:
        return _has(connection, "lease_outbox.fate", "leasehold_fate", kind, key)

    def was_moved(self, connection: sql.Connection, kind: str, key: str) -> bool:
        """A quarantined key has a reason only if the store did not have its file."""
        condition = " AND fate = 'quarantined' AND reason IS NULL"
        return _has(connection, "lease_outbox.fate", "leasehold_fate", kind, key, condition)

    def restored(self, connection: sql.Connection, kind: str, reason: str) -> list[str]:
        """Returns the keys whose last fate is a restore with this reason."""
        if not is_installed(connection):
            return []
        with _dialect_of(connection) as dialect:
            table = "leasehold_fate" if dialect == sql.MYSQL else "lease_outbox.fate"
            query = f"SELECT name FROM {table} WHERE kind = %s AND fate = 'restored' AND reason = %s"
            return [sql.text_of(key) for (key,) in sql.rows(connection, query, [kind, reason])]

    def add_successors(self, connection: sql.Connection, kind: str, pairs: set[tuple[str, str]]) -> None:
        successors.write(connection, kind, pairs)

    def is_installed(self, connection: sql.Connection) -> bool:
        return is_installed(connection)

    def successors(self, connection: sql.Connection, kind: str, keys: list[str]) -> dict[str, list[str]]:
        return successors.read(connection, kind, keys)

    def keys(self, connection: sql.Connection, kind: str) -> Iterator[str]:
        with _dialect_of(connection) as dialect:
            table = "leasehold_outbox" if dialect == sql.MYSQL else "lease_outbox.item"
            if is_installed(connection):  # a report comes before the set-up
                rows = stream(connection, f"SELECT name FROM {table} WHERE kind = %s", [kind])
                yield from (sql.text_of(key) for (key,) in rows)

    def has_row(self, connection: sql.Connection, kind: str, key: str) -> bool:
        return _has(connection, "lease_outbox.item", "leasehold_outbox", kind, key)

    def lock_sent(self, connection: sql.Connection, kind: str, keys: list[str]) -> list[str]:
        with _dialect_of(connection) as dialect:
            if dialect == sql.POSTGRESQL:  # a snapshot would date from before the wait for the locks
                sql.rows(connection, "SET TRANSACTION ISOLATION LEVEL READ COMMITTED")
        return _call(connection, "lock_sent", kind, keys)

    def begin_work(self, connection: sql.Connection, kind: str, keys: list[str]) -> list[str]:
        return _call(connection, "begin_work", kind, keys)

    def lock_one(self, connection: sql.Connection, kind: str, key: str) -> bool:
        """`lock_sent` for one key."""
        if sql.dialect(sql.driver_of(connection)) == sql.MYSQL:
            return bool(_call(connection, "lock_one", kind, key))
        return bool(self.lock_sent(connection, kind, [key]))

    def begin_one(self, connection: sql.Connection, kind: str, key: str) -> None:
        """`begin_work` for one key. On MySQL, that procedure takes many times as long as its update."""
        if sql.dialect(sql.driver_of(connection)) == sql.MYSQL:
            sql.rows(connection, _BEGIN_ONE_MYSQL, [kind, key.encode().hex()])
        else:
            self.begin_work(connection, kind, [key])
