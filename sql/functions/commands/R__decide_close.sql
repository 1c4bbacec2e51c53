SET LOCAL ROLE lease_owner;

-- A cancel with `close`: the job no longer owes the period, whether or not it has begun. Only a start-over undoes that.
-- Outcomes in order: final, if it has finished; unknown, for a name that is no period, or that its job's calendar would not
-- spell; cancelled. One that had ended, or never begun, is cancelled in a new generation and under a new fence.
-- `before_paying` is `paid_elsewhere` for an operator who pays once it has succeeded. So it is final for a period that has
-- begun or was closed, and unknown for a job that has not been heard of, whose name may be misspelled.
CREATE OR REPLACE FUNCTION lease.decide_close(l lease.lease, c lease.input, p_at timestamptz) RETURNS lease.decision
LANGUAGE plpgsql AS $$
DECLARE
  v_job constant text := split_part(l.lease, '/', 1);
  is_open constant boolean := l.state IN ('free', 'held');
  d lease.decision;
BEGIN
  IF c.code = 'before_paying' THEN
    c.code := 'paid_elsewhere';
    IF l.state <> 'absent' OR EXISTS (SELECT FROM lease.period_history h WHERE h.lease = l.lease AND h.kind = l.kind) THEN
      c.holder := NULL;
      RETURN lease.refuse(l, c, 'final', p_at);
    ELSIF NOT EXISTS (SELECT FROM lease.calendar x WHERE x.job = v_job AND x.kind = l.kind)
      AND NOT EXISTS (SELECT FROM lease.period_report r WHERE r.lease = l.lease AND r.kind = l.kind) THEN
      c.holder := NULL;
      RETURN lease.refuse(l, c, 'unknown', p_at);
    END IF;
  END IF;
  IF l.state = 'finished' THEN
    c.holder := NULL;   -- which is the actor
    RETURN lease.refuse(l, c, 'final', p_at);
  ELSIF (l.health).job IS NULL AND (l.state <> 'absent' OR v_job IN ('', l.lease) OR EXISTS (
          SELECT FROM lease.calendar x WHERE x.job = v_job AND x.kind = l.kind
                                         AND lease.first_day(x, substr(l.lease, length(v_job) + 2)) IS NULL)) THEN
    c.holder := NULL;
    RETURN lease.refuse(l, c, 'unknown', p_at);
  ELSIF NOT is_open THEN
    l := lease.next_generation(l, c);
    l.fence := nextval('lease.fence');
    l.health.job := v_job;
  END IF;
  l := lease.in_state(l, 'cancelled', p_at);
  l.health := lease.health_with_code(lease.note_end(l, p_at), c.code, p_at);
  d := lease.end_grant(l, 'cancelled', CASE WHEN NOT is_open THEN 'close' END);
  d.result.basis := jsonb_build_object('code', c.code);
  d.result.payload := lease.operator_of(c);
  RETURN d;
END
$$;

RESET ROLE;
