SET LOCAL ROLE lease_owner;

-- Grants a run over all its resources or none. A start that is 'held' or 'busy' may join the wait queue.
CREATE OR REPLACE FUNCTION lease.decide_start(l lease.lease, c lease.input, k lease.kind, p_usual text, p_batch lease.batch,
  p_leases lease.lease[], p_fences bigint[])
RETURNS lease.decision LANGUAGE plpgsql AS $$
DECLARE
  is_too_soon constant boolean := ((l.ended_at IS NOT NULL OR l.claim_id IS NOT NULL)   -- ended, or expired
                                   AND l.since + c.min_hold_ms * interval '1 ms' > p_batch.at) IS TRUE;
  t lease.taking;
  d lease.decision;
  r lease.result;
BEGIN
  IF p_usual <> 'final' AND (c.more OR c.resources <> '{}') THEN
    t := lease.check_coverage(c, c.require_guarded OR k.require_guarded, c.pinned, p_batch);
  END IF;
  IF t.refusal IS NULL AND p_usual <> 'granted' THEN
    t.refusal := p_usual;
    t.blocked_by := l.fence;
    t.blocker := CASE WHEN l.state = 'held' THEN lease.held_by(l, NULL, p_batch.at) END;
  ELSIF t.refusal IS NULL AND p_batch.has_queue THEN
    SELECT 'held', 'in_line', a.ticket, jsonb_strip_nulls(to_jsonb(a) - 'ticket') INTO t.refusal, t.reason, t.behind, t.blocker
      FROM lease.ahead_in_line(c.kind, c.subject, c.holder, lease.overlapping_names(c, p_batch.guards), p_batch.at) a;
  END IF;
  IF t.refusal IS NULL AND k.is_paused THEN
    t.refusal := 'busy';
    t.reason := 'paused';
  ELSIF t.refusal IS NULL AND is_too_soon THEN
    t.refusal := 'held';
    t.reason := 'min_hold';
    t.blocker := lease.held_by(l, NULL, p_batch.at)
      || jsonb_build_object('until', lease.utc(l.since + c.min_hold_ms * interval '1 ms'));
  ELSIF t.refusal IS NULL AND k.max_held IS NOT NULL AND NOT lease.has_room(c, k, p_leases, p_batch.at) THEN
    t.refusal := 'busy';
    t.reason := 'max_held';
  ELSIF t.refusal IS NULL AND l.fence IS NOT NULL THEN
    t.refusal := CASE WHEN lease.is_writing_output(l.fence) THEN 'busy' END;
  END IF;
  IF t.refusal IS NULL AND (c.more OR c.resources <> '{}') THEN
    t := lease.take_resources(l, c, lease.names_of(c), p_batch, p_leases, p_fences);
  END IF;

  IF t.refusal IN ('held', 'busy') THEN
    r := lease.queue_start(l, c, t, p_batch);
  ELSIF p_batch.has_queue OR c.wait_ms > 0 THEN
    PERFORM lease.leave_line(c.kind, c.subject, c.holder);
  END IF;
  IF t.refusal IS NOT NULL THEN
    IF t.refusal NOT IN ('held', 'busy') THEN
      r := lease.not_taken(l, c, t);
    END IF;
    IF t.refusal = 'final' AND c.job IS NOT NULL AND json_typeof(l.payload -> 'place') = 'string' THEN
      r.basis := jsonb_build_object('place', l.payload ->> 'place');
    END IF;
    IF (c.scheduled OR c.job IS NOT NULL) AND r.outcome <> 'waiting'
       AND p_usual = 'granted' AND k.is_paused IS NOT TRUE AND NOT is_too_soon THEN
      PERFORM lease.note_refusal(c, r, p_batch.at);
    END IF;
    RETURN (l, r);
  END IF;
  IF p_batch.may_have_reports THEN
    PERFORM lease.forget_refusal(l);
  END IF;
  d := lease.grant_run(l, c, k, t, p_batch.at, p_batch.has_recovered);
  IF p_batch.has_queue THEN
    PERFORM lease.wait_for_grant(d.lease);
  END IF;
  RETURN d;
END
$$;

-- A recurring job must not continue the generation of a run that did not end: a gate would skip its effects as duplicates.
CREATE OR REPLACE FUNCTION lease.ends_predecessor(l lease.lease, c lease.input) RETURNS boolean
LANGUAGE sql IMMUTABLE AS $$ SELECT l.state = 'free' AND (c.recurring AND l.attempt > 0 OR c.replay = 'adopted') IS TRUE $$;

CREATE OR REPLACE FUNCTION lease.end_predecessor(l lease.lease, p_at timestamptz) RETURNS lease.decision
LANGUAGE plpgsql AS $$
BEGIN
  RETURN lease.end_grant(lease.in_state(l, 'failed', p_at), 'failed', 'the previous run did not end');
END
$$;

-- Whether the start builds on what earlier attempts have done.
CREATE OR REPLACE FUNCTION lease.continues_generation(l lease.lease, c lease.input) RETURNS boolean
LANGUAGE sql IMMUTABLE AS $$ SELECT l.state = 'free' AND c.afresh IS NOT TRUE AND NOT lease.ends_predecessor(l, c) $$;

CREATE OR REPLACE FUNCTION lease.grant_run(l lease.lease, c lease.input, k lease.kind, t lease.taking, p_at timestamptz,
  p_has_recovered boolean)
