-- Keeps overlapping edits from starving a pin. Every edit holds its type's advisory lock, shared. While a pin waits for
-- that lock, later edits wait behind it and get no error. So that they do not wait in vain for one long transaction, a
-- pin queues only once all the edits that it met before have ended.

CREATE OR REPLACE FUNCTION lease.open_edits(p_type text) RETURNS text[]
LANGUAGE sql AS $$
  SELECT ARRAY(SELECT l.virtualtransaction FROM pg_locks l JOIN pg_database d ON d.oid = l.database
                WHERE l.locktype = 'advisory' AND l.classid = lease.table_lock_class()::oid AND l.objid = hashtext(p_type)::oid
                  AND l.objsubid = 2 AND l.granted AND d.datname = current_database() AND l.pid IS DISTINCT FROM pg_backend_pid())
$$;

-- For a pin that was busy. If it returns true, no edit of the type is open, and none begins before the caller commits.
-- Each wait that runs out doubles the next, up to 4 s, which bounds what a start adds to its wait time and to an edit.
CREATE OR REPLACE FUNCTION lease.queue_for_edits(p_fence bigint, p_type text) RETURNS boolean
LANGUAGE plpgsql SET lock_timeout = '1s' AS $$
DECLARE
  v_editors constant text[] := lease.open_edits(p_type);
  w lease.pin_wait;
BEGIN
  SELECT * INTO w FROM lease.pin_wait x WHERE x.fence = p_fence;
  IF NOT FOUND THEN
    INSERT INTO lease.pin_wait (fence, editors) VALUES (p_fence, v_editors) ON CONFLICT DO NOTHING;
    RETURN false;
  ELSIF w.editors && v_editors OR w.not_before > clock_timestamp() THEN
    RETURN false;
  END IF;
  PERFORM set_config('lock_timeout', w.queue_ms::text, true);
  PERFORM pg_advisory_xact_lock(lease.table_lock_class(), hashtext(p_type));
  RETURN true;
EXCEPTION WHEN lock_not_available OR deadlock_detected THEN
  UPDATE lease.pin_wait x SET editors = v_editors, queue_ms = least(2 * x.queue_ms, 4000) WHERE x.fence = p_fence;
  RETURN false;
END
$$;

-- Follows a try for which queuing did not help: something else is in the way, and editors should not pay for that.
CREATE OR REPLACE FUNCTION lease.pause_queuing(p_fence bigint) RETURNS void
LANGUAGE sql AS $$
  UPDATE lease.pin_wait x SET not_before = clock_timestamp() + interval '2 s' WHERE x.fence = p_fence
$$;
