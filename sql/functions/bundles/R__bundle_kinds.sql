SET LOCAL ROLE lease_owner;

-- A bundle is an ordinary pool lease whose payload lists items. An item in it has one row in lease.bundled_item, which
-- neither grant nor finish touches. An item whose fate differs from its bundle's becomes an ordinary lease.

-- One transaction at a time decides for kinds with bundles, because a name must be unique across both tables.
CREATE OR REPLACE FUNCTION lease.lock_bundles() RETURNS void
LANGUAGE sql AS $$ SELECT pg_advisory_xact_lock(1279611205, 23) $$;

-- Locks: the deduplication slot, to wait for batches that do not know of the kind's bundles.
CREATE OR REPLACE FUNCTION lease.guard_bundling() RETURNS trigger
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  v_fault constant text := CASE
    WHEN NEW.bundle_max IS NULL AND OLD.bundle_max IS NOT NULL THEN 'bundles cannot be turned off; set the size to 1 instead'
    WHEN NEW.bundle_max IS NULL THEN NULL
    WHEN NEW.bundle_max NOT BETWEEN 1 AND 1000 THEN 'a bundle holds 1 to 1000 items'
    WHEN NEW.mode <> 'pool' THEN 'only pool kinds can have bundles'
    WHEN NEW.covers IS NOT NULL THEN 'its items cover resources, and one held resource would block a whole bundle' END;
BEGIN
  IF v_fault IS NOT NULL THEN
    RAISE EXCEPTION 'kind %: %', NEW.kind, v_fault USING ERRCODE = '22023';
  END IF;
  IF TG_OP = 'UPDATE' AND OLD.bundle_max IS NULL AND NEW.bundle_max IS NOT NULL THEN
    PERFORM pg_advisory_xact_lock(1279611205, 2);
    UPDATE lease.demand d SET open_until = '-infinity' WHERE d.kind = NEW.kind;   -- these workers may not handle bundles
  END IF;
  RETURN NEW;
END
$$;
CREATE OR REPLACE TRIGGER guard_bundling BEFORE INSERT OR UPDATE ON lease.kind
FOR EACH ROW EXECUTE FUNCTION lease.guard_bundling();

-- The ready leases to grant to one worker, locked. An item that expired may be the one that kills workers. So a worker gets
-- one of them at a time, and the others do not use up their attempts beside it. A bundle of more than p_size items waits to be split.
CREATE OR REPLACE FUNCTION lease.ready_for_batch_worker(p_demand lease.demand, p_limit int, p_size int, p_first timestamptz, p_at timestamptz)
RETURNS text[] LANGUAGE plpgsql AS $$
DECLARE
  look_max constant int := 200;   -- single items that wait behind so many expired ones keep their place in the queue
  v_suspect text;
  v_names text[];
BEGIN
  IF NOT EXISTS (SELECT FROM lease.lease l
                  WHERE l.holder = p_demand.worker AND l.state = 'held' AND l.items IS NULL AND l.attempt > 1) THEN
    SELECT q.lease INTO v_suspect
      FROM (SELECT l.lease, l.items, l.claim_id FROM lease.lease l
             WHERE l.kind = p_demand.kind AND l.state = 'ready' AND l.ready_at BETWEEN p_first AND p_at
             ORDER BY l.ready_at, l.lease LIMIT p_limit FOR NO KEY UPDATE SKIP LOCKED) q
     WHERE q.items IS NULL AND q.claim_id IS NOT NULL LIMIT 1;
  END IF;
  v_names := ARRAY(
    (SELECT l.lease FROM lease.lease l
      WHERE l.kind = p_demand.kind AND l.state = 'ready' AND l.items IS NOT NULL AND (l.must_split IS TRUE) = false
        AND (l.items > p_size) IS NOT TRUE AND l.ready_at BETWEEN p_first AND p_at ORDER BY l.ready_at, l.lease LIMIT p_limit + 1)
    UNION ALL
    (SELECT q.lease FROM (SELECT l.lease, l.items, l.claim_id FROM lease.lease l
                           WHERE l.kind = p_demand.kind AND l.state = 'ready' AND l.ready_at BETWEEN p_first AND p_at
                           ORDER BY l.ready_at, l.lease LIMIT p_limit + look_max) q
      WHERE q.items IS NULL AND (q.claim_id IS NULL OR q.lease = v_suspect)));
  RETURN ARRAY(SELECT l.lease FROM lease.lease l
                WHERE l.kind = p_demand.kind AND l.lease = ANY (v_names) AND (l.state = 'ready' AND l.ready_at <= p_at) IS TRUE
                ORDER BY l.ready_at, l.lease LIMIT p_limit FOR NO KEY UPDATE SKIP LOCKED);
END
$$;

RESET ROLE;
