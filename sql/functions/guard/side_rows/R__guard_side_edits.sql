SET LOCAL ROLE lease_owner;

-- How an edit meets a start on side rows. These run in the application's transaction, under the generated triggers.
--
--                          an edit holds, until it commits       a start, which gives up rather than waits
--   one resource           its side row, FOR SHARE               updates the side row
--   the whole table        the type's advisory lock, shared      takes it exclusively, and fences every stripe
--   resources not known    every stripe, FOR SHARE               updates any one stripe
--   a resource looked up   the type's lookup lock, shared        over a relinked resource: takes it exclusively, and
--                                                                updates the stripe -1
--
-- If the edit is first, the start is busy. If the start is first, the edit sees its fence or, with an older snapshot,
-- fails with 40001 on the updated row. Edits hold only shared locks, and none on the user's rows, so they never wait
-- for each other. A resource without a side row is safe: its edits take the third form.

CREATE OR REPLACE FUNCTION lease.stripe_count() RETURNS int LANGUAGE sql IMMUTABLE AS 'SELECT 32';

-- The classes of the advisory locks on whole tables and on lookups. Their id is hashtext(type).
CREATE OR REPLACE FUNCTION lease.table_lock_class() RETURNS int LANGUAGE sql IMMUTABLE AS 'SELECT 1279611220';
CREATE OR REPLACE FUNCTION lease.lookup_lock_class() RETURNS int LANGUAGE sql IMMUTABLE AS 'SELECT 1279611221';

-- A longer id is in no valid resource name, and might not fit into the index.
CREATE OR REPLACE FUNCTION lease.gets_side_row(p_id text) RETURNS boolean
LANGUAGE sql IMMUTABLE AS 'SELECT octet_length(p_id) <= 1200';

-- On a logical subscriber that receives the side rows too, the publisher's guard has done the work.
CREATE OR REPLACE FUNCTION lease.is_replicated() RETURNS boolean
LANGUAGE plpgsql STABLE AS $$
BEGIN
  RETURN EXISTS (SELECT FROM pg_subscription_rel r WHERE r.srrelid = 'lease.side_row'::regclass);
END
$$;

-- Generated code must not read a view that has taken a table's name: it would run a user's functions.
CREATE OR REPLACE FUNCTION lease.assert_tables(p_tables regclass[]) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  IF EXISTS (SELECT FROM pg_class c WHERE c.oid = ANY (p_tables::oid[]) AND c.relkind NOT IN ('r', 'p')) THEN
    RAISE EXCEPTION 'a table of the guard was replaced by a view' USING ERRCODE = 'undefined_table';
  END IF;
END
$$;

-- For an edit that sees no stripe. The triggers are unregistered, as in a copy of the schema alone, unless the snapshot
-- is older than the guard. Then the insert raises 40001.
CREATE OR REPLACE FUNCTION lease.refuse_old_snapshot(p_type text) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  IF current_setting('transaction_isolation') IN ('repeatable read', 'serializable') THEN
    INSERT INTO lease.guard_stripe (type, no) VALUES (p_type, 0) ON CONFLICT DO NOTHING;
    RAISE EXCEPTION 'undoes the insert';
  END IF;
EXCEPTION WHEN foreign_key_violation OR raise_exception THEN
  NULL;
END
$$;

-- Keeps all starts over the type out, for an edit whose row other transactions can still link to any resource.
CREATE OR REPLACE FUNCTION lease.hold_starts(p_type text) RETURNS void
LANGUAGE plpgsql AS $$
DECLARE
  v_stripes int;
  v_wanted_until timestamptz;
BEGIN
  PERFORM pg_advisory_xact_lock_shared(lease.table_lock_class(), hashtext(p_type));
  SELECT count(*), max(q.wanted_until) INTO v_stripes, v_wanted_until
    FROM (SELECT s.wanted_until FROM lease.guard_stripe s WHERE s.type = p_type AND s.no >= 0 ORDER BY s.no FOR SHARE) q;
  IF v_stripes = 0 THEN
    PERFORM lease.refuse_old_snapshot(p_type);
  ELSIF v_wanted_until > clock_timestamp() THEN
    PERFORM lease.yield_to_queued_start(p_type);
  END IF;
END
$$;

-- Keeps starts out and returns the runs that care about edits of the type. Without one, no resource need be found.
CREATE OR REPLACE FUNCTION lease.hold_and_list_runs(p_type text) RETURNS bigint[]
LANGUAGE plpgsql SET jit = off AS $$
BEGIN
  PERFORM lease.hold_starts(p_type);
  RETURN lease.runs_watching(p_type);
END
$$;

