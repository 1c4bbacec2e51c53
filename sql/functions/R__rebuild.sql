SET LOCAL ROLE lease_owner;

-- Rebuilding lease.state from the tables; see coordinator/relay/rebuild.h. The records go through the journal, so they
-- take their place in the order of the decisions that are made meanwhile.

-- Begins a rebuild, which replaces any that is under way. p_is_loss: the topic has lost records that were published.
-- A relay that calls it a second time gives up its own rebuild, and its successor begins another.
-- A system that has published nothing has no leases to write, because its whole journal is still to be published.
CREATE OR REPLACE FUNCTION lease.begin_rebuild(p_epoch bigint, p_is_loss boolean) RETURNS void
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  PERFORM lease.assert_relay(p_epoch);
  PERFORM lease.commit_durably();
  INSERT INTO lease.state_rebuild (rebuild, begun_at, is_loss, after_number, last_number)
  VALUES (p_epoch, clock_timestamp(), p_is_loss,
          coalesce((SELECT j.number FROM lease.journal j ORDER BY j.number DESC LIMIT 1), 0),
          CASE WHEN NOT EXISTS (SELECT FROM lease.relay_progress p WHERE p.published > 0)
                AND NOT EXISTS (SELECT FROM lease.state_rebuild r WHERE r.offsets IS NOT NULL OR r.is_loss) THEN 0 END)
  ON CONFLICT (rebuild) DO UPDATE SET
    begun_at = EXCLUDED.begun_at, is_loss = EXCLUDED.is_loss, after_number = EXCLUDED.after_number, offsets = NULL,
    restated = 0, completed_at = NULL;
END
$$;

-- Notes where the rebuild's first record stands in each partition. A later relay looks for it there.
CREATE OR REPLACE FUNCTION lease.anchor_rebuild(p_epoch bigint, p_offsets bigint[]) RETURNS void
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  PERFORM lease.assert_relay(p_epoch);
  UPDATE lease.state_rebuild r SET offsets = p_offsets WHERE r.rebuild = p_epoch;
END
$$;

-- The next p_limit names in one state, or of the purged ones, after the given name. no: their order.
CREATE OR REPLACE FUNCTION lease.names_to_rebuild(p_state text, p_kind text, p_lease text, p_limit int)
RETURNS TABLE (kind text, lease text, no bigint)
LANGUAGE plpgsql STABLE SET plan_cache_mode = force_custom_plan SET enable_sort = off SET jit = off AS $$
BEGIN
  IF p_state = 'purged' THEN
    RETURN QUERY SELECT q.*, row_number() OVER ()
                   FROM (SELECT n.kind, n.lease FROM lease.purged_name n WHERE (n.lease, n.kind) > (p_lease, p_kind)
                          ORDER BY n.lease, n.kind LIMIT p_limit) q;
  ELSE
    RETURN QUERY SELECT q.*, row_number() OVER ()
                   FROM (SELECT l.kind, l.lease FROM lease.lease l WHERE l.state = p_state AND (l.kind, l.lease) > (p_kind, p_lease)
                          ORDER BY l.kind, l.lease LIMIT p_limit) q;
  END IF;
END
$$;

-- Journals the next leases of the latest rebuild, fewer than twice p_limit. Returns the journal's last number, and
-- whether these were the last leases. One that changes meanwhile may be passed over: its own record is up to that number.
-- Locks: runs without a fence, by key; then the journal.
CREATE OR REPLACE FUNCTION lease.continue_rebuild(p_epoch bigint, p_limit int)
RETURNS TABLE (last_number bigint, is_last boolean)
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
#variable_conflict use_column
DECLARE
  phases constant text[] := '{held,free,failed,dead,cancelled,ready,finished,purged}'::text[];
  pages_max constant int := 25;   -- of p_limit names, so that a call takes a fraction of a second
  r lease.state_rebuild;
  v_kinds text[] := '{}'::text[];
  v_leases text[] := '{}'::text[];
  v_page record;
