SET LOCAL ROLE lease_owner;

-- Locks the leases that the batch names, in key order. One that does not exist gets a row with the state 'absent'.
-- Then locks, with SKIP LOCKED, the unfinished leases over the resources that it names, and expired leases that a claim could
-- get or that count against a cap. Any other lease behind a fence is dead by a plain read: fences are not reused, and an ended grant stays so.
CREATE OR REPLACE FUNCTION lease.lock_leases(INOUT batch lease.batch, p_inputs lease.input[], p_at timestamptz,
  OUT leases lease.lease[], OUT slots int[])
LANGUAGE plpgsql AS $$
DECLARE
  due_max constant int := 200;
  v_absent lease.lease;
  v_now timestamptz;
  named record;
  i int;
  n int := 0;
BEGIN
  leases := '{}';
  slots := array_fill(NULL::int, ARRAY[cardinality(p_inputs)]);
  FOR named IN
    SELECT q.*, (SELECT l FROM lease.lease l WHERE l.kind = q.kind AND l.lease = q.name FOR NO KEY UPDATE) AS stored
      FROM (SELECT c.kind COLLATE "C" AS kind, c.subject COLLATE "C" AS name, array_agg(c.ordinality::int) AS ords
              FROM unnest(p_inputs) WITH ORDINALITY c
             WHERE c.refusal IS NULL AND c.items IS NULL AND c.bundle_state IS NULL
               AND c.command NOT IN ('claim', 'pause', 'resume', 'report', 'announce')
               AND c.kind = ANY (ARRAY(SELECT k.kind FROM unnest(batch.kinds) k WHERE k.mode <> 'edit'))
             GROUP BY 1, 2 ORDER BY 1, 2 OFFSET 0) q
  LOOP
    n := n + 1;
    IF (named.stored).kind IS NOT NULL THEN
      leases[n] := named.stored;
    ELSE
      IF v_absent.state IS NULL THEN
        v_absent := lease.absent_lease();
      END IF;
      v_absent.kind := named.kind;
      v_absent.lease := named.name;
      leases[n] := v_absent;
    END IF;
    FOREACH i IN ARRAY named.ords LOOP
      slots[i] := n;
    END LOOP;
  END LOOP;

  IF batch.stampers > 0 THEN
    batch := lease.survey_resources(batch, p_inputs);
  END IF;
  IF batch.stamps IS NOT NULL OR batch.claimed_kinds IS NOT NULL OR batch.capped_runs IS NOT NULL THEN
    v_now := coalesce(p_at, clock_timestamp());
    leases := leases || ARRAY(
      SELECT l
        FROM (SELECT x.kind, x.lease FROM lease.lease x
               WHERE x.fence = ANY (batch.stamps)   -- IS TRUE keeps the planner from scanning the index on state
                 AND (x.state = 'held' OR x.state IN ('free', 'ready') AND x.claim_id IS NOT NULL AND NOT x.overtaken) IS TRUE
              UNION (SELECT x.kind, x.lease FROM lease.lease x
                      WHERE x.kind = ANY (batch.claimed_kinds || batch.capped_runs) AND x.check_at BETWEEN (SELECT lease.scan_from('')) AND v_now
                      ORDER BY x.check_at LIMIT due_max)) u
        JOIN lease.lease l ON l.kind = u.kind AND l.lease = u.lease
       WHERE (l.kind, l.lease) NOT IN (SELECT o.kind, o.lease FROM unnest(leases) o)
       ORDER BY l.kind, l.lease FOR NO KEY UPDATE OF l SKIP LOCKED);
  END IF;
  IF batch.stamps IS NOT NULL THEN
    batch.dead_stamps := lease.dead_among(batch.stamps);
  END IF;
END
$$;

-- Writes each changed lease once, however many commands it got. 40001: another transaction inserted one of them.
CREATE OR REPLACE FUNCTION lease.write_leases(p_stored lease.lease[], p_leases lease.lease[]) RETURNS void
LANGUAGE plpgsql AS $$
DECLARE
  v_new lease.lease[];
  v_changed lease.lease[];
  v_constraint text;
BEGIN
  FOR i IN 1 .. cardinality(p_leases) LOOP
    CONTINUE WHEN p_leases[i] *= p_stored[i];
    IF p_stored[i].state = 'absent' THEN
      v_new := v_new || p_leases[i];
    ELSE
      v_changed := v_changed || p_leases[i];
    END IF;
  END LOOP;
  IF v_new IS NOT NULL THEN
    BEGIN
      INSERT INTO lease.lease SELECT * FROM unnest(v_new);
    EXCEPTION WHEN unique_violation THEN   -- ON CONFLICT would search the index twice for every row
      GET STACKED DIAGNOSTICS v_constraint = CONSTRAINT_NAME;
      IF v_constraint <> 'lease_is_identified' THEN
        RAISE;
      END IF;
      RAISE EXCEPTION 'another transaction inserted the same lease' USING ERRCODE = '40001';
    END;
  END IF;
  IF v_changed IS NOT NULL THEN
    UPDATE lease.lease l
       SET generation = u.generation, state = u.state, holder = u.holder, claim_id = u.claim_id, fence = u.fence, since = u.since,
           lease_until = u.lease_until, ttl_ms = u.ttl_ms, attempt = u.attempt, step = u.step, covering = u.covering,
           covered = u.covered, overtaken = u.overtaken, guarded = u.guarded, ready_at = u.ready_at,
           check_at = u.check_at, ended_at = u.ended_at, freed_at = u.freed_at, must_split = u.must_split,
           payload = CASE WHEN l.items IS NULL OR u.payload IS NULL THEN u.payload ELSE l.payload END,
           require_guarded = u.require_guarded, guarded_types = u.guarded_types, unguarded_types = u.unguarded_types,
           evidence = u.evidence, health = u.health, dismissed_at = u.dismissed_at, moved_out = u.moved_out
      FROM unnest(v_changed) u
     WHERE l.kind = u.kind AND l.lease = u.lease;
  END IF;
END
$$;

RESET ROLE;
