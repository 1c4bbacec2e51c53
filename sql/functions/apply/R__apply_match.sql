SET LOCAL ROLE lease_owner;

-- The pool kinds that this batch must match: those with a claim or a ready item in it, and those whose cap it may make room
-- under. Other lanes match their own. The reaper matches all, for what the passing of time has made ready.
CREATE OR REPLACE FUNCTION lease.kinds_to_match(p_batch lease.batch, p_inputs lease.input[], p_leases lease.lease[])
RETURNS text[] LANGUAGE plpgsql IMMUTABLE AS $$
DECLARE
  v_kinds text[] := coalesce(p_batch.claimed_kinds || p_batch.bundling || p_batch.capped_pools, '{}');
BEGIN
  IF cardinality(p_inputs) = 0 OR p_inputs[1].command = 'lapse' THEN
    RETURN p_batch.kind_names;
  END IF;
  FOR i IN 1 .. cardinality(p_leases) LOOP
    IF p_leases[i].state = 'ready' AND p_leases[i].kind <> ALL (v_kinds) THEN
      v_kinds := v_kinds || p_leases[i].kind;
    END IF;
  END LOOP;
  RETURN v_kinds;
END
$$;

-- Grants ready items to open demand, oldest first. It runs under the journal's lock, so it sees all that other lanes
-- have committed. Locks: demand and items, with SKIP LOCKED.
CREATE OR REPLACE FUNCTION lease.match_demand(p_batch lease.batch, p_kinds text[], p_at timestamptz)
RETURNS lease.pool_grant[] LANGUAGE plpgsql AS $$
DECLARE
  grants_max constant int := 1000;   -- the next transaction or the reaper matches the rest
  bundles_max constant int := 32;
  v_grants lease.pool_grant[] := '{}'::lease.pool_grant[];
  v_room int;
  v_at timestamptz;
  k lease.kind;
BEGIN
  FOREACH k IN ARRAY p_batch.kinds LOOP
    IF k.mode = 'pool' AND k.kind = ANY (p_kinds) AND cardinality(v_grants) < grants_max THEN
      v_room := least(grants_max - cardinality(v_grants), CASE WHEN k.bundle_max IS NOT NULL THEN bundles_max END);
      v_at := coalesce(p_at, clock_timestamp());
      IF k.bundle_max IS NULL AND (SELECT l.ready_at <= v_at FROM lease.lease l WHERE l.kind = k.kind AND l.state = 'ready' AND l.claim_id IS NOT NULL
                                    ORDER BY l.ready_at LIMIT 1) THEN
        v_grants := v_grants || lease.match_kind(k, v_room, v_at, true);
        v_room := grants_max - cardinality(v_grants);
      END IF;
      v_grants := v_grants || lease.match_kind(k, v_room, v_at, false);
    END IF;
  END LOOP;
  RETURN v_grants;
END
$$;

-- Grants a suspect (see lease.suspect_from) to each worker that holds none, or else the other items.
-- The kind is read again, so that no grant follows a pause in the journal.
DROP FUNCTION IF EXISTS lease.match_kind(lease.kind, int, timestamptz);
CREATE OR REPLACE FUNCTION lease.match_kind(k lease.kind, p_room int, p_at timestamptz, p_suspects boolean) RETURNS lease.pool_grant[]
LANGUAGE plpgsql AS $$
DECLARE
  v_grants lease.pool_grant[] := '{}'::lease.pool_grant[];
  v_first timestamptz;
  v_probe text;
  v_free text[];
  v_items text[];
  v_wanted int;
  v_item_room int;   -- under the cap and the rate; p_room counts leases
  v_count int;
  allowed record;
  demand lease.demand;
  fitting record;
