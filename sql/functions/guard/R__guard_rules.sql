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
    SELECT l.state, l.lease_until INTO v_state, v_until FROM lease.guard_run l WHERE l.fence = p_fence FOR SHARE SKIP LOCKED;
    is_ours := FOUND;
    RAISE EXCEPTION USING ERRCODE = 'LE000', MESSAGE = 'takes the lock back';
  EXCEPTION WHEN SQLSTATE 'LE000' THEN NULL;
  END;
  IF NOT is_ours THEN   -- somebody has it in hand; or it was granted anew a moment ago, and this fence has no lease any more
    SELECT l.state, NULL::timestamptz INTO v_state, v_until FROM lease.guard_run l WHERE l.fence = p_fence;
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
  l record;
  t record;
  v_what text;
BEGIN
  SELECT * INTO g FROM lease.guarded x WHERE x.type = p_type;
  IF NOT FOUND THEN
    RAISE EXCEPTION 'this row cannot be changed while a lease covers it' USING ERRCODE = 'LE010';
  END IF;
  p_type := split_part(p_type, '@', 1);
  SELECT c.relname, n.nspname INTO t
    FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace WHERE c.oid = p_relation;
  v_what := concat(CASE WHEN g.has_side_rows AND p_relation <> g.relation THEN t.relname || ' of ' END,
                   CASE WHEN p_id = '*' THEN 'any ' || g.label ELSE g.label || ' ' || p_id END);
  SELECT * INTO l FROM lease.guard_run x WHERE x.fence = p_fence;
  IF NOT FOUND THEN
    RAISE EXCEPTION '% cannot be changed right now', v_what
      USING ERRCODE = 'LE010', SCHEMA = t.nspname, TABLE = t.relname, HINT = 'Try again.',
      DETAIL = format('Type %s, id %s; fence %s; its lease has just ended or is being granted.', p_type, p_id, p_fence);
  END IF;
  RAISE EXCEPTION '% cannot be changed while % % is using it', v_what, l.kind, l.lease
    USING ERRCODE = 'LE010', SCHEMA = t.nspname, TABLE = t.relname,
    DETAIL = format('Type %s, id %s; kind %s, run %s, holder %s; fence %s; since %s; ', p_type, p_id, l.kind, l.lease,
                    l.holder, p_fence, coalesce(lease.utc(l.since), 'unknown'))
      || CASE WHEN (l.state <> 'held' OR l.lease_until <= clock_timestamp()) AND p_fence = ANY (lease.verifying_fences())
                THEN 'it has ended, but a transaction with its results is still open.'
              WHEN l.state <> 'held' THEN 'it has just ended: try again.'
              WHEN l.lease_until IS NULL THEN 'without an expiry: an operator has to resolve it.'
              ELSE format('until %s, in %s s, unless it is renewed.', lease.utc(l.lease_until),
                          greatest(0, round(extract(epoch FROM l.lease_until - clock_timestamp()), 3))) END,
    HINT = CASE WHEN p_may_edit THEN 'You may edit this row, but not delete it or change its key.'
                ELSE concat(CASE WHEN NOT g.has_side_rows OR p_relation = g.relation
                                 THEN 'Only its columns ' || array_to_string(p_columns, ', ') || ' are guarded. ' END,
                            CASE WHEN p_id = '*' AND p_columns IS NULL THEN 'After a migration, the guard cannot tell whose row this is. ' END,
                            lease.more_about(l.kind, l.lease)) END;
END
$$;

-- A live lease admits only its holder and logins with an exception, and neither may remove the resource. While
-- verified results are being committed, only the holder is admitted.
-- Returns whether the run is to be told of the edit. Locks: as lease.stamp_is_live. Errors: LE010, 40001.
CREATE OR REPLACE FUNCTION lease.admit_edit(p_type text, p_id text, p_fence bigint, p_relation oid, p_columns text[],
  p_removes_resource boolean)
RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
  l record;
  is_holder boolean;
  may_edit boolean;
  is_recorded boolean;
