-- $1 kind or NULL, $2 limit. Problems first. A refused start or an owed period may have no lease.
WITH problem AS MATERIALIZED (SELECT kind, lease, problem, since, advice, cause, choices, waits_for FROM lease.run_problems
                               WHERE problem IN ('unfinished', 'blocked', 'owed', 'late_change', 'unprotected'))
SELECT kind || '/' || lease,
       kind,
       lease,
       CASE WHEN j.is_overdue THEN 'overdue' WHEN p.problem <> 'unfinished' THEN p.problem WHEN j.failures > 0 THEN 'failed'
            WHEN r.cause IS NOT NULL THEN 'refused'
            ELSE coalesce(p.problem, (SELECT min(x.problem) FROM problem AS x WHERE x.kind = c.kind AND split_part(x.lease, '/', 1) = c.job
                                         AND x.problem IN ('blocked', 'owed')), 'ok') END,
       CASE WHEN lease = coalesce(j.job, c.job) OR p.problem = 'unprotected' THEN 'job' ELSE coalesce(l.state, 'absent') END,
       to_char(coalesce(j.succeeded_at, c.succeeded_at) AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"'),
       j.expect_every_ms,
       to_char(j.due_at AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"'),
       coalesce(j.failures, 0),
       to_char(j.failed_at AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"'),
       CASE WHEN p.problem <> 'unfinished' THEN p.advice ELSE e.error END,
       CASE WHEN p.problem <> 'unfinished' THEN p.cause ELSE e.error END,
       coalesce(j.job, r.job, c.job, CASE WHEN p.problem <> 'unfinished' THEN split_part(lease, '/', 1) END),
       j.progress,
       j.code,
       r.cause,
       to_char(p.since AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"'),
       CASE WHEN p.problem <> 'unfinished' AND p.waits_for IS NULL THEN p.choices END
  FROM lease.jobs AS j
  FULL JOIN lease.refused_starts AS r USING (kind, lease)
  FULL JOIN (SELECT kind, job AS lease, job, k.succeeded_at FROM lease.calendars AS x FULL JOIN lease.known_jobs AS k USING (kind, job)
              WHERE x.every IS NOT NULL OR NOT k.is_retired) AS c USING (kind, lease)
  FULL JOIN problem AS p USING (kind, lease)
  LEFT JOIN LATERAL (SELECT x.state, x.state = 'free' AND x.claim_id IS NOT NULL AS has_expired FROM lease.leases AS x
                      WHERE x.kind = coalesce(j.kind, r.kind, p.kind) AND x.lease = coalesce(j.lease, r.lease, p.lease)) AS l ON true
 CROSS JOIN LATERAL (
       SELECT CASE WHEN j.failures > 0 AND l.has_expired THEN 'the lease expired'
                   WHEN j.failures > 0 THEN (SELECT x.error FROM lease.errors AS x WHERE x.lease = j.lease AND x.kind = j.kind
                                              ORDER BY x.number DESC LIMIT 1) END OFFSET 0) AS e (error)
 WHERE $1::text IS NULL OR kind = $1
 ORDER BY j.is_overdue IS TRUE DESC, (j.failures > 0 OR r.cause IS NOT NULL OR p.problem IS NOT NULL) IS TRUE DESC, kind, lease
 LIMIT $2::bigint