BEGIN
  SELECT l.ready_at INTO v_first FROM lease.lease l
   WHERE l.kind = k.kind AND l.state = 'ready' AND l.ready_at BETWEEN (SELECT lease.scan_from(k.kind)) AND p_at
     AND NOT (SELECT x.is_paused FROM lease.kind x WHERE x.kind = k.kind)
     AND EXISTS (SELECT FROM lease.demand d
                  WHERE d.credit_total > d.granted_total AND NOT d.is_over AND d.kind = k.kind AND d.open_until >= p_at)
   ORDER BY l.ready_at LIMIT 1;
  IF v_first IS NULL OR lease.is_granting_paused(p_at) THEN
    RETURN v_grants;
  END IF;
  IF k.max_held IS NOT NULL THEN
    v_item_room := lease.room_of(k);
  END IF;
  IF lease.has_brakes(k) THEN
    allowed := lease.brake_room(k, v_first, p_at);
    v_first := allowed.first;
    v_probe := CASE WHEN NOT p_suspects THEN allowed.probe END;
    v_item_room := least(v_item_room, allowed.items);
    p_room := least(p_room, allowed.leases);
  END IF;
  p_room := least(p_room, v_item_room);
  IF k.covers IS NOT NULL AND NOT p_suspects THEN   -- one search for all workers
    SELECT least(coalesce(sum(q.credit), 0), p_room)::int INTO v_wanted
      FROM (SELECT d.credit_total - d.granted_total AS credit FROM lease.demand d
             WHERE d.credit_total > d.granted_total AND NOT d.is_over AND d.kind = k.kind AND d.open_until >= p_at
             ORDER BY d.ticket LIMIT p_room FOR NO KEY UPDATE SKIP LOCKED) q;
    v_free := lease.free_items(k, false, v_wanted, v_first, p_at);
  END IF;
  FOR demand IN
    SELECT * FROM lease.demand d
     WHERE d.credit_total > d.granted_total AND NOT d.is_over AND d.kind = k.kind AND d.open_until >= p_at
       AND (NOT p_suspects OR (SELECT true FROM lease.lease l WHERE l.holder = d.worker AND l.state = 'held'
                                  AND (l.kind = k.kind AND l.attempt > lease.suspect_from(k)) IS TRUE LIMIT 1) IS NULL)
     ORDER BY d.ticket LIMIT p_room FOR NO KEY UPDATE SKIP LOCKED
  LOOP
    v_wanted := least(demand.credit_total - demand.granted_total, p_room - cardinality(v_grants), CASE WHEN p_suspects THEN 1 END)::int;
    IF k.covers IS NOT NULL AND p_suspects THEN
      v_items := lease.free_items(k, true, v_wanted, v_first, p_at);
    ELSIF k.covers IS NOT NULL THEN
      v_items := v_free[cardinality(v_grants) + 1 : cardinality(v_grants) + v_wanted];
    ELSIF k.bundle_max IS NOT NULL THEN
      v_items := CASE WHEN v_probe IS NOT NULL THEN lease.lock_probe(k, v_probe, v_wanted)
                      ELSE lease.ready_for_batch_worker(demand, v_wanted, lease.size_max(k), v_first, p_at) END;
      IF v_item_room IS NOT NULL THEN
        fitting := lease.first_that_fit(k.kind, v_items, v_item_room);
        v_items := fitting.names;
        v_item_room := v_item_room - fitting.items;
      END IF;
      PERFORM lease.seal_bundles(k.kind, v_items);
    ELSIF v_probe IS NOT NULL THEN
      v_items := lease.lock_probe(k, v_probe, v_wanted);
    ELSE
      v_items := lease.ready_items(k, p_suspects, v_wanted, v_first, p_at);
    END IF;
    v_count := cardinality(v_items);
    IF v_count > 0 AND lease.has_brakes(k) THEN
      v_items := lease.spend(k, v_items, p_at);
    END IF;
    IF cardinality(v_items) > 0 THEN
      v_grants := v_grants || lease.grant_items(k, demand, v_items, p_at);
    END IF;
    EXIT WHEN cardinality(v_items) < CASE WHEN k.bundle_max IS NULL THEN v_wanted ELSE v_count END OR cardinality(v_grants) = p_room;
  END LOOP;
  RETURN v_grants;
END
$$;

-- The caller has locked the demand, the items and their resources.
CREATE OR REPLACE FUNCTION lease.grant_items(k lease.kind, p_demand lease.demand, p_items text[], p_at timestamptz)
RETURNS lease.pool_grant[] LANGUAGE plpgsql AS $$
DECLARE
  v_until constant timestamptz := p_at + p_demand.ttl_ms * interval '1 ms';
  v_grants lease.pool_grant[];
BEGIN
  WITH granted AS (
    UPDATE lease.lease l
       SET state = 'held', holder = p_demand.worker, claim_id = gen_random_uuid(), fence = u.fence, since = p_at,
           lease_until = v_until, check_at = v_until, ttl_ms = p_demand.ttl_ms, attempt = l.attempt + 1,
           overtaken = false, ready_at = NULL
      FROM (SELECT k.kind, i.name, i.no, nextval('lease.fence') AS fence FROM unnest(p_items) WITH ORDINALITY i (name, no)) u
     WHERE l.kind = u.kind AND l.lease = u.name
    RETURNING l AS item, u.no)
  SELECT array_agg((g.item, p_demand.refresh, p_demand.source, p_demand.message_id, p_demand.traceparent,
                    nullif(cardinality(p_items) - g.no, 0))::lease.pool_grant)
    INTO v_grants FROM (SELECT * FROM granted ORDER BY no) g;
  IF k.covers IS NOT NULL THEN
    UPDATE lease.resource x SET fence = (g.item).fence
      FROM unnest(v_grants) g WHERE x.resource = k.covers || '/' || (g.item).lease;
  END IF;
  UPDATE lease.demand d SET granted_total = d.granted_total + cardinality(v_grants)
   WHERE d.kind = k.kind AND d.worker = p_demand.worker;
  RETURN v_grants;
END
$$;

