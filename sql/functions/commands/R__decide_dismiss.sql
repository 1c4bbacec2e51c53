SET LOCAL ROLE lease_owner;

-- Stops reporting a failure: 'dismissed'. 'retired' also stops expecting the run. The lease keeps its state, so the result has no
-- fence floor, and a restore does not take it for the lease's end.
CREATE OR REPLACE FUNCTION lease.decide_dismiss(l lease.lease, c lease.input, k lease.kind, p_outcome text, p_at timestamptz)
RETURNS lease.decision LANGUAGE plpgsql AS $$
DECLARE
  r lease.result := lease.unapplied(l, c, p_outcome);
BEGIN
  IF l.state IN ('dead', 'failed') THEN
    l.dismissed_at := coalesce(l.dismissed_at, p_at);
  END IF;
  IF k.mode = 'run' THEN
    l.health := lease.health_after(l.health, 'dismissed', p_at);
  END IF;
  IF p_outcome = 'retired' THEN
    l.health := lease.health_expecting(l.health, NULL, p_at);
  END IF;
  r.holder := NULL;   -- of the command, which is its actor
  r.payload := lease.operator_of(c);
  RETURN (l, r);
END
$$;

RESET ROLE;
