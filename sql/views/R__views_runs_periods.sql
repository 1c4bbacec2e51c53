SET LOCAL ROLE lease_owner;

-- The planner expects few periods, so a join would scan all problems for each of thousands. Hence the lookups.
CREATE OR REPLACE VIEW lease.periods AS
  WITH problem (by_lease) AS MATERIALIZED (
    SELECT jsonb_object_agg(q.kind || '/' || q.lease, q)
      FROM (SELECT DISTINCT ON (kind, lease) kind, lease, problem, cause, command, remedy, waits_for, code
              FROM lease.run_problems WHERE problem <> 'overdue' ORDER BY kind, lease, since DESC, code) q),
  sending (needs_operator) AS MATERIALIZED (
    SELECT jsonb_object_agg(r.kind || '/' || r.lease, (
             SELECT count(*) FROM lease.lease l
              WHERE l.state = 'dead' AND l.dismissed_at IS NULL AND l.kind = r.sends AND l.lease >= r.prefix AND l.lease < r.prefix_end))
      FROM lease.open_releases r)
  SELECT k.kind, k.lease, k.job, CASE WHEN starts_with(k.lease, k.job || '/') THEN substr(k.lease, length(k.job) + 2) ELSE k.lease END AS period,
         CASE WHEN h.state = 'held' THEN 'running'
              WHEN p.problem IN ('blocked', 'late_change', 'doubted', 'refused')   -- unless it is a copy that is blocked
               AND (h.state = 'finished' AND p.code = 'finished_in_copy') IS NOT TRUE THEN p.problem
              WHEN (h.result ? 'transfers') IS TRUE AND s.needs_operator IS NOT NULL THEN 'sending'
              WHEN h.state = 'cancelled' AND h.code IN ('paid_elsewhere', 'abandoned') THEN 'closed'
              WHEN h.state = 'cancelled' AND h.code = 'starting_over' THEN 'unfinished'
              WHEN h.state IN ('finished', 'cancelled') THEN h.state
              WHEN p.problem IS NULL AND r.code = 'waiting' AND r.late_at IS NOT NULL THEN 'awaiting_approval'
              WHEN h.state = 'failed' THEN h.state
              WHEN p.problem IS NOT NULL THEN p.problem
              WHEN k.is_late THEN 'owed'
              WHEN NOT k.is_late THEN 'due'
              ELSE 'open' END AS state,
         coalesce(h.attempts, 0) AS attempts, coalesce(h.start_overs, 0) AS start_overs, h.began_at,
         CASE WHEN h.state IN ('finished', 'failed', 'cancelled') THEN h.changed_at END AS ended_at,
         CASE WHEN h.state = 'held' THEN coalesce(h.worked, '0') + (statement_timestamp() - l.since) ELSE h.worked END AS duration,
         (h.result ->> 'version')::bigint AS version, h.result -> 'rows' AS rows, h.result -> 'totals' AS totals,
         CASE WHEN h.state = 'held' THEN l.holder END AS holder, l.progress, k.due_at,
         coalesce(lease.advice_text(p.cause, p.command, a.choices), a.cause) COLLATE "default" AS advice,
         coalesce(p.command, CASE WHEN k.is_late THEN 'leasectl jobs --kind ' || k.kind END) AS command, a.cause COLLATE "default",
         CASE WHEN p.problem <> 'owed' OR p.waits_for IS NULL THEN a.choices END AS choices,
         h.result ->> 'seal' AS seal, h.result -> 'doubts' AS doubts, h.doubts_dismissed_by, h.result -> 'accepted' AS accepted,
         nullif(s.needs_operator, 0) AS needs_operator,
         CASE WHEN h.result ? 'transfers' THEN (
           SELECT nullif(count(*), 0)
             FROM unnest('{dead,cancelled}'::text[]) i (state),
                  lease.transfers_in(h.result #>> '{transfers,kind}', h.result #>> '{transfers,prefix}', i.state, NULL) t
            WHERE t.state = 'dropped' AND t.is_owed) END AS dropped
    FROM (SELECT kind, lease, job, min(due_at) AS due_at, bool_or(is_late) AS is_late, min(waits_for) AS waits_for
            FROM (SELECT kind, lease, job, due_at, is_late AND NOT EXISTS (   -- unless an approval is awaited in time
                           SELECT FROM lease.period_report r WHERE r.lease = coalesce(o.waits_for, o.lease) AND r.kind = o.kind
                                                               AND r.code = 'waiting' AND r.late_at > statement_timestamp()) AS is_late, waits_for
                    FROM lease.owed_periods o   -- read only for the job that is asked for
                  UNION ALL SELECT kind, lease, job, NULL, NULL, NULL FROM lease.period_history
                  UNION ALL SELECT kind, lease, job, NULL, NULL, NULL FROM lease.period_report WHERE code NOT IN ('unprotected', 'unprepared')
                  UNION ALL SELECT kind, lease, job, NULL, NULL, NULL FROM lease.refused_start WHERE job IS NOT NULL) known
           GROUP BY kind, lease, job) k
    LEFT JOIN LATERAL (SELECT * FROM lease.period_history x WHERE x.lease = k.lease AND x.kind = k.kind LIMIT 1) h ON true
    LEFT JOIN lease.period_report r ON r.lease = k.lease AND r.kind = k.kind
   CROSS JOIN LATERAL (SELECT ((SELECT needs_operator FROM sending) -> (k.kind || '/' || k.lease))::bigint) s (needs_operator)
   CROSS JOIN LATERAL jsonb_to_record((SELECT by_lease FROM problem) -> (k.kind || '/' || k.lease))
              AS p (problem text, cause text, command text COLLATE "C", remedy text[], waits_for text, code text)
   CROSS JOIN LATERAL (SELECT coalesce(p.cause, lease.without_finding(r.cause), CASE WHEN k.is_late THEN 'it waits for ' || k.waits_for END),
                              CASE WHEN p.remedy IS NOT NULL THEN lease.run_choices(p.remedy, k.kind, k.lease, k.job, p.command, p.code) END) a (cause, choices)
    LEFT JOIN LATERAL (SELECT x.holder, x.since, (x.health).progress FROM lease.lease x
                        WHERE h.state <> 'finished' AND x.lease = k.lease AND x.kind = k.kind LIMIT 1) l ON true;
COMMENT ON VIEW lease.periods IS 'The periods of jobs that have begun or are due, also after their leases were purged.';

-- The names to ask lease.periods for, so that it does not read a job's whole history: the last p_limit before the period
-- p_before, and those that may be open, but only the last p_owed of those that are owed. Kind and period may be NULL.
DROP FUNCTION IF EXISTS lease.latest_periods(text, text, text, bigint);
CREATE OR REPLACE FUNCTION lease.latest_periods(p_kind text, p_job text, p_before text, p_limit bigint, p_owed bigint) RETURNS text[]
LANGUAGE plpgsql STABLE SECURITY DEFINER SET search_path = pg_catalog, pg_temp
SET plan_cache_mode = force_generic_plan SET enable_seqscan = off SET jit = off AS $$
BEGIN
  RETURN ARRAY(
    (SELECT h.lease FROM lease.period_history h
      WHERE h.job = p_job AND h.kind = coalesce(p_kind, h.kind) AND h.lease < coalesce(p_job || '/' || p_before, chr(1114111))
      ORDER BY h.lease DESC LIMIT p_limit)
    UNION (SELECT o.lease FROM lease.owed_periods o
            WHERE o.job = p_job AND o.kind = coalesce(p_kind, o.kind) AND (p_before IS NULL OR o.lease < p_job || '/' || p_before)
            ORDER BY o.lease DESC LIMIT p_owed)
    UNION SELECT j.lease FROM lease.jobs j WHERE j.job = p_job
    UNION SELECT r.lease FROM lease.period_report r WHERE r.job = p_job
    UNION SELECT r.lease FROM lease.refused_start r WHERE r.job = p_job
    UNION SELECT h.lease FROM lease.period_history h WHERE h.result ?& '{seal,doubts}' AND h.doubts_dismissed_by IS NULL
    UNION SELECT r.lease FROM lease.find_open_releases() r);
END
$$;

CREATE OR REPLACE VIEW lease.period_attempts AS
  SELECT a.kind, a.lease, a.number, a.attempt, a.holder, a.fence, a.began_at, a.ended_at, coalesce(a.outcome, 'running') AS outcome,
         a.started_over, a.actor, a.reason,
         CASE WHEN a.outcome IS NULL THEN (SELECT (l.health).progress FROM lease.lease l WHERE l.lease = a.lease AND l.kind = a.kind)
              ELSE a.progress END AS progress,
         (a.result ->> 'version')::bigint AS version, a.result -> 'rows' AS rows, a.result -> 'totals' AS totals
    FROM lease.period_attempt a;
COMMENT ON VIEW lease.period_attempts IS 'The latest attempts at each period, and what operators did between them.';

-- It reads a few index entries for each job.
CREATE OR REPLACE VIEW lease.known_jobs AS
  WITH RECURSIVE known AS (
    (SELECT h.job, h.kind FROM lease.period_history h ORDER BY h.job, h.kind LIMIT 1)
    UNION ALL
    SELECT n.job, n.kind
      FROM known k, LATERAL (SELECT h.job, h.kind FROM lease.period_history h WHERE (h.job, h.kind) > (k.job, k.kind)
                              ORDER BY h.job, h.kind LIMIT 1) n)
  SELECT k.kind, k.job,
         (SELECT h.changed_at FROM lease.period_history h WHERE h.job = k.job AND h.kind = k.kind AND h.state = 'finished'
           ORDER BY h.changed_at DESC LIMIT 1) AS succeeded_at,
         (SELECT (h.job, h.kind) = (k.job, k.kind) FROM lease.period_history h WHERE (h.job, h.kind) >= (k.job, k.kind) AND NOT h.is_retired
           ORDER BY h.job, h.kind LIMIT 1) IS NOT TRUE AS is_retired
    FROM known k;
COMMENT ON VIEW lease.known_jobs IS 'The jobs that have a history.';

-- {"a": 1, "b": "2.50"} as "a 1, b 2.50".
CREATE OR REPLACE FUNCTION lease.figures_text(p_figures jsonb) RETURNS text
LANGUAGE sql IMMUTABLE SET search_path = pg_catalog, pg_temp AS $$
  SELECT string_agg(f.key || ' ' || f.value, ', ' ORDER BY f.key) FROM jsonb_each_text(p_figures) f
$$;

GRANT EXECUTE ON FUNCTION lease.figures_text, lease.latest_periods TO lease_coordinator, lease_reader;
GRANT SELECT ON lease.periods, lease.period_attempts, lease.known_jobs TO lease_coordinator, lease_reader;
CREATE OR REPLACE VIEW lease.awaited_approvals AS
  SELECT r.kind, r.lease, r.late_at FROM lease.period_report r WHERE r.code = 'waiting' AND r.late_at > statement_timestamp();
COMMENT ON VIEW lease.awaited_approvals IS 'The periods of releases that wait for an approval, and are not late yet.';
GRANT SELECT ON lease.awaited_approvals TO lease_coordinator, lease_reader;

RESET ROLE;
