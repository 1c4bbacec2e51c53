-- Replaces the views and functions of guards from schema 26, whose triggers stay. It runs as the migration's login, which
-- may be able to lock the tables. A damaged guard gets a trigger function that needs nothing of its table.
DO $$
DECLARE
  v_type text;
  v_view regclass;
BEGIN
  PERFORM set_config('search_path', 'pg_catalog, pg_temp', true), set_config('client_min_messages', 'warning', true);
  FOR v_type IN SELECT g.type FROM lease.guarded g WHERE g.has_side_rows AND g.facts IS NULL LOOP
    PERFORM lease.lock_side_guard(v_type);
    FOR v_view IN SELECT c.oid FROM pg_class c
                   WHERE c.relnamespace = 'lease_stamp'::regnamespace AND starts_with(c.relname, v_type || '.') LOOP
      EXECUTE format('DROP VIEW %s CASCADE', v_view);
    END LOOP;
    IF EXISTS (SELECT FROM lease.side_damage(v_type) d WHERE d.stops_starts) THEN
      PERFORM lease.create_guard_function(lease.member_object(m, 'trigger'),
                '() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET enable_seqscan = off',
                format('BEGIN PERFORM lease.check_unknown_edit(%L, TG_RELID); RETURN NULL; END', v_type))
         FROM lease.guard_member m WHERE m.type = v_type;
    ELSE
      PERFORM lease.generate_functions(v_type);
      PERFORM lease.store_facts(v_type, lease.catalog_facts(v_type));
    END IF;
  END LOOP;
  -- With a list of columns, this trigger kept them from being altered or dropped.
  FOR v_type IN SELECT g.type FROM lease.guarded g JOIN pg_class c ON c.oid = g.relation
                  JOIN pg_trigger t ON t.tgrelid = c.oid AND t.tgname = 'lease_guard_editor'
                 WHERE t.tgattr::text <> '' AND pg_has_role(c.relowner, 'USAGE') LOOP
    EXECUTE (SELECT format('CREATE OR REPLACE TRIGGER lease_guard_editor BEFORE UPDATE ON %1$s '
                           'WHEN (CURRENT_USER = ''lease_editor'') EXECUTE FUNCTION lease.guard_stamper(); '
                           'ALTER TABLE ONLY %1$s ENABLE ALWAYS TRIGGER lease_guard_editor', g.relation)
               FROM lease.guarded g WHERE g.type = v_type);
  END LOOP;
  RESET search_path;
  RESET client_min_messages;
END
$$;
