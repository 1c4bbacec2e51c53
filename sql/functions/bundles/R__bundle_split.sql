SET LOCAL ROLE lease_owner;

-- The items of a bundle, numbered from 0.
CREATE OR REPLACE FUNCTION lease.items_of(p_payload json) RETURNS TABLE (no int, name text, item json)
LANGUAGE sql IMMUTABLE AS $$
  SELECT e.no::int - 1, e.item ->> 'lease', e.item FROM json_array_elements(p_payload -> 'items') WITH ORDINALITY e (item, no)
$$;

-- p_bundle NULL: they have their own leases now. The history that a timeline shows is bounded.
CREATE OR REPLACE FUNCTION lease.move_items(p_kind text, p_names text[], p_bundle text) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  UPDATE lease.bundled_item b SET bundle = p_bundle, earlier = b.bundle || b.earlier[:19]
   WHERE b.kind = p_kind AND b.lease = ANY (p_names);
END
$$;

-- The state and event that items get when they leave their bundle: those of the failure c, or ready without using an attempt.
CREATE OR REPLACE FUNCTION lease.fate_of_items(p_bundle lease.lease, c lease.input, k lease.kind, p_at timestamptz)
RETURNS lease.decision LANGUAGE plpgsql AS $$
DECLARE
  l lease.lease := lease.absent_lease();
BEGIN
  l.kind := p_bundle.kind;
  l.generation := p_bundle.generation;
  l.since := p_bundle.since;
  l.attempt := p_bundle.attempt;
  IF c.command = 'fail' THEN
    l.holder := c.holder;
    RETURN lease.decide_fail(l, c, k, p_at);
  END IF;
  l := lease.in_state(l, 'ready', p_at, p_bundle.ready_at);
  l.attempt := l.attempt - (p_bundle.state <> 'ready')::int;
  RETURN (l, lease.applied(l, 'requested', p_changes_lease => true));
END
$$;

-- Gives each of the items its own lease.
CREATE OR REPLACE FUNCTION lease.unpack_items(p_items json[], p_fate lease.decision) RETURNS lease.decision[]
LANGUAGE plpgsql AS $$
DECLARE
  v_events lease.decision[];
  v_item json;
BEGIN
  FOREACH v_item IN ARRAY p_items LOOP
    p_fate.lease.lease := v_item ->> 'lease';
    p_fate.lease.payload := v_item -> 'payload';
    v_events := v_events || p_fate;
  END LOOP;
  INSERT INTO lease.lease SELECT (e.lease).* FROM unnest(v_events) e;
  PERFORM lease.move_items((p_fate.lease).kind, ARRAY(SELECT (e.lease).lease FROM unnest(v_events) e), NULL);
  RETURN v_events;
END
$$;

-- Moves the items of an ended bundle into p_parts new bundles. Those in p_alone, dead ones, and all of a bundle that has no
-- more than p_parts get their own leases.
CREATE OR REPLACE FUNCTION lease.split_bundle(p_bundle lease.lease, p_fate lease.decision, p_parts int, p_alone text[])
RETURNS lease.decision[] LANGUAGE plpgsql AS $$
DECLARE
  is_unpacked constant boolean := p_bundle.items <= p_parts OR (p_fate.lease).state = 'dead';
  v_events lease.decision[];
  part record;
  d lease.decision;
BEGIN
  FOR part IN
    SELECT CASE WHEN NOT is_unpacked AND i.name <> ALL (p_alone) THEN i.no * p_parts / p_bundle.items END AS no, count(*),
           array_agg(i.name) AS names, array_agg(i.item ORDER BY i.no) AS items
      FROM lease.items_of(p_bundle.payload) i GROUP BY 1 ORDER BY 1
  LOOP
    IF part.no IS NULL OR part.count = 1 THEN
      v_events := v_events || lease.unpack_items(part.items, p_fate);
    ELSE
      d := lease.add_bundle(p_fate.lease, part.count, array_to_string(part.items, ','));
      v_events := v_events || d;
      PERFORM lease.move_items(p_bundle.kind, part.names, (d.lease).lease);
    END IF;
  END LOOP;
  RETURN v_events;
END
$$;

