SET LOCAL ROLE lease_owner;

-- The cost has a limit: up to 100,000 leases of a kind and state are counted in an index, and more are estimated from
-- about 2,000 pages. In `items`, a bundle counts as the items that it has; a cancelled one has passed them on.
-- With p_takes_total, a stored total answers if there is one.
CREATE OR REPLACE FUNCTION lease.count_state(p_kind text, p_state text, p_takes_total boolean,
  OUT is_estimate boolean, OUT count bigint, OUT items bigint)
LANGUAGE plpgsql STABLE SET plan_cache_mode = force_generic_plan SET enable_sort = off SET jit = off AS $$
DECLARE
  exact_max constant int := 100000;
  v_part numeric;
BEGIN
  SELECT true, t.count, t.items INTO is_estimate, count, items FROM lease.ended_total t WHERE p_takes_total AND t.kind = p_kind AND t.state = p_state;
  IF FOUND THEN
    RETURN;
  END IF;
  count := (SELECT count(*) FROM (SELECT FROM lease.lease l WHERE l.state = p_state AND l.kind = p_kind ORDER BY l.lease LIMIT exact_max + 1) q);
  items := count;
  IF count > 0 AND (SELECT k.bundle_max IS NOT NULL FROM lease.kind k WHERE k.kind = p_kind) THEN
    items := (SELECT sum(q.items) FROM (SELECT lease.items_in(l) AS items FROM lease.lease l
                                         WHERE l.state = p_state AND l.kind = p_kind ORDER BY l.lease LIMIT exact_max + 1) q);
  END IF;
  is_estimate := count > exact_max;
  IF is_estimate THEN
    v_part := least(2000.0 * current_setting('block_size')::int / pg_relation_size('lease.lease'), 1);
    SELECT greatest(count_state.count, count(*) / v_part), greatest(count_state.items, sum(lease.items_in(l)) / v_part) INTO count, items
      FROM lease.lease l TABLESAMPLE SYSTEM (100 * v_part) REPEATABLE (0) WHERE l.state = p_state AND l.kind = p_kind;
  END IF;
END
$$;

CREATE OR REPLACE FUNCTION lease.items_in(l lease.lease) RETURNS int
LANGUAGE sql IMMUTABLE AS $$
  SELECT CASE WHEN l.items IS NULL THEN 1 WHEN l.state = 'cancelled' THEN 0 ELSE l.items - coalesce(l.moved_out, 0) END
$$;

-- Part of lease.housekeep. A total is counted again after 15 minutes, or once it may be off by a hundredth.
CREATE OR REPLACE FUNCTION lease.refresh_totals(p_at timestamptz) RETURNS void
LANGUAGE plpgsql SET enable_sort = off SET jit = off AS $$
DECLARE
  stored_min constant int := 1000;   -- Smaller numbers are counted at each look.
BEGIN
  DELETE FROM lease.ended_total t
   WHERE t.counted_at < p_at - interval '15 minutes'
      OR (SELECT true FROM lease.lease l WHERE l.kind = t.kind AND l.ended_at > t.counted_at ORDER BY l.ended_at OFFSET t.count / 100 LIMIT 1);
  INSERT INTO lease.ended_total
  SELECT k.kind, s.state, n.count, n.items, p_at
    FROM lease.kind k, unnest(ARRAY['finished', 'cancelled']) s (state), lease.count_state(k.kind, s.state, true) n
   WHERE n.count > stored_min
  ON CONFLICT DO NOTHING;
END
$$;

-- A transfer that is on hold or withheld has a dead item, but goes on by itself. It counts as `resting`.
CREATE OR REPLACE FUNCTION lease.count_leases(p_takes_totals boolean)
RETURNS TABLE (kind text, condition text, is_estimate boolean, count bigint, items bigint)
LANGUAGE plpgsql STABLE SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET enable_seqscan = off SET jit = off ROWS 20 AS $$
BEGIN
  RETURN QUERY
    WITH resting AS MATERIALIZED (
      SELECT l.kind, count(*) AS count FROM lease.lease l
       WHERE l.state = 'dead' AND (l.health).code IN ('withheld', 'held', 'waiting') GROUP BY l.kind)
    SELECT k.kind, s.state, n.is_estimate, n.count - coalesce(r.count, 0), n.items - coalesce(r.count, 0)
      FROM lease.kind k CROSS JOIN unnest(ARRAY['free', 'ready', 'finished', 'failed', 'dead', 'cancelled']) s (state)
     CROSS JOIN lease.count_state(k.kind, s.state, p_takes_totals) n
      LEFT JOIN resting r ON r.kind = k.kind AND s.state = 'dead'
     WHERE n.count > coalesce(r.count, 0)
    UNION ALL
    SELECT r.kind, 'resting', false, r.count, r.count FROM resting r
    UNION ALL
    SELECT l.kind, l.condition, false, count(*), sum(coalesce(l.items, 1)) FROM lease.leases l WHERE l.state = 'held' GROUP BY 1, 2;
END
$$;

CREATE OR REPLACE VIEW lease.lease_counts AS
  SELECT n.kind COLLATE "C", n.condition COLLATE "C", n.is_estimate, n.count, n.items FROM lease.count_leases(false) n;
COMMENT ON VIEW lease.lease_counts IS 'Leases, and the items or runs that they stand for, by kind and condition. Counts above 100,000 are estimates.';
GRANT EXECUTE ON FUNCTION lease.count_leases TO lease_coordinator, lease_reader;
GRANT SELECT ON lease.lease_counts TO lease_coordinator, lease_reader;

RESET ROLE;
