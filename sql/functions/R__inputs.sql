SET LOCAL ROLE lease_owner;

-- Whether the input partitions are read, judged by the result: a coordinator says that it has each of them, and the
-- consumed offset moves while the log is ahead of it. Nothing here depends on what the Kafka client believes.

-- A coordinator's look at the brokers, every few seconds: all input partitions that have a leader, and where their logs
-- end (-1: not known). Returns how many have been stalled for lease.setting.stall_after, and one of them.
-- p_at moves time in tests. Locks: an advisory one of its own; only one coordinator at a time writes.
CREATE OR REPLACE FUNCTION lease.watch_inputs(p_topics text[], p_partitions int[], p_ends bigint[], p_at timestamptz DEFAULT NULL)
RETURNS TABLE (problem text, partitions bigint, example text)
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
#variable_conflict use_column
DECLARE
  v_at constant timestamptz := coalesce(p_at, clock_timestamp());
BEGIN
  PERFORM lease.assert_server();
  PERFORM set_config('synchronous_commit', 'off', true);
  IF pg_try_advisory_xact_lock(1279611205, 30) THEN
    WITH attended AS MATERIALIZED (   -- three reports in a row may be late
           SELECT u.topic, u.partition FROM lease.attendance a, unnest(a.topics, a.partitions) u (topic, partition)
            WHERE a.at > v_at - interval '15 seconds'),
         waiting AS MATERIALIZED (
           SELECT u.topic, u.partition, p.next_offset, CASE WHEN a.topic IS NULL THEN 'no_owner' ELSE 'no_progress' END AS problem
             FROM unnest(p_topics, p_partitions, p_ends) u (topic, partition, end_offset)
             LEFT JOIN attended a USING (topic, partition)
             LEFT JOIN lease.partitions p USING (topic, partition)
             LEFT JOIN lease.waiting_input w USING (topic, partition)
            WHERE a.topic IS NULL
               OR CASE WHEN u.end_offset < 0 THEN w.problem = 'no_progress' AND w.next_offset IS NOT DISTINCT FROM p.next_offset
                       ELSE u.end_offset <> coalesce(p.next_offset, 0) END),
         ended AS (
           DELETE FROM lease.waiting_input w WHERE (w.topic, w.partition) NOT IN (SELECT x.topic, x.partition FROM waiting x))
    INSERT INTO lease.waiting_input AS w (topic, partition, problem, next_offset, since, seen_at)
    SELECT x.topic, x.partition, x.problem, x.next_offset, v_at, v_at FROM waiting x
    ON CONFLICT (topic, partition) DO UPDATE SET
      problem = EXCLUDED.problem, next_offset = EXCLUDED.next_offset, seen_at = v_at,
      -- A long gap between two looks is an outage, which is reported as such. The wait then counts anew.
      since = CASE WHEN w.next_offset IS DISTINCT FROM EXCLUDED.next_offset OR w.seen_at < v_at - interval '30 seconds' THEN v_at
                   ELSE w.since END;
  END IF;
  RETURN QUERY SELECT s.problem, count(*), min(s.subject)
                 FROM lease.stalls s WHERE s.problem IN ('no_owner', 'no_progress') GROUP BY 1 ORDER BY 1;
END
$$;

-- A coordinator's report, every five seconds, of the partitions that it reads or has halted. Returns the partitions that
-- have waited long enough to try a remedy: a third of stall_after, and at least p_patience_ms.
-- Locks: only the instance's own row.
CREATE OR REPLACE FUNCTION lease.attend(p_instance text, p_topics text[], p_partitions int[], p_patience_ms bigint,
                                        p_at timestamptz DEFAULT NULL)
RETURNS TABLE (topic text, partition int, has_owner boolean)
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
#variable_conflict use_column
DECLARE
  v_at constant timestamptz := coalesce(p_at, clock_timestamp());
BEGIN
  PERFORM lease.keep_schema();
  PERFORM set_config('synchronous_commit', 'off', true);
  INSERT INTO lease.attendance VALUES (p_instance, v_at, p_topics, p_partitions)
  ON CONFLICT (instance) DO UPDATE SET at = v_at, topics = p_topics, partitions = p_partitions;
  DELETE FROM lease.attendance a WHERE a.instance = ANY (ARRAY(
    SELECT x.instance FROM lease.attendance x
     WHERE x.at < v_at - interval '1 hour' FOR UPDATE SKIP LOCKED));
  RETURN QUERY SELECT w.topic, w.partition, w.problem <> 'no_owner'
                 FROM lease.setting s, lease.waiting_input w LEFT JOIN lease.partitions p USING (topic, partition)
                WHERE w.seen_at > v_at - interval '30 seconds' AND w.next_offset IS NOT DISTINCT FROM p.next_offset
                  AND w.since <= w.seen_at - greatest(s.stall_after / 3, p_patience_ms * interval '1 ms');
END
$$;

GRANT EXECUTE ON FUNCTION lease.watch_inputs, lease.attend TO lease_coordinator;
RESET ROLE;
