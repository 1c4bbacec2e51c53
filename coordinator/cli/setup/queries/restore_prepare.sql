-- pg_restore assigns owners before it restores privileges, and only a superuser may give a function to a role that
-- lacks CREATE on its schema. A default privilege supplies CREATE until restore_finish.sql revokes it.
DO $$
DECLARE
  owners constant text[] := ARRAY['lease_owner', 'lease_stamper', 'lease_editor'];
  users constant text[] := ARRAY['lease_coordinator', 'lease_reader', 'lease_holder', 'lease_asker', 'lease_producer', 'lease_operator'];
  v_role text;
BEGIN
  IF to_regnamespace('lease') IS NOT NULL THEN
    RAISE EXCEPTION 'database % already has the schema lease', current_database()
      USING ERRCODE = 'LE008', HINT = 'Restore into a new, empty database.';
  END IF;
  FOREACH v_role IN ARRAY owners || users LOOP
    IF to_regrole(v_role) IS NULL THEN
      EXECUTE format('CREATE ROLE %I NOLOGIN', v_role);
    END IF;
    IF v_role = ANY (owners) AND NOT pg_has_role(v_role, 'USAGE') THEN
      EXECUTE format('GRANT %I TO CURRENT_USER', v_role);
    END IF;
  END LOOP;
  ALTER DEFAULT PRIVILEGES GRANT CREATE ON SCHEMAS TO lease_stamper, lease_editor;
END
$$
