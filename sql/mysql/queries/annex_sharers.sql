-- The other databases whose triggers use an annex of the current one.
WITH used AS (
  SELECT table_schema, annex FROM lease_guard.home UNION SELECT table_schema, annex FROM lease_guard.fenced_table
)
SELECT DISTINCT other.table_schema FROM used own JOIN used other ON other.annex = own.annex
 WHERE own.table_schema = DATABASE() AND other.table_schema <> own.table_schema ORDER BY 1
