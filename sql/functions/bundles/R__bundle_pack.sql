SET LOCAL ROLE lease_owner;

-- Creates a ready bundle like p_like. p_items are the JSON objects of its items, joined by commas.
CREATE OR REPLACE FUNCTION lease.add_bundle(p_like lease.lease, p_count bigint, p_items text) RETURNS lease.decision
LANGUAGE plpgsql AS $$
DECLARE
  l lease.lease := p_like;
BEGIN
  l.lease := '~bundle/' || nextval('lease.fence');   -- which is not reused after a failover
  l.items := p_count::int;
  l.payload := ('{"items":[' || p_items || ']}')::json;
  INSERT INTO lease.lease SELECT l.*;
  l.payload := NULL;
  RETURN (l, lease.applied(l, 'requested', p_changes_lease => true));
END
$$;

-- A bundle's payload with the items that joined it later. Rewriting the payload for each would log it each time.
CREATE OR REPLACE FUNCTION lease.whole_payload(l lease.lease) RETURNS json
LANGUAGE sql STABLE AS $$
  SELECT coalesce((left(l.payload::text, -2) || ',' || string_agg(t.items, ',' ORDER BY t.bytes) || ']}')::json, l.payload)
    FROM lease.bundle_tail t WHERE t.bundle = l.lease AND t.kind = l.kind
$$;

-- Completes the payloads of these bundles, before they are granted or split. The caller has locked them.
CREATE OR REPLACE FUNCTION lease.seal_bundles(p_kind text, p_names text[]) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  UPDATE lease.lease l SET payload = lease.whole_payload(l)
   WHERE l.kind = p_kind AND l.lease = ANY (ARRAY(SELECT t.bundle FROM lease.bundle_tail t WHERE t.bundle = ANY (p_names) AND t.kind = p_kind));
  DELETE FROM lease.bundle_tail t WHERE t.bundle = ANY (p_names) AND t.kind = p_kind;
END
$$;

-- Puts the new names, except p_skip, into bundles. The newest bundle is filled up first, unless it has been granted or
-- comes from a split. Returns the positions of the names that it took. With p_generation, the names come from lease.repack_items.
DROP FUNCTION IF EXISTS lease.pack_items(lease.kind, text[], text[], text[], timestamptz);
DROP FUNCTION IF EXISTS lease.pack_items(lease.kind, text[], text[], text[], timestamptz, boolean);
CREATE OR REPLACE FUNCTION lease.pack_items(k lease.kind, p_names text[], p_payloads text[], p_skip text[], p_at timestamptz,
  p_is_verbatim boolean DEFAULT false, p_generation int DEFAULT NULL, OUT taken int[], OUT events lease.decision[])
LANGUAGE plpgsql AS $$
DECLARE
  bytes_max constant int := 190000;   -- with the item that crosses it, a bundle stays below 256 KiB
  v_like lease.lease := lease.in_state(lease.absent_lease(), 'ready', p_at);
  v_open lease.lease;
  v_bytes int;
  v_bundle text;
  part record;
  d lease.decision;
