-- Autovacuum gives way only to a request that has waited for deadlock_timeout, which is longer than coordinators may be paused.
-- This lock blocks no reader or writer. A vacuum against wraparound never gives way, but its table may not be needed.
DO $$
DECLARE
  v_wait_ms constant int := (SELECT setting::int + 1000 FROM pg_catalog.pg_settings WHERE name = 'deadlock_timeout');
  v_table regclass;
BEGIN
  FOR v_table IN
    SELECT c.oid FROM pg_catalog.pg_locks l JOIN pg_catalog.pg_database d ON d.oid = l.database AND d.datname = current_database()
      JOIN pg_catalog.pg_class c ON c.oid = l.relation JOIN pg_catalog.pg_stat_activity a ON a.pid = l.pid
     WHERE l.granted AND a.usesysid IS NULL AND c.relkind = 'r' AND c.relnamespace = to_regnamespace('lease')
  LOOP
    BEGIN
      PERFORM set_config('lock_timeout', v_wait_ms::text, true);
      EXECUTE format('LOCK TABLE ONLY %s IN SHARE UPDATE EXCLUSIVE MODE', v_table);
    EXCEPTION WHEN lock_not_available THEN
      NULL;
    END;
  END LOOP;
END
$$
