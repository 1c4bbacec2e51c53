SET LOCAL ROLE lease_owner;

-- Reopens a lease with fresh attempts. Generation, payload and step stay, so effects that landed are not repeated.
CREATE OR REPLACE FUNCTION lease.decide_retry(l lease.lease, c lease.input, k lease.kind, p_at timestamptz)
RETURNS lease.decision LANGUAGE plpgsql AS $$
DECLARE
  r lease.result := lease.unapplied(l, c, 'out_of_step');
BEGIN
  -- Without its payload, a worker could act on the wrong thing.
  IF EXISTS (SELECT FROM lease.recovered x WHERE x.lease = l.lease AND x.kind = l.kind AND x.lacks_payload
                                             AND x.generation = coalesce(l.generation, 1)) THEN
    r.reason := 'payload_lost';
    RETURN (l, r);
  END IF;
  l := lease.in_state(l, CASE k.mode WHEN 'pool' THEN 'ready' ELSE 'free' END, p_at);
  l.attempt := 0;
  l.dismissed_at := NULL;
  l.holder := NULL;
  l.claim_id := NULL;
  RETURN (l, lease.applied(l, 'retried', p_changes_lease => true, p_payload => lease.operator_of(c)));
END
$$;

RESET ROLE;
