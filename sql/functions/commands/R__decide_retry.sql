SET LOCAL ROLE lease_owner;

-- Reopens a lease with fresh attempts. Generation, payload and step stay, so effects that landed are not repeated. For a free
-- run whose attempt crashed or failed, it keeps a recurring start from beginning a new generation.
-- With start_over, it is the last step of R__decide_start_over.sql, and needs the fence of the first. With `accept`, the next
-- attempt at a period that a change has blocked goes on, and records the operator.
CREATE OR REPLACE FUNCTION lease.decide_retry(l lease.lease, c lease.input, k lease.kind, p_at timestamptz)
RETURNS lease.decision LANGUAGE plpgsql AS $$
DECLARE
  r lease.result := lease.unapplied(l, c, 'out_of_step');
BEGIN
  -- A retry ends a stop, so it must not pass one that its author has not seen.
  IF c.seen IS NOT NULL AND c.seen IS DISTINCT FROM lease.utc(coalesce(l.dismissed_at, l.ended_at)) THEN
    r.reason := 'unseen';
    RETURN (l, r);
  END IF;
  IF c.code IS NOT NULL THEN
    IF (l.health).job IS NULL OR coalesce((l.health).code, '') NOT IN ('basis_changed', 'must_keep') OR c.start_over THEN
      r.reason := 'nothing_to_accept';
      RETURN (l, r);
    END IF;
    l.health.code := NULL;
  ELSIF l.state = 'free' AND l.attempt = 0 OR c.start_over AND (l.health).code IS DISTINCT FROM 'starting_over' THEN
    RETURN (l, r);
  ELSIF c.start_over AND c.fence IS DISTINCT FROM l.fence THEN
    RETURN lease.refuse(l, c, 'stale', p_at);
  ELSIF c.start_over THEN
    l.health := lease.without_work(l.health);
    l.health.is_reopened := NULL;
    l.health.unfinished_since := CASE WHEN (l.health).job IS NOT NULL THEN p_at END;   -- the period is owed again
    PERFORM lease.note_closed_followers(l, p_at);
  ELSIF (l.health).code IN ('record_lost', 'outside_chunks', 'starting_over')   -- no record says where to go on
        OR lease.is_closed((l.health).code) THEN
    r.reason := 'needs_start_over';
    RETURN (l, r);
  ELSIF l.state = 'free' AND l.claim_id IS NOT NULL THEN   -- a crash, which nobody has counted yet
    l.health := lease.health_after(l.health, 'failed', p_at);
  ELSIF l.state <> 'free' AND (l.health).job IS NOT NULL THEN   -- the operator may have corrected what it read
    l.health.is_reopened := true;
    l.health.unfinished_since := coalesce((l.health).unfinished_since, p_at);
    l.health.code := nullif((l.health).code, 'check_failed');
  END IF;
  -- The outbox has set the row of a cancelled deletion aside, so the application may have taken its file back into use.
  IF l.state = 'cancelled' AND NOT lease.is_transfer(l)
     AND EXISTS (SELECT FROM lease.item_serial s WHERE s.lease = l.lease AND s.kind = l.kind) THEN
    r.reason := 'needs_requeue';
    RETURN (l, r);
  END IF;
  -- Without its payload, a worker could act on the wrong thing.
  IF EXISTS (SELECT FROM lease.recovered x WHERE x.lease = l.lease AND x.kind = l.kind AND x.lacks_payload
                                             AND x.generation = coalesce(l.generation, 1)) THEN
    r.reason := 'payload_lost';
    RETURN (l, r);
  END IF;
  l := lease.in_state(l, CASE k.mode WHEN 'pool' THEN 'ready' ELSE 'free' END, p_at);
  IF k.mode = 'pool' THEN
    l.health := NULL;
  ELSIF (l.health).job IS NOT NULL THEN
    l.health.accepted_by := CASE WHEN c.code IS NOT NULL THEN coalesce(c.holder, c.source) END;
  END IF;
  l.attempt := 0;
  l.dismissed_at := NULL;
  l.holder := NULL;
  l.claim_id := NULL;
  RETURN (l, lease.applied(l, 'retried', p_changes_lease => true, p_payload => lease.operator_of(c)));
END
$$;

RESET ROLE;
