SET LOCAL ROLE lease_owner;

-- An operator's verdict. lease.transition gives the outcome for 'done'. Only 'release' revokes a live grant, and never
-- unfenced work, which no fence would stop.
-- Unless a live grant goes on, an unfinished lease gets a new fence: a second operator who saw the old one must look again.
CREATE OR REPLACE FUNCTION lease.decide_resolve(l lease.lease, c lease.input, k lease.kind, p_usual text, p_at timestamptz)
RETURNS lease.decision LANGUAGE plpgsql AS $$
DECLARE
  is_unfenced constant boolean := lease.condition_of(l) = 'unfenced';
  v_outcome constant text := CASE
    WHEN p_usual NOT IN ('finished', 'held') OR c.verdict = 'done' THEN p_usual
    WHEN c.verdict = 'extend' THEN CASE WHEN l.state = 'held' THEN 'renewed' ELSE 'out_of_step' END
    WHEN c.verdict = 'release' THEN CASE WHEN is_unfenced OR l.claim_id IS NULL THEN 'out_of_step' ELSE 'released' END
    WHEN p_usual = 'held' THEN 'held'
    ELSE 'released' END;
  d lease.decision;
BEGIN
  CASE v_outcome
    WHEN 'finished' THEN
      l := lease.in_state(l, 'finished', p_at);
      l.covering := NULL;
      IF k.mode = 'run' THEN
        l.health := lease.note_end(l, p_at);
      END IF;
      d := (l, lease.applied(l, 'finished', p_changes_lease => true));
      d.result.basis := lease.final_basis(l, NULL);
    WHEN 'released' THEN
      IF is_unfenced OR l.claim_id IS NOT NULL THEN
        l.attempt := greatest(l.attempt - 1, 0);
      END IF;
      l.claim_id := NULL;
      l.fence := nextval('lease.fence');
      d := lease.end_grant(lease.in_state(l, CASE k.mode WHEN 'pool' THEN 'ready' ELSE 'free' END, p_at), 'released');
      d.result.fence := c.fence;
    WHEN 'renewed' THEN
      l.lease_until := greatest(l.lease_until, p_at + c.ttl_ms * interval '1 ms');
      l.check_at := coalesce(l.check_at, l.lease_until);
      l.attempt := greatest(l.attempt, 1);
      IF is_unfenced THEN
        l.fence := nextval('lease.fence');
        UPDATE lease.resource x SET fence = l.fence WHERE x.resource = k.covers || '/' || l.lease AND x.fence = c.fence;
      END IF;
      d := (l, lease.applied(l, 'renewed'));
    ELSE
      d := lease.refuse(l, c, v_outcome, p_at);
  END CASE;
  d.result.payload := c.payload;   -- who decided and why is kept with any outcome
  RETURN d;
END
$$;

RESET ROLE;
