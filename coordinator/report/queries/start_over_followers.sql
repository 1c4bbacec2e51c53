-- $1 kind, $2 a job's period, $3 limit. The jobs with a calendar that come after that job, and have begun the same period.
SELECT c.job
  FROM lease.calendars AS c
  JOIN lease.leases AS l ON l.kind = c.kind AND l.lease = c.job || substr($2::text, length(c.after) + 1)
  JOIN lease.run_work AS w ON w.kind = l.kind AND w.lease = l.lease
 WHERE c.kind = $1::text AND c.after = split_part($2::text, '/', 1) AND (w.has_commits OR l.state IN ('held', 'finished'))
 ORDER BY 1
 LIMIT $3::bigint
