SET LOCAL ROLE lease_owner;

CREATE OR REPLACE VIEW lease.stalls AS
  SELECT 'no_coordinator' AS problem, 'coordinators' COLLATE "C" AS subject, h.at AS since
    FROM lease.heartbeat h WHERE h.at < statement_timestamp() - interval '30 seconds'
  UNION ALL
  SELECT 'no_leader', format('%s[%s]', l.topic, l.partition), l.since FROM lease.leaderless_partition l WHERE l.partition >= 0
  UNION ALL
  SELECT 'no_topic', l.topic, l.since FROM lease.leaderless_partition l WHERE l.partition < 0
  UNION ALL
  SELECT w.problem, format('%s[%s]', w.topic, w.partition), w.since FROM lease.waiting_input w, lease.setting s
   WHERE w.seen_at > statement_timestamp() - interval '30 seconds' AND w.since <= w.seen_at - s.stall_after
  UNION ALL
  -- The first rebuild of a small system takes a moment. One that is begun again counts from the first try.
  SELECT 'state_incomplete', 'lease.state', min(r.begun_at) FROM lease.state_rebuild r
   WHERE r.rebuild > (SELECT coalesce(max(x.rebuild), 0) FROM lease.state_rebuild x WHERE x.completed_at IS NOT NULL)
  HAVING bool_or(r.is_loss) OR min(r.begun_at) < statement_timestamp() - interval '10 seconds'
  UNION ALL
  -- A worker that is busy holds items, and one that is idle keeps a claim open or repeats it.
  SELECT 'no_worker', k.kind, greatest(oldest.ready_at, claims.asked_at)
    FROM lease.kind k,
         LATERAL (SELECT l.ready_at FROM lease.lease l
                   WHERE l.kind = k.kind AND l.state = 'ready' AND l.ready_at <= statement_timestamp()
                   ORDER BY l.ready_at LIMIT 1) oldest,
         LATERAL (SELECT max(d.asked_at) AS asked_at,
                         bool_or(d.credit_total > d.granted_total AND d.open_until >= statement_timestamp()) AS is_open
                    FROM lease.demand d WHERE d.kind = k.kind) claims
   WHERE k.mode = 'pool' AND NOT k.is_paused AND claims.is_open IS NOT TRUE
     AND (SELECT true FROM lease.lease l
           WHERE oldest.ready_at IS NOT NULL   -- so that kinds without ready items are not searched
             AND l.kind = k.kind AND l.state = 'held' AND l.lease_until > statement_timestamp()
           ORDER BY l.lease LIMIT 1) IS NULL;
COMMENT ON VIEW lease.stalls IS
  'What stops work without an error: no coordinator, a partition without a leader, an owner or progress, a missing topic, an incomplete lease.state, ready items without a worker.';

GRANT SELECT ON lease.stalls TO lease_coordinator, lease_reader;
RESET ROLE;
