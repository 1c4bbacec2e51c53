-- The key of the installed guard that equals a plan, whose checksum is in @definition. Earlier releases wrote other
-- triggers, which are replaced unless a live pin needs them. Their guards are compared by their nodes, and one of 0.3.0 has
-- none for cascades. The caller puts `WITH node AS (...)` with the plan's nodes first.
SELECT g.type FROM node root JOIN lease_guard.guard g ON g.type IN (root.type, SUBSTRING_INDEX(root.type, '@', 1))
 WHERE root.no = 0
   AND (g.type = root.type AND HEX(g.definition) = HEX(@definition)
        OR (SELECT COUNT(*) = (SELECT COUNT(*) FROM node WHERE role <> 'cascade' OR g.type LIKE '%@%')
                   AND COUNT(*) = COUNT(planned.no)
              FROM lease_guard.node n LEFT JOIN node planned
                ON planned.no = n.no AND planned.role = n.role AND planned.on_sql = n.on_sql
               AND planned.table_schema = n.table_schema AND planned.table_name = n.table_name
               AND planned.protects = n.protects
             WHERE n.type = g.type)
           AND EXISTS (SELECT 1 FROM lease_guard.intact_pins p JOIN lease_guard.pinned_type t ON t.fence = p.fence
                        WHERE t.type = g.type AND p.until > UTC_TIMESTAMP(6)))
