-- $1 kind or NULL; $2 a job, or $3 the lease of one period; $4 only periods before this one, or NULL; $5 limit. The last, oldest first.
SELECT kind || '/' || lease, kind, lease, job, period, state, attempts, nullif(start_overs, 0),
       to_char(due_at AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"'),
       to_char(began_at AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"'),
       to_char(ended_at AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"'),
       floor(extract(epoch FROM duration) * 1000)::bigint, version,
       lease.figures_text(rows), rows, lease.figures_text(totals), totals, holder, progress, advice, command, cause, choices,
       seal, doubts, doubts_dismissed_by, accepted
  FROM (SELECT * FROM lease.periods
         WHERE ($1::text IS NULL OR kind = $1) AND job = coalesce($2::text, split_part($3::text, '/', 1))
           AND ($3 IS NULL OR lease = $3) AND ($4::text IS NULL OR period < $4)
         ORDER BY period DESC, kind DESC LIMIT $5::bigint) AS last
 ORDER BY period, kind
