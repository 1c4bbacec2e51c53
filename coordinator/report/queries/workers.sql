-- $1 kind or NULL, $2 limit. Workers that hold or ask for items, or were seen within the last hour.
SELECT kind, worker, held, credit, to_char(seen_at AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"'),
       greatest(floor(extract(epoch FROM statement_timestamp() - seen_at) * 1000), 0)::bigint
  FROM lease.workers
 WHERE ($1::text IS NULL OR kind = $1) AND (held > 0 OR credit > 0 OR seen_at > statement_timestamp() - interval '1 hour')
 ORDER BY held + credit = 0, kind, worker
 LIMIT $2::bigint
