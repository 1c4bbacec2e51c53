-- $1 kind or NULL, $2 limit. Problems first.
SELECT j.kind || '/' || j.lease,
       j.kind,
       j.lease,
       CASE WHEN j.is_overdue THEN 'overdue' WHEN j.failures > 0 THEN 'failed' ELSE 'ok' END,
       j.state,
       to_char(j.succeeded_at AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"'),
       j.expect_every_ms,
       to_char(j.due_at AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"'),
       j.failures,
       to_char(j.failed_at AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"'),
       (SELECT e.error FROM lease.errors AS e WHERE j.failures > 0 AND e.lease = j.lease AND e.kind = j.kind ORDER BY e.number DESC LIMIT 1)
  FROM lease.jobs AS j
 WHERE $1::text IS NULL OR j.kind = $1
 ORDER BY j.is_overdue DESC, j.failures > 0 DESC, j.kind, j.lease
 LIMIT $2::bigint
