SET LOCAL ROLE lease_owner;

-- The fences on side rows, as a start or a pin reads and writes them; R__guard_side_edits.sql has the locking protocol.
-- The caller has set a short lock_timeout.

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

CREATE OR REPLACE FUNCTION lease.side_locked(p_type text, p_ids text[]) RETURNS text
LANGUAGE plpgsql AS $$
BEGIN
  RETURN (SELECT min(r.id) FROM lease.side_row r
           WHERE r.id = ANY (p_ids) AND r.type = p_type
             AND r.id NOT IN (SELECT x.id FROM lease.side_row x
                               WHERE x.id = ANY (p_ids) AND x.type = p_type FOR NO KEY UPDATE SKIP LOCKED));
END
$$;

-- The least of the ids that no row has. Until the functions are generated again after a rename, the side rows answer.
CREATE OR REPLACE FUNCTION lease.side_missing(p_type text, p_ids text[]) RETURNS text
LANGUAGE plpgsql AS $$
DECLARE
  v_call constant text := format('SELECT lease_stamp.%I($1)', p_type || '.0.absent');
  v_id text;
  v_missing text;
BEGIN
  EXECUTE v_call INTO v_missing USING p_ids;
  RETURN v_missing;
EXCEPTION
  WHEN data_exception THEN   -- the key's type cannot hold one of the ids
    FOR v_id IN SELECT i FROM unnest(p_ids) i ORDER BY i COLLATE "C" LOOP
      BEGIN
        EXECUTE v_call INTO v_missing USING ARRAY[v_id];
      EXCEPTION WHEN data_exception THEN
        v_missing := v_id;
      END;
      EXIT WHEN v_missing IS NOT NULL;
    END LOOP;
    RETURN v_missing;
  WHEN syntax_error_or_access_rule_violation OR invalid_schema_name THEN
    RETURN (SELECT min(i COLLATE "C") FROM unnest(p_ids) i
             WHERE (SELECT true FROM lease.side_row r WHERE r.id = i AND r.type = p_type) IS NULL);
END
$$;

-- Takes a type's advisory lock exclusively. Unlike a row lock it is fair: new edits queue behind a start that waits for
-- the open ones. Only the first moments of a batch are spent on that.
CREATE OR REPLACE FUNCTION lease.lock_briefly(p_class int, p_type text) RETURNS void
LANGUAGE plpgsql AS $$
DECLARE
  v_timeout constant text := current_setting('lock_timeout');
BEGIN
  IF clock_timestamp() < statement_timestamp() + interval '250 ms' THEN
    PERFORM set_config('lock_timeout', '50ms', true);
  END IF;
  PERFORM pg_advisory_xact_lock(p_class, hashtext(p_type));
  PERFORM set_config('lock_timeout', v_timeout, true);
END
$$;

-- Waits for the edits that may have looked up another resource for rows that now belong to these. NULL: all.
CREATE OR REPLACE FUNCTION lease.settle_relinks(p_type text, p_ids text[]) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  IF p_ids IS NULL THEN
    DELETE FROM lease.relinked r WHERE r.type = p_type;
  ELSIF EXISTS (SELECT FROM lease.relinked) THEN
    DELETE FROM lease.relinked r WHERE r.id = ANY (p_ids || '{*}') AND r.type = p_type;
  END IF;
  IF FOUND OR p_ids IS NULL THEN
    PERFORM lease.lock_briefly(lease.lookup_lock_class(), p_type);
    UPDATE lease.guard_stripe s SET fence = NULL WHERE s.type = p_type AND s.no = -1;
  END IF;
END
$$;

-- An earlier run that is committing results keeps its rows. NULL: the whole table.
CREATE OR REPLACE FUNCTION lease.refuse_verifying(p_type text, p_fence bigint, p_ids text[]) RETURNS void
LANGUAGE plpgsql AS $$
DECLARE
  v_verifying constant bigint[] := array_remove(lease.verifying_fences(), p_fence);
