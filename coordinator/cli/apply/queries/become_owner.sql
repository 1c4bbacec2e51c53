-- An administrator who is no superuser, as on a hosted server, joins the owner's role until the script ends.
DO $$
DECLARE
  v_owner constant text := current_setting('leasehold.owner');
  v_grant constant text := format('GRANT %I TO %I', v_owner, current_user);
BEGIN
  EXECUTE format('SET LOCAL ROLE %I', v_owner);
EXCEPTION WHEN insufficient_privilege THEN
  BEGIN
    EXECUTE v_grant;
  EXCEPTION WHEN insufficient_privilege OR invalid_grant_operation THEN
    RAISE EXCEPTION 'this script must act as %. Have the administrator of that role run it, or first run: %', v_owner, v_grant
      USING ERRCODE = 'insufficient_privilege';
  END;
  PERFORM set_config('leasehold.has_joined', 'true', true);
  EXECUTE format('SET LOCAL ROLE %I', v_owner);
END
$$;
