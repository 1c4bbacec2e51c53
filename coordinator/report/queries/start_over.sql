-- $1 kind, $2 lease, $3 limit
SELECT l.condition, l.holder, l.fence, w.job, w.code, CASE WHEN w.has_pin THEN 'true' END, CASE WHEN w.has_commits THEN 'true' END,
       array_to_string(w.fences, ',')
  FROM lease.leases AS l LEFT JOIN lease.run_work AS w USING (kind, lease)
 WHERE l.kind = $1::text AND l.lease = $2::text
 LIMIT $3::bigint
