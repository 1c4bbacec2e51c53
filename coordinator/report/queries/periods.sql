-- $1 kind or NULL; $2 a job, or $3 the lease of one period; $4 only periods before this one, or NULL;
-- $5 only so many besides the open ones, or NULL; $6 limit. The last, oldest first.
WITH wanted (names) AS MATERIALIZED (
  SELECT CASE WHEN $3::text IS NOT NULL THEN ARRAY[$3]
              ELSE lease.latest_periods($1::text, $2::text, $4::text, least($5::text::bigint, $6::bigint), $6) END)
SELECT kind || '/' || lease, kind, lease, job, period, state, attempts, nullif(start_overs, 0),
       to_char(due_at AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"'),
       to_char(began_at AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"'),
       to_char(ended_at AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"'),
       floor(extract(epoch FROM duration) * 1000)::bigint, version,
       lease.figures_text(rows), rows, lease.figures_text(totals), totals, holder, progress, advice, command,
       coalesce(cause, 'an operator must decide ' || needs_operator || ' of its transfers: see ''leasectl stuck'''), choices,
       seal, doubts, doubts_dismissed_by, accepted, needs_operator, dropped
  FROM (SELECT * FROM lease.periods
         WHERE ($1::text IS NULL OR kind = $1) AND job = coalesce($2::text, split_part($3::text, '/', 1))
           -- The bound spares most periods of a long backlog the search in the array. The empty text keeps it from an index.
           AND lease || '' >= (SELECT min(name COLLATE "C") FROM wanted, unnest(names) AS name)
           AND lease = ANY ((SELECT names FROM wanted)::text[])
           AND ($4::text IS NULL OR period < $4)
         ORDER BY period DESC, kind DESC LIMIT $6::bigint) AS last
 ORDER BY period, kind
