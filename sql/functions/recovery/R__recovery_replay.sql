SET LOCAL ROLE lease_owner;

-- How lease.apply treats commands for leases whose decisions were lost; R__recovery_jump.sql has filled the tables.

-- A command is 'superseded' if it was decided before the lease's recovered end, and 'due' if it was decided after it.
-- A generation that had begun is given to the command that began it, so that its effects stay duplicates. New work gets
-- the next one. An enqueued request is never a replay: its id comes from a sequence that was restored too.
-- A rerun is requested before the end of the generation that it follows, so it is due if a later one had begun.
CREATE OR REPLACE FUNCTION lease.mark_replays(p_inputs lease.input[]) RETURNS lease.input[]
LANGUAGE plpgsql AS $$
DECLARE
  c lease.input;
  known record;
BEGIN
  FOR known IN
    SELECT u.ordinality::int AS ord, r.ended_number, r.open_generation,
           u.again AND r.open_generation IS NOT NULL AND (SELECT k.rerun FROM lease.kind k WHERE k.kind = u.kind) AS is_rerun,
           (SELECT x.number FROM lease.lost_command x
             WHERE x.message_key = lease.message_key(u.source, u.message_id) AND (u.origin_topic IS NOT NULL OR u.ticket IS NOT NULL)) AS number
      FROM unnest(p_inputs) WITH ORDINALITY u,
           LATERAL (SELECT * FROM lease.recovered x WHERE x.lease = u.subject AND x.kind = u.kind LIMIT 1) r
     WHERE lease.can_be_superseded(u.command) AND u.refusal IS NULL
  LOOP
    c := p_inputs[known.ord];
    c.replay := CASE WHEN known.number <= known.ended_number AND known.is_rerun IS NOT TRUE THEN 'superseded' WHEN known.number IS NOT NULL THEN 'due' END;
    c.generation := known.open_generation + ((c.again OR c.recurring) IS TRUE AND c.replay IS NULL OR c.start_over IS TRUE)::int;
    IF c.command = 'start' AND (c.again OR c.recurring) AND c.job IS NULL AND c.replay IS NULL
       AND lease.is_open_from_before_adoption(c, known.open_generation) THEN
      c.replay := 'adopted';   -- which ends that generation
    END IF;
    p_inputs[known.ord] := c;
  END LOOP;
  RETURN p_inputs;
END
$$;

-- 'final'. A request still supplies the payload that the topics lack, for an operator's retry, and a start or retire says
-- whether the run is expected, and of which job it is a period. So does a close.
CREATE OR REPLACE FUNCTION lease.decide_superseded(l lease.lease, c lease.input) RETURNS lease.decision
LANGUAGE plpgsql AS $$
DECLARE
  r lease.result := lease.unapplied(l, c, 'final');
BEGIN
  r.reason := 'recovered';
  UPDATE lease.recovered x SET lacks_payload = false
   WHERE x.lease = l.lease AND x.kind = l.kind AND x.lacks_payload AND x.generation = l.generation AND c.command = 'request'
     AND coalesce(x.requested_by = lease.message_key(c.source, c.message_id), true);
  IF FOUND THEN
    l.payload := c.payload::json;
  END IF;
  IF c.command = 'retire' THEN
    PERFORM lease.retire_job(l);
    l.health := lease.health_expecting(l.health, NULL, NULL);
  ELSIF c.command = 'cancel' AND c.code IS NOT NULL AND lease.is_closed((l.health).code) THEN
    l.health.job := split_part(l.lease, '/', 1);
  ELSIF c.command = 'start' AND l.state <> 'absent' THEN
    IF l.state = 'cancelled' AND c.job IS NOT NULL AND (l.health).job IS NULL AND NOT lease.is_closed((l.health).code) THEN
      l.health.unfinished_since := coalesce((l.health).unfinished_since, l.ended_at);
    END IF;
    l.health := lease.note_schedule(l, c, coalesce(l.since, l.ended_at));
    l.health.has_pin := (l.health).has_pin OR c.pinned IS NOT NULL;
    PERFORM lease.note_success(l);
  END IF;
  IF c.ticket IS NOT NULL THEN
    PERFORM lease.leave_line(c.kind, c.subject, c.holder);
  END IF;
  RETURN (l, r);
