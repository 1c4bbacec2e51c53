-- $1 kind or NULL, $2 limit. Problems first. A refused start may have no lease.
SELECT kind || '/' || lease,
       kind,
       lease,
       CASE WHEN j.is_overdue THEN 'overdue' WHEN j.failures > 0 THEN 'failed' WHEN r.cause IS NOT NULL THEN 'refused'
            WHEN p.problem IS NOT NULL THEN 'unfinished' ELSE 'ok' END,
       CASE WHEN j.lease = j.job THEN 'job'
            ELSE coalesce(j.state, (SELECT l.state FROM lease.leases AS l WHERE l.kind = r.kind AND l.lease = r.lease), 'absent') END,
       to_char(j.succeeded_at AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"'),
       j.expect_every_ms,
       to_char(j.due_at AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"'),
       coalesce(j.failures, 0),
       to_char(j.failed_at AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"'),
       (SELECT e.error FROM lease.errors AS e WHERE j.failures > 0 AND e.lease = j.lease AND e.kind = j.kind ORDER BY e.number DESC LIMIT 1),
       coalesce(j.job, r.job),
       j.progress,
       j.code,
       r.cause,
       to_char(p.since AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"')
  FROM lease.jobs AS j
  FULL JOIN lease.refused_starts AS r USING (kind, lease)
  LEFT JOIN (SELECT kind, lease, problem, since FROM lease.run_problems WHERE problem = 'unfinished') AS p USING (kind, lease)
 WHERE $1::text IS NULL OR kind = $1
 ORDER BY j.is_overdue IS TRUE DESC, (j.failures > 0 OR r.cause IS NOT NULL OR p.problem IS NOT NULL) IS TRUE DESC, kind, lease
 LIMIT $2::bigint