RETURNS lease.decision LANGUAGE plpgsql AS $$
DECLARE
  r lease.result;
  v_unguarded_before text[];
BEGIN
  IF lease.ends_predecessor(l, c) AND l.claim_id IS NOT NULL THEN   -- a failure that was reported has counted already
    l.health := lease.health_after(l.health, 'failed', p_at);
  END IF;
  IF c.expect_every_ms IS NOT NULL OR c.job IS NOT NULL THEN
    l.health := lease.note_schedule(l, c, p_at);
  END IF;
  IF c.pinned IS NOT NULL THEN
    l.health.has_pin := true;
  END IF;
  IF p_has_recovered THEN
    l.health := lease.with_lost_commits(l, p_at);
  END IF;
  IF lease.continues_generation(l, c) THEN
    v_unguarded_before := l.unguarded_types;
  ELSIF l.state = 'free' AND NOT lease.ends_predecessor(l, c) THEN   -- afresh
    DELETE FROM lease.basis_grant b WHERE b.lease = l.lease AND b.kind = l.kind;
    l.evidence := NULL;
  ELSE
    IF k.generation_floor IS NOT NULL AND (c.again OR c.recurring) AND c.job IS NULL THEN
      c.generation := greatest(c.generation, k.generation_floor);
    END IF;
    l := lease.next_generation(l, c);
  END IF;
  IF c.pinned IS NOT NULL OR NOT l.evidence IS NULL THEN
    l.evidence := lease.next_evidence(l.evidence, v_unguarded_before, c.pinned);
  END IF;
  IF p_has_recovered THEN
    l.evidence := lease.add_earlier(l.evidence, lease.lost_evidence(l, c));
  END IF;
  l.freed_at := NULL;
  l.covering := NULL;
  IF c.more THEN   -- <type>/* is not counted among the resources
    SELECT coalesce(string_agg(DISTINCT u, ',' ORDER BY u), ''), t.taken - count(DISTINCT u) INTO l.covering, t.taken
      FROM unnest(c.tables) u;
  END IF;
  l.state := 'held';
  l.holder := c.holder;
  l.claim_id := gen_random_uuid();
  l.fence := coalesce(t.fence, nextval('lease.fence'));
  l.since := p_at;
  l.ttl_ms := coalesce(c.ttl_ms, k.ttl_ms);
  l.lease_until := p_at + l.ttl_ms * interval '1 ms';
  l.check_at := l.lease_until;
  l.attempt := l.attempt + 1;
  l.overtaken := false;
  l.covered := coalesce(t.taken, 0);
  l.guarded := t.is_guarded IS TRUE;
  l.require_guarded := c.require_guarded OR k.require_guarded;
  l.guarded_types := t.guarded_types;
  l.unguarded_types := lease.without(t.unguarded_types, c.pinned);
  l.payload := coalesce(c.payload::json, l.payload);
  r := lease.applied(l, 'granted', p_changes_lease => true, p_payload => l.payload::text);
  r.is_grant := true;
  r.count := t.taken;
  IF l.guarded THEN
    PERFORM lease.watch_basis(l, v_unguarded_before);
  END IF;
  r.basis := lease.granted_basis(l);
  r.overtakes := t.overtakes;
  RETURN (l, r);
END
$$;

-- The result of a start that something blocks. NULL if it came from the queue and stays there.
CREATE OR REPLACE FUNCTION lease.queue_start(l lease.lease, c lease.input, t lease.taking, p_batch lease.batch)
RETURNS lease.result LANGUAGE plpgsql AS $$
DECLARE
  r lease.result := lease.not_taken(l, c, t);
  missing lease.taking;
BEGIN
  IF c.ticket IS NOT NULL THEN
    PERFORM lease.stay_in_line(c.ticket, t, p_batch.at);
    RETURN NULL;
  ELSIF coalesce(c.wait_ms, 0) = 0 THEN
    r.wakes_queue := CASE WHEN p_batch.has_queue THEN lease.leave_line(c.kind, c.subject, c.holder) END;
    RETURN r;
  END IF;
  -- A start that waited for a missing row would only hold up the starts behind it.
  IF p_batch.guards IS NOT NULL
     AND NOT EXISTS (SELECT FROM lease.waiter w WHERE (w.kind, w.lease, w.holder) = (c.kind, c.subject, c.holder)) THEN
    missing.refusal := 'unknown';
    missing.resource := lease.row_that_is('missing', (lease.split_targets(c.resources, p_batch.guards)).rows);
    IF missing.resource IS NOT NULL THEN
      RETURN lease.not_taken(l, c, missing);
    END IF;
  END IF;
  r.lease_until := lease.join_line(c, t, p_batch.at);
  IF r.lease_until IS NOT NULL THEN
    r.outcome := 'waiting';
    r.field := NULL;
    r.refresh := c.refresh;
    r.wakes_queue := l.state <> 'held';   -- a blocker that is not locked here may have ended meanwhile
  END IF;
  RETURN r;
END
$$;

-- False if the start has left the queue or another transaction has it. That one may hold several, in another order.
CREATE OR REPLACE FUNCTION lease.lock_waiter(p_ticket bigint, p_at timestamptz) RETURNS boolean
LANGUAGE plpgsql AS $$
BEGIN
  PERFORM FROM lease.waiter w WHERE w.ticket = p_ticket AND w.open_until >= p_at FOR NO KEY UPDATE SKIP LOCKED;
  RETURN FOUND;
END
$$;

RESET ROLE;
