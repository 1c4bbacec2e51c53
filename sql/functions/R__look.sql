SET LOCAL ROLE lease_owner;

-- What people and pages ask that no view can tell them. These functions change nothing and wait for nobody.

-- lease.types: the types of resources that there are, a hundred at most. Those that were only named are found by a look by key for each ('0' comes after '/'), however many resources
-- they have.
CREATE OR REPLACE FUNCTION lease.types() RETURNS TABLE (type text)
LANGUAGE sql STABLE AS $$
  WITH RECURSIVE named (resource) AS (
    (SELECT x.resource FROM lease.resource x ORDER BY x.resource LIMIT 1)
    UNION ALL
    SELECT (SELECT x.resource FROM lease.resource x WHERE x.resource >= split_part(n.resource, '/', 1) || '0' ORDER BY x.resource LIMIT 1) FROM named n WHERE n.resource IS NOT NULL)
  SELECT g.type FROM lease.guarded g
   UNION SELECT k.covers FROM lease.kind k WHERE k.covers IS NOT NULL
   UNION SELECT split_part(n.resource, '/', 1) FROM (SELECT resource FROM named LIMIT 100) n WHERE n.resource IS NOT NULL
   LIMIT 100
$$;

-- lease.who: who has a resource now, `<type>/<id>`: one row. The stamp of a guarded type stands on the user's own row, which a reader may not read: the functions made for
-- that table look it up, with rights to its key and stamps alone.
-- named: what the name is: row (of a guarded table), resource, lease (where no resource has that name), or NULL: nobody ever had anything of it.
-- state: taken; free; absent: the table has no such row; unknown: the stamp cannot be read now, and reason says why (locked, or the SQLSTATE); no_such_type: no table is
-- guarded as that type, no resource of it was ever named, and no kind is called so or covers it: a slip of the finger, which must not look free. Then reason says which there are.
-- The lease is told if it is live, and if it has lapsed and has not been turned over. is_excepted: an operator lets this session's login edit the row all the same.
-- Errors of a user's table are an answer, not an error. What checks the key's type leaves nothing behind, and nothing for the caller's commit.
-- session: the lease is over, but this session's open transaction still keeps the row taken.
DO $$ BEGIN
  IF EXISTS (SELECT FROM pg_proc p WHERE p.oid = to_regprocedure('lease.who(text)') AND 'session' <> ALL (p.proargnames)) THEN
    DROP FUNCTION lease.who(text);
  END IF;
END $$;
CREATE OR REPLACE FUNCTION lease.who(p_name text)
RETURNS TABLE (named text, state text, reason text, table_name text, columns text[], edit_kind text, is_excepted boolean,
  kind text, lease text, condition text, holder text, fence bigint, claim_id uuid, since timestamptz, lease_until timestamptz, in_line bigint, parked bigint,
  session text)
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET lock_timeout = '1ms' AS $$
#variable_conflict use_column
DECLARE
  v_type constant text := split_part(p_name, '/', 1); v_id constant text := substr(p_name, length(split_part(p_name, '/', 1)) + 2);
  g lease.guarded; v_fence bigint; v_stamps bigint[]; v_missing text; is_read boolean := false;
