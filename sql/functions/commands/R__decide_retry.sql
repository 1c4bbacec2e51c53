SET LOCAL ROLE lease_owner;

-- Reopens a lease with fresh attempts. Generation, payload and step stay, so effects that landed are not repeated.
CREATE OR REPLACE FUNCTION lease.decide_retry(l lease.lease, c lease.input, k lease.kind, p_at timestamptz)
RETURNS lease.decision LANGUAGE plpgsql AS $$
BEGIN
  l := lease.in_state(l, CASE k.mode WHEN 'pool' THEN 'ready' ELSE 'free' END, p_at);
  l.attempt := 0;
  l.holder := NULL;
  l.claim_id := NULL;
  RETURN (l, lease.applied(l, 'retried', p_changes_lease => true, p_payload => lease.operator_of(c)));
END
$$;

RESET ROLE;
