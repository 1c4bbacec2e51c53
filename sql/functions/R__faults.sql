SET LOCAL ROLE lease_owner;

-- A coordinator's report of its own fault, which it repeats while that lasts. p_problem:
--   not_ready      a readiness check fails; the subject is its name
--   late_commands  the commands of the topic p_subject wait for too long
--   metrics_poll   that part of the metrics poll fails
-- It decides nothing, so it also works on a server that the coordinator refuses. Locks: only the instance's own row.
CREATE OR REPLACE FUNCTION lease.note_fault(p_instance text, p_problem text, p_subject text, p_detail text, p_keep_ms bigint)
RETURNS void LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  v_at constant timestamptz := clock_timestamp();
BEGIN
  PERFORM set_config('synchronous_commit', 'off', true);
  INSERT INTO lease.coordinator_fault AS f
  VALUES (p_instance, p_problem, p_subject, p_detail, v_at, v_at + p_keep_ms * interval '1 ms')
  ON CONFLICT (instance, problem, subject) DO UPDATE SET
    detail = EXCLUDED.detail, since = CASE WHEN f.until < v_at THEN v_at ELSE f.since END, until = EXCLUDED.until;
  DELETE FROM lease.coordinator_fault f WHERE f.ctid = ANY (ARRAY(
    SELECT x.ctid FROM lease.coordinator_fault x WHERE x.until < v_at FOR UPDATE SKIP LOCKED));
END
$$;

-- A start, a stop and a rebalance fail a readiness check for a moment, which is no fault. A halt always is.
CREATE OR REPLACE VIEW lease.coordinator_faults AS
  SELECT CASE WHEN h.topic IS NULL THEN f.problem ELSE 'halted' END AS problem, coalesce(h.topic, f.subject) AS subject,
         f.instance, f.detail, f.since
    FROM lease.coordinator_fault f,
         LATERAL (SELECT CASE WHEN f.subject = 'intake' THEN substring(f.detail FROM 'halted, including ([^[]+)\[') END) h (topic)
   WHERE f.until > statement_timestamp()
     AND (f.problem <> 'not_ready' OR h.topic IS NOT NULL OR f.until > f.since + interval '20 seconds');
COMMENT ON VIEW lease.coordinator_faults IS 'Halted partitions, failed readiness checks, late commands and failed metrics polls.';

GRANT EXECUTE ON FUNCTION lease.note_fault TO lease_coordinator;
GRANT SELECT ON lease.coordinator_faults TO lease_coordinator, lease_reader;
RESET ROLE;
