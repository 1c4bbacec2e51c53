SET LOCAL ROLE lease_owner;

-- Who may edit a covered row. Both forms of the guard decide by these functions.

-- Whether a stamp's lease, which a plain read shows as held until p_lease_until, covers its rows now.
--
-- Under READ COMMITTED an unexpired lease needs no second look. Any other one is looked at FOR SHARE SKIP LOCKED in a
-- subtransaction that is rolled back, so that no lock stays: an expiry that was read may be about to move (whoever renews has the
-- lease locked: it counts as live), or have moved since an old snapshot was taken (the look fails with 40001, which is passed on:
-- nobody is refused, or let in, by an old snapshot's word).
-- Locks: the lease's row, FOR SHARE, for a moment. Errors: 40001 under REPEATABLE READ and SERIALIZABLE.
CREATE OR REPLACE FUNCTION lease.stamp_is_live(p_fence bigint, p_lease_until timestamptz) RETURNS boolean
LANGUAGE plpgsql AS $$
DECLARE
  v_state text; v_until timestamptz; is_ours boolean;
BEGIN
  IF (p_lease_until IS NULL OR p_lease_until > clock_timestamp()) AND current_setting('transaction_isolation') = 'read committed' THEN
    RETURN true;
  END IF;
  BEGIN
    SELECT l.state, l.lease_until INTO v_state, v_until FROM lease.lease l WHERE l.fence = p_fence FOR SHARE SKIP LOCKED;
    is_ours := FOUND;
    RAISE EXCEPTION USING ERRCODE = 'LE000', MESSAGE = 'takes the lock back';
  EXCEPTION WHEN SQLSTATE 'LE000' THEN NULL;
  END;
  IF NOT is_ours THEN   -- somebody has it in hand; or it was granted anew a moment ago, and this fence has no lease any more
    SELECT l.state, NULL INTO v_state, v_until FROM lease.lease l WHERE l.fence = p_fence;
  END IF;
  RETURN coalesce(v_state = 'held' AND (v_until IS NULL OR v_until > clock_timestamp()), false);
END
$$;

-- Raises LE010, naming the lease in the way. p_may_edit: the session may edit the row, but tried to remove it.
-- p_type NULL: a user has put the trigger on an unregistered table, and learns nothing about the lease.
CREATE OR REPLACE FUNCTION lease.refuse_covered(p_type text, p_id text, p_fence bigint, p_relation oid,
  p_columns text[], p_may_edit boolean)
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
  g lease.guarded;
  l lease.lease;
  t record;
  v_what text;
BEGIN
  SELECT * INTO g FROM lease.guarded x WHERE x.type = p_type;
  IF NOT FOUND THEN
    RAISE EXCEPTION 'this row cannot be changed while a lease covers it' USING ERRCODE = 'LE010';
  END IF;
  SELECT c.relname, n.nspname INTO t
    FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace WHERE c.oid = p_relation;
  v_what := concat(CASE WHEN g.has_side_rows AND p_relation <> g.relation THEN t.relname || ' of ' END,
                   g.label, ' ', p_id);
  SELECT * INTO l FROM lease.lease x WHERE x.fence = p_fence;
  IF NOT FOUND THEN
    RAISE EXCEPTION '% cannot be changed right now', v_what
      USING ERRCODE = 'LE010', SCHEMA = t.nspname, TABLE = t.relname, HINT = 'Try again.',
      DETAIL = format('Type %s, id %s; fence %s; its lease has just ended or is being granted.', p_type, p_id, p_fence);
  END IF;
  RAISE EXCEPTION '% cannot be changed while % % is using it', v_what, l.kind, l.lease
    USING ERRCODE = 'LE010', SCHEMA = t.nspname, TABLE = t.relname,
    DETAIL = format('Type %s, id %s; kind %s, run %s, holder %s; fence %s; since %s; ', p_type, p_id, l.kind, l.lease,
                    l.holder, p_fence, coalesce(lease.utc(l.since), 'unknown'))
      || CASE WHEN l.state <> 'held' THEN 'it has just ended: try again.'
              WHEN l.lease_until IS NULL THEN 'without an expiry: an operator has to resolve it.'
              ELSE format('until %s, in %s s, unless it is renewed.', lease.utc(l.lease_until),
                          greatest(0, round(extract(epoch FROM l.lease_until - clock_timestamp()), 3))) END,
    HINT = CASE WHEN p_may_edit THEN 'You may edit this row, but not delete it or change its key.'
                ELSE concat(CASE WHEN NOT g.has_side_rows OR p_relation = g.relation
                                 THEN format('Only its columns %s are guarded. ', array_to_string(p_columns, ', ')) END,
                            'More: leasectl show ', lease.shell_word(l.kind || '/' || l.lease)) END;
END
$$;

-- A live lease admits only its holder and logins with an exception, and neither may remove the resource.
-- Returns whether the run is to be told of the edit. Locks: as lease.stamp_is_live. Errors: LE010, 40001.
CREATE OR REPLACE FUNCTION lease.admit_edit(p_type text, p_id text, p_fence bigint, p_relation oid, p_columns text[],
  p_removes_resource boolean)
RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
  l lease.lease;
  is_holder boolean;
  may_edit boolean;
BEGIN
  SELECT * INTO l FROM lease.lease x WHERE x.fence = p_fence;
  IF l.state IS DISTINCT FROM 'held' OR NOT lease.stamp_is_live(p_fence, l.lease_until) THEN
    RETURN lease.can_finish(l.state, l.claim_id, l.overtaken) OR lease.is_watched(p_fence);
  END IF;
  is_holder := lease.is_presented(p_fence, l.claim_id);
  may_edit := is_holder OR lease.is_excepted(p_type, p_id);
  IF p_removes_resource OR NOT may_edit THEN
    PERFORM lease.refuse_covered(p_type, p_id, p_fence, p_relation, p_columns, may_edit);
  END IF;
  RETURN NOT is_holder;
END
$$;

CREATE OR REPLACE FUNCTION lease.refuse_truncate(p_type text, p_schema name, p_table name) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  RAISE EXCEPTION USING ERRCODE = 'LE011', SCHEMA = p_schema, TABLE = p_table,
    MESSAGE = format('%I.%I cannot be truncated: it is guarded as %s', p_schema, p_table, p_type),
    HINT = format('Use DELETE, or remove the guard first: SELECT lease.unguard_table(%L)', p_type);
END
$$;

RESET ROLE;
