SET LOCAL ROLE lease_owner;

-- Stops reporting a failure, unfinished work or a refused start: 'dismissed'. 'retired' also stops expecting the run or its
-- job. Those reports can concern a name that is absent or has ended, so they override the usual refusal. The lease keeps
-- its state, so the result has no fence floor, and a restore does not take it for the lease's end.
CREATE OR REPLACE FUNCTION lease.decide_dismiss(l lease.lease, c lease.input, k lease.kind, p_outcome text, p_at timestamptz)
RETURNS lease.decision LANGUAGE plpgsql AS $$
DECLARE
  has_report boolean;
  r lease.result;
BEGIN
  PERFORM lease.note_answers(c, x.other_causes || x.cause) FROM lease.period_report x
    WHERE x.lease = l.lease AND x.kind = l.kind AND x.code = 'changed' AND c.command = 'dismiss';   -- a retire has read no change
  has_report := lease.forget_refusal(l);
  IF k.mode = 'run' THEN
    DELETE FROM lease.application_fault f WHERE f.subject = l.kind || '/' || l.lease AND f.problem IN ('name_taken', 'name_shared');
    has_report := has_report OR FOUND;
  END IF;
  IF c.command = 'retire' THEN
    has_report := lease.retire_job(l) OR has_report;
  END IF;
  IF p_outcome NOT IN ('dismissed', 'retired') AND NOT has_report AND (l.health).unfinished_since IS NULL THEN
    RETURN lease.refuse(l, c, p_outcome, p_at);
  END IF;
  IF l.state IN ('dead', 'failed') THEN
    l.dismissed_at := coalesce(l.dismissed_at, p_at);
  END IF;
  IF k.mode = 'run' AND l.state <> 'absent' THEN
    l.health := lease.health_after(l.health, 'dismissed', p_at);
    IF c.command = 'retire' THEN
      l.health := lease.health_expecting(l.health, NULL, p_at);
    END IF;
  END IF;
  r := lease.unapplied(l, c, CASE c.command WHEN 'retire' THEN 'retired' ELSE 'dismissed' END);
  r.holder := NULL;   -- of the command, which is its actor
  r.payload := lease.operator_of(c);
  RETURN (l, r);
END
$$;

-- A dismiss of `doubts`, which lets the release of a finished period go on. The period's history has them, so its lease may
-- have been purged. Outcomes in order: out_of_step, unless it has finished; dismissed.
CREATE OR REPLACE FUNCTION lease.decide_doubts(l lease.lease, c lease.input) RETURNS lease.decision
LANGUAGE plpgsql AS $$
DECLARE
  r lease.result := lease.unapplied(l, c, 'out_of_step');
  v_doubts jsonb;
BEGIN
  UPDATE lease.period_history h SET doubts_dismissed_by = coalesce(c.holder, c.source)
   WHERE h.lease = l.lease AND h.kind = l.kind AND h.state = 'finished' AND l.state IN ('finished', 'absent')
  RETURNING h.result -> 'doubts' INTO v_doubts;
  IF FOUND THEN
    PERFORM lease.note_answers(c, ARRAY(SELECT d FROM jsonb_array_elements_text(v_doubts) d WHERE lease.finding_in(d) = 'redo_pays_carried'));
    PERFORM lease.note_answers(c, ARRAY[x.cause]) FROM lease.period_report x
      WHERE x.lease = l.lease AND x.kind = l.kind AND lease.is_late_doubt(x.cause);
    r.outcome := 'dismissed';
    r.basis := jsonb_build_object('doubts_dismissed_by', coalesce(c.holder, c.source));   -- for a restore
    r.payload := lease.operator_of(c);
  END IF;
  r.holder := NULL;
  RETURN (l, r);
END
$$;

-- Ends the report of one finding of a period, and returns its causes. The period's other findings stay listed.
-- Locks: the period's report.
CREATE OR REPLACE FUNCTION lease.forget_finding(p_kind text, p_lease text, p_finding text) RETURNS text[]
LANGUAGE plpgsql AS $$
DECLARE
  v_causes text[];
  v_kept text[];
BEGIN
  SELECT x.other_causes || x.cause INTO v_causes FROM lease.period_report x WHERE x.lease = p_lease AND x.kind = p_kind FOR UPDATE;
  v_kept := ARRAY(SELECT cause FROM unnest(v_causes) cause WHERE lease.finding_in(cause) IS DISTINCT FROM p_finding);
  IF v_causes IS NULL OR v_kept = v_causes THEN
    RETURN '{}'::text[];
  ELSIF v_kept = '{}' THEN
    DELETE FROM lease.period_report x WHERE x.lease = p_lease AND x.kind = p_kind;
  ELSE
    UPDATE lease.period_report x SET cause = v_kept[cardinality(v_kept)], other_causes = trim_array(v_kept, 1)
     WHERE x.lease = p_lease AND x.kind = p_kind;
  END IF;
  RETURN ARRAY(SELECT unnest(v_causes) EXCEPT SELECT unnest(v_kept));
END
$$;

-- A dismiss of one finding of a period. Its other findings stay listed, because the operator may not have seen them.
-- Outcomes in order: out_of_step, unless the period has that finding; dismissed. Locks: the period's report.
CREATE OR REPLACE FUNCTION lease.decide_finding(l lease.lease, c lease.input) RETURNS lease.decision
LANGUAGE plpgsql AS $$
DECLARE
  r lease.result := lease.unapplied(l, c, 'out_of_step');
  v_causes constant text[] := lease.forget_finding(l.kind, l.lease, c.code);
BEGIN
  r.holder := NULL;
  IF v_causes <> '{}' THEN
    PERFORM lease.note_answers(c, v_causes);
    r.outcome := 'dismissed';
    r.payload := lease.operator_of(c);
  END IF;
  RETURN (l, r);
END
$$;

RESET ROLE;
