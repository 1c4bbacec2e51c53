SET LOCAL ROLE lease_owner;

-- A run's fail has a known code or none.
CREATE OR REPLACE FUNCTION lease.code_of(c lease.input) RETURNS text
LANGUAGE sql IMMUTABLE AS $$
  SELECT CASE WHEN c.code IN ('basis_changed', 'blocked', 'record_lost', 'outside_chunks', 'check_failed', 'must_keep', 'unsendable') THEN c.code END
$$;

-- A dead item keeps a code that is a transfer's state. One that needs no operator is dismissed, and is enqueued again if need be.
CREATE OR REPLACE FUNCTION lease.end_transfer(l lease.lease, c lease.input, p_at timestamptz) RETURNS lease.lease
LANGUAGE plpgsql AS $$
DECLARE
  is_dismissed boolean;
  v_shown constant text := CASE c.code WHEN 'disputed' THEN 'undecided' ELSE c.code END;
BEGIN
  SELECT s.is_dismissed INTO is_dismissed FROM lease.transfer_states s WHERE s.state = v_shown AND (s.is_listed OR s.is_dismissed);
  IF NOT FOUND OR v_shown = 'waiting' AND NOT lease.is_transfer(l) THEN
    RETURN l;
  END IF;
  l.health.code := v_shown;
  l.dismissed_at := CASE WHEN is_dismissed THEN p_at END;
  RETURN l;
END
$$;

-- Ends the grant with a failure. An item is retried after a delay until its attempts are spent; a run is free again.
-- With retry false the lease is final.
CREATE OR REPLACE FUNCTION lease.decide_fail(l lease.lease, c lease.input, k lease.kind, p_at timestamptz)
RETURNS lease.decision LANGUAGE plpgsql AS $$
DECLARE
  d lease.decision;
BEGIN
  IF k.mode = 'run' THEN
    IF c.rolled_back OR l.covering IS NOT NULL THEN
      l := lease.discount_attempt(l);
    END IF;
    l := lease.in_state(l, CASE WHEN c.retry IS FALSE THEN 'failed' ELSE 'free' END, p_at);
    l.health := lease.health_with_code(lease.health_after(l.health, 'failed', p_at), lease.code_of(c), p_at);
    l.health.progress := coalesce(c.progress, (l.health).progress);
    d := lease.end_grant(l, 'failed', c.why);
    d.result.basis := nullif(jsonb_strip_nulls(jsonb_build_object('code', (l.health).code)), '{}');   -- for a restore
    RETURN d;
  ELSIF l.items IS NOT NULL THEN   -- lease.settle_bundles passes the failure on to the items
    l := lease.in_state(l, 'cancelled', p_at);
  ELSIF c.retry IS FALSE OR l.attempt >= k.attempts_max THEN
    l := lease.in_state(l, 'dead', p_at);
    IF c.code IS NOT NULL THEN
      l := lease.end_transfer(l, c, p_at);
    END IF;
  ELSE
    l := lease.in_state(l, 'ready', p_at, p_at + coalesce(c.delay_ms, lease.backoff_ms(k, l.attempt)) * interval '1 ms');
  END IF;
  RETURN lease.end_grant(l, 'failed', c.why);
END
$$;

RESET ROLE;
