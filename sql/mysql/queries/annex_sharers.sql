-- The other databases whose triggers use an annex of the current one. A restored copy is in no list, so only the text of
-- its triggers tells.
WITH used AS (
  SELECT table_schema, annex FROM lease_guard.home UNION SELECT table_schema, annex FROM lease_guard.fenced_table
)
SELECT other.table_schema FROM used own JOIN used other ON other.annex = own.annex
 WHERE own.table_schema = DATABASE() AND other.table_schema <> own.table_schema
UNION
SELECT CONVERT(t.trigger_schema USING utf8mb4) COLLATE utf8mb4_bin
  FROM information_schema.triggers t JOIN used own ON own.table_schema = DATABASE()
 WHERE HEX(t.trigger_schema) <> HEX(DATABASE()) AND LEFT(t.trigger_name, 12) = 'lease_guard_'
   AND LOCATE(CAST(CONCAT('lease_guard.term', own.annex, ' ') AS BINARY), CAST(t.action_statement AS BINARY)) > 0
   AND NOT EXISTS (SELECT 1 FROM lease_guard.node n
                    WHERE HEX(n.table_schema) = HEX(t.trigger_schema) AND HEX(n.table_name) = HEX(t.event_object_table))
 ORDER BY 1
