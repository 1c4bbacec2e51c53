SET LOCAL ROLE lease_owner;

-- A run's fail has a known code or none. Older clients send only the sentence.
CREATE OR REPLACE FUNCTION lease.code_of(c lease.input) RETURNS text
LANGUAGE sql IMMUTABLE AS $$
  SELECT CASE WHEN c.code IN ('basis_changed', 'blocked', 'record_lost', 'outside_chunks', 'check_failed', 'must_keep', 'unsendable') THEN c.code
              WHEN c.why LIKE '%discard that output, then start it afresh' THEN 'basis_changed' END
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
    IF c.code IN ('refused', 'undecided', 'differs') THEN   -- of a transfer
      l.health.code := c.code;
    ELSIF c.code = 'withheld' THEN   -- it needs no operator, and the period's next release enqueues it again
      l.health.code := c.code;
      l.dismissed_at := p_at;
    END IF;
  ELSE
    l := lease.in_state(l, 'ready', p_at, p_at + coalesce(c.delay_ms, lease.backoff_ms(k, l.attempt)) * interval '1 ms');
  END IF;
  RETURN lease.end_grant(l, 'failed', c.why);
END
$$;

RESET ROLE;