-- Those of the ids that such a run covers. The caller holds starts.
CREATE OR REPLACE FUNCTION lease.ids_with_runs(p_type text, p_ids text[]) RETURNS text[]
LANGUAGE plpgsql SET jit = off AS $$
DECLARE
  v_runs constant bigint[] := lease.runs_watching(p_type);
BEGIN
  IF lease.table_fence(p_type) = ANY (v_runs) THEN
    RETURN p_ids;
  END IF;
  RETURN ARRAY(SELECT r.id FROM lease.side_row r
                WHERE r.id = ANY (p_ids) AND r.type = p_type AND r.fence = ANY (v_runs) ORDER BY 1);
END
$$;

-- Comes before an edit looks its resource up, because another transaction may move the rows between.
CREATE OR REPLACE FUNCTION lease.announce_lookup(p_type text) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  PERFORM pg_advisory_xact_lock_shared(lease.table_lock_class(), hashtext(p_type)),
          pg_advisory_xact_lock_shared(lease.lookup_lock_class(), hashtext(p_type));
  IF current_setting('transaction_isolation') IN ('repeatable read', 'serializable') THEN
    PERFORM FROM lease.guard_stripe s WHERE s.type = p_type AND s.no = -1 FOR SHARE;
    IF NOT FOUND THEN
      PERFORM lease.refuse_old_snapshot(p_type);
    END IF;
  END IF;
END
$$;

-- The caller has locked the resource, so no start removes an existing mark before this transaction ends.
-- Under SERIALIZABLE, looking for one would make unrelated edits conflict.
CREATE OR REPLACE FUNCTION lease.mark_relinked(p_type text, p_id text) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  INSERT INTO lease.relinked (type, id)
  SELECT p_type, p_id
   WHERE current_setting('transaction_isolation') = 'serializable'
      OR NOT EXISTS (SELECT FROM lease.relinked r WHERE r.id = p_id AND r.type = p_type);
END
$$;

-- A row that other edits look up has come to these resources, perhaps with rows below it that are being edited under
-- the lock of another resource. Under foreign keys, a new row has any only if this transaction took their parent away.
CREATE OR REPLACE FUNCTION lease.note_relink(p_type text, p_operation text, p_ids text[], p_is_orphan boolean,
  p_is_enforced boolean)
RETURNS void LANGUAGE plpgsql AS $$
BEGIN
  IF p_operation <> 'INSERT' THEN
    PERFORM set_config('lease.has_unlinked', 'on', true);
  ELSIF p_is_enforced AND current_setting('lease.has_unlinked', true) IS DISTINCT FROM 'on' THEN
    RETURN;
  END IF;
  PERFORM lease.mark_relinked(p_type, i) FROM unnest(CASE WHEN p_is_orphan THEN '{*}' ELSE p_ids END) i
    WHERE lease.gets_side_row(i) AND EXISTS (SELECT FROM lease.guarded g WHERE g.type = p_type);
END
$$;

-- Locks a resource against starts. Returns the fences on it and on its table whose runs care about the edit.
-- p_is_new: the edit creates the resource. Reading its side row back would make SERIALIZABLE inserts conflict.
CREATE OR REPLACE FUNCTION lease.lock_for_edit(p_type text, p_id text, p_is_new boolean) RETURNS bigint[]
LANGUAGE plpgsql AS $$
DECLARE
  v_row_fence bigint;
  v_table_fence bigint;
  v_wanted_until timestamptz;
BEGIN
  PERFORM pg_advisory_xact_lock_shared(lease.table_lock_class(), hashtext(p_type));
  IF current_setting('transaction_isolation') = 'read committed' THEN
    SELECT s.fence, s.wanted_until INTO v_table_fence, v_wanted_until
      FROM lease.guard_stripe s WHERE s.type = p_type AND s.no = 0;
  ELSE
    SELECT s.fence, s.wanted_until INTO v_table_fence, v_wanted_until
      FROM lease.guard_stripe s WHERE s.type = p_type AND s.no = pg_backend_pid() % lease.stripe_count() FOR KEY SHARE;
  END IF;
  IF NOT FOUND THEN
    PERFORM lease.refuse_old_snapshot(p_type);
    RETURN '{}'::bigint[];
  END IF;
  IF v_wanted_until > clock_timestamp() THEN
    PERFORM lease.yield_to_queued_start(p_type);
  END IF;
  v_row_fence := lease.lock_side_row(p_type, p_id, p_is_new);
  RETURN array_remove(ARRAY[
    CASE WHEN v_row_fence IS NULL THEN NULL WHEN lease.is_heeded(v_row_fence) THEN v_row_fence END,
    CASE WHEN nullif(v_table_fence, v_row_fence) IS NULL THEN NULL WHEN lease.is_heeded(v_table_fence) THEN v_table_fence END
  ], NULL);
