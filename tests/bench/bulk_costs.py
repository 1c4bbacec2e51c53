"""Statements over many guarded rows on PostgreSQL, with no run live, beside the same tables without a guard."""

import contextlib
import random
import re
import statistics
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from guard_changes import ms_of

CONTRACTS = 20_000
TABLES = f"""
  CREATE TABLE contract (id bigint PRIMARY KEY, rate int, payee text);
  CREATE TABLE share (id bigint PRIMARY KEY, contract_id bigint REFERENCES contract ON DELETE CASCADE, percent int);
  CREATE INDEX ON share (contract_id);
  CREATE TABLE parted (LIKE contract INCLUDING ALL) PARTITION BY RANGE (id);
  CREATE TABLE part PARTITION OF parted DEFAULT;
  INSERT INTO contract SELECT n, 70, 'payee ' || n FROM generate_series(1, {CONTRACTS}) n;
  INSERT INTO share SELECT n, n / 2, 50 FROM generate_series(2, 2 * {CONTRACTS}) n;
  INSERT INTO parted TABLE contract;
"""
GUARDS = "SELECT lease.add_guard('contract', 'contract', NULL, '{share}'), lease.add_guard('parted', 'parted')"
STATEMENTS = {
    "bulk_insert_guard_vs_none": "INSERT INTO share SELECT -n, n / 2, 50 FROM generate_series(%s, %s) n",
    "bulk_delete_guard_vs_none": "DELETE FROM share WHERE id BETWEEN %s AND %s",
    "bulk_root_guard_vs_none": "INSERT INTO contract SELECT -n, 70, 'payee ' || n FROM generate_series(%s, %s) n",
    "bulk_cascade_guard_vs_none": "DELETE FROM contract WHERE id BETWEEN %s AND %s",
    "bulk_partition_guard_vs_none": "UPDATE parted SET rate = rate + 1 WHERE id BETWEEN %s AND %s",
}


def statement_ms(cursor, sql, rounds):
    """Medians with and without the guards. Each statement is rolled back."""
    times = {"guarded": [], "free": []}
    for _ in range(rounds):
        first = random.randint(2, CONTRACTS - 1000)
        for schema, took in times.items():
            cursor.execute(f"BEGIN; SET LOCAL search_path = {schema}")
            took.append(ms_of(cursor, sql, (first, first + 999)))
            cursor.execute("ROLLBACK")
    return map(statistics.median, times.values())


def large_edit(database, rows):
    """Its seconds, and the session's peak of private memory. The session has planned its triggers for two rows."""
    with contextlib.closing(database.connect()) as connection, ThreadPoolExecutor(1) as thread:
        cursor, status = connection.cursor(), Path(f"/proc/{connection.get_backend_pid()}/status")
        edit = "UPDATE large SET rate = rate + 1 WHERE id <= %s"
        cursor.execute(edit, (2,))
        took, kilobytes = thread.submit(ms_of, cursor, edit, (rows,)), []
        while not (kilobytes and took.done()):
            kilobytes.append(int(re.search(r"RssAnon:\s*(\d+)", status.read_text(encoding="utf-8"))[1]))
            time.sleep(0.01)
        return took.result() / 1000, max(kilobytes) / 1024


def bulk(bench):
    with contextlib.closing(bench.place()) as place, contextlib.closing(place.database.connect()) as connection:
        cursor, many = connection.cursor(), bench.sizes.many
        for schema in ("free", "guarded"):
            cursor.execute(f"CREATE SCHEMA {schema}; SET search_path = {schema}; {TABLES}")
        cursor.execute(GUARDS)
        cursor.execute("VACUUM ANALYZE")
        for name, sql in STATEMENTS.items():
            guarded, free = statement_ms(cursor, sql, bench.sizes.guard_rounds)
            yield name, guarded / free, f"{guarded:.1f} µs a row against {free:.1f}"
        place.database.query(
            "CREATE TABLE large (id bigint PRIMARY KEY, rate int, payee text);"
            f"INSERT INTO large SELECT n, 70, 'payee ' || n FROM generate_series(1, {many}) n;"
            "SELECT lease.add_guard('large', 'large')"
        )
        edits = {rows: large_edit(place.database, rows) for rows in (many // 10, many)}
        figures = "; ".join(f"{rows:,} rows: {mb:.0f} MB and {seconds:.1f} s" for rows, (seconds, mb) in edits.items())
        yield "bulk_guard_rss_mb", edits[many][1], figures
