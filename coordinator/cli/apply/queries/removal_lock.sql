-- Open transactions end before the checks. An edit locks its own table before the guard's, and so does this.
DO $$
DECLARE
  v_table regclass;
BEGIN
  FOR v_table IN
    SELECT t.tgrelid FROM pg_trigger t JOIN pg_proc p ON p.oid = t.tgfoid
     WHERE p.pronamespace IN (to_regnamespace('lease_stamp'), to_regnamespace('lease_guard')) AND t.tgparentid = 0
    UNION ALL
    SELECT c.oid FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
     WHERE c.relkind = 'r' AND n.nspname || '.' || c.relname = ANY (string_to_array(current_setting('leasehold.names'), ','))
    UNION ALL
    SELECT t FROM string_to_table(current_setting('leasehold.records'), ',') name, to_regclass(name) t WHERE t IS NOT NULL
  LOOP
    EXECUTE format('LOCK TABLE %s', v_table);
  END LOOP;
END
$$;
