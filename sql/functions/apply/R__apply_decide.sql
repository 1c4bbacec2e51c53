SET LOCAL ROLE lease_owner;

-- Decides the commands in order, on the leases in memory. lease.transition gives each its usual outcome. A refusal
-- stands; any other outcome is left to the command's own function.
-- endings: generations that a recurring start has ended. ending_ords: the positions of those starts.
CREATE OR REPLACE FUNCTION lease.decide_all(p_batch lease.batch, p_inputs lease.input[], p_slots int[],
  INOUT leases lease.lease[], OUT results lease.result[], OUT endings lease.decision[], OUT ending_ords int[])
LANGUAGE plpgsql AS $$
DECLARE
  v_at constant timestamptz := p_batch.at;
  c lease.input;
  l lease.lease;
  k lease.kind;
  d lease.decision;
  i int := 0;
  v_slot int;
  v_head int;
  v_case text;
  v_usual text;
  v_rules jsonb := '{}'::jsonb;   -- the transitions read so far
  v_first jsonb;           -- the generation of a new name, by kind
  v_fences bigint[];       -- of the leases, to find one by the fence on a resource
BEGIN
  ending_ords := '{}';
  results := array_fill(NULL::lease.result, ARRAY[cardinality(p_inputs)]);
  IF p_batch.stampers > 0 THEN
    v_fences := ARRAY(SELECT u.fence FROM unnest(leases) u);
  END IF;
  IF p_batch.has_runs AND p_batch.commands && '{start,finish}' THEN
    p_batch.may_have_reports := lease.may_have_reports(p_inputs, leases);
  END IF;
  FOREACH c IN ARRAY p_inputs LOOP
    i := i + 1;
    CONTINUE WHEN c.command = 'lapse' OR c.is_item AND results[v_head].outcome <> 'answered';
    IF c.ticket IS NOT NULL THEN
      CONTINUE WHEN NOT lease.lock_waiter(c.ticket, v_at);
    END IF;
    v_slot := p_slots[i];
    l := leases[v_slot];
    IF k.kind IS DISTINCT FROM c.kind THEN
      k := p_batch.kinds[array_position(p_batch.kind_names, c.kind)];
    END IF;
    IF v_slot IS NULL OR c.repeat IS NOT NULL THEN
      results[i] := lease.answer(l, c, k, v_at, leases);
      IF c.is_item IS NOT TRUE THEN
        v_head := i;
      END IF;
      IF results[i].outcome IN ('paused', 'resumed') THEN
        k.is_paused := c.command = 'pause';
        p_batch.kinds[array_position(p_batch.kind_names, c.kind)] := k;
      END IF;
      CONTINUE;
    END IF;

    v_case := k.mode || lease.condition_of(l) || c.command || lease.grant_fits(l, c)::text;
    v_usual := v_rules ->> v_case;
    IF v_usual IS NULL THEN
      v_usual := lease.usual_outcome(k.mode, lease.condition_of(l), c.command, lease.grant_fits(l, c));
      v_rules := v_rules || jsonb_build_object(v_case, v_usual);
    END IF;
    IF l.state = 'absent' THEN
      IF v_first IS NULL THEN   -- after the locks, so that it includes a purge that they waited for
        SELECT coalesce(jsonb_object_agg(p.kind, p.generation + 1), '{}') INTO v_first FROM lease.purged_generation p;
      END IF;
      c.generation := coalesce(c.generation, (v_first ->> c.kind)::int);
    ELSIF v_usual = 'final' AND c.command IN ('start', 'request') AND (l.health).code IS DISTINCT FROM 'starting_over'
          AND (c.again OR c.recurring OR c.serial IS NOT NULL OR c.replay = 'due' AND c.generation > coalesce(l.generation, 1)) THEN
      v_usual := lease.usual_outcome(k.mode, 'absent', c.command, false);
    END IF;
    d := CASE
      WHEN c.replay = 'superseded' THEN lease.decide_superseded(l, c)
      WHEN c.command = 'start'   THEN lease.decide_start(l, c, k, v_usual, p_batch, leases, v_fences)
      WHEN c.command = 'resolve' THEN lease.decide_resolve(l, c, k, v_usual, v_at)
      WHEN c.command = 'leave'   THEN lease.decide_leave(l, c, v_usual, v_at)
      WHEN v_usual = 'renewed'   THEN lease.decide_renew(l, c, v_at)
      WHEN v_usual = 'finished'  THEN lease.decide_finish(l, c, k, v_at, p_batch.may_have_reports)
      WHEN c.start_over AND c.command = 'cancel' THEN lease.decide_start_over(l, c, v_at)
      WHEN c.code IS NOT NULL AND c.command = 'cancel' THEN lease.decide_close(l, c, v_at)
      WHEN k.rerun AND c.again   THEN lease.decide_rerun(l, c, v_at)
      WHEN v_usual = 'requested' THEN lease.decide_request(l, c, v_at)
      WHEN v_usual = 'failed'    THEN lease.decide_fail(l, c, k, v_at)
      WHEN v_usual = 'released'  THEN lease.decide_release(l, c, k, v_at)
      WHEN v_usual = 'advanced'  THEN lease.decide_advance(l, c)
      WHEN v_usual = 'covered'   THEN lease.decide_cover(l, c, p_batch, leases, v_fences)
      WHEN v_usual = 'granted'   THEN lease.decide_begin(l, c)
      WHEN v_usual = 'cancelled' THEN lease.decide_cancel(l, c, k, v_at)
      WHEN v_usual = 'retried'   THEN lease.decide_retry(l, c, k, v_at)
      WHEN c.command = 'dismiss' AND lease.is_unseen(c) THEN lease.refuse_unseen(l, c)
      WHEN c.code IS NOT NULL AND c.command = 'dismiss'
        THEN CASE c.code WHEN 'doubts' THEN lease.decide_doubts(l, c) ELSE lease.decide_finding(l, c) END
      WHEN c.command IN ('dismiss', 'retire') THEN lease.decide_dismiss(l, c, k, v_usual, v_at)
      ELSE lease.refuse(l, c, v_usual, v_at)
    END;
    IF ((d.lease).health).job IS NOT NULL THEN
      d.result := lease.about_period(d.result, l, c);
    ELSIF k.mode = 'pool' THEN
      IF c.command <> 'renew' AND lease.is_transfer(d.lease) THEN
        d := lease.decide_transfer(l, c, d, v_at);
      END IF;
    END IF;
    leases[v_slot] := d.lease;
    results[i] := d.result;

    -- What later commands of the batch must know about fences and the queue.
    CONTINUE WHEN c.command NOT IN ('start', 'cover', 'resolve');
    IF (d.result).is_grant AND lease.ends_predecessor(l, c) THEN
      endings := endings || lease.end_predecessor(l, v_at);
      ending_ords := ending_ords || i;
    END IF;
    p_batch.has_queue := p_batch.has_queue OR (d.result).outcome IS NOT DISTINCT FROM 'waiting';
    CONTINUE WHEN v_fences IS NULL;
    v_fences[v_slot] := (d.lease).fence;
    IF l.fence <> (d.lease).fence THEN
      p_batch.dead_stamps := p_batch.dead_stamps || l.fence;
    END IF;
    FOREACH v_slot IN ARRAY coalesce((d.result).overtakes, '{}') LOOP
      leases[v_slot].overtaken := true;
    END LOOP;
  END LOOP;