-- Cancels an unfinished bundle, and gives its items to others: those in p_alone get their own leases. An expired bundle is
-- split, which isolates one bad item among 1,000 in three rounds. The caller has locked it.
CREATE OR REPLACE FUNCTION lease.replace_bundle(l lease.lease, p_alone text[], p_at timestamptz, p_parts int DEFAULT 1)
RETURNS lease.decision[] LANGUAGE plpgsql AS $$
DECLARE
  d lease.decision := lease.end_grant(lease.in_state(l, 'cancelled', p_at), 'cancelled', 'split');
BEGIN
  d.lease.payload := NULL;
  PERFORM lease.write_leases(ARRAY[l], ARRAY[d.lease]);
  RETURN d || lease.split_bundle(l, lease.fate_of_items(l, NULL, NULL, p_at),
                                 CASE WHEN l.must_split THEN lease.bundle_parts() ELSE p_parts END, p_alone);
END
$$;

CREATE OR REPLACE FUNCTION lease.bundle_parts() RETURNS int LANGUAGE sql IMMUTABLE AS 'SELECT 10';

-- Splits a bundle that is next in the queue and larger than the kind's cap, rate or budget. Its parts are enough to fill that.
CREATE OR REPLACE FUNCTION lease.split_for_cap(k lease.kind, p_at timestamptz) RETURNS lease.decision[]
LANGUAGE plpgsql AS $$
DECLARE
  look_max constant int := 10;
  l lease.lease;
BEGIN
  SELECT * INTO l FROM lease.lease x
   WHERE x.kind = k.kind AND x.lease = (
           SELECT q.lease FROM (SELECT y.lease, y.items, y.ready_at FROM lease.lease y
                                 WHERE y.kind = k.kind AND y.state = 'ready' AND y.items IS NOT NULL AND (y.must_split IS TRUE) = false
                                 ORDER BY y.ready_at, y.lease LIMIT look_max) q
            WHERE q.items > lease.size_max(k) ORDER BY q.ready_at, q.lease LIMIT 1)
     FOR NO KEY UPDATE SKIP LOCKED;
  IF NOT FOUND THEN
    RETURN NULL;
  END IF;
  l.payload := lease.whole_payload(l);
  PERFORM lease.seal_bundles(k.kind, ARRAY[l.lease]);
  RETURN lease.replace_bundle(l, '{}', p_at, (l.items - 1) / lease.size_max(k) + 1);
END
$$;

-- The phase of lease.apply before the matching: splits as many expired bundles as workers wait for. Until then, the last
-- holder can still finish a bundle. Locks: those bundles, with SKIP LOCKED.
CREATE OR REPLACE FUNCTION lease.split_expired(p_batch lease.batch) RETURNS lease.decision[]
LANGUAGE plpgsql AS $$
DECLARE
  split_max constant int := 10;   -- of a kind in one transaction; each can move 1,000 items
  v_events lease.decision[];
  v_kind text;
  v_settings lease.kind;
  l lease.lease;
BEGIN
  FOREACH v_kind IN ARRAY p_batch.bundling LOOP
    FOR l IN
      SELECT * FROM lease.lease x
       WHERE x.kind = v_kind AND x.state = 'ready' AND x.items IS NOT NULL AND (x.must_split IS TRUE) = true
       ORDER BY x.ready_at, x.lease
       LIMIT (SELECT least(coalesce(sum(d.credit_total - d.granted_total), 0), split_max)
                FROM lease.demand d JOIN lease.kind k USING (kind)
               WHERE d.credit_total > d.granted_total AND NOT d.is_over AND d.kind = v_kind AND d.open_until >= p_batch.at
                 AND NOT k.is_paused)
         FOR NO KEY UPDATE SKIP LOCKED
    LOOP
      v_events := v_events || lease.replace_bundle(l, '{}', p_batch.at);
    END LOOP;
    v_settings := p_batch.kinds[array_position(p_batch.kind_names, v_kind)];
    IF lease.size_max(v_settings) IS NOT NULL THEN
      v_events := v_events || lease.split_for_cap(v_settings, p_batch.at);
    END IF;
  END LOOP;
  RETURN v_events;
END
$$;

RESET ROLE;
