SET LOCAL ROLE lease_owner;

-- What a restored application lacks of the periods that this database remembers.

CREATE OR REPLACE FUNCTION lease.differs_after_restore(p_result jsonb) RETURNS boolean
LANGUAGE sql IMMUTABLE AS $$ SELECT (p_result ->> 'doubts' LIKE '%[restore_differs]%') IS TRUE $$;

-- Compares the periods with an application's records, which are a JSON array of objects with `run`, `state`, `fence` and `seal`.
-- It returns those of that application, or only p_run. p_kinds, a JSON array, has the kinds of its transfers.
--
--   lost         the database lacks the period's last result, or has one that an operator has withdrawn
--   unfinished   it was started over, and the job has yet to compute it
--   doubted      it was computed again, has another seal than before, and nobody has dismissed that
--   unreleased   it was released, and the database lacks that release
--
-- `is_finished` says that no operator has withdrawn its last result. `seal` is the one that the period must have again, and
-- `former` describes that result. `releases` are the jobs that have released it, separated by commas.
DROP FUNCTION IF EXISTS lease.compare_periods(json, json, text);
CREATE FUNCTION lease.compare_periods(p_records json, p_kinds json, p_run text)
RETURNS TABLE (run text, verdict text, is_sealed boolean, is_finished boolean, seal text, former text, releases text)
LANGUAGE sql STABLE SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET jit = off AS $$
  WITH record AS MATERIALIZED (
         SELECT r.run COLLATE "C", r.state, r.fence, r.seal, split_part(r.run, '/', 1) COLLATE "C" AS kind, split_part(r.run, '/', 2) COLLATE "C" AS job
           FROM json_to_recordset(p_records) r (run text, state text, fence bigint, seal text)),
       period AS MATERIALIZED (
         SELECT h.*, h.kind || '/' || h.lease AS run, lease.series_of(substr(h.lease, length(h.job) + 2)) AS series,
                greatest(l.fence, (SELECT max(a.fence) FROM lease.period_attempt a WHERE a.lease = h.lease AND a.kind = h.kind)) AS fence,
                r.state AS record_state, coalesce(r.fence, 0) AS record_fence, r.seal AS record_seal
           FROM lease.period_history h LEFT JOIN lease.lease l USING (lease, kind) LEFT JOIN record r ON r.run = h.kind || '/' || h.lease
          WHERE NOT h.is_retired),
       release AS MATERIALIZED (
         SELECT left(x.prefix, -1) AS run, x.job, x.amount, x.ended_at, x.sends, p.fence, p.record_state, p.record_fence, p.state
           FROM lease.releases x JOIN period p USING (lease, kind)),
       -- Tenants may share a job's name, as lease.check_job_name explains, and shards may share a kind of transfers.
       own AS MATERIALIZED (
         SELECT p.kind, p.job, p.series, p.place FROM period p WHERE p.record_state IS NOT NULL
         UNION
         SELECT p.kind, p.job, p.series, p.place FROM period p JOIN release x USING (run)
          WHERE x.sends IN (SELECT json_array_elements_text(p_kinds))
            AND (SELECT count(DISTINCT s.origin) FROM lease.outbox_source s WHERE s.kind = x.sends AND s.is_allowed) <= 1
         UNION
         SELECT r.kind, r.job, '', NULL FROM record r WHERE r.state = 'calendar'),
       sealing AS MATERIALIZED (SELECT DISTINCT a.kind, split_part(a.lease, '/', 1) AS job FROM lease.period_attempt a WHERE a.result ? 'seal')
  SELECT p.run,
         CASE WHEN p.code IN ('record_lost', 'starting_over') THEN 'lost'
              WHEN p.state = 'cancelled' THEN NULL
              WHEN p.state = 'finished' AND coalesce(p.record_state, '') NOT IN ('finished', 'complete') THEN 'lost'
              WHEN p.record_state = 'finished' AND p.fence > p.record_fence
                   AND (p.state <> 'finished' OR (p.result ->> 'seal' = p.record_seal) IS NOT TRUE) THEN 'lost'
              WHEN p.record_state = 'mixed' THEN 'unfinished'
              WHEN p.state = 'finished' AND lease.differs_after_restore(p.result) AND p.doubts_dismissed_by IS NULL THEN 'doubted'
              WHEN EXISTS (SELECT FROM release x WHERE x.run = p.run AND x.state <> 'cancelled'
                              AND (x.record_state IS DISTINCT FROM 'finished' OR x.record_fence < x.fence)) THEN 'unreleased' END,
         (p.kind, p.job) IN (SELECT * FROM sealing), (p.state = 'finished' OR p.code = 'record_lost') IS TRUE, a.result ->> 'seal',
         coalesce((SELECT x.amount || ' was released' FROM release x WHERE x.run = p.run AND x.ended_at >= a.ended_at LIMIT 1),
                  (SELECT 'its totals were ' || string_agg(t.key || ' ' || t.value, ', ' ORDER BY t.key) FROM jsonb_each_text(a.result -> 'totals') t),
                  'it had another seal'),
         (SELECT string_agg(DISTINCT x.job, ',') FROM release x WHERE x.run = p.run)
    FROM period p
    LEFT JOIN LATERAL (SELECT x.result, x.ended_at FROM lease.period_attempt x
                        WHERE x.lease = p.lease AND x.kind = p.kind AND x.result ? 'seal'
                          AND (NOT lease.differs_after_restore(x.result) OR x.result = p.result AND p.doubts_dismissed_by IS NOT NULL)
                        ORDER BY x.number DESC LIMIT 1) a ON true
   WHERE coalesce(p.run = p_run, EXISTS (SELECT FROM own o WHERE o.kind = p.kind AND o.job = p.job AND (o.series = p.series OR o.place = p.place)))
     AND (p.kind, p.job) NOT IN (SELECT x.kind, x.job FROM lease.releases x)
   ORDER BY p.run
$$;

GRANT EXECUTE ON FUNCTION lease.compare_periods TO lease_coordinator, lease_reader;
RESET ROLE;