END
$$;

-- Returns the fence on the side row, which it creates for a new resource.
CREATE OR REPLACE FUNCTION lease.lock_side_row(p_type text, p_id text, p_is_new boolean) RETURNS bigint
LANGUAGE plpgsql AS $$
DECLARE
  v_fence bigint;
BEGIN
  IF lease.gets_side_row(p_id) IS NOT TRUE THEN
    RETURN NULL;
  ELSIF p_is_new THEN
    INSERT INTO lease.side_row (id, type) VALUES (p_id, p_type) ON CONFLICT DO NOTHING;
    IF FOUND THEN
      RETURN NULL;
    END IF;
    PERFORM set_config('lease.has_reused_id', 'on', true);
  END IF;
  SELECT r.fence INTO v_fence FROM lease.side_row r WHERE r.id = p_id AND r.type = p_type FOR SHARE;
  IF NOT FOUND THEN
    PERFORM lease.hold_starts(p_type);
    SELECT r.fence INTO v_fence FROM lease.side_row r WHERE r.id = p_id AND r.type = p_type;
  END IF;
  RETURN v_fence;
END
$$;

-- Does for many edits under READ COMMITTED what the full check does for one that no run cares about. p_ids: their
-- resources, each once; an UPDATE has kept them. Returns false if the edits need the full check after all.
-- A fence is looked up after its row is locked, with a snapshot that shows its run.
CREATE OR REPLACE FUNCTION lease.pass_rows(p_type text, p_no int, p_operation text, p_ids text[]) RETURNS boolean
LANGUAGE plpgsql SET plan_cache_mode = force_generic_plan AS $$
DECLARE
  v_fence bigint;
  v_fences bigint[];
  v_count bigint;
BEGIN
  PERFORM pg_advisory_xact_lock_shared(lease.table_lock_class(), hashtext(p_type));
  SELECT s.fence INTO v_fence FROM lease.guard_stripe s
   WHERE s.type = p_type AND s.no = 0 AND (s.wanted_until > clock_timestamp()) IS NOT TRUE;
  IF NOT FOUND OR v_fence IS NOT NULL AND lease.is_heeded(v_fence) THEN
    RETURN false;
  ELSIF p_no = 0 AND p_operation = 'INSERT' THEN
    INSERT INTO lease.side_row (id, type) SELECT i, p_type FROM unnest(p_ids) i WHERE lease.gets_side_row(i)
    ON CONFLICT DO NOTHING;
    GET DIAGNOSTICS v_count = ROW_COUNT;
    RETURN v_count = cardinality(p_ids);
  END IF;
  SELECT count(*), array_agg(q.fence) FILTER (WHERE q.fence IS NOT NULL) INTO v_count, v_fences
    FROM (SELECT r.fence FROM lease.side_row r WHERE r.id = ANY (p_ids) AND r.type = p_type FOR SHARE) q;
  IF v_count < cardinality(p_ids) THEN
    IF v_count < (SELECT count(*) FROM unnest(p_ids) i WHERE lease.gets_side_row(i)) THEN   -- as in a cascading delete
      PERFORM lease.hold_starts(p_type);
      v_fences := ARRAY(SELECT r.fence FROM lease.side_row r WHERE r.id = ANY (p_ids) AND r.type = p_type AND r.fence IS NOT NULL);
    END IF;
  END IF;
  IF v_fences IS NOT NULL THEN
    IF EXISTS (SELECT FROM (SELECT DISTINCT unnest(v_fences) OFFSET 0) f (fence) WHERE lease.is_heeded(f.fence)) THEN
      RETURN false;
    END IF;
  END IF;
  IF p_no = 0 AND p_operation = 'DELETE' THEN
    PERFORM lease.retire_id(p_type, i, p_operation) FROM unnest(p_ids) i;
  END IF;
  RETURN true;
END
$$;

-- Refuses an edit that met the fence of a run, or admits and records it. p_no: the member whose row was edited.
CREATE OR REPLACE FUNCTION lease.check_side_edit(p_type text, p_no int, p_id text, p_fence bigint, p_operation text,
  p_old record, p_new record, p_removes_resource boolean)
RETURNS void LANGUAGE plpgsql SET jit = off AS $$
DECLARE
  m constant lease.guard_member := lease.member(p_type, p_no);
  v_columns constant text[] := lease.watched_columns(m);
