SET LOCAL ROLE lease_owner;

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