END
$$;

CREATE OR REPLACE FUNCTION lease.usual_outcome(p_mode text, p_condition text, p_command text, p_fits boolean) RETURNS text
LANGUAGE plpgsql STABLE AS $$
DECLARE
  v_outcome text;
BEGIN
  SELECT t.outcome INTO v_outcome FROM lease.transition t
   WHERE t.mode = p_mode AND t.condition = p_condition AND t.command = p_command AND t.fits = p_fits;
  IF NOT FOUND THEN
    RAISE EXCEPTION 'no transition for % in condition %', p_command, p_condition USING ERRCODE = 'LE007';
  END IF;
  RETURN v_outcome;
END
$$;

-- The result of a command that cannot change a lease.
CREATE OR REPLACE FUNCTION lease.answer(l lease.lease, c lease.input, k lease.kind, p_at timestamptz, p_leases lease.lease[])
RETURNS lease.result LANGUAGE plpgsql AS $$
DECLARE
  r lease.result := lease.unapplied(l, c, NULL);
BEGIN
  CASE
    WHEN c.refusal IS NOT NULL THEN
      r.outcome := c.refusal;
      r.reason := coalesce(c.reason, 'unspecified');
      r.field := CASE WHEN c.refusal = 'dead_letter' THEN nullif(concat_ws(': ', c.field, c.detail), '') ELSE c.field END;
      r.count := c.cut_from_bytes;
      IF c.ticket IS NOT NULL THEN   -- valid when it was queued, but the kind's limits have changed
        PERFORM lease.leave_line(c.kind, c.subject, c.holder);
      END IF;
    WHEN c.repeat = 'id_reused' THEN
      r.outcome := 'malformed';
      r.reason := 'id_reused';
      r.field := 'id';
    WHEN c.repeat = 'duplicate' THEN r.outcome := 'duplicate';
    WHEN c.items IS NOT NULL THEN
      r.outcome := 'answered';
      r.count := c.bundled;
    WHEN c.bundle_state IS NOT NULL THEN
      IF k.rerun AND c.again THEN
        r := lease.defer_request(l, c, p_at);
      ELSE
        r.outcome := lease.usual_outcome('pool', c.bundle_state, c.command, false);
      END IF;
      r.state := c.bundle_state;
    WHEN c.command IN ('pause', 'resume') THEN r := lease.decide_pause(c);
    WHEN c.command = 'report' THEN r := lease.decide_report(c, k, p_at);
    WHEN c.command = 'announce' THEN r := lease.decide_announce(c, k, p_at);
    WHEN c.command = 'claim' THEN r.outcome := 'waiting';   -- until lease.answer_claims knows better
    WHEN c.command = 'edit' THEN r := lease.decide_edit(c, k, p_at, p_leases);
    WHEN c.command = 'cancel' THEN r := lease.decide_cancel(c);
    WHEN c.command = 'unpark' THEN r := lease.decide_unpark(c, p_at);
    WHEN c.is_internal THEN   -- an operator's action, journaled under its own name
      r.outcome := c.command;
      r.reason := c.why;
      r.payload := c.payload;
      r.count := c.letter_no;
  END CASE;
  RETURN r;
