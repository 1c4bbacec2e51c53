-- The tables of which the installed guard protects more than a plan does. The caller puts `WITH node AS (...)` with the
-- plan's nodes first. A table or column that is gone is not protected any more.
SELECT DISTINCT n.table_name
  FROM node root JOIN lease_guard.node n ON n.type = root.type
  JOIN information_schema.tables t ON HEX(t.table_schema) = HEX(n.table_schema) AND HEX(t.table_name) = HEX(n.table_name)
 WHERE root.no = 0 AND n.role <> 'cascade'
   AND NOT EXISTS (SELECT 1 FROM node planned
                    WHERE planned.role = n.role AND planned.table_schema = n.table_schema AND planned.table_name = n.table_name
                      AND (planned.protects LIKE '%UPDATE of any column%'
                           OR n.protects NOT LIKE '%UPDATE of any column%' AND NOT EXISTS (
                                SELECT 1 FROM information_schema.columns c
                                 WHERE HEX(c.table_schema) = HEX(n.table_schema) AND HEX(c.table_name) = HEX(n.table_name)
                                   AND JSON_CONTAINS(n.column_names, JSON_QUOTE(CONVERT(c.column_name USING utf8mb4)))
                                   AND NOT JSON_CONTAINS(planned.column_names, JSON_QUOTE(CONVERT(c.column_name USING utf8mb4))))))
