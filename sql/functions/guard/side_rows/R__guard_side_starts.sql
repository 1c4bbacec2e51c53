SET LOCAL ROLE lease_owner;

-- The fences on side rows, as lease.apply reads and writes them; R__guard_side_edits.sql has the locking protocol.
-- Each lease.side_<name> is called as lease_stamp."<type>.<name>", the interface that lease.make_stamp_functions
-- describes. None of them touches the user's table.

CREATE OR REPLACE FUNCTION lease.table_fence(p_type text) RETURNS bigint
LANGUAGE plpgsql AS $$
BEGIN
  RETURN (SELECT s.fence FROM lease.guard_stripe s WHERE s.type = p_type AND s.no = 0);
END
$$;

CREATE OR REPLACE FUNCTION lease.side_stamps(p_type text, p_ids text[]) RETURNS bigint[]
LANGUAGE plpgsql AS $$
BEGIN
  RETURN array_remove(ARRAY(SELECT r.fence FROM lease.side_row r WHERE r.id = ANY (p_ids) AND r.type = p_type
                            UNION SELECT lease.table_fence(p_type)), NULL);
END
$$;

CREATE OR REPLACE FUNCTION lease.side_stamped(p_type text, p_fence bigint, p_ids text[]) RETURNS bigint
LANGUAGE plpgsql AS $$
BEGIN
  RETURN (SELECT count(*) FROM lease.side_row r WHERE r.id = ANY (p_ids) AND r.type = p_type AND r.fence = p_fence);
END
$$;

CREATE OR REPLACE FUNCTION lease.side_blocker(p_type text, p_fence bigint, p_ids text[]) RETURNS text
LANGUAGE plpgsql AS $$
BEGIN
  IF lease.table_fence(p_type) = p_fence THEN
    RETURN '*';
  END IF;
  RETURN (SELECT min(r.id) FROM lease.side_row r WHERE r.id = ANY (p_ids) AND r.type = p_type AND r.fence = p_fence);
END
$$;

CREATE OR REPLACE FUNCTION lease.side_missing(p_type text, p_ids text[]) RETURNS text
LANGUAGE plpgsql AS $$
BEGIN
  RETURN (SELECT min(i COLLATE "C") FROM unnest(p_ids) i
           WHERE (SELECT true FROM lease.side_row r WHERE r.id = i AND r.type = p_type) IS NULL);
END
$$;

CREATE OR REPLACE FUNCTION lease.side_locked(p_type text, p_ids text[]) RETURNS text
LANGUAGE plpgsql AS $$
BEGIN
  RETURN (SELECT min(r.id) FROM lease.side_row r
           WHERE r.id = ANY (p_ids) AND r.type = p_type
             AND r.id NOT IN (SELECT x.id FROM lease.side_row x
                               WHERE x.id = ANY (p_ids) AND x.type = p_type FOR NO KEY UPDATE SKIP LOCKED));
END
$$;

CREATE OR REPLACE FUNCTION lease.assert_side_guard(p_type text) RETURNS void
LANGUAGE plpgsql AS $$
DECLARE
  v_damage text;
BEGIN
  IF NOT EXISTS (SELECT FROM lease.guarded g
                  WHERE g.type = p_type AND g.has_side_rows AND lease.key_names(g.relation) = g.key_columns) THEN
    v_damage := 'its table or primary key was changed';
  ELSE
    SELECT d.table_name || ': ' || d.finding INTO v_damage
      FROM lease.side_guard_damage d WHERE d.type = p_type AND d.stops_starts LIMIT 1;
  END IF;
  IF v_damage IS NOT NULL THEN
    RAISE EXCEPTION 'the guard of % is damaged: %; see leasectl guard check', p_type, v_damage USING ERRCODE = 'LE012';
  END IF;
END
$$;

-- Tells the runs that any row of the type may have been edited unseen.
CREATE OR REPLACE FUNCTION lease.record_unknown_edits(p_type text, p_fences bigint[]) RETURNS void
LANGUAGE sql AS $$
  INSERT INTO lease.admitted_edit (fence, type, id, at, by)
  SELECT u, p_type, '*', clock_timestamp(), session_user FROM unnest(p_fences) u
$$;

-- The guard was intact when these runs started. If it is damaged now, their basis cannot be called unchanged.
CREATE OR REPLACE FUNCTION lease.record_damage(p_type text, p_fences bigint[]) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  IF EXISTS (SELECT FROM lease.side_guard_damage d WHERE d.type = p_type AND d.stops_starts AND d.was_built) THEN
    PERFORM lease.record_unknown_edits(p_type, p_fences);
  END IF;
END
$$;

CREATE OR REPLACE FUNCTION lease.side_stamp(p_type text, p_fence bigint, p_ids text[], p_dead bigint[], p_below bigint)
RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE
  v_table_fence bigint;
  v_count bigint;
BEGIN
  PERFORM pg_advisory_xact_lock_shared(lease.table_lock_class(), hashtext(p_type));
  PERFORM lease.assert_side_guard(p_type);
  UPDATE lease.guard_stripe s SET fence = s.fence   -- the new row version is what lease.hold_starts meets
   WHERE s.type = p_type
     AND s.no = (SELECT x.no FROM lease.guard_stripe x WHERE x.type = p_type LIMIT 1 FOR NO KEY UPDATE SKIP LOCKED)
  RETURNING s.fence INTO v_table_fence;
  IF NOT FOUND THEN
    RAISE EXCEPTION 'a related row is being edited' USING ERRCODE = 'object_in_use';
  ELSIF (v_table_fence IS NULL OR v_table_fence < p_below OR v_table_fence = ANY (p_dead || p_fence)) IS NOT TRUE THEN
    RETURN 0;
  END IF;
  UPDATE lease.side_row r SET fence = p_fence
   WHERE r.id = ANY (p_ids) AND r.type = p_type AND (r.fence IS NULL OR r.fence < p_below OR r.fence = ANY (p_dead));
  GET DIAGNOSTICS v_count = ROW_COUNT;
  RETURN v_count;
END
$$;

-- Unlike a row lock, the advisory lock is fair: new edits queue behind a start that waits for the open ones. Only the
-- first moments of a batch are spent on that.
CREATE OR REPLACE FUNCTION lease.stamp_table(p_type text, p_fence bigint, p_dead bigint[]) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  PERFORM lease.assert_side_guard(p_type);
  IF clock_timestamp() < statement_timestamp() + interval '100 ms' THEN
    PERFORM set_config('lock_timeout', '50ms', true);
  END IF;
  PERFORM pg_advisory_xact_lock(lease.table_lock_class(), hashtext(p_type));
  PERFORM set_config('lock_timeout', '1ms', true);
  UPDATE lease.guard_stripe s SET fence = p_fence, wanted_until = NULL WHERE s.type = p_type;
  IF NOT FOUND OR NOT lease.runs_over(ARRAY[p_type]) <@ coalesce(p_dead, '{}') THEN
    RAISE EXCEPTION 'a run started, or the guard was removed, in between' USING ERRCODE = 'object_in_use';
  END IF;
END
$$;

RESET ROLE;