END
$$;

-- What a new attempt inherits from lost ones. A replayed start came before them, so its `afresh` does not discard that.
CREATE OR REPLACE FUNCTION lease.lost_evidence(l lease.lease, c lease.input) RETURNS lease.evidence
LANGUAGE plpgsql AS $$
BEGIN
  IF c.afresh AND c.replay IS NULL THEN
    UPDATE lease.recovered x SET evidence_generation = NULL, evidence = NULL
     WHERE x.lease = l.lease AND x.kind = l.kind AND x.evidence_generation = coalesce(l.generation, 1);
  END IF;
  RETURN (SELECT x.evidence FROM lease.recovered x
           WHERE x.lease = l.lease AND x.kind = l.kind AND x.evidence_generation = coalesce(l.generation, 1));
END
$$;

-- The run's health with the commits of lost attempts, unless their generation has finished or lies behind it.
CREATE OR REPLACE FUNCTION lease.with_lost_commits(l lease.lease, p_at timestamptz) RETURNS lease.health
LANGUAGE plpgsql AS $$
BEGIN
  RETURN coalesce((
    SELECT lease.health_with_code(lease.health_committing(l.health, NULL, x.evidence_generation, p_at), (l.health).code, p_at)
      FROM lease.recovered x
     WHERE x.lease = l.lease AND x.kind = l.kind AND (x.evidence).earlier_commits AND (l.health).commit_generation IS NULL
       AND x.evidence_generation >= coalesce(l.generation, 1) + (l.state = 'finished')::int), l.health);
END
$$;

-- Part of lease.housekeep. Once the input topics no longer hold the commands, deletes up to p_limit rows of each table.
-- What a stored lease still needs is purged with it. True if more may be due.
CREATE OR REPLACE FUNCTION lease.forget_recovery(p_limit int, p_at timestamptz) RETURNS boolean
LANGUAGE plpgsql AS $$
DECLARE
  v_commands int;
  v_leases int;
BEGIN
  IF (SELECT i.jumped_at < p_at - s.dedup_window FROM lease.identity i, lease.setting s) IS NOT TRUE THEN
    RETURN false;
  END IF;
  DELETE FROM lease.lost_command d WHERE d.message_key = ANY (ARRAY(SELECT x.message_key FROM lease.lost_command x LIMIT p_limit));
  GET DIAGNOSTICS v_commands = ROW_COUNT;
  WITH gone AS (
         DELETE FROM lease.recovered d WHERE d.ctid = ANY (ARRAY(
           SELECT r.ctid FROM lease.recovered r
            WHERE NOT EXISTS (SELECT FROM lease.lease l WHERE l.lease = r.lease AND l.kind = r.kind
                                 AND (r.lacks_payload AND r.generation = l.generation OR r.open_generation > coalesce(l.generation, 1)
                                      OR r.evidence_generation = coalesce(l.generation, 1) AND l.state <> 'finished'))
            LIMIT p_limit FOR UPDATE SKIP LOCKED))
         RETURNING d.kind, d.lease, d.open_generation),
       generations AS (
         INSERT INTO lease.purged_generation AS p
         SELECT g.kind, max(g.open_generation) FROM gone g
          WHERE g.open_generation IS NOT NULL AND NOT EXISTS (SELECT FROM lease.lease l WHERE l.lease = g.lease AND l.kind = g.kind) GROUP BY 1
         ON CONFLICT (kind) DO UPDATE SET generation = EXCLUDED.generation WHERE p.generation < EXCLUDED.generation)
  SELECT count(*)::int INTO v_leases FROM gone;
  RETURN p_limit IN (v_commands, v_leases);
END
$$;

RESET ROLE;
