-- As revocations.sql, for the account $1 and one object. The grants on the server's shared databases stay if the account works in
-- another database too. So does EXECUTE on this database, if it is part of a wider grant, which somebody else has given.
SELECT CONCAT('REVOKE ', $2, ' ON ', g.object, ' FROM ', $1) FROM (
  SELECT $4 AS object FROM information_schema.table_privileges
   WHERE $3 = 'TABLE' AND grantee = $1 AND table_schema = DATABASE() AND table_name = $4 AND privilege_type = $2
  UNION
  SELECT '*' FROM information_schema.schema_privileges WHERE $4 = '' AND grantee = $1 AND table_schema = DATABASE()
  HAVING COUNT(*) = 1 AND MIN(privilege_type) = $2
  UNION
  SELECT IF($3 = 'TABLE', $4, CONCAT($4, '.*')) FROM (
    SELECT table_schema, table_schema AS name, privilege_type FROM information_schema.schema_privileges WHERE grantee = $1
    UNION ALL
    SELECT table_schema, CONCAT(table_schema, '.', table_name), privilege_type FROM information_schema.table_privileges WHERE grantee = $1) p
  HAVING MAX(p.name = $4 AND p.privilege_type = $2)
     AND MIN(REPLACE(p.table_schema, CHAR(92 USING ascii), '') IN (DATABASE(), 'lease_gate', 'lease_guard', 'performance_schema'))) g
