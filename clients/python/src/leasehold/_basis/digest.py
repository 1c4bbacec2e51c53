"""The digests of watched queries and of an attempt. The rules are those of tests/clients/rules/digests.txt."""

import contextlib
import hashlib
import importlib
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Any

from .._db import sql
from .._db.statements import as_subquery

VERSION = "02"
MIXED = VERSION + "0" * 64  # differs from every other, so that the coordinator remembers a change
FETCH_ROWS = 1000
_TEXT_TYPES = (15, 245, 249, 250, 251, 252, 253, 254)  # MySQL's strings, JSON and blobs
_BINARY = 128  # the flag of such a column whose values are bytes

# The server adds up the rows' SHA-256 in four parts, so no row is sent. It writes their times in UTC.
POSTGRESQL = """WITH lease_watched AS MATERIALIZED (
{query}
), lease_zone AS MATERIALIZED (
  SELECT current_setting('TimeZone') AS own, set_config('TimeZone', 'UTC', true)
    FROM (SELECT count(*) FROM lease_watched) whole
), lease_sums AS MATERIALIZED (
  SELECT concat_ws(' ', count(*),
           sum(('x' || substr(hash, 1, 16))::bit(64)::bigint), sum(('x' || substr(hash, 17, 16))::bit(64)::bigint),
           sum(('x' || substr(hash, 33, 16))::bit(64)::bigint), sum(('x' || substr(hash, 49, 16))::bit(64)::bigint))
         AS sums
    FROM (SELECT encode(sha256(convert_to(ROW(lease_watched.*)::text, 'UTF8')), 'hex') AS hash
            FROM lease_zone, lease_watched OFFSET 0) hashes
)
SELECT sums, set_config('TimeZone', own, true) FROM lease_sums, lease_zone"""

_OLD_PARTS = (f"sum(('x' || substr(hash, {at}, 16))::bit(64)::bigint)::text AS s{at}" for at in range(1, 64, 16))
_OLD_POSTGRESQL = f"""SELECT count(*), {", ".join(_OLD_PARTS)}
    FROM (SELECT encode(sha256(convert_to(ROW(watched.*)::text, 'UTF8')), 'hex') AS hash
            FROM (\n{{query}}\n) watched OFFSET 0) hashes"""


def of_attempt(
    pin: str | None, texts: list[str], earlier: str | None, old_forms: Callable[[], list[bytes]]
) -> str | None:
    """The digest to send. `old_forms` gives those of the watched queries, and is called only if they are needed."""
    lines = [f"pin {pin}\n"] * bool(pin) + [f"watch {text}\n" for text in texts]
    if lines and earlier and len(earlier) == 64:  # release 0.3.0 stored it
        prefixes = [b"".join(old_forms())] if texts else [b"", b"[]"]  # the last is that of the Java client
        if any(hashlib.sha256(prefix + (pin or "").encode()).hexdigest() == earlier for prefix in prefixes):
            return earlier
    return VERSION + hashlib.sha256("".join(lines).encode()).hexdigest() if lines else None


def of_query(driver: Any, query: str | None, parameters: Any, columns: list[str] | None = None) -> str:
    """None stands for a query that Django knows to be empty. If rows are sent, `columns` gets their names."""
    if query is None:
        return "0" if sql.dialect(driver) == sql.POSTGRESQL else of_rows(())
    if sql.dialect(driver) == sql.POSTGRESQL:
        return str(sql.text_of(sql.rows(driver, POSTGRESQL.replace("{query}", as_subquery(query)), parameters)[0][0]))
    with _unconverted(driver):
        return of_rows(_stream(driver, query, parameters, columns))


def of_rows(rows: Iterable[Sequence[Any]]) -> str:
    return "{} {:064x}".format(*_sum(rows, b"\xff" * 4, lambda size: size.to_bytes(4, "big")))


def old_of_query(driver: Any, query: str | None, parameters: Any) -> bytes:
    """The form of release 0.3.0, which depends on the driver's conversions."""
    if query is not None and sql.dialect(driver) != sql.POSTGRESQL:
        return old_of_rows(_stream(driver, query, parameters))
    sums = query and sql.rows(driver, _OLD_POSTGRESQL.replace("{query}", as_subquery(query)), parameters)
    return hashlib.sha256(repr(sums).encode()).digest()


def old_of_rows(rows: Iterable[Sequence[Any]]) -> bytes:
    return hashlib.sha256(repr(_sum(rows, b"-", lambda size: b"%d:" % size)).encode()).digest()


def _sum(rows: Iterable[Sequence[Any]], null: bytes, prefix: Callable[[int], bytes]) -> tuple[int, int]:
    count = total = 0
    for row in rows:
        encoded = b""
        for value in row:
            if value is None:
                encoded += null
                continue
            # Nearly all values are text, and a call for each would take longer than the hashing.
            data = value.encode("utf-8", "surrogatepass") if type(value) is str else _bytes(value)
            encoded += prefix(len(data)) + data
        count += 1
        total += int.from_bytes(hashlib.sha256(encoded).digest(), "big")
    return count, total % 2**256


def _bytes(value: Any) -> bytes:
    value = value.read() if hasattr(value, "read") else value  # a large object
    is_binary = isinstance(value, bytes | bytearray | memoryview)
    return bytes(value) if is_binary else str(value).encode(errors="surrogatepass")


@contextlib.contextmanager
def _unconverted(driver: Any) -> Iterator[None]:
    """Meanwhile PyMySQL and mysqlclient return the server's own text."""
    with contextlib.ExitStack() as restoring:
        if sql.is_from(driver, "pymysql"):
            restoring.callback(setattr, driver, "decoders", driver.decoders)
            driver.decoders = {}
        elif sql.is_from(driver, "MySQLdb"):
            restoring.callback(setattr, driver, "converter", driver.converter)
            driver.converter = dict.fromkeys(_TEXT_TYPES, ((_BINARY, bytes), (None, str)))
        yield


def _stream(
    driver: Any, statement: str, parameters: Any, columns: list[str] | None = None
) -> Iterator[tuple[Any, ...]]:
    buffering = (name for name in ("pymysql", "MySQLdb") if sql.is_from(driver, name))
    unbuffered = [importlib.import_module(f"{name}.cursors").SSCursor for name in buffering]
    with contextlib.closing(driver.cursor(*unbuffered[:1])) as cursor:
        cursor.execute(statement, *[parameters] if parameters else [])
        if columns is not None:
            columns += [column[0] for column in cursor.description]
        while part := cursor.fetchmany(FETCH_ROWS):
            yield from map(sql.values_of, part)