BEGIN
  PERFORM lease.assert_relay(p_epoch);
  SELECT * INTO STRICT r FROM lease.state_rebuild x ORDER BY x.rebuild DESC LIMIT 1;
  IF r.last_number IS NOT NULL THEN
    RETURN QUERY SELECT r.last_number, true;
    RETURN;
  END IF;
  IF r.phase = 0 THEN
    r.phase := 1;
    IF (SELECT f.fence_floor > 0 FROM lease.retention f) THEN
      v_kinds := '{leasehold}';
      v_leases := '{~fence-floor}';
    END IF;
  END IF;
  FOR page IN 1 .. pages_max LOOP
    EXIT WHEN r.phase > cardinality(phases) OR cardinality(v_leases) >= p_limit;
    SELECT array_agg(n.kind ORDER BY n.no) AS kinds, array_agg(n.lease ORDER BY n.no) AS leases,
           min(n.kind) FILTER (WHERE n.no = p_limit) AS last_kind, min(n.lease) FILTER (WHERE n.no = p_limit) AS last_lease
      INTO v_page FROM lease.names_to_rebuild(phases[r.phase], r.after_kind, r.after_lease, p_limit) n;
    v_kinds := v_kinds || v_page.kinds;
    v_leases := v_leases || v_page.leases;
    r.after_kind := coalesce(v_page.last_kind, '');
    r.after_lease := coalesce(v_page.last_lease, '');
    r.phase := r.phase + (v_page.last_lease IS NULL)::int;
  END LOOP;

  IF v_leases <> '{}' THEN
    -- Such a run gets a floor above every fence so far, and a start of it may have drawn one that is not committed yet.
    PERFORM FROM unnest(v_kinds, v_leases) u (kind, lease) JOIN lease.kind k USING (kind) JOIN lease.lease l USING (lease, kind)
      WHERE k.mode = 'run' AND l.fence IS NULL ORDER BY l.kind, l.lease FOR NO KEY UPDATE OF l;
    PERFORM lease.journal_states(v_kinds, v_leases, 'rebuilt');
  END IF;
  r.last_number := coalesce((SELECT j.number FROM lease.journal j ORDER BY j.number DESC LIMIT 1), 0);
  UPDATE lease.state_rebuild x
     SET phase = r.phase, after_kind = r.after_kind, after_lease = r.after_lease, restated = x.restated + cardinality(v_leases),
         last_number = CASE WHEN r.phase > cardinality(phases) THEN r.last_number END
   WHERE x.rebuild = r.rebuild;
  RETURN QUERY SELECT r.last_number, r.phase > cardinality(phases);
END
$$;

-- Every partition has acknowledged the rebuild's last record. True unless that was noted before.
CREATE OR REPLACE FUNCTION lease.complete_rebuild(p_epoch bigint, p_rebuild bigint) RETURNS boolean
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  PERFORM lease.assert_relay(p_epoch);
  UPDATE lease.state_rebuild r SET completed_at = clock_timestamp() WHERE r.rebuild = p_rebuild AND r.completed_at IS NULL;
  RETURN FOUND;
END
$$;

CREATE OR REPLACE VIEW lease.state_rebuilds AS
  SELECT r.rebuild, r.begun_at, r.is_loss, r.after_number, r.restated, r.completed_at, r.offsets FROM lease.state_rebuild r;
COMMENT ON VIEW lease.state_rebuilds IS
  'Each rebuild of lease.state. If is_loss, Kafka had lost records, which were of decisions up to after_number.';

CREATE OR REPLACE VIEW lease.output_topics AS
  SELECT u.topic, max(u.partition) + 1 AS partitions
    FROM (SELECT p.topics, p.partitions FROM lease.relay_progress p ORDER BY p.no DESC LIMIT 1) p,
         unnest(p.topics, p.partitions) u (topic, partition)
   WHERE u.topic NOT LIKE '~%' GROUP BY 1;
COMMENT ON VIEW lease.output_topics IS 'How many partitions each output topic had when the relay last wrote to it.';

GRANT EXECUTE ON FUNCTION lease.begin_rebuild, lease.anchor_rebuild, lease.continue_rebuild, lease.complete_rebuild
  TO lease_coordinator;
GRANT SELECT ON lease.state_rebuilds, lease.output_topics TO lease_coordinator, lease_reader;
RESET ROLE;
