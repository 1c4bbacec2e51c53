SET LOCAL ROLE lease_owner;

-- The vocabulary of the commands. The SQL functions are inlined where they are called.

-- The lease's row in lease.condition. Expired leases have been reaped before a command sees them.
CREATE OR REPLACE FUNCTION lease.condition_of(l lease.lease) RETURNS text
LANGUAGE sql IMMUTABLE AS $$
  SELECT CASE WHEN l.state <> 'held' THEN l.state
              WHEN l.lease_until IS NULL OR l.claim_id IS NULL THEN 'unfenced'
              WHEN l.covering IS NOT NULL THEN 'covering'
              ELSE 'held' END
$$;

-- Whether the command names the lease's last grant. An operator names only the fence.
CREATE OR REPLACE FUNCTION lease.grant_fits(l lease.lease, c lease.input) RETURNS boolean
LANGUAGE sql IMMUTABLE AS $$
  SELECT CASE WHEN c.command = 'resolve' THEN c.fence IS NOT DISTINCT FROM l.fence
              ELSE (c.fence = l.fence AND c.claim_id = l.claim_id AND c.holder = l.holder AND c.token_fits) IS TRUE END
$$;

CREATE OR REPLACE FUNCTION lease.backoff_ms(k lease.kind, p_attempt int) RETURNS bigint
LANGUAGE sql IMMUTABLE AS $$
  SELECT least(k.backoff_max_ms, k.backoff_base_ms * (1::bigint << least(greatest(p_attempt - 1, 0), 30)))
$$;

-- The lease in any state but 'held'. A 'ready' item can be claimed from p_ready_at, by default at once.
CREATE OR REPLACE FUNCTION lease.in_state(l lease.lease, p_state text, p_at timestamptz, p_ready_at timestamptz DEFAULT NULL)
RETURNS lease.lease LANGUAGE plpgsql IMMUTABLE AS $$
BEGIN
  l.state := p_state;
  l.lease_until := NULL;
  l.ttl_ms := NULL;
  l.ready_at := CASE WHEN p_state = 'ready' THEN coalesce(p_ready_at, p_at) END;
  l.check_at := CASE WHEN l.ready_at > p_at THEN l.ready_at END;
  l.freed_at := CASE WHEN p_state = 'free' THEN p_at END;
  l.must_split := NULL;
  l.ended_at := CASE WHEN p_state IN ('finished', 'failed', 'dead', 'cancelled') THEN p_at END;
  RETURN l;
END
$$;

CREATE OR REPLACE FUNCTION lease.absent_lease() RETURNS lease.lease
LANGUAGE sql STABLE AS $$
  SELECT jsonb_populate_record(NULL::lease.lease,
    '{"state": "absent", "attempt": 0, "overtaken": false, "guarded": false}')
$$;

-- An ended or absent lease, reset for the generation that c begins. A name may have been purged while gates still know its
-- effects, so a new one starts above every purged generation: lease.decide_all has put that into c.
CREATE OR REPLACE FUNCTION lease.next_generation(l lease.lease, c lease.input) RETURNS lease.lease
LANGUAGE plpgsql AS $$
DECLARE
  v_next lease.lease;
BEGIN
  IF l.state = 'absent' THEN
    l.generation := c.generation;
    RETURN l;
  END IF;
  v_next := lease.absent_lease();
  v_next.kind := l.kind;
  v_next.lease := l.lease;
  v_next.fence := l.fence;
  v_next.health := l.health;
  IF (l.health).progress IS NOT NULL OR (l.health).code IS NOT NULL THEN
    v_next.health.progress := NULL;
    v_next.health.code := NULL;
  END IF;
  v_next.generation := greatest(c.generation,
    1 + coalesce(l.generation, (SELECT p.generation FROM lease.purged_generation p WHERE p.kind = l.kind), 1));
  RETURN v_next;
END
$$;

-- A result's operator. A producer that names no actor is known by its source.
CREATE OR REPLACE FUNCTION lease.operator_of(c lease.input) RETURNS text
LANGUAGE sql STABLE AS $$
  SELECT json_build_object('actor', coalesce(c.holder, c.source), 'reason', coalesce(c.why, 'no reason given'))::text
$$;

-- The result of a command that took effect: it describes the lease afterwards.
-- The floor admits the last holder of a finished lease, whose effects may still be on their way to a gate. A lease
-- without a fence may have been purged, so its floor is above every fence so far.
CREATE OR REPLACE FUNCTION lease.applied(l lease.lease, p_outcome text, p_changes_lease boolean DEFAULT false,
  p_payload text DEFAULT NULL)
RETURNS lease.result LANGUAGE sql AS $$
  SELECT ROW(p_outcome, p_changes_lease, l.holder, l.claim_id, l.fence, l.state, p_payload, l.since, l.lease_until,
             CASE WHEN l.state = 'held' OR l.state = 'finished' AND l.fence IS NOT NULL THEN l.fence
                  ELSE coalesce(l.fence, lease.last_fence()) + 1 END,
             l.attempt, l.step, false, l.items, NULL, NULL, NULL, NULL, NULL, NULL, NULL, l.generation, NULL)::lease.result
$$;

-- The result of a command that left the lease alone: it names the grant that the command gave, and the state that it met.
CREATE OR REPLACE FUNCTION lease.unapplied(l lease.lease, c lease.input, p_outcome text) RETURNS lease.result
LANGUAGE plpgsql IMMUTABLE AS $$
DECLARE
  r lease.result;
BEGIN
  r.outcome := p_outcome;
  r.changes_lease := false;
  r.is_grant := false;
  r.holder := c.holder;
  r.claim_id := c.claim_id;
  r.fence := c.fence;
  r.state := nullif(l.state, 'absent');
  r.step := CASE WHEN p_outcome IN ('incomplete', 'out_of_step') THEN l.step END;
  RETURN r;
END
$$;

-- A result's held_by.
CREATE OR REPLACE FUNCTION lease.held_by(l lease.lease, p_resource text, p_at timestamptz) RETURNS jsonb
LANGUAGE sql STABLE AS $$
  SELECT jsonb_strip_nulls(jsonb_build_object('kind', l.kind, 'lease', l.lease, 'resource', p_resource,
    'holder', l.holder, 'fence', l.fence, 'since', lease.utc(l.since), 'until', lease.utc(l.lease_until),
    'remaining_ms', floor(extract(epoch FROM l.lease_until - p_at) * 1000)::bigint))
$$;

-- A refusal for the lease's own condition. It names the holder, if there is one.
CREATE OR REPLACE FUNCTION lease.refuse(l lease.lease, c lease.input, p_outcome text, p_at timestamptz)
RETURNS lease.decision LANGUAGE plpgsql STABLE AS $$
DECLARE
  r lease.result := lease.unapplied(l, c, p_outcome);
BEGIN
  IF l.state = 'held' AND p_outcome IN ('held', 'stale', 'lapsed') THEN
    r.blocker := lease.held_by(l, NULL, p_at);
  END IF;
  RETURN (l, r);
END
$$;

-- Ends a grant for good, so that no late finish fits it. The result still names it.
CREATE OR REPLACE FUNCTION lease.end_grant(l lease.lease, p_outcome text, p_reason text DEFAULT NULL)
RETURNS lease.decision LANGUAGE plpgsql AS $$
DECLARE
  r lease.result := lease.applied(l, p_outcome, p_changes_lease => true);
BEGIN
  r.reason := p_reason;
  l.holder := NULL;
  l.claim_id := NULL;
  l.covering := NULL;
  RETURN (l, r);
END
$$;

RESET ROLE;
