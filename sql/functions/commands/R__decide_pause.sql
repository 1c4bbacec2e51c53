SET LOCAL ROLE lease_owner;

-- Pauses or resumes a kind. Leases that are held go on, and requests are still accepted. A jump has recovered the outcome of
-- a command that is decided again, and may have paused the kind since. Locks: the kind.
CREATE OR REPLACE FUNCTION lease.decide_pause(c lease.input) RETURNS lease.result
LANGUAGE plpgsql AS $$
DECLARE
  r lease.result := lease.unapplied(NULL, c, CASE c.command WHEN 'pause' THEN 'paused' ELSE 'resumed' END);
BEGIN
  IF EXISTS (SELECT FROM lease.lost_command x WHERE x.message_key = lease.message_key(c.source, c.message_id)) THEN
    r.outcome := 'final';
    r.reason := 'recovered';
    RETURN r;
  END IF;
  UPDATE lease.kind k SET is_paused = c.command = 'pause', pause_cause = CASE WHEN c.command = 'pause' AND NOT k.is_paused THEN c.verdict END
   WHERE k.kind = c.kind
  RETURNING CASE WHEN k.pause_cause IS NOT NULL THEN jsonb_build_object('cause', k.pause_cause) END INTO r.basis;
  r.payload := lease.operator_of(c);
  RETURN r;
END
$$;

RESET ROLE;
