-- A login that cannot create the gate's roles keeps their privileges for itself.
DO $$
BEGIN
  PERFORM set_config(w.setting, current_user, false)
     FROM (VALUES ('lease_gate.user', 'lease_gate_user'), ('lease_gate.keeper', 'lease_gate_keeper')) w (setting, role)
    WHERE coalesce(current_setting(w.setting, true), '') = '' AND to_regrole(w.role) IS NULL
      AND NOT (SELECT r.rolsuper OR r.rolcreaterole FROM pg_roles r WHERE r.rolname = current_user);
END
$$;
