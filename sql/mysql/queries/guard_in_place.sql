-- The key of the installed guard that equals a plan, whose checksum is in @definition. Release 0.3.0 wrote other triggers,
-- so its guards are compared by their nodes. The caller puts `WITH node AS (...)` with the plan's nodes first.
SELECT g.type FROM node root JOIN lease_guard.guard g
 WHERE root.no = 0
   AND (g.type = root.type AND HEX(g.definition) = HEX(@definition)
        OR g.type = SUBSTRING_INDEX(root.type, '@', 1)
           AND (SELECT COUNT(*) = (SELECT COUNT(*) FROM node) AND COUNT(*) = COUNT(planned.no)
                  FROM lease_guard.node n LEFT JOIN node planned
                    ON planned.no = n.no AND planned.role = n.role AND planned.on_sql = n.on_sql
                   AND planned.table_schema = n.table_schema AND planned.table_name = n.table_name
                   AND planned.column_names = n.column_names
                 WHERE n.type = g.type))
