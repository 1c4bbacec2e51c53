SET LOCAL ROLE lease_owner;

-- Adds resources to a run under its fence, all or none. It never waits in the queue.
CREATE OR REPLACE FUNCTION lease.decide_cover(l lease.lease, c lease.input, p_batch lease.batch, p_leases lease.lease[],
  p_fences bigint[])
RETURNS lease.decision LANGUAGE plpgsql AS $$
DECLARE
  t lease.taking;
  r lease.result := lease.applied(l, 'covered');
BEGIN
  t := lease.check_coverage(c, l.require_guarded, (l.evidence).pinned, p_batch);
  IF t.refusal IS NULL AND c.resources <> '{}' THEN
    t := lease.take_resources(l, c, c.resources, p_batch, p_leases, p_fences);
  END IF;
  IF t.refusal IS NOT NULL THEN
    RETURN (l, lease.not_taken(l, c, t));
  END IF;
  r.count := coalesce(t.taken, 0);
  r.overtakes := t.overtakes;
  l.covered := l.covered + r.count;
  l.guarded := l.guarded OR t.is_guarded IS TRUE;
  l.guarded_types := lease.as_set(l.guarded_types || t.guarded_types);
  l.unguarded_types := lease.as_set(l.unguarded_types || lease.without(t.unguarded_types, (l.evidence).pinned));
  IF t.is_guarded THEN
    PERFORM lease.watch_basis(l, NULL);
  END IF;
  RETURN (l, r);
END
$$;

RESET ROLE;
