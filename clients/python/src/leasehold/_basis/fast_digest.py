"""The fast form of a watched query's digest on PostgreSQL. It finds accidental changes, so a seal must not use it."""

import hashlib
from typing import Any

from .._db import sql
from .._db.statements import as_subquery

PREFIX = "h64:"
"""Names the form, in a digest and in a job's record."""

# As in tests/clients/rules/fast_watch.sql. Times are hashed in UTC, so a session in another zone first stores the rows.
# It hashes each row's text, because hash_record_extended gives the numerics 5 and -5 the same hash.
STATEMENT = """WITH lease_query AS NOT MATERIALIZED (
{query}
), lease_watched AS MATERIALIZED (
  TABLE lease_query
), lease_zone AS MATERIALIZED (
  SELECT current_setting('TimeZone') AS own, set_config('TimeZone', 'UTC', true)
    FROM (SELECT count(*) FROM lease_watched) whole
), lease_sums AS MATERIALIZED (
  SELECT concat_ws(' ', count(*), sum(hashtextextended(ROW(lease_watched.*)::text, 0))) AS sums
    FROM lease_zone, lease_watched
)
SELECT CASE WHEN current_setting('TimeZone') IN ('UTC', 'Etc/UTC')
  THEN (SELECT concat_ws(' ', count(*), sum(hashtextextended(ROW(lease_query.*)::text, 0)))
          FROM lease_query)
  ELSE (SELECT sums || left(set_config('TimeZone', own, true), 0) FROM lease_sums, lease_zone) END"""

_PROBE = """SELECT 1 WHERE current_setting('server_encoding') = 'UTF8'
    AND hashtextextended('Leasehold compares these rows', 0) = -3568341672918902166"""


def is_available(driver: Any) -> bool:
    """Whether the server gives the usual hashes, which depend on its encoding and its processor's byte order."""
    return sql.dialect(driver) == sql.POSTGRESQL and bool(sql.rows(driver, _PROBE))


def of_query(driver: Any, query: str | None, parameters: Any) -> str:
    """None stands for a query that Django knows to be empty."""
    if query is None:
        return PREFIX + "0"
    ((sums,),) = sql.rows(driver, STATEMENT.replace("{query}", as_subquery(query)), parameters)
    return PREFIX + str(sql.text_of(sums))


def prefix_of(digest: str) -> str:
    """The name of the digest's form, which is empty for the form of digest.py."""
    return PREFIX if digest.startswith(PREFIX) else ""


def to_stored(digest: str) -> str:
    """The word that a job's record has for a digest of either form."""
    return prefix_of(digest) + hashlib.sha256(digest.encode()).hexdigest()


def is_of_no_rows(stored: str) -> bool:
    """Whether a job's record has this word for an empty result, on any server."""
    return stored in map(to_stored, (PREFIX + "0", "0", "0 " + "0" * 64))
