-- $1 kind or NULL, $2 the lease of a period, $3 limit. The last, oldest first.
SELECT number, attempt, outcome, holder, fence,
       to_char(began_at AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"'),
       to_char(ended_at AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"'),
       CASE WHEN attempt IS NOT NULL THEN floor(extract(epoch FROM coalesce(ended_at, statement_timestamp()) - began_at) * 1000)::bigint END,
       started_over, progress, version, lease.figures_text(rows), rows, lease.figures_text(totals), totals, actor, reason
  FROM (SELECT * FROM lease.period_attempts WHERE ($1::text IS NULL OR kind = $1) AND lease = $2::text
         ORDER BY number DESC LIMIT $3::bigint) AS last
 ORDER BY number
