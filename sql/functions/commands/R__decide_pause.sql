SET LOCAL ROLE lease_owner;

-- Pauses or resumes a kind. Leases that are held go on, and requests are still accepted. Locks: the kind.
CREATE OR REPLACE FUNCTION lease.decide_pause(c lease.input) RETURNS lease.result
LANGUAGE plpgsql AS $$
DECLARE
  r lease.result := lease.unapplied(NULL, c, CASE c.command WHEN 'pause' THEN 'paused' ELSE 'resumed' END);
BEGIN
  UPDATE lease.kind k SET is_paused = c.command = 'pause', pause_cause = CASE WHEN c.command = 'pause' AND NOT k.is_paused THEN c.verdict END
   WHERE k.kind = c.kind;
  r.payload := lease.operator_of(c);
  RETURN r;
END
$$;

RESET ROLE;
