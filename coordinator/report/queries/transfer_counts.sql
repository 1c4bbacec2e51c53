-- $1 kind or NULL, $2 a release's job, or the lease of one of its periods, $3 limit. The last period first.
SELECT c.kind || '/' || c.lease, substr(c.lease, length(c.job) + 2), c.released, c.waiting, c.sent, c.refused, c.undecided,
       c.withheld, c.failed, c.dropped, c.purged, last.amount, c.returned, c.held
  FROM (SELECT r.kind, r.lease, r.amount
          FROM unnest(CASE WHEN strpos($2::text, '/') > 0 THEN ARRAY[$2] ELSE lease.latest_releases($1::text, $2, $3::bigint) END) AS n (lease),
               LATERAL (SELECT * FROM lease.releases AS x WHERE x.lease = n.lease AND ($1 IS NULL OR x.kind = $1) OFFSET 0) AS r
         ORDER BY r.lease DESC LIMIT $3) AS last,
       LATERAL (SELECT * FROM lease.transfer_counts AS x WHERE x.lease = last.lease AND x.kind = last.kind LIMIT 1) AS c
 ORDER BY c.lease DESC