BEGIN
  taken := '{}';
  k.bundle_max := least(k.bundle_max, lease.size_max(k));
  v_like.kind := k.kind;
  v_like.generation := greatest(p_generation, (SELECT p.generation + 1 FROM lease.purged_generation p WHERE p.kind = k.kind));
  SELECT * INTO v_open
    FROM (SELECT * FROM lease.lease l
           WHERE l.kind = k.kind AND l.state = 'ready' AND l.ready_at BETWEEN (SELECT lease.scan_from(k.kind)) AND p_at
           ORDER BY l.ready_at DESC, l.lease DESC LIMIT 1 FOR NO KEY UPDATE SKIP LOCKED) q
   WHERE q.items < k.bundle_max AND q.fence IS NULL AND q.since IS NULL AND q.generation IS NOT DISTINCT FROM v_like.generation;
  v_bytes := coalesce((SELECT max(t.bytes) FROM lease.bundle_tail t WHERE t.bundle = v_open.lease AND t.kind = k.kind),
                      octet_length(v_open.payload::text), 0);
  FOR part IN
    WITH fresh AS (
           SELECT DISTINCT ON (1) u.name COLLATE "C" AS name, u.no::int,
                  concat('{"lease":', to_json(u.name), ',"payload":' || u.payload, '}') AS item
             FROM unnest(p_names, p_payloads) WITH ORDINALITY u (name, payload, no)
            WHERE u.name IS NOT NULL AND lease.is_new_name(u.name, true, p_is_verbatim) AND u.name <> ALL (p_skip)
              AND (p_generation IS NOT NULL OR (SELECT true FROM lease.bundled_item b WHERE b.lease = u.name AND b.kind = k.kind) IS NULL)
              AND (SELECT true FROM lease.lease l WHERE l.lease = u.name AND l.kind = k.kind) IS NULL
            ORDER BY 1, 2),
         placed AS (
           SELECT f.*, (coalesce(v_open.items, 0) + row_number() OVER w - 1) / k.bundle_max
                     + (v_bytes + sum(octet_length(f.item) + 1) OVER w - octet_length(f.item)) / bytes_max AS bundle
             FROM fresh f WINDOW w AS (ROWS UNBOUNDED PRECEDING))
    SELECT p.bundle, count(*), array_agg(p.no) AS nos, array_agg(p.name) AS names, string_agg(p.item, ',') AS items
      FROM placed p GROUP BY p.bundle ORDER BY p.bundle
  LOOP
    IF part.bundle = 0 AND v_open.items IS NOT NULL THEN
      v_bundle := v_open.lease;
      UPDATE lease.lease l SET items = l.items + part.count WHERE l.kind = k.kind AND l.lease = v_bundle;
      INSERT INTO lease.bundle_tail VALUES (k.kind, v_bundle, v_bytes + octet_length(part.items) + 1, part.items);
    ELSE
      d := lease.add_bundle(v_like, part.count, part.items);
      events := events || d;
      v_bundle := (d.lease).lease;
    END IF;
    IF p_generation IS NULL THEN
      INSERT INTO lease.bundled_item (kind, lease, bundle) SELECT k.kind, unnest(part.names), v_bundle;
    ELSE
      INSERT INTO lease.bundled_item AS b (kind, lease, bundle) SELECT k.kind, unnest(part.names), v_bundle
      ON CONFLICT (lease, kind) DO UPDATE SET bundle = v_bundle, earlier = array_remove(b.bundle || b.earlier[:19], NULL);
    END IF;
    taken := taken || part.nos;
  END LOOP;
END
$$;

-- Puts the names that an outbox sends again into bundles of a later generation: those whose bundle has finished, and those that
-- were cancelled before any grant, whose leases it removes as a purge would. Any other keeps its lease, and so does a name of
-- which a restore has lost the history. Locks: the former bundles, and the cancelled leases.
CREATE OR REPLACE FUNCTION lease.repack_items(k lease.kind, c lease.input, p_skip text[], p_at timestamptz,
  OUT taken int[], OUT events lease.decision[])
LANGUAGE plpgsql AS $$
DECLARE
  v_names text[];   -- by position; NULL for the others
  v_former text[];
  v_generation int;
BEGIN
  SELECT array_agg(CASE WHEN l.lease IS NOT NULL THEN u.name END ORDER BY u.no), array_agg(l.lease ORDER BY u.no),
         max(coalesce(l.generation, 1)) FILTER (WHERE l.lease IS NOT NULL) + 1
    INTO v_names, v_former, v_generation
    FROM unnest(c.names, c.serials) WITH ORDINALITY u (name, serial, no)
    LEFT JOIN LATERAL (SELECT x.bundle FROM lease.bundled_item x WHERE x.lease = u.name AND x.kind = k.kind LIMIT 1) b ON true
    LEFT JOIN LATERAL (
         SELECT x.lease, x.generation FROM lease.lease x
          WHERE x.lease = coalesce(b.bundle, u.name) AND x.kind = k.kind AND u.serial IS NOT NULL AND u.name <> ALL (p_skip)
            AND CASE WHEN b.bundle IS NULL THEN x.state = 'cancelled' AND x.since IS NULL AND x.fence IS NULL ELSE x.state = 'finished' END
            AND lease.is_new_name(u.name, true, c.verbatim)
            AND (SELECT true FROM lease.recovered r WHERE r.lease = u.name AND r.kind = k.kind) IS NULL
          LIMIT 1 FOR NO KEY UPDATE) l ON true;
  IF v_generation IS NULL THEN
    RETURN;
  END IF;
  UPDATE lease.lease x SET moved_out = coalesce(x.moved_out, 0) + q.count
    FROM (SELECT u.former, count(DISTINCT u.name)::int FROM unnest(v_former, v_names) u (former, name) WHERE u.former <> u.name GROUP BY 1) q
   WHERE x.kind = k.kind AND x.lease = ANY (v_former) AND x.lease = q.former;
  WITH gone AS (DELETE FROM lease.lease x WHERE x.kind = k.kind AND x.lease = ANY (v_names) RETURNING x.lease)
  INSERT INTO lease.purged_name (kind, lease, fence, is_finished) SELECT k.kind, g.lease, (SELECT lease.last_fence()), false FROM gone g
  ON CONFLICT (lease, kind) DO UPDATE SET fence = EXCLUDED.fence, is_finished = false;
  SELECT * INTO taken, events FROM lease.pack_items(k, v_names, c.payloads, p_skip, p_at, c.verbatim, v_generation);
