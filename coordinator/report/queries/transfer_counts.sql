-- $1 kind or NULL, $2 a release's job, or the lease of one of its periods, $3 limit. The last period first.
SELECT c.kind || '/' || c.lease, substr(c.lease, length(c.job) + 2), c.released, c.waiting, c.sent, c.refused, c.undecided,
       c.differs, c.withheld, c.failed, c.dropped, c.purged, last.amount, c.returned, c.held
  FROM (SELECT kind, lease, amount FROM lease.releases
         WHERE ($1::text IS NULL OR kind = $1) AND job = split_part($2::text, '/', 1) AND $2 IN (job, lease)
         ORDER BY lease DESC LIMIT $3::bigint) AS last,
       LATERAL (SELECT * FROM lease.transfer_counts AS x WHERE x.lease = last.lease AND x.kind = last.kind LIMIT 1) AS c
 ORDER BY c.lease DESC
