"""The records of a file's successors: the names that rows have got in place of the file's key.

The outbox's row cannot hold them, because the next change of any row that shares the file replaces or withdraws it.
So each successor has a record of its own among the fates, with the name ~successor/HASH OF KEY/HASH OF SUCCESSOR and
the successor as its reason. It expires as a fate does.
"""

import hashlib
import unicodedata
from collections import defaultdict
from collections.abc import Iterable

from .. import _messages as messages
from .._link.kafka import log
from . import sql

_RECORDS_PER_CALL = 1000  # With the longest keys, a statement then has under 3 MB.
_HASH_LENGTH = 24
_WRITE = """SELECT count(lease_outbox.remember(%s, ARRAY[r.name], 'kept', r.successor))
    FROM (VALUES {}) r (name, successor)"""
_WRITE_MYSQL = """INSERT INTO leasehold_fate (kind, name, fate, decided_at, reason) VALUES {}
    ON DUPLICATE KEY UPDATE decided_at = UTC_TIMESTAMP(6)"""
# OFFSET 0 makes PostgreSQL search the index once for each prefix.
_READ = """SELECT f.name, f.reason FROM unnest(string_to_array(%s, ' ')) p, LATERAL (
    SELECT name, reason FROM lease_outbox.fate WHERE kind = %s AND name > p AND name < p || '~' OFFSET 0) f"""
_READ_MYSQL = "SELECT name, reason FROM leasehold_fate FORCE INDEX (PRIMARY) WHERE kind = %s AND ({})"


def write(connection: sql.Connection, kind: str, keys_and_successors: Iterable[tuple[str, str]]) -> None:
    """Locks the records in order. Call it after the transaction has locked the outbox's rows."""
    records = sorted({(_prefix_of(key) + _hash(successor), successor) for key, successor in keys_and_successors})
    for start in range(0, len(records), _RECORDS_PER_CALL):
        page = records[start : start + _RECORDS_PER_CALL]
        if _is_mysql(connection):
            _write_on_mysql(connection, kind, page)
        else:
            marks = ", ".join(["(%s::text, %s::text)"] * len(page))
            values = [value for record in page for value in record]
            sql.rows(connection, _WRITE.format(marks), [kind, *values])


def read(connection: sql.Connection, kind: str, keys: list[str]) -> dict[str, list[str]]:
    """Returns the successors of each key that has any. It takes at most a bundle of keys."""
    prefixes = list(map(_prefix_of, keys))
    if _is_mysql(connection):
        condition = " OR ".join(f"name LIKE '{prefix}%%'" for prefix in prefixes)
        records = sql.rows(connection, _READ_MYSQL.format(condition), [kind])
    else:
        records = sql.rows(connection, _READ, [" ".join(prefixes), kind])
    by_prefix = defaultdict[str, list[str]](list)
    for name, successor in records:
        by_prefix[sql.text_of(name)[:-_HASH_LENGTH]].append(sql.text_of(successor))
    return {key: by_prefix[prefix] for key, prefix in zip(keys, prefixes, strict=True) if prefix in by_prefix}


def _write_on_mysql(connection: sql.Connection, kind: str, records: list[tuple[str, str]]) -> None:
    """A login whose grants were made by hand may lack this table, which is no reason to fail a user's save."""
    marks = ", ".join(["(%s, %s, 'kept', UTC_TIMESTAMP(6), %s)"] * len(records))
    values = [value for record in records for value in (kind, *record)]
    try:
        sql.rows(connection, _WRITE_MYSQL.format(marks), values)
    except Exception as error:
        if not sql.is_denied(error):
            raise
        log.error(messages.SUCCESSOR_UNRECORDED(error))


def _is_mysql(connection: sql.Connection) -> bool:
    return sql.dialect(sql.driver_of(connection)) == sql.MYSQL


def _prefix_of(key: str) -> str:
    """Keys that differ only in case or Unicode form share their records, because they may open one file."""
    return f"~successor/{_hash(unicodedata.normalize('NFC', key).lower())}/"


def _hash(text: str) -> str:
    return hashlib.sha256(text.encode()).hexdigest()[:_HASH_LENGTH]
