SET LOCAL ROLE lease_owner;

-- The cost does not grow with the table: up to 100,000 leases of a kind and state are counted in an index, and more
-- are estimated from about 2,000 pages. In `items`, a bundle counts as the items that it has; a cancelled one has passed them on.
CREATE OR REPLACE VIEW lease.lease_counts AS
  WITH sized AS NOT MATERIALIZED (
         SELECT l.kind, l.state, l.lease,
                CASE WHEN l.items IS NULL THEN 1 WHEN l.state = 'cancelled' THEN 0 ELSE l.items - coalesce(l.moved_out, 0) END AS items
           FROM lease.lease l),
       counted AS MATERIALIZED (
         SELECT k.kind, s.state,
                (SELECT count(*) FROM (SELECT FROM lease.lease l WHERE l.state = s.state AND l.kind = k.kind
                                        ORDER BY l.lease LIMIT 100001) q) AS count,
                (SELECT sum(q.items) FROM (SELECT l.items FROM sized l WHERE k.bundle_max IS NOT NULL AND l.state = s.state AND l.kind = k.kind
                                            ORDER BY l.lease LIMIT 100001) q) AS items
           FROM lease.kind k, unnest(ARRAY['free', 'ready', 'finished', 'failed', 'dead', 'cancelled']) s (state)),
       share AS MATERIALIZED (
         SELECT least(2000.0 * current_setting('block_size')::int / greatest(pg_relation_size('lease.lease'), 1), 1) AS part),
       sampled AS MATERIALIZED (
         SELECT l.kind, l.state, count(*), sum(coalesce(CASE WHEN l.state = 'cancelled' THEN l.items * 0 ELSE l.items - coalesce(l.moved_out, 0) END, 1)) AS items
           FROM lease.lease l TABLESAMPLE SYSTEM ((SELECT 100 * part FROM share)) REPEATABLE (0) GROUP BY 1, 2)
  SELECT c.kind, c.state AS condition, c.count > 100000 AS is_estimate,
         CASE WHEN c.count <= 100000 THEN c.count
              ELSE greatest(c.count, (SELECT (x.count / part)::bigint FROM sampled x, share WHERE (x.kind, x.state) = (c.kind, c.state)))
         END AS count,
         CASE WHEN c.count <= 100000 THEN coalesce(c.items, c.count)
              ELSE greatest(coalesce(c.items, c.count), (SELECT (x.items / part)::bigint FROM sampled x, share WHERE (x.kind, x.state) = (c.kind, c.state)))
         END AS items
    FROM counted c WHERE c.count > 0
  UNION ALL
  SELECT l.kind, l.condition, false, count(*), sum(coalesce(l.items, 1)) FROM lease.leases l WHERE l.state = 'held' GROUP BY 1, 2;
COMMENT ON VIEW lease.lease_counts IS 'Leases, and the items or runs that they stand for, by kind and condition. Counts above 100,000 are estimates.';
GRANT SELECT ON lease.lease_counts TO lease_coordinator, lease_reader;

RESET ROLE;
