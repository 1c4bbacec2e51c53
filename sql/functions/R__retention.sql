SET LOCAL ROLE lease_owner;

-- The parts of lease.housekeep that forget leases. Fences below the fence floor are stale for every resource, except the
-- listed live ones. Whatever is stored only to refuse such fences can therefore go.

-- A period stays if it was cancelled or closed, or if its job has a calendar: the job would otherwise settle it again after a
-- restore. A transfer stays unless it has finished, because its payee may still be owed the money. So does one that a
-- return, an operator or a redo has changed: after the restore of an old backup, nobody else would know of that.
CREATE OR REPLACE FUNCTION lease.stays_for_good(l lease.lease, p_calendars text[]) RETURNS boolean
LANGUAGE plpgsql STABLE AS $$
BEGIN
  IF (l.health).job IS NOT NULL THEN
    RETURN l.state = 'cancelled' OR (l.health).job = ANY (p_calendars);
  ELSIF NOT lease.is_transfer(l) THEN
    RETURN false;
  END IF;
  RETURN l.state <> 'finished'
      OR EXISTS (SELECT FROM lease.transfer_payment t
                  WHERE t.lease = l.lease AND t.kind = l.kind AND (t.payment > 1 OR t.is_stopped OR t.is_paid_elsewhere))
      OR (l.payload ->> 'seal' <> (SELECT s.seal FROM lease.seals_of_transfer(l.lease) s ORDER BY s.number LIMIT 1)) IS TRUE;
END
$$;

-- Returns the time from which the purge of a kind must read, and moves it past the leases that stay for good.
-- It starts over each day, and so also finds leases that were written by hand.
CREATE OR REPLACE FUNCTION lease.advance_purge_start(k lease.kind, p_calendars text[], p_at timestamptz) RETURNS timestamptz
LANGUAGE plpgsql SET enable_sort = off SET jit = off AS $$
DECLARE
  v_noted constant timestamptz := coalesce((SELECT s.at FROM lease.purge_start s
                                             WHERE s.kind = k.kind AND s.calendars = p_calendars AND s.noted_on = p_at::date), '-infinity');
  v_start timestamptz := v_noted;
  l lease.lease;
BEGIN
  FOR l IN SELECT * FROM lease.lease x WHERE x.kind = k.kind AND x.ended_at >= v_noted AND x.ended_at < p_at - k.keep_final
            ORDER BY x.ended_at LOOP
    EXIT WHEN NOT lease.stays_for_good(l, p_calendars);
    v_start := l.ended_at;
  END LOOP;
  IF v_start > v_noted THEN
    INSERT INTO lease.purge_start VALUES (k.kind, v_start, p_calendars, p_at::date)
    ON CONFLICT (kind) DO UPDATE SET at = EXCLUDED.at, calendars = EXCLUDED.calendars, noted_on = EXCLUDED.noted_on;
  END IF;
  RETURN v_start;
END
$$;

-- Deletes leases that have been ended or free for keep_final, up to about p_limit items. True if more may be due.
-- A run that is expected to succeed stays until it is retired, and one with unfinished work until it is dismissed.
-- So does a dead item, which may be the only record of its work.
CREATE OR REPLACE FUNCTION lease.purge_leases(p_limit int, p_at timestamptz) RETURNS boolean
LANGUAGE plpgsql AS $$
DECLARE
  k lease.kind;
  v_purged int;
  v_calendars text[];
  v_start timestamptz;
