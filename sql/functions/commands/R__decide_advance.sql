SET LOCAL ROLE lease_owner;

-- Takes the next step if lease.step allows it. Otherwise 'out_of_step'.
CREATE OR REPLACE FUNCTION lease.decide_advance(l lease.lease, c lease.input) RETURNS lease.decision
LANGUAGE plpgsql AS $$
BEGIN
  IF NOT EXISTS (SELECT FROM lease.step s WHERE s.kind = l.kind AND s.step = c.step AND s.after IS NOT DISTINCT FROM l.step) THEN
    RETURN (l, lease.unapplied(l, c, 'out_of_step'));
  END IF;
  l.step := c.step;
  RETURN (l, lease.applied(l, 'advanced'));
END
$$;

RESET ROLE;
