-- Lets an administrator who is not a superuser act as the roles that own Leasehold's objects. Since PostgreSQL 16 the
-- creator of a role only administers it, yet counts as a member, so the migrations skip their own GRANT.
-- Runs in the transaction that needs the roles.
DO $$
DECLARE
  v_role name;
BEGIN
  IF current_setting('server_version_num')::int < 160000 THEN
    RETURN;
  END IF;
  PERFORM set_config('createrole_self_grant', 'set, inherit', true);
  FOR v_role IN
    SELECT r.rolname FROM pg_roles r
     WHERE r.rolname IN ('lease_owner', 'lease_stamper', 'lease_editor')
       AND pg_has_role(r.oid, 'MEMBER WITH ADMIN OPTION')
       AND NOT (pg_has_role(r.oid, 'SET') AND pg_has_role(r.oid, 'USAGE'))
  LOOP
    EXECUTE format('GRANT %I TO CURRENT_USER WITH SET TRUE, INHERIT TRUE', v_role);
  END LOOP;
END
$$
