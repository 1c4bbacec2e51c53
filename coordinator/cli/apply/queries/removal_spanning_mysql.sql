-- A guard with tables both in this database and in another.
SELECT MIN(g.name) FROM lease_guard.guards g JOIN lease_guard.node n ON n.type = g.guard_key
     WHERE (HEX(g.table_schema) = HEX(DATABASE())) <> (HEX(n.table_schema) = HEX(DATABASE()))
