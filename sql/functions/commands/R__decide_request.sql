SET LOCAL ROLE lease_owner;

-- Puts an item into the pool. One that is there already keeps its payload and delay.
CREATE OR REPLACE FUNCTION lease.decide_request(l lease.lease, c lease.input, p_at timestamptz) RETURNS lease.decision
LANGUAGE plpgsql AS $$
DECLARE
  is_new constant boolean := l.state = 'absent';
BEGIN
  IF is_new THEN
    l := lease.in_state(l, 'ready', p_at, p_at + c.delay_ms * interval '1 ms');
    l.payload := c.payload::json;
  END IF;
  RETURN (l, lease.applied(l, 'requested', p_changes_lease => is_new));
END
$$;

RESET ROLE;
