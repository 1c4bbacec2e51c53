-- Findings about this database's triggers whose definer cannot run them, so that every write fails. The catalog shows other
-- accounts only to a login that may read the database mysql. On MariaDB, a trigger has none of its definer's roles.
WITH account AS (
  SELECT HEX(REPLACE(grantee, '''', '')) AS name, privilege_type AS privilege, NULL AS table_name, true AS is_here
    FROM information_schema.user_privileges
  UNION ALL SELECT HEX(REPLACE(grantee, '''', '')), privilege_type, NULL, HEX(table_schema) = HEX(DATABASE())
                     OR CAST(DATABASE() AS BINARY) LIKE CAST(table_schema AS BINARY)
              FROM information_schema.schema_privileges
  UNION ALL SELECT HEX(REPLACE(grantee, '''', '')), privilege_type, HEX(table_name), HEX(table_schema) = HEX(DATABASE())
              FROM information_schema.table_privileges
), judged AS (
  SELECT t.event_object_table AS table_name, t.definer, MAX(a.name = HEX(t.definer)) AS is_seen,
         COUNT(DISTINCT IF(a.name IN (HEX(t.definer), HEX('PUBLIC@')) AND a.is_here AND a.privilege IN ('SELECT', 'TRIGGER')
                           AND COALESCE(a.table_name = HEX(t.event_object_table), true), a.privilege, NULL)) AS privileges,
         MAX(a.name <> HEX(CURRENT_USER()) AND a.name <> HEX('PUBLIC@')) AS sees_others
    FROM information_schema.triggers t JOIN account a
   WHERE t.event_object_schema = DATABASE() AND LEFT(t.trigger_name, 12) = 'lease_guard_' AND t.definer <> ''
   GROUP BY t.event_object_table, t.definer
)
SELECT NULL, CONCAT(DATABASE(), '.', table_name), IF(is_seen, 'definer_denied', 'definer_missing'), 'false',
       CONCAT('writes fail, because ', definer, ', which its triggers run as, ',
              IF(is_seen, 'lacks SELECT or TRIGGER on it, or has them only from a role', 'no longer exists')),
       IF(is_seen, 'grant them to that account itself, or run ''leasectl guard add'' or ''fence'' with --take-over',
          'run ''leasectl guard add'' or ''fence'' again')
  FROM judged
 WHERE IF(is_seen, privileges < 2 AND VERSION() LIKE '%MariaDB%', sees_others)
 ORDER BY 2
