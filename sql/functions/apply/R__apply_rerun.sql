SET LOCAL ROLE lease_owner;

-- In a kind with `rerun`, a request with `again` for an item in progress waits in lease.pending_rerun. The transaction that
-- ends the item begins its next generation. The caller has locked the item, or the bundles.

CREATE OR REPLACE FUNCTION lease.defer_request(l lease.lease, c lease.input, p_at timestamptz) RETURNS lease.result
LANGUAGE plpgsql AS $$
DECLARE
  r lease.result := lease.unapplied(l, c, 'requested');
BEGIN
  INSERT INTO lease.pending_rerun VALUES (c.kind, c.subject, c.payload, p_at + coalesce(c.delay_ms, 0) * interval '1 ms')
  ON CONFLICT (lease, kind) DO UPDATE SET payload = EXCLUDED.payload, ready_at = EXCLUDED.ready_at;
  r.reason := 'rerun';
  RETURN r;
END
$$;

-- Always 'requested'. Only an item that was never granted takes the new payload at once: otherwise gates may know effects of
-- its generation, and would skip the new ones. c.generation of a ready item means that a restore may have lost such a grant.
CREATE OR REPLACE FUNCTION lease.decide_rerun(l lease.lease, c lease.input, p_at timestamptz) RETURNS lease.decision
LANGUAGE plpgsql AS $$
BEGIN
  IF l.state = 'held' OR l.state = 'ready' AND (l.since IS NOT NULL OR c.generation IS NOT NULL) THEN
    RETURN (l, lease.defer_request(l, c, p_at));
  END IF;
  DELETE FROM lease.pending_rerun x WHERE x.lease = l.lease AND x.kind = l.kind;
  IF l.state = 'ready' THEN
    l.payload := c.payload::json;
  END IF;
  RETURN lease.decide_request(l, c, p_at);
END
$$;

-- Begins the rerun if its item has ended. A cancel drops it. NULL if nothing began.
CREATE OR REPLACE FUNCTION lease.begin_rerun(p lease.pending_rerun, p_at timestamptz) RETURNS lease.decision[]
LANGUAGE plpgsql AS $$
DECLARE
  l lease.lease;
  c lease.input;
  d lease.decision;
BEGIN
  PERFORM lease.extract_items(p.kind, b.bundle, ARRAY[p.lease], p_at) FROM lease.bundled_item b
   WHERE b.lease = p.lease AND b.kind = p.kind
     AND (SELECT x.state FROM lease.lease x WHERE x.lease = b.bundle AND x.kind = b.kind) = 'finished';
  SELECT * INTO l FROM lease.lease x WHERE x.lease = p.lease AND x.kind = p.kind;
  IF l.ended_at IS NULL THEN
    RETURN NULL;
  END IF;
  DELETE FROM lease.pending_rerun x WHERE x.lease = p.lease AND x.kind = p.kind;
  IF l.state = 'cancelled' THEN
    RETURN NULL;
  END IF;
  c.payload := p.payload;
  c.generation := (SELECT x.open_generation FROM lease.recovered x WHERE x.lease = p.lease AND x.kind = p.kind);
  d.lease := lease.in_state(lease.next_generation(l, c), 'ready', p_at, greatest(p.ready_at, p_at));
  d.lease.payload := p.payload::json;
  d.result := lease.applied(d.lease, 'requested', p_changes_lease => true);
  d.result.reason := 'rerun';
  PERFORM lease.write_leases(ARRAY[l], ARRAY[d.lease]);
  RETURN ARRAY[d];
END
$$;

-- The phase of lease.apply after the leases are written: for those that have ended, and the items of such bundles.
CREATE OR REPLACE FUNCTION lease.begin_reruns(p_batch lease.batch, p_leases lease.lease[]) RETURNS lease.decision[]
LANGUAGE plpgsql AS $$
DECLARE
  v_kinds constant text[] := ARRAY(SELECT k.kind FROM unnest(p_batch.kinds) k WHERE k.rerun IS NOT NULL);
  v_events lease.decision[];
  p lease.pending_rerun;
BEGIN
  FOR p IN
    SELECT x.*
      FROM unnest(p_leases) l LEFT JOIN LATERAL lease.items_of(CASE WHEN l.items IS NOT NULL THEN l.payload END) i ON true,
           LATERAL (SELECT * FROM lease.pending_rerun y WHERE y.lease = coalesce(i.name, l.lease) AND y.kind = l.kind LIMIT 1) x
     WHERE l.ended_at IS NOT NULL AND l.kind = ANY (v_kinds)
  LOOP
    v_events := v_events || lease.begin_rerun(p, p_batch.at);
  END LOOP;
  RETURN v_events;
END
$$;

RESET ROLE;
