-- A row if a privilege that `leasectl apply` has granted is still held. It runs as the administrator, who sees that, and
-- tells nothing about other accounts or privileges. If its definer sees no other account either, the record counts.
CREATE PROCEDURE lease_gate.still_granted(p_home varbinary(256), p_login varbinary(1600), p_object varbinary(256),
                                          p_privileges varbinary(64)) SQL SECURITY DEFINER
BEGIN
  DECLARE v_grantee, v_type varbinary(1600);
  SELECT MAX(grantee), MAX(type) INTO v_grantee, v_type FROM lease_gate.granted
   WHERE home = p_home AND login = p_login AND object = p_object AND privileges = p_privileges;
  SELECT 1 FROM (
    SELECT privilege_type FROM information_schema.user_privileges WHERE CAST(grantee AS BINARY) = v_grantee
    UNION
    SELECT privilege_type FROM information_schema.schema_privileges
     WHERE CAST(grantee AS BINARY) = v_grantee AND IF(v_type = 'DATABASE' AND p_object <> '', p_object, p_home) LIKE table_schema
    UNION
    SELECT privilege_type FROM information_schema.table_privileges
     WHERE CAST(grantee AS BINARY) = v_grantee AND v_type = 'TABLE' AND CAST(table_schema AS BINARY) = p_home
       AND CAST(table_name AS BINARY) = p_object) p
   WHERE FIND_IN_SET(CAST(p.privilege_type AS BINARY), REPLACE(p_privileges, ' ', ''))
  HAVING COUNT(*) > LENGTH(p_privileges) - LENGTH(REPLACE(p_privileges, ',', ''))
      OR v_grantee IS NOT NULL AND (SELECT COUNT(DISTINCT grantee) FROM information_schema.user_privileges) = 1;
END
