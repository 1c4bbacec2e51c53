"""The contents of a test's database, for comparing two runs of a job."""

import contextlib
import re
from collections import Counter
from collections.abc import Collection, Sequence
from typing import Any, NamedTuple

from .._db import sql
from .._db.database import Source
from .._job.output.entries import parse
from .._job.output.table_usage import bare_name
from .._job.transactions import Transactions

ROWS_SHOWN = 3
_TABLES = {
    sql.POSTGRESQL: """
        SELECT c.oid::regclass::text, c.relname FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
         WHERE relkind IN ('r', 'p') AND NOT relispartition AND relpersistence <> 't'
           AND nspname NOT IN ('pg_catalog', 'information_schema', 'lease', 'lease_guard', 'lease_gate')
           AND has_table_privilege(c.oid, 'SELECT')""",
    sql.MYSQL: """
        SELECT CONCAT('`', REPLACE(table_name, '`', '``'), '`'), table_name FROM information_schema.tables
         WHERE table_schema = DATABASE() AND table_type = 'BASE TABLE'""",
    None: """SELECT '"' || replace(name, '"', '""') || '"', name FROM sqlite_master WHERE type = 'table'""",
}
# The table and the column of each key, and the table that a foreign key refers to.
_KEYS = {
    sql.POSTGRESQL: """
        SELECT t.relname, a.attname, r.relname FROM pg_constraint k JOIN pg_class t ON t.oid = k.conrelid
          JOIN pg_attribute a ON a.attrelid = t.oid AND a.attnum = ANY (k.conkey)
          LEFT JOIN pg_class r ON r.oid = k.confrelid
         WHERE k.contype IN ('p', 'f')""",
    sql.MYSQL: """
        SELECT table_name, column_name, referenced_table_name FROM information_schema.key_column_usage
         WHERE table_schema = DATABASE() AND (constraint_name = 'PRIMARY' OR referenced_table_name IS NOT NULL)""",
    None: """
        SELECT m.name, c.name, NULL FROM sqlite_master m, pragma_table_info(m.name) c WHERE m.type = 'table' AND c.pk
        UNION ALL
        SELECT m.name, k."from", k."table" FROM sqlite_master m, pragma_foreign_key_list(m.name) k""",
}
_NOT_THE_USERS = re.compile(r"(leasehold|sqlite)_.*|django_migrations|alembic_version")


class Key(NamedTuple):
    table: str
    column: str
    target: str | None
    """None for a primary key."""


class Table(NamedTuple):
    columns: list[str]
    rows: list[tuple[Any, ...]]
    quoted: str = ""
    """Its name in SQL."""

    def values(self, column: str) -> Counter[str]:
        return Counter(repr(row[self.columns.index(column)]) for row in self.rows)

    def less(self, rows: Counter[str]) -> Table:
        """Without those rows, given as their repr."""
        left, kept = rows.copy(), []
        for row in self.rows:
            left[repr(row)] -= 1
            if left[repr(row)] < 0:
                kept.append(row)
        return self._replace(rows=kept)

    def without(self, ignored: Collection[str]) -> Counter[str]:
        """Its rows as text."""
        kept = [(at, column) for at, column in enumerate(self.columns) if column not in ignored]
        return Counter(", ".join(f"{column}={row[at]!r}" for at, column in kept) for row in self.rows)


Snapshot = dict[str, Table]


def read_tables(source: Source, ignored: Collection[str]) -> Snapshot:
    with contextlib.closing(Transactions(source)) as transactions, transactions.on_driver() as driver:
        found = [tuple(map(sql.text_of, row)) for row in sql.rows(driver, _TABLES[sql.dialect(driver)])]
        counts = Counter(name for _, name in found)
        named = sorted((name if counts[name] == 1 else quoted, quoted) for quoted, name in found)
        return {
            name: _read_table(driver, quoted)
            for name, quoted in named
            if name not in ignored and not _NOT_THE_USERS.fullmatch(name)
        }


def read_keys(source: Source) -> list[Key]:
    with contextlib.closing(Transactions(source)) as transactions, transactions.on_driver() as driver:
        return [Key(*map(sql.text_of, row)) for row in sql.rows(driver, _KEYS[sql.dialect(driver)])]


def describe_rows(name: str, expected: Counter[str], found: Counter[str], otherwise: str) -> list[str]:
    lines = [f"{name}: {found.total()} rows; {expected.total()} {otherwise}"]
    for label, rows in (("missing", expected - found), ("extra", found - expected)):
        lines += [f"  {label}: {row[:200]}" for row in sorted(rows)[:ROWS_SHOWN]]
    return lines


def find_retired(
    output: Sequence[str], reset: Snapshot, crashed: Snapshot, discarded: Snapshot
) -> dict[str, Counter[str]]:
    """The rows that a discard has marked as deleted, and their children. The job has seen that none is its output."""
    retired = dict[str, Counter[str]]()
    for text, entry in parse(output).items():
        for name in (one for one in discarded if bare_name(one) == entry.table.bare):
            first, last, left = (Counter(map(repr, one[name].rows)) for one in (reset, crashed, discarded))
            is_child = text.upper().split()[1:2] == ["REFERENCES"] and any(retired.values())
            retired[name] = left - (first if is_child else first | last)
    return retired


def _read_table(driver: Any, quoted: str) -> Table:
    with contextlib.closing(driver.cursor()) as cursor:
        cursor.execute(f"SELECT * FROM {quoted}")
        rows = [tuple(map(_plain, sql.values_of(row))) for row in cursor.fetchall()]
        return Table([column[0] for column in cursor.description], rows, quoted)


def _plain(value: object) -> object:
    return bytes(value) if isinstance(value, memoryview) else value
