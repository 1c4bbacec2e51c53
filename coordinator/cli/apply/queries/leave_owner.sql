-- The administrator leaves the owner's role, if this script has made it a member.
RESET ROLE;
DO $$
BEGIN
  IF current_setting('leasehold.has_joined', true) = 'true' THEN
    EXECUTE format('REVOKE %I FROM %I', current_setting('leasehold.owner'), current_user);
  END IF;
END
$$;
