SET LOCAL ROLE lease_owner;

-- Returns the grant without using an attempt. An item waits for delay_ms, and a bundle stays whole.
CREATE OR REPLACE FUNCTION lease.decide_release(l lease.lease, c lease.input, k lease.kind, p_at timestamptz)
RETURNS lease.decision LANGUAGE plpgsql AS $$
BEGIN
  IF c.rolled_back OR l.covering IS NOT NULL THEN
    l := lease.discount_attempt(l);
  END IF;
  l.attempt := l.attempt - 1;
  l := lease.in_state(l, CASE k.mode WHEN 'pool' THEN 'ready' ELSE 'free' END, p_at, p_at + c.delay_ms * interval '1 ms');
  RETURN lease.end_grant(l, 'released', c.why);
END
$$;

RESET ROLE;