-- Which items of a kind that covers resources, ready from p_first to p_cut, may be granted now, in their order, at most p_limit: those whose resource nobody
-- live covers. Part of the matching of lease.apply, under the journal's lock; items and resources stay locked. An item whose
-- resource is covered, in other hands, or waited for by a start in line, is put off by k.backoff_base_ms and burns no attempt; whoever covered the resource
-- of one that is granted, and lapsed, is marked overtaken. It looks at an item once, and at no more than looked_max, since everybody waits for it.
-- Locks: items, resources, leases behind stamps, all SKIP LOCKED; a resource that is named for the first time with lock_timeout 1 ms,
-- since whoever names it in this moment may be waiting for the lock that we hold.
DROP FUNCTION IF EXISTS lease.free_items(text, text, int, bigint, timestamptz, timestamptz);
CREATE OR REPLACE FUNCTION lease.free_items(k lease.kind, p_suspects boolean, p_limit int, p_first timestamptz, p_cut timestamptz) RETURNS text[]
LANGUAGE plpgsql AS $$
#variable_conflict use_column
DECLARE
  looked_max constant int := 300;
  chunk_min constant int := 100;   -- a look at one item costs as much as one at a hundred
  v_free text[] := '{}'::text[]; v_seen text[] := '{}'::text[]; v_items text[]; v_good text[]; v_taken text[]; v_late bigint[]; v_lock_timeout constant text := current_setting('lock_timeout');
BEGIN
  WHILE cardinality(v_free) < p_limit AND cardinality(v_seen) < looked_max LOOP
    v_items := lease.ready_items(k, p_suspects, greatest(p_limit - cardinality(v_free), chunk_min), p_first, p_cut, v_seen);
    EXIT WHEN v_items = '{}';
    v_seen := v_seen || v_items;
    BEGIN
      PERFORM set_config('lock_timeout', '1ms', true);
      INSERT INTO lease.resource (resource)
      SELECT k.covers || '/' || u FROM unnest(v_items) u WHERE NOT EXISTS (SELECT FROM lease.resource x WHERE x.resource = k.covers || '/' || u) ORDER BY 1
      ON CONFLICT DO NOTHING;
    EXCEPTION WHEN lock_not_available THEN
      NULL;   -- the ones that are there can be granted nevertheless
    END;
    PERFORM set_config('lock_timeout', v_lock_timeout, true);

    -- late: of lapsed runs and items, whose last holder might still finish.
    WITH stamp AS MATERIALIZED (
           SELECT x.resource, x.fence FROM lease.resource x JOIN unnest(v_items) u ON x.resource = k.covers || '/' || u
            FOR NO KEY UPDATE OF x SKIP LOCKED),
         late AS MATERIALIZED (
           SELECT l.kind, l.lease, l.fence FROM lease.lease l
            WHERE l.fence = ANY (ARRAY(SELECT fence FROM stamp))   -- IS TRUE keeps the planner from scanning the index on state
              AND (l.state IN ('free', 'ready') AND l.claim_id IS NOT NULL AND NOT l.overtaken) IS TRUE
              AND NOT (l.kind = k.kind AND l.lease = ANY (v_items))
            FOR NO KEY UPDATE SKIP LOCKED)
    SELECT array_agg(i.lease ORDER BY i.no), (SELECT array_agg(fence) FROM late) INTO v_good, v_late
      FROM unnest(v_items) WITH ORDINALITY AS i (lease, no)
      JOIN stamp s ON s.resource = k.covers || '/' || i.lease
     WHERE (s.fence IS NULL OR s.fence IN (SELECT fence FROM late)
            OR (SELECT true FROM lease.lease x   -- a look by key each
                 WHERE x.fence = s.fence AND NOT (x.kind = k.kind AND x.lease = i.lease)
                   AND (x.state = 'held' OR x.state IN ('free', 'ready') AND x.claim_id IS NOT NULL AND NOT x.overtaken) IS TRUE) IS NULL)
       AND NOT EXISTS (SELECT FROM lease.waiting_for f JOIN lease.waiter w ON w.ticket = f.ticket WHERE f.resource = s.resource AND w.open_until >= p_cut);
    v_taken := coalesce(v_good[1 : p_limit - cardinality(v_free)], '{}');
    v_free := v_free || v_taken;
    -- After this those do not finish any more; but only whose resource is really given to somebody else.
    UPDATE lease.lease l SET overtaken = true
     WHERE v_late IS NOT NULL AND l.fence IN (SELECT x.fence FROM unnest(v_taken) u JOIN lease.resource x ON x.resource = k.covers || '/' || u WHERE x.fence = ANY (v_late));
    CONTINUE WHEN cardinality(v_good) = cardinality(v_items);
    UPDATE lease.lease l
       SET ready_at = p_cut + k.backoff_base_ms * interval '1 ms', check_at = p_cut + k.backoff_base_ms * interval '1 ms'
     WHERE l.kind = k.kind AND l.lease = ANY (v_items) AND l.lease <> ALL (coalesce(v_good, '{}'));
  END LOOP;
  RETURN v_free;
END
$$;

RESET ROLE;
