"""Reads relations before an upgrade, and the same columns after it."""

from collections import Counter

COLUMNS = """
SELECT format('%%I.%%I', table_schema, table_name),
       string_agg(coalesce(fields, quote_ident(column_name)), ', ' ORDER BY ordinal_position)
FROM information_schema.columns c JOIN information_schema.tables USING (table_schema, table_name),
     LATERAL (SELECT string_agg(format('(%%I).%%I', column_name, a.attribute_name), ', ' ORDER BY a.ordinal_position)
                FROM information_schema.attributes a   -- a composite type may gain fields, as a table may
               WHERE (a.udt_schema, a.udt_name) = (c.udt_schema, c.udt_name)) composite (fields)
WHERE table_schema = ANY (%s) AND table_type = %s AND table_name <> 'flyway_schema_history'
  AND (table_name, column_name) NOT IN (('setting', 'schema_version'), ('command', 'meaning'), ('outcome', 'meaning'))
  AND (table_name, column_name) <> ('setting', 'oldest_program')   -- it rises with the schema's version
  AND (table_name, column_name) <> ('command', 'modes')   -- see MODES
  AND (table_schema, table_name) <> ('lease', 'decision')   -- only a cache of the rule tables
GROUP BY 1
"""
# This rule now lets the command decide, so that a crashed run can be retried.
COMPARED = {"lease.transition": "(mode, condition, command) <> ('run', 'free', 'retry')"}
# A command may gain a mode, but may not lose one. Schema 21 lacks the column.
MODES = {"lease.command c, jsonb_array_elements_text(to_jsonb(c) -> 'modes') mode": "command, mode"}


class Snapshot:
    """The rows of all tables and the columns of all views in `schemas`."""

    def __init__(self, database, *schemas):
        self.database = database
        self.tables = dict(database.query(COLUMNS, (list(schemas), "BASE TABLE"))) | MODES
        self.views = dict(database.query(COLUMNS, (list(schemas), "VIEW")))
        self.rows = {table: self._read(table) for table in self.tables}

    def _read(self, table):
        query = f"SELECT ROW({self.tables[table]})::text FROM {table} WHERE {COMPARED.get(table, 'true')}"
        return Counter(self.database.query(query))

    def assert_preserved(self):
        """An upgrade may add rows and columns, but may not change or remove any."""
        lost = {table: gone for table, rows in self.rows.items() if (gone := rows - self._read(table))}
        assert not lost, f"rows changed or lost by the upgrade: {lost}"
        for view, columns in self.views.items():
            self.database.query(f"SELECT {columns} FROM {view}")
