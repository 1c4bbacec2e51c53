"""sql/schema.sql shows what the migrations create. It comes from the catalog: pg_dump's text varies by version."""

import os
from pathlib import Path

import pytest

from rules import ROOT

pytestmark = pytest.mark.default

FILE = Path(ROOT, "sql/schema.sql")
HEAD = "-- The tables and types that sql/migrations creates. Generated for reading: do not edit or load it.\n"
RELATIONS = """
SELECT c.oid, c.relname, c.relkind = 'c', obj_description(c.oid), pg_get_partkeydef(c.oid) FROM pg_class c
 WHERE c.relnamespace = 'lease'::regnamespace AND c.relkind IN ('r', 'p', 'c') AND NOT c.relispartition
   AND c.relname <> 'flyway_schema_history' ORDER BY 3, 2"""
MEMBERS = """
SELECT concat_ws(' ', quote_ident(a.attname), format_type(a.atttypid, a.atttypmod),
                 CASE WHEN a.attcollation = '"C"'::regcollation THEN 'COLLATE "C"' END,
                 CASE WHEN a.attnotnull THEN 'NOT NULL' END, 'DEFAULT ' || pg_get_expr(d.adbin, d.adrelid),
                 CASE WHEN a.attidentity <> '' THEN 'GENERATED ALWAYS AS IDENTITY' END),
       col_description(a.attrelid, a.attnum), a.attnum
  FROM pg_attribute a LEFT JOIN pg_attrdef d ON (d.adrelid, d.adnum) = (a.attrelid, a.attnum)
 WHERE a.attrelid = %(oid)s AND a.attnum > 0 AND NOT a.attisdropped
UNION ALL
SELECT format('CONSTRAINT %%I %%s', c.conname, regexp_replace(pg_get_constraintdef(c.oid, true), '\\s+', ' ', 'g')),
       NULL, NULL
  FROM pg_constraint c WHERE c.conrelid = %(oid)s AND c.contype IN ('p', 'u', 'f', 'c') ORDER BY 3, 1"""
INDEXES = """
SELECT pg_get_indexdef(i.indexrelid, 0, true) FROM pg_index i
 WHERE i.indrelid = %s AND NOT EXISTS (SELECT FROM pg_constraint c WHERE c.conindid = i.indexrelid) ORDER BY 1"""


def definitions(lane):
    for oid, name, is_type, comment, partition_key in lane.query(RELATIONS):
        members = lane.query(MEMBERS, {"oid": oid})
        lines = [f"-- {comment}"] if comment else []
        lines.append(f"CREATE TYPE lease.{name} AS (" if is_type else f"CREATE TABLE lease.{name} (")
        for no, (text, note, _) in enumerate(members, 1):
            lines.append(f"  {text}{',' * (no < len(members))}" + (f"   -- {note}" if note else ""))
        lines.append(f") PARTITION BY {partition_key};" if partition_key else ");")
        yield "".join(f"{line}\n" for line in [*lines, *(f"{index};" for (index,) in lane.query(INDEXES, (oid,)))])


def test_schema_file__is_what_the_migrations_create(lane):
    text = "\n".join([HEAD, *definitions(lane)])
    if os.environ.get("LEASE_TEST_WRITE"):
        FILE.write_text(text, encoding="utf-8")
    assert FILE.read_text(encoding="utf-8") == text, "regenerate it with LEASE_TEST_WRITE=1"
