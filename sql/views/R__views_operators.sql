SET LOCAL ROLE lease_owner;

-- The first condition is that of the index lease_job. A job's own row has its name as `lease`, and no state.
CREATE OR REPLACE VIEW lease.jobs AS
  SELECT q.kind, q.lease, q.state, q.succeeded_at, coalesce(q.failures, 0) AS failures, q.failed_at, q.expect_every_ms, d.due_at,
         coalesce(d.due_at < statement_timestamp(), false) AS is_overdue, q.job COLLATE "C", q.progress, q.code, q.unfinished_since
    FROM (SELECT l.kind, l.lease, l.state, h.succeeded_at, h.failures, h.failed_at, h.expect_every_ms, h.expected_since,
                 h.job COLLATE "C", h.progress, h.code, h.unfinished_since
            FROM lease.lease l, LATERAL (SELECT (l.health).*) h
           WHERE (h.failed_at IS NOT NULL OR h.expect_every_ms IS NOT NULL OR h.unfinished_since IS NOT NULL OR h.job IS NOT NULL)
             AND (h.job IS NULL OR l.state <> 'finished' AND coalesce(h.code, '') NOT IN ('paid_elsewhere', 'abandoned'))
          UNION ALL
          SELECT j.kind, j.job, NULL, j.succeeded_at, NULL, NULL, j.expect_every_ms, j.expected_since, j.job, NULL, NULL, NULL
            FROM lease.job j) q,
         LATERAL (SELECT greatest(q.succeeded_at, q.expected_since) + q.expect_every_ms * interval '1 ms') d (due_at);
COMMENT ON VIEW lease.jobs IS
  'Runs that have failed or committed since their last success, unfinished periods, and what must succeed regularly.';

CREATE OR REPLACE VIEW lease.refused_starts AS
  SELECT r.kind, r.lease, r.job, r.since, r.refused_at, r.cause, r.blocked_by FROM lease.refused_start r;
COMMENT ON VIEW lease.refused_starts IS 'Scheduled runs whose start was refused, until they are granted or dismissed.';

CREATE OR REPLACE VIEW lease.errors AS
  SELECT j.number, j.at, j.kind, j.subject AS lease,
         CASE j.event WHEN 'dead' THEN 'the lease expired' ELSE coalesce(j.reason, 'no reason given') END AS error
    FROM lease.journal j
   WHERE (j.event IN ('failed', 'dead') OR j.event = 'released' AND j.command = 'release' AND j.reason IS NOT NULL) AND j.changes_lease;
COMMENT ON VIEW lease.errors IS 'The failures in the journal, the releases that gave a reason, and the expiries that made items dead.';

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

GRANT SELECT ON lease.jobs, lease.refused_starts, lease.errors, lease.workers, lease.reruns TO lease_coordinator, lease_reader;
RESET ROLE;
