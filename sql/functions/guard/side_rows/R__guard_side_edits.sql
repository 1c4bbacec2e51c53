SET LOCAL ROLE lease_owner;

-- How an edit meets a start on side rows. These run in the application's transaction, under the generated triggers.
--
--                          an edit holds, until it commits       a start, which gives up rather than waits
--   one resource           its side row, FOR SHARE               updates the side row
--   the whole table        the type's advisory lock, shared      takes it exclusively, and fences every stripe
--   resources not known    every stripe, FOR SHARE               updates any one stripe
--
-- If the edit is first, the start is busy. If the start is first, the edit sees its fence or, with an older snapshot,
-- fails with 40001 on the updated row.

CREATE OR REPLACE FUNCTION lease.stripe_count() RETURNS int LANGUAGE sql IMMUTABLE AS 'SELECT 32';

-- The class of the advisory locks on whole tables. Their id is hashtext(type).
CREATE OR REPLACE FUNCTION lease.table_lock_class() RETURNS int LANGUAGE sql IMMUTABLE AS 'SELECT 1279611220';

-- A longer id is in no valid resource name, and might not fit into the index.
CREATE OR REPLACE FUNCTION lease.gets_side_row(p_id text) RETURNS boolean
LANGUAGE sql IMMUTABLE AS 'SELECT octet_length(p_id) <= 1200';

CREATE OR REPLACE FUNCTION lease.refuse_old_snapshot(p_type text) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  RAISE EXCEPTION 'the guard of % was changed after this transaction began', p_type
    USING ERRCODE = 'serialization_failure', HINT = 'Retry the transaction.';
END
$$;

-- Keeps all starts over the type out, for an edit whose row other transactions can still link to any resource.
CREATE OR REPLACE FUNCTION lease.hold_starts(p_type text) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  PERFORM pg_advisory_xact_lock_shared(lease.table_lock_class(), hashtext(p_type));
  PERFORM FROM lease.guard_stripe s WHERE s.type = p_type ORDER BY s.no FOR SHARE;
  IF NOT FOUND THEN
    PERFORM lease.refuse_old_snapshot(p_type);
  END IF;
END
$$;

-- Locks a resource against starts. Returns the fences on it and on its table whose runs can still finish.
-- p_is_new: the edit creates the resource. Reading its side row back would make SERIALIZABLE inserts conflict.
CREATE OR REPLACE FUNCTION lease.lock_for_edit(p_type text, p_id text, p_is_new boolean) RETURNS bigint[]
LANGUAGE plpgsql AS $$
DECLARE
  v_stripe constant int := pg_backend_pid() % lease.stripe_count();
  v_row_fence bigint;
  v_table_fence bigint;
  v_fence bigint;
  v_fences bigint[] := '{}'::bigint[];
  v_wanted_until timestamptz;
  is_settled boolean := NOT lease.gets_side_row(p_id);
BEGIN
  PERFORM pg_advisory_xact_lock_shared(lease.table_lock_class(), hashtext(p_type));
  IF current_setting('transaction_isolation') = 'read committed' THEN
    SELECT s.fence, s.wanted_until INTO v_table_fence, v_wanted_until
      FROM lease.guard_stripe s WHERE s.type = p_type AND s.no = v_stripe;
  ELSE
    SELECT s.fence, s.wanted_until INTO v_table_fence, v_wanted_until
      FROM lease.guard_stripe s WHERE s.type = p_type AND s.no = v_stripe FOR KEY SHARE;
  END IF;
  IF NOT FOUND THEN
    PERFORM lease.refuse_old_snapshot(p_type);
  ELSIF v_wanted_until > clock_timestamp() THEN
    PERFORM lease.yield_to_queued_start(p_type);
  END IF;

  IF p_is_new AND NOT is_settled THEN
    INSERT INTO lease.side_row (id, type) VALUES (p_id, p_type) ON CONFLICT DO NOTHING;
    is_settled := FOUND;
  END IF;
  IF NOT is_settled THEN
    SELECT r.fence INTO v_row_fence FROM lease.side_row r WHERE r.id = p_id AND r.type = p_type FOR SHARE;
    IF NOT FOUND THEN   -- its INSERT trigger has not fired yet, or another transaction has just replaced the row
      PERFORM lease.hold_starts(p_type);
      SELECT r.fence INTO v_row_fence FROM lease.side_row r WHERE r.id = p_id AND r.type = p_type;
    END IF;
  END IF;
  FOREACH v_fence IN ARRAY array_remove(ARRAY[v_row_fence, nullif(v_table_fence, v_row_fence)], NULL) LOOP
    IF EXISTS (SELECT FROM lease.lease l WHERE l.fence = v_fence AND lease.can_finish(l.state, l.claim_id, l.overtaken))
       OR EXISTS (SELECT FROM lease.basis_grant b WHERE b.fence = v_fence AND b.is_watched) THEN
      v_fences := v_fences || v_fence;
    END IF;
  END LOOP;
  RETURN v_fences;
END
$$;

-- Refuses an edit that met the fence of a run, or admits and records it. p_no: the member whose row was edited.
CREATE OR REPLACE FUNCTION lease.check_side_edit(p_type text, p_no int, p_id text, p_fence bigint, p_operation text,
  p_old record, p_new record, p_removes_resource boolean)
RETURNS void LANGUAGE plpgsql AS $$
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
END
$$;

-- Within lease.apply, a trigger fired by a parked edit can meet a fence whose lease is not written yet.
CREATE OR REPLACE FUNCTION lease.delete_side_row(p_type text, p_id text) RETURNS void
LANGUAGE plpgsql AS $$
DECLARE
  v_fresh_fence bigint;
BEGIN
  DELETE FROM lease.side_row r WHERE r.id = p_id AND r.type = p_type
  RETURNING CASE WHEN age(r.xmin) <= 0 THEN r.fence END INTO v_fresh_fence;
  IF v_fresh_fence IS NOT NULL AND lease.is_being_granted(v_fresh_fence) THEN
    PERFORM lease.refuse_covered(p_type, p_id, v_fresh_fence, (lease.member(p_type, 0)).relation, '{}', false);
  END IF;
END
$$;

RESET ROLE;