BEGIN
  IF v_verifying <> '{}' THEN
    IF v_verifying && (CASE WHEN p_ids IS NULL THEN lease.runs_watching(p_type) ELSE lease.side_stamps(p_type, p_ids) END) THEN
      RAISE EXCEPTION 'an earlier run is committing its results' USING ERRCODE = 'object_in_use';
    END IF;
  END IF;
END
$$;

-- Puts the fence on the rows that have none, a dead one or one below p_below, and returns their number.
-- Errors: LE012; LE014, whose message is a resource that does not exist; 55006 and 55P03 if something is in the way.
CREATE OR REPLACE FUNCTION lease.side_stamp(p_type text, p_fence bigint, p_ids text[], p_dead bigint[], p_below bigint)
RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE
  v_table_fence bigint;
  v_missing text;
  v_count bigint;
  v_added bigint := 0;
BEGIN
  PERFORM lease.assert_side_guard(p_type);
  PERFORM pg_advisory_xact_lock_shared(lease.table_lock_class(), hashtext(p_type));
  UPDATE lease.guard_stripe s SET fence = s.fence   -- the new row version is what lease.hold_starts meets
   WHERE s.type = p_type
     AND s.no = (SELECT x.no FROM lease.guard_stripe x WHERE x.type = p_type AND x.no >= 0
                  LIMIT 1 FOR NO KEY UPDATE SKIP LOCKED)
  RETURNING s.fence INTO v_table_fence;
  IF NOT FOUND THEN
    RAISE EXCEPTION 'a related row is being edited' USING ERRCODE = 'object_in_use';
  ELSIF (v_table_fence IS NULL OR v_table_fence < p_below OR v_table_fence = ANY (p_dead || p_fence)) IS NOT TRUE THEN
    RETURN 0;
  END IF;
  PERFORM lease.refuse_verifying(p_type, p_fence, p_ids);
  UPDATE lease.side_row r SET fence = p_fence
   WHERE r.id = ANY (p_ids) AND r.type = p_type AND (r.fence IS NULL OR r.fence < p_below OR r.fence = ANY (p_dead));
  GET DIAGNOSTICS v_count = ROW_COUNT;
  v_missing := lease.side_missing(p_type, p_ids);   -- from here on, no delete of these rows can commit
  IF v_missing IS NOT NULL THEN
    RAISE EXCEPTION USING ERRCODE = 'LE014', MESSAGE = split_part(p_type, '@', 1) || '/' || v_missing;
  ELSIF v_count < cardinality(p_ids) THEN
    INSERT INTO lease.side_row (id, type, fence) SELECT i, p_type, p_fence FROM unnest(p_ids) i ON CONFLICT DO NOTHING;
    GET DIAGNOSTICS v_added = ROW_COUNT;
  END IF;
  PERFORM lease.settle_relinks(p_type, p_ids);
  RETURN v_count + v_added;
END
$$;

-- Puts the fence on the whole table, unless a run over the type is not among p_dead.
CREATE OR REPLACE FUNCTION lease.stamp_table(p_type text, p_fence bigint, p_dead bigint[]) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  PERFORM lease.assert_side_guard(p_type);
  PERFORM lease.lock_briefly(lease.table_lock_class(), p_type);
  PERFORM lease.refuse_verifying(p_type, p_fence, NULL);
  UPDATE lease.guard_stripe s SET fence = p_fence, wanted_until = NULL WHERE s.type = p_type AND s.no >= 0;
  IF NOT FOUND OR NOT lease.runs_over(ARRAY[p_type]) <@ coalesce(p_dead, '{}') THEN
    RAISE EXCEPTION 'a run started, or the guard was removed, in between' USING ERRCODE = 'object_in_use';
  END IF;
  PERFORM lease.settle_relinks(p_type, NULL);
END
$$;

RESET ROLE;