BEGIN
  FOR k IN SELECT * FROM lease.kind x
            WHERE (SELECT min(l.ended_at) FROM lease.lease l WHERE l.kind = x.kind AND l.ended_at IS NOT NULL) < p_at - x.keep_final
               OR (SELECT min(l.freed_at) FROM lease.lease l WHERE l.kind = x.kind AND l.state = 'free') < p_at - x.keep_final
            ORDER BY x.bundle_max NULLS LAST LOOP
    IF k.bundle_max IS NOT NULL THEN   -- before any lease
      -- Lanes would wait for it while holding the deduplication slot, which could then not be switched.
      CONTINUE WHEN (SELECT s.dedup_switched_at < p_at - s.dedup_window / 2 FROM lease.setting s);
      PERFORM lease.lock_bundles();
    END IF;
    v_calendars := ARRAY(SELECT c.job FROM lease.calendar c WHERE c.kind = k.kind ORDER BY c.job);
    v_start := lease.advance_purge_start(k, v_calendars, p_at);
    WITH due AS (
           SELECT q.lease, sum(coalesce(q.items, 1)) OVER (ROWS UNBOUNDED PRECEDING) - coalesce(q.items, 1) AS before
             FROM (SELECT x.lease, x.items FROM lease.lease x WHERE x.kind = k.kind AND x.ended_at >= v_start AND x.ended_at < p_at - k.keep_final
                      AND (x.state <> 'dead' OR x.dismissed_at IS NOT NULL)
                      AND (x.health).expect_every_ms IS NULL AND (x.health).unfinished_since IS NULL
                      AND NOT lease.stays_for_good(x, v_calendars)
                    ORDER BY x.ended_at LIMIT p_limit FOR UPDATE SKIP LOCKED) q
           UNION ALL
           SELECT q.lease, 0
             FROM (SELECT x.lease FROM lease.lease x WHERE x.kind = k.kind AND x.state = 'free' AND x.freed_at < p_at - k.keep_final
                      AND (x.health).expect_every_ms IS NULL AND (x.health).unfinished_since IS NULL
                      AND NOT lease.stays_for_good(x, v_calendars)
                    ORDER BY x.freed_at LIMIT p_limit FOR UPDATE SKIP LOCKED) q),
         gone AS (
           DELETE FROM lease.lease l WHERE l.kind = k.kind AND l.lease = ANY (ARRAY(SELECT d.lease FROM due d WHERE d.before < p_limit))
           RETURNING l.lease, l.state, l.fence, l.generation, l.ended_at, l.items, CASE WHEN l.items IS NOT NULL THEN l.payload END AS payload),
         members AS (
           DELETE FROM lease.bundled_item b
            USING (SELECT coalesce(i.name, g.lease) AS name, CASE WHEN g.items IS NOT NULL THEN g.lease END AS bundle
                     FROM gone g LEFT JOIN LATERAL lease.items_of(g.payload) i ON true WHERE k.bundle_max IS NOT NULL) m
            WHERE b.lease = m.name AND b.kind = k.kind AND b.bundle IS NOT DISTINCT FROM m.bundle RETURNING b.lease),
         serials AS (
           DELETE FROM lease.item_serial s
            USING (SELECT g.lease FROM gone g UNION ALL SELECT m.lease FROM members m) n WHERE s.lease = n.lease AND s.kind = k.kind),
         transfers AS (
           DELETE FROM lease.transfer_payment t USING gone g WHERE t.lease = g.lease AND t.kind = k.kind),
         names AS (
           INSERT INTO lease.purged_name (kind, lease, fence, is_finished)
           SELECT k.kind, g.lease, coalesce(g.fence, lease.last_fence()), g.state = 'finished' AND g.fence IS NOT NULL FROM gone g
           ON CONFLICT (lease, kind) DO UPDATE SET fence = EXCLUDED.fence, is_finished = EXCLUDED.is_finished),
         recovered AS (
           DELETE FROM lease.recovered r USING gone g WHERE r.lease = g.lease AND r.kind = k.kind RETURNING r.open_generation),
         generations AS (
           INSERT INTO lease.purged_generation AS p
           SELECT k.kind, greatest(max(g.generation), (SELECT max(r.open_generation) FROM recovered r), 1), max(g.ended_at)
             FROM gone g HAVING count(*) > 0
           ON CONFLICT (kind) DO UPDATE SET generation = greatest(p.generation, EXCLUDED.generation), ended_at = greatest(p.ended_at, EXCLUDED.ended_at))
    SELECT coalesce(sum(coalesce(g.items, 1)), 0)::int INTO v_purged FROM gone g;
    p_limit := p_limit - v_purged;
    EXIT WHEN p_limit <= 0;
  END LOOP;
  RETURN p_limit <= 0;
END
$$;

-- Looks at the next p_limit resources, and deletes those whose fence is below the floor and belongs to no lease. A run that
-- is still covering must meet every higher fence. The first row of a type stays, so that lease.who knows the type.
-- True if the next rows are worth a look soon.
CREATE OR REPLACE FUNCTION lease.sweep_resources(p_limit int) RETURNS boolean
LANGUAGE plpgsql AS $$
DECLARE
  r lease.retention;
  v_below bigint;
  v_last text COLLATE "C";
  v_count int;
BEGIN
  SELECT * INTO STRICT r FROM lease.retention;
  SELECT least(r.fence_floor, min(l.fence)) INTO v_below
    FROM lease.lease l WHERE l.fence = ANY (r.live_fences) AND l.covering IS NOT NULL;
  SELECT max(q.resource), count(*)::int INTO v_last, v_count
    FROM (SELECT x.resource FROM lease.resource x WHERE v_below > 0 AND x.resource > r.swept_to ORDER BY 1 LIMIT p_limit) q;
  UPDATE lease.retention SET swept_to = CASE WHEN v_count = p_limit THEN v_last ELSE '' END WHERE v_below > 0;
  DELETE FROM lease.resource d WHERE d.resource = ANY (ARRAY(
    SELECT x.resource FROM lease.resource x
     WHERE x.resource > r.swept_to AND x.resource <= v_last AND coalesce(x.fence, 0) < v_below
       AND (SELECT true FROM lease.lease l WHERE l.fence = x.fence) IS NULL
       AND split_part(x.resource, '/', 1) NOT IN (SELECT g.type FROM lease.guarded g)
       AND x.resource > (SELECT min(f.resource) FROM lease.resource f WHERE f.resource > split_part(x.resource, '/', 1) || '/')
       FOR UPDATE SKIP LOCKED));
  RETURN FOUND AND v_count = p_limit;
END
$$;

-- The members of the floor's record on lease.state.
CREATE OR REPLACE FUNCTION lease.floor_members() RETURNS text
LANGUAGE sql STABLE AS $$
  SELECT json_build_object('fence_floor', r.fence_floor, 'live_fences', r.live_fences)::text FROM lease.retention r
