SET LOCAL ROLE lease_owner;

-- Ends the lease with success, even after its expiry unless another lease has taken a resource since. A run
-- learns its basis.
DROP FUNCTION IF EXISTS lease.decide_finish(lease.lease, lease.input, lease.kind, timestamptz);
CREATE OR REPLACE FUNCTION lease.decide_finish(l lease.lease, c lease.input, k lease.kind, p_at timestamptz, p_may_have_report boolean)
RETURNS lease.decision LANGUAGE plpgsql AS $$
DECLARE
  v_refusal constant text := CASE WHEN l.overtaken AND l.state <> 'held' THEN 'stale'
                                  WHEN l.covering IS NOT NULL THEN 'incomplete'
                                  WHEN k.finish_after <> coalesce(l.step, '') THEN 'out_of_step' END;
  r lease.result;
BEGIN
  IF v_refusal IS NOT NULL THEN
    RETURN (l, lease.unapplied(l, c, v_refusal));
  ELSIF l.items IS NOT NULL THEN
    RETURN lease.finish_bundle(l, c, p_at);
  END IF;
  l := lease.in_state(l, 'finished', p_at);
  IF k.mode = 'run' THEN
    l.health := lease.note_end(l, p_at, p_may_have_report);
  END IF;
  r := lease.applied(l, 'finished', p_changes_lease => true, p_payload => c.payload);
  IF l.covered > 0 OR c.basis IS NOT NULL OR NOT l.evidence IS NULL THEN
    r.basis := lease.final_basis(l, c.basis);
  END IF;
  RETURN (l, r);
END
$$;

RESET ROLE;