BEGIN
  SELECT * INTO g FROM lease.guarded x WHERE x.type = v_type AND v_id <> '*';
  IF FOUND THEN
    named := 'row'; table_name := format('%I.%I', g.schema_name, g.table_name); columns := g.columns;
    edit_kind := CASE WHEN g.takes_edits THEN (SELECT min(k.kind) FROM lease.kind k WHERE k.mode = 'edit') END;
    BEGIN
      EXECUTE format('SELECT lease_stamp.%I($1), lease_stamp.%I($1)', v_type || '.stamps', v_type || '.missing') INTO v_stamps, v_missing USING ARRAY[v_id];
      state := CASE WHEN v_missing IS NOT NULL THEN 'absent' END;
      is_read := true;
      RAISE EXCEPTION USING ERRCODE = 'LE000', MESSAGE = 'takes back what a stranger''s code has done';
    EXCEPTION WHEN OTHERS OR assert_failure THEN
      IF NOT is_read THEN   -- 22: no value of the key's type
        state := CASE WHEN left(SQLSTATE, 2) = '22' THEN 'absent' ELSE 'unknown' END;
        reason := CASE WHEN SQLSTATE = '55P03' THEN 'locked' WHEN state = 'unknown' THEN lower(SQLSTATE) END;
      END IF;
    END;
    is_excepted := lease.is_excepted(v_type, v_id);
  ELSE
    SELECT 'resource', x.fence INTO named, v_fence FROM lease.resource x WHERE x.resource = p_name;
    IF v_id = '*' THEN
      v_stamps := lease.runs_over(ARRAY[v_type]);
      named := CASE WHEN v_stamps <> '{}' THEN 'resource' ELSE named END;
    END IF;
  END IF;

  SELECT l.kind, l.lease, l.condition, l.holder, l.fence, l.claim_id, l.since, l.lease_until INTO kind, lease, condition, holder, fence, claim_id, since, lease_until
    FROM lease.leases l WHERE l.fence = ANY (v_stamps || v_fence) AND l.state = 'held' ORDER BY l.lease_until DESC;
  IF named IS NULL THEN
    SELECT 'lease', l.kind, l.lease, l.condition, l.holder, l.fence, l.claim_id, l.since, l.lease_until INTO named, kind, lease, condition, holder, fence, claim_id, since, lease_until
      FROM lease.leases l
     WHERE l.kind = v_type AND l.lease = coalesce((SELECT b.bundle FROM lease.bundled_item b WHERE b.kind = v_type AND b.lease = v_id), v_id);
  END IF;
  IF state IS NULL AND coalesce(condition, 'lapsed') = 'lapsed' AND v_stamps <> '{}' THEN
    SELECT o.fence, string_agg(o.session, ', ') INTO v_fence, session FROM lease.open_results() o
     WHERE o.fence = ANY (v_stamps) GROUP BY 1 ORDER BY 1 LIMIT 1;
    IF FOUND THEN
      SELECT 'taken', 'open_transaction', false, l.kind, l.lease, l.condition, l.holder, l.fence, l.claim_id, l.since, l.lease_until
        INTO state, reason, is_excepted, kind, lease, condition, holder, fence, claim_id, since, lease_until
        FROM lease.leases l WHERE l.fence = v_fence;
    END IF;
  END IF;
  state := coalesce(state, CASE WHEN condition IN ('held', 'covering', 'unfenced') THEN 'taken' ELSE 'free' END);
  in_line := (SELECT count(*) FROM lease.waiting_for f JOIN lease.waiter w ON w.ticket = f.ticket WHERE f.resource = p_name AND w.open_until >= clock_timestamp());
  parked := (SELECT count(*) FROM lease.parked_edit e WHERE e.type = v_type AND e.id = v_id);
  IF named IS NULL AND in_line = 0 AND NOT EXISTS (SELECT FROM lease.kind k WHERE v_type IN (k.kind, k.covers)) AND NOT EXISTS (SELECT FROM lease.guarded x WHERE x.type = v_type)
     AND NOT coalesce(starts_with((SELECT x.resource FROM lease.resource x WHERE x.resource > v_type || '/' ORDER BY x.resource LIMIT 1), v_type || '/'), false) THEN
    state := 'no_such_type';
    reason := 'there are ' || (SELECT string_agg(t.type, ', ' ORDER BY t.type) FROM lease.types() t);
  END IF;
  RETURN NEXT;
END
$$;

-- lease.number_at: the first number of the journal whose row is not older than that time (it may be the next one that will be written). Times rise with numbers, but for moments
-- between lanes, so that a search by halves finds it: some thirty looks by key, however long the journal is.
CREATE OR REPLACE FUNCTION lease.number_at(p_at timestamptz) RETURNS bigint
LANGUAGE plpgsql STABLE PARALLEL SAFE SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  v_low bigint; v_high bigint; v_middle bigint; v_number bigint; v_at timestamptz;
BEGIN
  SELECT j.number INTO v_low FROM lease.journal j ORDER BY j.number LIMIT 1;
  SELECT j.number + 1 INTO v_high FROM lease.journal j ORDER BY j.number DESC LIMIT 1;
  WHILE v_low < v_high LOOP   -- the answer is one of v_low .. v_high
    v_middle := v_low + (v_high - v_low) / 2;
    SELECT j.number, j.at INTO v_number, v_at FROM lease.journal j WHERE j.number >= v_middle ORDER BY j.number LIMIT 1;   -- a jump leaves numbers out
    IF v_at >= p_at THEN
      v_high := v_middle;
    ELSE
      v_low := v_number + 1;
    END IF;
  END LOOP;
  RETURN coalesce(v_low, 1);
END
$$;

GRANT EXECUTE ON FUNCTION lease.who, lease.number_at TO lease_coordinator, lease_reader;
RESET ROLE;