$$;

-- Raises the floor above the fences drawn more than fence_keep ago. Live are those still held, or finished since then:
-- their effects may be on the way, and any successor is above the floor. Locks: the journal.
CREATE OR REPLACE FUNCTION lease.raise_fence_floor(p_at timestamptz) RETURNS void
LANGUAGE plpgsql AS $$
DECLARE
  live_max constant int := 1000;   -- with more, the floor waits at the next one
  v_cut constant timestamptz := p_at - (SELECT s.fence_keep FROM lease.setting s);
  r lease.retention;
  v_floor bigint;
  v_live bigint[];
BEGIN
  SELECT * INTO STRICT r FROM lease.retention;
  SELECT greatest(max(s.fence) + 1, r.fence_floor) INTO v_floor FROM lease.fence_sample s WHERE s.at <= v_cut;
  DELETE FROM lease.fence_sample s WHERE s.fence + 1 < v_floor;
  IF v_floor = r.fence_floor AND r.live_fences = '{}' THEN
    RETURN;
  END IF;
  PERFORM pg_advisory_xact_lock(1279611205, 1);
  v_live := ARRAY(
    SELECT l.fence
      FROM (SELECT x.fence, x.state, x.ended_at, x.overtaken FROM lease.lease x WHERE x.fence = ANY (r.live_fences)
            UNION ALL
            SELECT x.fence, x.state, x.ended_at, x.overtaken FROM lease.lease x WHERE x.fence >= r.fence_floor AND x.fence < v_floor) l
     WHERE (l.state = 'held' OR l.state = 'finished' AND l.ended_at > v_cut AND NOT l.overtaken) IS TRUE
     ORDER BY 1 LIMIT live_max + 1);
  v_floor := coalesce(v_live[live_max + 1], v_floor);
  IF (v_floor, v_live[:live_max]) = (r.fence_floor, r.live_fences) THEN
    RETURN;
  END IF;
  UPDATE lease.retention SET fence_floor = v_floor, live_fences = v_live[:live_max], number = lease.next_numbers(1, p_at) + 1
  RETURNING * INTO r;
  INSERT INTO lease.journal (number, at, event, kind, subject, state, payload, changes_lease, is_grant)
  VALUES (r.number, clock_timestamp(), 'restated', 'leasehold', '~fence-floor', 'absent', lease.floor_members(), true, false);
END
$$;

-- A run's fence is drawn before the journal's lock. 40001: the floor passed it meanwhile.
CREATE OR REPLACE FUNCTION lease.assert_above_floor(p_fence bigint) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  IF p_fence < (SELECT r.fence_floor FROM lease.retention r) THEN
    RAISE EXCEPTION 'the fence floor has passed fence %', p_fence USING ERRCODE = '40001';
  END IF;
END
$$;

-- Forgets purged names once a floor that refuses their holders is published; until then a rebuild of lease.state needs
-- them. With expire_state, it journals a tombstone for each. True if more may be due.
-- Locks: the journal, so that a name which is used again gets its record after the tombstone.
CREATE OR REPLACE FUNCTION lease.expire_state_records(p_limit int, p_at timestamptz) RETURNS boolean
LANGUAGE plpgsql AS $$
DECLARE
  r lease.retention;
  v_names lease.purged_name[];
  v_last bigint;
BEGIN
  SELECT * INTO r FROM lease.retention x
   WHERE x.number <= (SELECT p.published FROM lease.relay_progress p ORDER BY p.no DESC LIMIT 1);
  WITH due AS (
    DELETE FROM lease.purged_name n WHERE n.ctid = ANY (ARRAY(
      SELECT x.ctid FROM lease.purged_name x WHERE x.fence < r.fence_floor AND x.fence <> ALL (r.live_fences)
       ORDER BY x.fence LIMIT p_limit))
    RETURNING n)
  SELECT array_agg(due.n) INTO v_names FROM due;
  IF v_names IS NULL OR NOT (SELECT s.expire_state FROM lease.setting s) THEN
    RETURN coalesce(cardinality(v_names) = p_limit, false);
  END IF;
  PERFORM pg_advisory_xact_lock(1279611205, 1);
  v_last := lease.next_numbers(cardinality(v_names), p_at);
  INSERT INTO lease.journal (number, at, event, kind, subject, state, changes_lease, is_grant)
  SELECT v_last + row_number() OVER (), clock_timestamp(), 'purged', n.kind, n.lease, 'absent', true, false
    FROM unnest(v_names) n WHERE (SELECT true FROM lease.lease l WHERE l.kind = n.kind AND l.lease = n.lease) IS NULL;
  RETURN cardinality(v_names) = p_limit;
END
$$;

CREATE OR REPLACE VIEW lease.fence_floor AS SELECT r.fence_floor, r.live_fences FROM lease.retention r;
COMMENT ON VIEW lease.fence_floor IS 'Fences below fence_floor are stale for every resource, except live_fences.';
GRANT SELECT ON lease.fence_floor TO lease_coordinator, lease_reader;

RESET ROLE;
