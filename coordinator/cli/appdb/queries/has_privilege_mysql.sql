-- A row if the account $1 has been granted the privileges $2 on the object $4 of the type $3, or on what contains it.
SELECT 1 FROM (
  SELECT privilege_type FROM information_schema.user_privileges WHERE grantee = $1
  UNION
  SELECT privilege_type FROM information_schema.schema_privileges
   WHERE grantee = $1 AND CAST(IF($3 = 'DATABASE' AND $4 <> '', $4, DATABASE()) AS BINARY) LIKE table_schema
  UNION
  SELECT privilege_type FROM information_schema.table_privileges
   WHERE grantee = $1 AND $3 = 'TABLE' AND table_schema = DATABASE() AND table_name = $4) p
 WHERE FIND_IN_SET(p.privilege_type, REPLACE($2, ' ', ''))
HAVING COUNT(*) > LENGTH($2) - LENGTH(REPLACE($2, ',', ''))
