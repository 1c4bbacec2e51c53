SET LOCAL ROLE lease_owner;

-- `leasectl start-over` takes three steps: a cancel with start_over, deleting a job's record in the application's database, and
-- a retry with start_over. In between, the run has the code 'starting_over', and neither a start nor a plain retry opens it.

-- The first step. Outcomes in order: held; stale, if the fence is not the one that the operator saw; unknown; busy, while a
-- transaction of the last holder is open; cancelled, in a new generation and under a fence above all earlier attempts.
-- An absent name can only be a purged period, whose record leasectl has found.
CREATE OR REPLACE FUNCTION lease.decide_start_over(l lease.lease, c lease.input, p_at timestamptz) RETURNS lease.decision
LANGUAGE plpgsql AS $$
DECLARE
  v_refusal constant text := CASE WHEN l.state = 'held' THEN 'held'
                                  WHEN c.fence IS DISTINCT FROM l.fence THEN 'stale'
                                  WHEN l.state = 'absent' AND strpos(l.lease, '/') = 0 THEN 'unknown'
                                  WHEN l.fence = ANY (lease.verifying_fences()) THEN 'busy' END;
  d lease.decision;
BEGIN
  IF v_refusal IS NOT NULL THEN
    c.holder := NULL;   -- which is the actor
    RETURN lease.refuse(l, c, v_refusal, p_at);
  ELSIF l.state = 'absent' THEN
    l.health.job := split_part(l.lease, '/', 1);
    l.health.is_replaced := true;
  END IF;
  DELETE FROM lease.basis_grant b WHERE b.lease = l.lease AND b.kind = l.kind;
  l := lease.in_state(lease.next_generation(l, c), 'cancelled', p_at);
  l.fence := nextval('lease.fence');
  l.health := lease.without_work(lease.note_end(l, p_at));
  l.health := lease.health_with_code(l.health, 'starting_over', p_at);
  d := lease.end_grant(l, 'cancelled', 'start_over');
  d.result.basis := '{"code": "starting_over"}';   -- for a restore
  d.result.payload := lease.operator_of(c);
  RETURN d;
END
$$;

-- A job whose period was closed does nothing about the new output of the job that it comes after.
CREATE OR REPLACE FUNCTION lease.note_closed_followers(l lease.lease, p_at timestamptz) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  INSERT INTO lease.period_report (kind, lease, job, code, since, cause)
  SELECT h.kind, h.lease, h.job, 'changed', p_at, format('an operator has since reopened this period of the job %s [earlier_reopened]', f.after)
    FROM lease.follower f JOIN lease.period_history h ON h.kind = f.kind AND h.lease = f.job || substr(l.lease, length(f.after) + 1)
   WHERE f.kind = l.kind AND f.after = (l.health).job AND lease.is_closed(h.code)
  ON CONFLICT (lease, kind) DO UPDATE SET code = EXCLUDED.code, cause = EXCLUDED.cause, other_causes = '{}', reported_at = p_at;
END
$$;

RESET ROLE;