END
$$;

CREATE OR REPLACE FUNCTION lease.is_plain_request(c lease.input) RETURNS boolean
LANGUAGE sql IMMUTABLE AS $$ SELECT c.command = 'request' AND c.again IS NOT TRUE AND coalesce(c.delay_ms, 0) = 0 $$;

-- Packs the plain requests of one kind. A bulk request keeps the names that were not taken. Names that the batch has other
-- commands for are left to be decided in order.
CREATE OR REPLACE FUNCTION lease.pack_requests(k lease.kind, INOUT inputs lease.input[], p_at timestamptz,
  OUT events lease.decision[])
LANGUAGE plpgsql AS $$
DECLARE
  c lease.input;
  v_skip text[] := '{}'::text[];
  v_bulk int[] := '{}'::int[];
  v_names text[];
  v_payloads text[];
  packed record;
  repacked record;
  i int := 0;
BEGIN
  FOREACH c IN ARRAY inputs LOOP
    i := i + 1;
    CONTINUE WHEN c.refusal IS NOT NULL OR c.repeat IS NOT NULL OR c.kind IS DISTINCT FROM k.kind;
    IF NOT lease.is_plain_request(c) THEN
      v_skip := v_skip || CASE WHEN c.command IN ('request', 'cancel', 'retry') THEN coalesce(c.names, ARRAY[c.subject]) END;
    ELSIF c.names IS NOT NULL THEN
      v_bulk := v_bulk || i;
    ELSE
      v_names := v_names || c.subject;
      v_payloads := v_payloads || c.payload;
    END IF;
  END LOOP;
  IF v_names IS NOT NULL THEN
    events := (lease.pack_items(k, v_names, v_payloads, v_skip, p_at)).events;
  END IF;
  FOREACH i IN ARRAY v_bulk LOOP
    c := inputs[i];
    packed := lease.pack_items(k, c.names, c.payloads, v_skip, p_at, c.verbatim);
    events := events || packed.events;
    IF c.serials IS NOT NULL AND cardinality(packed.taken) < cardinality(c.names) THEN
      repacked := lease.repack_items(k, c, v_skip, p_at);
      events := events || repacked.events;
      packed.taken := packed.taken || repacked.taken;
    END IF;
    c.bundled := cardinality(packed.taken);
    PERFORM lease.note_serials(array_agg(k.kind), array_agg(u.name), array_agg(u.serial))
       FROM unnest(c.names, c.serials) WITH ORDINALITY u (name, serial, no)
      WHERE c.serials IS NOT NULL AND u.no IN (SELECT unnest(packed.taken)) HAVING count(*) > 0;
    SELECT coalesce(array_agg(u.name), '{}'), array_agg(u.payload), array_agg(u.serial) INTO c.names, c.payloads, c.serials
      FROM unnest(c.names, c.payloads, c.serials) WITH ORDINALITY u (name, payload, serial, no)
     WHERE c.bundled < cardinality(c.names) AND u.no NOT IN (SELECT unnest(packed.taken));
    inputs[i] := c;
  END LOOP;
END
$$;

RESET ROLE;
