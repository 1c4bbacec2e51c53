-- The triggers of the guard of type $1 in database $2, of any definition. One in another database is known by its node.
-- The caller puts `WITH node AS (...)` first.
SELECT DISTINCT t.trigger_schema, t.trigger_name FROM information_schema.triggers t
  LEFT JOIN (node n JOIN node root ON root.type = n.type AND root.no = 0)
    ON HEX(n.table_schema) = HEX(t.trigger_schema) AND HEX(n.triggers) = HEX(LEFT(t.trigger_name, CHAR_LENGTH(n.triggers)))
 WHERE t.trigger_name REGEXP CONCAT('^lease_guard_', $1, '_[0-9a-f]{8}_[0-9]+_(insert|update|delete)$')
   AND COALESCE(HEX(root.table_schema), HEX(t.trigger_schema)) = HEX($2)
 ORDER BY 1, 2
