SET LOCAL ROLE lease_owner;

-- The phase of lease.apply before the locks: packs new items, expands bulk requests, and finds the commands whose subject is
-- in a bundle. Those get the bundle's state as their answer, unless they change the item: then it gets its own lease first.
CREATE OR REPLACE FUNCTION lease.route_items(INOUT batch lease.batch, INOUT inputs lease.input[], INOUT keys uuid[],
  p_at timestamptz, OUT events lease.decision[])
LANGUAGE plpgsql AS $$
DECLARE
  v_kind text;
  packed record;
  expanded record;
  named record;
BEGIN
  IF batch.bundling IS NOT NULL THEN
    PERFORM lease.lock_bundles();
    p_at := coalesce(p_at, clock_timestamp());
    FOREACH v_kind IN ARRAY batch.bundling LOOP
      packed := lease.pack_requests(batch.kinds[array_position(batch.kind_names, v_kind)], inputs, p_at);
      inputs := packed.inputs;
      events := events || packed.events;
    END LOOP;
  END IF;
  IF batch.has_bulk THEN
    expanded := lease.expand_requests(batch, inputs, keys);
    batch := expanded.batch;
    inputs := expanded.inputs;
    keys := expanded.keys;
  END IF;
  IF batch.bundling IS NULL THEN
    RETURN;
  END IF;
  FOR named IN
    SELECT b.kind, b.bundle, array_agg(b.subject) AS names FROM lease.in_bundles(inputs) b
     WHERE CASE b.state WHEN 'finished' THEN b.again ELSE b.command = 'cancel' END GROUP BY 1, 2
  LOOP
    events := events || lease.extract_items(named.kind, named.bundle, named.names, p_at);
  END LOOP;
  FOR named IN SELECT b.ord, b.state FROM lease.in_bundles(inputs) b LOOP
    inputs[named.ord].bundle_state := named.state;
  END LOOP;
END
$$;

-- The commands whose subject is in a bundle.
CREATE OR REPLACE FUNCTION lease.in_bundles(p_inputs lease.input[])
RETURNS TABLE (ord int, kind text, subject text, command text, again boolean, bundle text, state text)
LANGUAGE sql STABLE AS $$
  SELECT c.ordinality::int, c.kind, c.subject, c.command, c.again OR c.serial IS NOT NULL, b.bundle,
         (SELECT l.state FROM lease.lease l WHERE l.kind = c.kind AND l.lease = b.bundle)
    FROM unnest(p_inputs) WITH ORDINALITY c,
         LATERAL (SELECT x.bundle FROM lease.bundled_item x WHERE x.lease = c.subject AND x.kind = c.kind LIMIT 1) b
   WHERE c.refusal IS NULL AND c.repeat IS NULL AND c.items IS NULL AND c.command NOT IN ('claim', 'pause', 'resume', 'announce')
     AND b.bundle IS NOT NULL
$$;

-- Gives the named items their own leases. An unfinished bundle is replaced by one without them, so its holder becomes stale.
CREATE OR REPLACE FUNCTION lease.extract_items(p_kind text, p_bundle text, p_names text[], p_at timestamptz)
RETURNS lease.decision[] LANGUAGE plpgsql AS $$
DECLARE
  l lease.lease;
  v_count int;
BEGIN
  PERFORM FROM lease.lease x WHERE x.kind = p_kind AND x.lease = p_bundle FOR NO KEY UPDATE;
  PERFORM lease.seal_bundles(p_kind, ARRAY[p_bundle]);
  SELECT * INTO STRICT l FROM lease.lease x WHERE x.kind = p_kind AND x.lease = p_bundle;
  IF l.state <> 'finished' THEN
    RETURN lease.replace_bundle(l, p_names, p_at);
  END IF;
  INSERT INTO lease.lease (kind, lease, state, attempt, ended_at, generation)
  SELECT DISTINCT p_kind, u, l.state, l.attempt, l.ended_at, l.generation FROM unnest(p_names) u;
  GET DIAGNOSTICS v_count = ROW_COUNT;
  UPDATE lease.lease x SET moved_out = coalesce(x.moved_out, 0) + v_count WHERE x.kind = p_kind AND x.lease = p_bundle;
  PERFORM lease.move_items(p_kind, p_names, NULL);
  RETURN NULL;
END
$$;

RESET ROLE;
