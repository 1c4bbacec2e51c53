SET LOCAL ROLE lease_owner;

-- Withdraws a queued start: 'cancelled'. If there is none, the result tells what became of the lease.
CREATE OR REPLACE FUNCTION lease.decide_leave(l lease.lease, c lease.input, p_usual text, p_at timestamptz)
RETURNS lease.decision LANGUAGE plpgsql AS $$
DECLARE
  r lease.result;
BEGIN
  IF lease.leave_line(c.kind, c.subject, c.holder) THEN
    r := lease.unapplied(l, c, 'cancelled');
    r.wakes_queue := true;
    RETURN (l, r);
  END IF;
  -- It may have been granted while this transaction waited for its row in the queue.
  IF l.state = 'absent' AND EXISTS (SELECT FROM lease.lease x
                                     WHERE x.kind = l.kind AND x.lease = l.lease AND x.state = 'held' AND x.holder = c.holder) THEN
    p_usual := 'held';
  END IF;
  RETURN lease.refuse(l, c, p_usual, p_at);
END
$$;

RESET ROLE;