END
$$;

-- The result of a command over many lists the outcome of each item. An item keeps a result of its own only if it
-- changed its lease.
CREATE OR REPLACE FUNCTION lease.summarize_items(p_batch lease.batch, p_inputs lease.input[], p_results lease.result[])
RETURNS lease.result[] LANGUAGE plpgsql STABLE AS $$
DECLARE
  v_head int;
  v_items text[];
  r lease.result;
BEGIN
  FOREACH v_head IN ARRAY p_batch.heads LOOP
    CONTINUE WHEN p_results[v_head].outcome <> 'answered';
    v_items := '{}';
    FOR i IN v_head + 1 .. v_head + p_inputs[v_head].items LOOP
      r := p_results[i];
      -- Concatenation drops what is NULL, at a fraction of the cost of json_strip_nulls. Only the name needs escaping.
      v_items := v_items || concat('{"lease":', to_json(p_inputs[i].subject), ',"outcome":"', r.outcome, '"',
        ',"fence":' || r.fence, ',"claim_id":"' || r.claim_id || '"', ',"until":"' || lease.utc(r.lease_until) || '"',
        ',"remaining_ms":' || floor(extract(epoch FROM r.lease_until - p_batch.at) * 1000),
        CASE WHEN r.outcome = 'malformed' THEN ',"reason":"' || r.reason || '"' END, '}');
      IF NOT r.changes_lease THEN
        p_results[i] := NULL;
      END IF;
    END LOOP;
    p_results[v_head].payload := '[' || array_to_string(v_items || p_inputs[v_head].known, ',') || ']';
  END LOOP;
  RETURN p_results;
END
$$;

RESET ROLE;
