-- $1 kind, $2 job, $3 limit. One row if anything is known of the job. The last column: whether a lease has the same name.
SELECT 'every ' || c.every || ' from ' || c.first || ', ' || c.zone, c.after, j.expect_every_ms,
       to_char(coalesce(k.succeeded_at, j.succeeded_at) AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"'),
       own.problems,
       EXISTS (SELECT FROM lease.leases AS l WHERE l.kind = n.kind AND l.lease = n.job)::text
  FROM (SELECT $1::text COLLATE "C", $2::text COLLATE "C") AS n (kind, job)
  LEFT JOIN lease.calendars AS c ON c.kind = n.kind AND c.job = n.job
  LEFT JOIN lease.known_jobs AS k ON k.kind = $1 AND k.job = $2
  LEFT JOIN lease.jobs AS j ON j.kind = n.kind AND j.lease = n.job AND j.state IS NULL
 CROSS JOIN LATERAL (SELECT string_agg(p.problem || ': ' || p.cause, '; ') AS problems, min(p.job) AS job
                       FROM lease.run_problems AS p WHERE p.kind = n.kind AND p.lease = n.job) AS own
 WHERE coalesce(c.job, k.job, j.job, own.job) IS NOT NULL OR EXISTS (SELECT FROM lease.periods AS p WHERE p.kind = $1 AND p.job = $2)
 LIMIT $3::bigint
