SET LOCAL ROLE lease_owner;

-- The condition is that of the index lease_job.
CREATE OR REPLACE VIEW lease.jobs AS
  SELECT l.kind, l.lease, l.state, (l.health).succeeded_at, coalesce((l.health).failures, 0) AS failures, (l.health).failed_at,
         (l.health).expect_every_ms, d.due_at, coalesce(d.due_at < statement_timestamp(), false) AS is_overdue
    FROM lease.lease l,
         LATERAL (SELECT greatest((l.health).succeeded_at, (l.health).expected_since) + (l.health).expect_every_ms * interval '1 ms') d (due_at)
   WHERE (l.health).failed_at IS NOT NULL OR (l.health).expect_every_ms IS NOT NULL;
COMMENT ON VIEW lease.jobs IS 'Runs that have failed since their last success, or must succeed regularly.';

CREATE OR REPLACE VIEW lease.errors AS
  SELECT j.number, j.at, j.kind, j.subject AS lease,
         CASE j.event WHEN 'failed' THEN coalesce(j.reason, 'no reason given') ELSE 'the lease expired' END AS error
    FROM lease.journal j WHERE j.event IN ('failed', 'dead') AND j.changes_lease;
COMMENT ON VIEW lease.errors IS 'The failures in the journal, and the expiries that made items dead.';

-- A renewal leaves only its expiry, which is a TTL later.
CREATE OR REPLACE VIEW lease.workers AS
  SELECT d.kind, d.worker, coalesce(h.items, 0) AS held,
         CASE WHEN d.open_until >= statement_timestamp() THEN greatest(d.credit_total - d.granted_total, 0) ELSE 0 END AS credit,
         greatest(d.asked_at, least(h.renewed_at, CASE WHEN h.renewed_at IS NOT NULL THEN statement_timestamp() END)) AS seen_at
    FROM lease.demand d
    LEFT JOIN (SELECT l.kind, l.holder, sum(coalesce(l.items, 1)) AS items,
                      max(l.lease_until - l.ttl_ms * interval '1 ms') FILTER (WHERE l.lease_until - l.ttl_ms * interval '1 ms' > l.since) AS renewed_at
                 FROM lease.lease l WHERE l.state = 'held' GROUP BY 1, 2) h ON h.kind = d.kind AND h.holder = d.worker;
COMMENT ON VIEW lease.workers IS 'The workers of pools: items held, further leases asked for, and the last claim or renewal.';

CREATE OR REPLACE VIEW lease.reruns AS SELECT kind, lease, ready_at FROM lease.pending_rerun;
COMMENT ON VIEW lease.reruns IS 'Items that will run once more after they end.';

GRANT SELECT ON lease.jobs, lease.errors, lease.workers, lease.reruns TO lease_coordinator, lease_reader;
RESET ROLE;
