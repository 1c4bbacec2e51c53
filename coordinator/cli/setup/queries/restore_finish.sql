-- Revokes what restore_prepare.sql granted. User-defined triggers run as these roles, and with CREATE they could
-- replace the functions that the roles own.
DO $$
DECLARE
  roles constant oid[] := ARRAY[to_regrole('lease_stamper'), to_regrole('lease_editor')];
  v_name text;
BEGIN
  IF to_regnamespace('lease_stamp') IS NULL THEN
    RAISE EXCEPTION 'database % has no Leasehold schema', current_database()
      USING ERRCODE = 'LE008', HINT = 'Run pg_restore first.';
  END IF;
  FOR v_name IN
    SELECT DISTINCT d.defaclrole::regrole::text FROM pg_default_acl d, aclexplode(d.defaclacl) a
     WHERE d.defaclobjtype = 'n' AND a.grantee = ANY (roles) AND a.privilege_type = 'CREATE'
  LOOP
    EXECUTE format('ALTER DEFAULT PRIVILEGES FOR ROLE %s REVOKE CREATE ON SCHEMAS FROM lease_stamper, lease_editor',
                   v_name);
  END LOOP;
  FOR v_name IN
    SELECT DISTINCT n.nspname::text FROM pg_namespace n, aclexplode(n.nspacl) a
     WHERE a.grantee = ANY (roles) AND a.privilege_type = 'CREATE'
  LOOP
    EXECUTE format('REVOKE CREATE ON SCHEMA %I FROM lease_stamper, lease_editor', v_name);
  END LOOP;
END
$$
