SET LOCAL ROLE lease_owner;

-- Ends the covering if the count is right, and lets other runs cover the same tables. Otherwise 'incomplete'.
CREATE OR REPLACE FUNCTION lease.decide_begin(l lease.lease, c lease.input) RETURNS lease.decision
LANGUAGE plpgsql AS $$
DECLARE
  r lease.result;
BEGIN
  IF c.count = l.covered THEN
    UPDATE lease.resource x SET fence = NULL
     WHERE x.resource = ANY (ARRAY(SELECT u || '/*' FROM unnest(string_to_array(l.covering, ',')) u)) AND x.fence = l.fence;
    l.covering := NULL;
    r := lease.applied(l, 'granted');
    r.basis := lease.granted_basis(l);
  ELSE
    r := lease.unapplied(l, c, 'incomplete');
  END IF;
  r.count := l.covered;
  RETURN (l, r);
END
$$;

RESET ROLE;
