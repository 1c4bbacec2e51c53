SET LOCAL ROLE lease_owner;

-- Ends a lease without success. The fence floor of the lease rises above its holder.
DROP FUNCTION IF EXISTS lease.decide_cancel(lease.lease, lease.input, timestamptz);
CREATE OR REPLACE FUNCTION lease.decide_cancel(l lease.lease, c lease.input, k lease.kind, p_at timestamptz)
RETURNS lease.decision LANGUAGE plpgsql AS $$
DECLARE
  d lease.decision := lease.end_grant(lease.in_state(l, 'cancelled', p_at), 'cancelled');
BEGIN
  IF k.mode = 'run' THEN
    d.lease.health := lease.note_end(d.lease, p_at);
  END IF;
  d.result.payload := lease.operator_of(c);
  RETURN d;
END
$$;

-- Withdraws a parked edit.
CREATE OR REPLACE FUNCTION lease.decide_cancel(c lease.input) RETURNS lease.result
LANGUAGE plpgsql AS $$
DECLARE
  r lease.result := lease.unapplied(NULL, c, NULL);
BEGIN
  SELECT e.outcome, e.reason INTO r.outcome, r.reason FROM lease.cancel_edit(c.subject, c.holder, c.edit_id, c.source) e;
  r.wakes_queue := r.outcome = 'cancelled';
  RETURN r;
END
$$;

RESET ROLE;
