SET LOCAL ROLE lease_owner;

-- Runs that are over, but whose verified transaction is still open, as when the holder is paused. lease.admit_edit refuses
-- edits of their rows until it ends. `session` describes the backend; a prepared transaction has none.
CREATE OR REPLACE FUNCTION lease.open_results()
RETURNS TABLE (fence bigint, kind text, lease text, holder text, pid int, session text)
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
#variable_conflict use_column
BEGIN
  RETURN QUERY
  SELECT r.fence, r.kind::text COLLATE "default", r.lease::text COLLATE "default", r.holder::text COLLATE "default", k.pid,
         coalesce('pid ' || k.pid || ' (' || concat_ws(', ', a.usename, nullif(a.application_name, '')) || ')',
                  'a prepared transaction') COLLATE "default"
    FROM (SELECT DISTINCT unnest(lease.verifying_fences())) v (f) JOIN lease.guard_run r ON r.fence = f
    JOIN pg_locks k ON k.locktype = 'advisory' AND k.objsubid = 1 AND k.mode = 'ShareLock'
                   AND (k.classid::bigint << 32 | k.objid::bigint) = lease.verify_lock(f)
                   AND k.database = (SELECT d.oid FROM pg_database d WHERE d.datname = current_database())
    LEFT JOIN pg_stat_activity a ON a.pid = k.pid
   WHERE (r.state <> 'held' OR r.lease_until <= clock_timestamp()) AND lease.is_heeded(f)
   ORDER BY r.fence, k.pid;
END
$$;

RESET ROLE;