BEGIN
  SELECT * INTO l FROM lease.guard_run x WHERE x.fence = p_fence;
  IF l.state IS DISTINCT FROM 'held' OR NOT lease.stamp_is_live(p_fence, l.lease_until) THEN
    is_recorded := lease.is_heeded(p_fence);
    IF is_recorded AND p_fence = ANY (lease.verifying_fences()) THEN
      PERFORM lease.refuse_covered(p_type, p_id, p_fence, p_relation, p_columns, false);
    END IF;
    RETURN is_recorded;
  END IF;
  is_holder := lease.is_presented(p_fence, l.claim_id);
  may_edit := is_holder OR lease.is_excepted(p_type, p_id) AND p_fence <> ALL (lease.verifying_fences());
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
    MESSAGE = format('%I.%I cannot be truncated while a run may be using it: it is guarded as %s', p_schema, p_table, p_type),
    HINT = 'Use DELETE, or wait until the runs over the type have ended.';
END
$$;

-- One of the fences whose run is live; NULL if there is none.
CREATE OR REPLACE FUNCTION lease.live_among(p_fences bigint[]) RETURNS bigint
LANGUAGE plpgsql AS $$
BEGIN
  RETURN (SELECT min(l.fence) FROM lease.guard_run l
           WHERE l.fence = ANY (p_fences) AND CASE WHEN l.state = 'held' THEN lease.stamp_is_live(l.fence, l.lease_until) END);
END
$$;

-- A transaction that has verified a grant shares this advisory lock until it ends. (333 is any mark that fits beside a
-- fence in the key.) A lock on the run's row would block its renewals.
CREATE OR REPLACE FUNCTION lease.verify_lock(p_fence bigint) RETURNS bigint
LANGUAGE sql IMMUTABLE AS 'SELECT 333::bigint << 53 | p_fence';

-- The fences that other transactions have verified.
CREATE OR REPLACE FUNCTION lease.verifying_fences() RETURNS bigint[]
LANGUAGE plpgsql AS $$
BEGIN
  RETURN ARRAY(SELECT (l.classid::bigint << 32 | l.objid::bigint) & (1::bigint << 53) - 1 FROM pg_locks l
                WHERE l.locktype = 'advisory' AND l.objsubid = 1 AND l.classid::bigint >> 21 = 333 AND l.mode = 'ShareLock'
                  AND l.pid IS DISTINCT FROM pg_backend_pid()
                  AND l.database = (SELECT d.oid FROM pg_database d WHERE d.datname = current_database()));
END
$$;

-- For the transaction that writes a run's results. Raises LE101, whose message begins with the cause, unless the grant
-- is live and its rows are unchanged. Until the transaction ends, no edit of them is admitted and no other run gets them.
-- p_compare: also look for migrations that bypassed the triggers. A snapshot shows an old expiry, so above READ COMMITTED
-- only the transaction's first call checks it; that call raises 40001 if the run was renewed since the snapshot.
CREATE OR REPLACE FUNCTION lease_guard.verify(p_fence bigint, p_claim_id text, p_compare boolean DEFAULT true) RETURNS void
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET jit = off AS $$
DECLARE
  l record;
  v_cause text;
BEGIN
  IF NOT EXISTS (SELECT FROM lease.guard_run x WHERE x.fence = p_fence AND x.claim_id::text = lower(p_claim_id)) THEN
    v_cause := 'lost';
  ELSE
    PERFORM pg_advisory_xact_lock_shared(lease.verify_lock(p_fence));
    SELECT * INTO l FROM lease.guard_run x WHERE x.fence = p_fence;
    v_cause := CASE WHEN NOT FOUND THEN 'lost'
                    WHEN l.obstacle IS NOT NULL THEN l.obstacle
                    WHEN EXISTS (SELECT FROM lease.admitted_edit e WHERE e.fence = p_fence) THEN 'changed'
                    WHEN p_compare AND lease.is_newly_in_doubt(l.types) THEN 'changed'
                    WHEN current_setting('transaction_isolation') <> 'read committed'
                         AND current_setting('lease.verified', true) = p_fence::text THEN NULL
                    WHEN NOT lease.stamp_is_live(p_fence, l.lease_until) OR l.lease_until <= clock_timestamp()
                      THEN 'expired' END;
  END IF;
  IF v_cause IS NOT NULL THEN
    RAISE EXCEPTION '%: results under fence % must not be committed', v_cause, p_fence USING ERRCODE = 'LE101';
  END IF;
  PERFORM set_config('lease.verified', p_fence::text, true);
END
$$;
GRANT EXECUTE ON FUNCTION lease_guard.verify TO PUBLIC;

RESET ROLE;