BEGIN
  IF lease.admit_edit(p_type, p_id, p_fence, m.relation, v_columns, p_removes_resource) THEN
    INSERT INTO lease.admitted_edit (fence, type, id, at, by, related_table, old, new)
    VALUES (p_fence, p_type, p_id, clock_timestamp(), session_user, CASE WHEN p_no > 0 THEN m.relation::text END,
            CASE WHEN p_operation <> 'INSERT' THEN lease.row_text(p_old, v_columns) END,
            CASE WHEN p_operation <> 'DELETE' THEN lease.row_text(p_new, v_columns) END);
  END IF;
EXCEPTION WHEN undefined_column THEN   -- the row is of another table, or the snapshot is older than a migration
  PERFORM lease.record_unknown_edits(p_type, ARRAY[p_fence]);
END
$$;

-- An edit whose resources cannot be found counts as an edit of all. Without a live run it is admitted.
CREATE OR REPLACE FUNCTION lease.check_unknown_edit(p_type text, p_relation oid) RETURNS void
LANGUAGE plpgsql SET jit = off AS $$
DECLARE
  v_fence bigint;
BEGIN
  FOREACH v_fence IN ARRAY lease.hold_and_list_runs(p_type) LOOP
    IF lease.admit_edit(p_type, '*', v_fence, p_relation, NULL, true) THEN
      PERFORM lease.record_unknown_edits(p_type, ARRAY[v_fence]);
    END IF;
  END LOOP;
  PERFORM lease.mark_relinked(p_type, '*') FROM lease.guarded g WHERE g.type = p_type;
END
$$;

-- TRUNCATE fires no row's trigger, so it counts as an edit of all. A detached partition keeps this trigger.
CREATE OR REPLACE FUNCTION lease.check_truncate(p_type text, p_no int, p_relation oid) RETURNS void
LANGUAGE plpgsql SET jit = off AS $$
DECLARE
  v_runs constant bigint[] := lease.hold_and_list_runs(p_type);
  m constant lease.guard_member := lease.member(p_type, p_no);
BEGIN
  IF p_relation IN (SELECT lease.guard_tree(m.relation)) THEN
    PERFORM lease.refuse_truncate(p_type, n.nspname, c.relname)
       FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
      WHERE c.oid = p_relation AND (lease.live_among(v_runs) IS NOT NULL OR v_runs && lease.verifying_fences());
    PERFORM lease.record_unknown_edits(p_type, v_runs);
  END IF;
  IF p_no = 0 AND p_relation = m.relation THEN
    DELETE FROM lease.side_row d WHERE d.type = p_type AND d.id = ANY (ARRAY(
      SELECT r.id FROM lease.side_row r WHERE r.type = p_type AND (r.fence = ANY (v_runs)) IS NOT TRUE
         FOR UPDATE SKIP LOCKED));
  END IF;
END
$$;

-- No row has this id any more, unless the same statement gave it to another one. The trigger for a statement's inserts
-- can fire before that for its deletes.
CREATE OR REPLACE FUNCTION lease.retire_id(p_type text, p_id text, p_operation text) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  IF (p_operation = 'UPDATE' OR current_setting('lease.has_reused_id', true) IS NOT DISTINCT FROM 'on')
     AND lease.side_missing(p_type, ARRAY[p_id]) IS NULL THEN
    RETURN;
  END IF;
  PERFORM lease.delete_side_row(p_type, p_id);
  IF current_setting('transaction_isolation') = 'read committed' THEN
    DELETE FROM lease.relinked r WHERE r.id = p_id AND r.type = p_type;
    IF FOUND THEN
      PERFORM lease.hold_starts(p_type);
      PERFORM lease.mark_relinked(p_type, '*');
    END IF;
  END IF;
END
$$;

-- Leaves a side row that other edits have locked, rather than wait for them. Within lease.apply, a trigger fired by a
-- parked edit can meet a fence whose lease is not written yet.
CREATE OR REPLACE FUNCTION lease.delete_side_row(p_type text, p_id text) RETURNS void
LANGUAGE plpgsql AS $$
DECLARE
  v_fresh_fence bigint;
BEGIN
  DELETE FROM lease.side_row r
   WHERE r.type = p_type
     AND r.id = (SELECT x.id FROM lease.side_row x WHERE x.id = p_id AND x.type = p_type FOR UPDATE SKIP LOCKED)
  RETURNING CASE WHEN age(r.xmin) <= 0 THEN r.fence END INTO v_fresh_fence;
  IF v_fresh_fence IS NOT NULL AND lease.is_being_granted(v_fresh_fence) THEN
    PERFORM lease.refuse_covered(p_type, p_id, v_fresh_fence, (lease.member(p_type, 0)).relation, '{}', false);
  END IF;
END
$$;

RESET ROLE;
