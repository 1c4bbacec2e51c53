SET LOCAL ROLE lease_owner;

-- Moves the expiry on, never back. check_at stays, so a plain renewal touches no index.
CREATE OR REPLACE FUNCTION lease.decide_renew(l lease.lease, c lease.input, p_at timestamptz) RETURNS lease.decision
LANGUAGE plpgsql AS $$
BEGIN
  l.lease_until := greatest(l.lease_until, p_at + coalesce(c.ttl_ms, l.ttl_ms) * interval '1 ms');
  IF c.progress IS NOT NULL THEN
    l.health.progress := c.progress;
  END IF;
  IF c.committing THEN
    l.health := lease.health_committing(l.health, l.fence, l.generation, p_at);
  END IF;
  IF c.read_digest IS NOT NULL OR c.committing THEN
    RETURN lease.take_evidence(l, c);
  END IF;
  RETURN (l, lease.applied(l, 'renewed'));
END
$$;

RESET ROLE;
