SET LOCAL ROLE lease_owner;

-- Applies an edit of a guarded row, or parks it. Leases granted in this batch count, though they are not written yet.
CREATE OR REPLACE FUNCTION lease.decide_edit(c lease.input, k lease.kind, p_at timestamptz, p_leases lease.lease[])
RETURNS lease.result LANGUAGE plpgsql AS $$
DECLARE
  r lease.result := lease.unapplied(NULL, c, NULL);
BEGIN
  SELECT e.outcome, e.reason, e.field,
         coalesce((SELECT lease.held_by(l, c.subject, p_at) FROM unnest(p_leases) l WHERE l.fence = e.blocked_by), e.blocker)
    INTO r.outcome, r.reason, r.field, r.blocker
    FROM lease.take_edit(c.kind, c.subject, c.holder, c.payload::jsonb, c.edit_id, coalesce(c.park_ms, k.ttl_ms), c.source,
           c.message_id, c.traceparent, p_at,
           ARRAY(SELECT l.fence FROM unnest(p_leases) l WHERE l.state = 'held' AND l.fence IS NOT NULL)) e;
  r.wakes_queue := r.outcome = 'parked';
  RETURN r;
END
$$;

-- Tries a parked edit again, or bounces it for c.reason. The outcome is NULL while it stays parked.
CREATE OR REPLACE FUNCTION lease.decide_unpark(c lease.input, p_at timestamptz) RETURNS lease.result
LANGUAGE plpgsql AS $$
DECLARE
  r lease.result := lease.unapplied(NULL, c, NULL);
BEGIN
  SELECT e.outcome, e.reason INTO r.outcome, r.reason FROM lease.retry_edit(c.edit_no, p_at, c.reason) e;
  RETURN r;
END
$$;

RESET ROLE;
