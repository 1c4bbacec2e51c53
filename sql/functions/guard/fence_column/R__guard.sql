SET LOCAL ROLE lease_owner;

-- What the triggers of a guarded table do. Which triggers those are, and when they fire: R__guard_table.sql.
--
-- They run in whatever transaction edits the table, with the owner's rights and a pinned search_path, and they never wait. Nothing here
-- may run a stranger's code with those rights: values become text by their types' output functions (format, concat_ws), which only a
-- superuser can make, and never by a cast, which anybody can.

-- A guarded table is touched by functions made for it (lease_stamp), which belong to lease_stamper or lease_editor: triggers, checks and types of
-- strangers run in them with those roles' rights. They could alter such a function's attributes, never its text. But what they set without LOCAL
-- outlives the SET clauses of every function around them; a cursor WITH HOLD is run at the commit, with the session's rights; and a statement that they
-- prepare under a name of ours would be ours. So each of these functions begins with settings_as and ends with assert_settings_kept,
-- in whose texts every name is qualified: the search_path is what is in doubt.
CREATE OR REPLACE FUNCTION lease.session_settings() RETURNS text[]
LANGUAGE plpgsql AS $$
BEGIN
  RETURN ARRAY[pg_catalog.current_setting('search_path'), pg_catalog.current_setting('role'), pg_catalog.current_setting('synchronous_commit'),
    pg_catalog.current_setting('lock_timeout'), pg_catalog.current_setting('statement_timeout'), pg_catalog.current_setting('idle_in_transaction_session_timeout'),
    pg_catalog.current_setting('transaction_timeout', true), pg_catalog.current_setting('transaction_read_only'), pg_catalog.current_setting('default_transaction_read_only'),
    pg_catalog.current_setting('default_transaction_isolation'), pg_catalog.current_setting('client_encoding'), pg_catalog.current_setting('DateStyle'),
    pg_catalog.current_setting('IntervalStyle'), pg_catalog.current_setting('TimeZone'), pg_catalog.current_setting('bytea_output'),
    pg_catalog.current_setting('extra_float_digits'), pg_catalog.current_setting('standard_conforming_strings'), pg_catalog.current_setting('lease.stamping', true),
    pg_catalog.current_setting('client_min_messages'), pg_catalog.current_setting('idle_session_timeout'), pg_catalog.current_setting('client_connection_check_interval'),
    pg_catalog.current_setting('array_nulls'), pg_catalog.current_setting('row_security'), pg_catalog.current_setting('work_mem'),
    pg_catalog.current_setting('enable_indexscan'), pg_catalog.current_setting('enable_bitmapscan'), pg_catalog.current_setting('enable_nestloop'),
    (SELECT pg_catalog.count(*) FROM pg_catalog.pg_cursor() c WHERE c.is_holdable)::pg_catalog.text,
    -- How many prepared statements there are, and when the newest one was prepared. Nobody can take one away, or put his own in its place,
    -- without changing one of the two.
    (SELECT pg_catalog.concat_ws('/', pg_catalog.count(*), pg_catalog.max(p.prepare_time)) FROM pg_catalog.pg_prepared_statement() p)];
END
$$;

-- No rollback brings back what was prepared, and no function of ours stands around what runs in the commit. Whoever hears this notice sets the session up anew behind
-- the transaction, before all else (common/db.h).
CREATE OR REPLACE FUNCTION lease.distrust_session() RETURNS void
LANGUAGE plpgsql SET client_min_messages = notice AS $$
BEGIN
  RAISE NOTICE 'user-defined code may have changed the session' USING ERRCODE = 'LE016';
END
$$;

DROP FUNCTION IF EXISTS lease.give_session_up();   -- its name before

-- The settings now, for assert_settings_kept. LE012 unless it is that role who runs, and under the search_path that the function was made with:
-- the first thing in such a function, before anything of the table.
CREATE OR REPLACE FUNCTION lease.settings_as(p_role text) RETURNS text[]
LANGUAGE plpgsql AS $$
BEGIN
  IF CURRENT_USER OPERATOR(pg_catalog.<>) p_role::pg_catalog.name OR pg_catalog.current_setting('search_path') OPERATOR(pg_catalog.<>) 'pg_catalog, pg_temp'::pg_catalog.text THEN
    RAISE EXCEPTION 'a function of a guarded table was altered' USING ERRCODE = 'LE012', HINT = 'lease.guard_findings names it, and lease.repair_guard restores it.';
  END IF;
  RETURN lease.session_settings();
END
$$;

-- LE015 if a stranger's code has changed them. The rollback of the caller's subtransaction puts them back.
CREATE OR REPLACE FUNCTION lease.assert_settings_kept(p_before text[]) RETURNS void
LANGUAGE plpgsql AS $$
DECLARE
  v_now constant pg_catalog.text[] := lease.session_settings();
BEGIN
  IF p_before OPERATOR(pg_catalog.<>) v_now THEN
    PERFORM lease.distrust_session();
    RAISE EXCEPTION 'code on the guarded table changed the session' USING ERRCODE = 'LE015',
      HINT = 'One of its triggers, checks or types calls SET or set_config (give that function a SET clause instead), prepares a statement, or leaves a cursor WITH HOLD.';
  END IF;
END
$$;

-- The last thing in a transaction in which a stranger's code has run. What that has left for the commit runs there with the session's own rights: it writes to no table any
-- more. It can still set, prepare and lock what outlives the commit.
CREATE OR REPLACE FUNCTION lease.distrust_commit() RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  PERFORM pg_catalog.pg_advisory_unlock_all();
  PERFORM pg_catalog.set_config('transaction_read_only', 'on', true);
  PERFORM lease.distrust_session();
END
$$;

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

-- Whether this session writes for the lease's holder: it presents fence and claim id in the settings lease.fence and lease.claim_id
-- (SET LOCAL), under a login that was granted lease_holder. Neither number is a secret; the role is what counts.
CREATE OR REPLACE FUNCTION lease.is_presented(p_fence bigint, p_claim_id uuid) RETURNS boolean
LANGUAGE sql STABLE AS $$
  SELECT coalesce(current_setting('lease.fence', true) = p_fence::text AND lower(current_setting('lease.claim_id', true)) = p_claim_id::text, false)
     AND pg_has_role(session_user, 'lease_holder', 'MEMBER')
$$;

-- Columns of a row as text, the same in every session. An id is the text of the key, joined by colons.
CREATE OR REPLACE FUNCTION lease.row_text(p_row record, p_columns text[]) RETURNS jsonb
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET datestyle = 'ISO, YMD' SET timezone = 'UTC' SET intervalstyle = 'postgres'
SET extra_float_digits = 1 SET bytea_output = 'hex' AS $$
DECLARE
  v_text jsonb;
BEGIN
  EXECUTE 'SELECT jsonb_object(ARRAY[' || (SELECT string_agg(format(
    '%1$L, CASE WHEN num_nulls(($1).%1$I) > 0 THEN NULL WHEN pg_typeof(($1).%1$I) = ''bpchar''::regtype THEN rtrim(format(''%%s'', ($1).%1$I)) ELSE format(''%%s'', ($1).%1$I) END COLLATE "C"', c), ', ')
                                             FROM unnest(p_columns) AS c) || '])'
    INTO v_text USING p_row;
  RETURN v_text;
END
$$;

-- The columns of a table's primary key, in its order (an index may include others).
CREATE OR REPLACE FUNCTION lease.key_names(p_relation oid) RETURNS text[]
LANGUAGE plpgsql STABLE SET plan_cache_mode = force_generic_plan AS $$
BEGIN
  RETURN (SELECT array_agg(a.attname::text ORDER BY k.n)
    FROM pg_catalog.pg_index i
    CROSS JOIN LATERAL unnest(i.indkey::int2[]) WITH ORDINALITY AS k (attnum, n)
    JOIN pg_catalog.pg_attribute a ON a.attrelid = i.indrelid AND a.attnum = k.attnum
   WHERE i.indrelid = p_relation AND i.indisprimary AND k.n <= i.indnkeyatts);
END
$$;

-- A guarded table by the relation that a trigger fired on (itself or one of its partitions). columns: key and guarded columns by the names that
-- they have now, for somebody may have renamed them; the trigger lease_guard_columns, which never fires, has followed. All columns if it is gone.
-- The type is the table's name where it is not registered.
CREATE OR REPLACE FUNCTION lease.guard_of(p_relation oid, OUT type text, OUT label text, OUT is_registered boolean, OUT key_columns text[], OUT columns text[])
LANGUAGE plpgsql AS $$
DECLARE
  v_numbers int2[];
BEGIN
  SELECT coalesce(g.type, t.relname), coalesce(g.label, t.relname), g.type IS NOT NULL INTO type, label, is_registered
    FROM pg_catalog.pg_class t LEFT JOIN lease.guarded g ON g.relation = t.oid WHERE t.oid = coalesce(pg_partition_root(p_relation), p_relation);
  SELECT t.tgattr INTO v_numbers FROM pg_catalog.pg_trigger t WHERE t.tgrelid = p_relation AND t.tgname = 'lease_guard_columns';
  SELECT array_agg(a.attname ORDER BY a.attnum) INTO columns FROM pg_catalog.pg_attribute a
   WHERE a.attrelid = p_relation AND a.attnum > 0 AND NOT a.attisdropped AND (a.attnum = ANY (v_numbers) OR v_numbers IS NULL) AND a.attname <> 'lease_fence';
  key_columns := lease.key_names(p_relation);
END
$$;

-- The id of a row from the text of its columns. '?': the primary key has been dropped.
CREATE OR REPLACE FUNCTION lease.id_in(p_text jsonb, p_key_columns text[]) RETURNS text
LANGUAGE sql IMMUTABLE AS $$
  SELECT coalesce(string_agg(p_text ->> k.name, ':' ORDER BY k.n), '?') FROM unnest(p_key_columns) WITH ORDINALITY AS k (name, n)
$$;

-- Whether a row's guarded columns or its key differ, byte by byte: that needs no operator of a stranger's type, and sees what an equality
-- that ignores case would not.
CREATE OR REPLACE FUNCTION lease.is_changed(p_relation oid, p_old record, p_new record) RETURNS boolean
LANGUAGE plpgsql AS $$
DECLARE
  v_columns constant text[] := (lease.guard_of(p_relation)).columns;
  is_changed boolean;
BEGIN
  EXECUTE format('SELECT record_image_ne(ROW(%s), ROW(%s))', (SELECT string_agg(format('($1).%I', c), ', ') FROM unnest(v_columns) c),
                 (SELECT string_agg(format('($2).%I', c), ', ') FROM unnest(v_columns) c)) INTO is_changed USING p_old, p_new;
  RETURN is_changed;
END
$$;

CREATE OR REPLACE FUNCTION lease.utc(p_at timestamptz) RETURNS text
LANGUAGE sql STABLE AS $$
  SELECT to_char(p_at AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"')
$$;

-- Tells the person whose edit meets a live lease what is in the way, until when, and where to find out more. Always raises LE010.
DROP FUNCTION IF EXISTS lease.refuse_edit(oid, record, bigint, boolean);
CREATE OR REPLACE FUNCTION lease.refuse_edit(p_relation oid, p_row record, p_fence bigint) RETURNS void
LANGUAGE plpgsql AS $$
DECLARE
  g record;
BEGIN
  SELECT * INTO g FROM lease.guard_of(p_relation);
  PERFORM lease.refuse_covered(CASE WHEN g.is_registered THEN g.type END, lease.id_in(lease.row_text(p_row, g.columns), g.key_columns), p_fence, p_relation, g.columns, false);
END
$$;

CREATE OR REPLACE FUNCTION lease.has_same_id(p_relation oid, p_old record, p_new record) RETURNS boolean
LANGUAGE plpgsql AS $$
DECLARE
  v_key constant text[] := lease.key_names(p_relation);
BEGIN
  RETURN lease.row_text(p_old, v_key) = lease.row_text(p_new, v_key);
END
$$;

CREATE OR REPLACE FUNCTION lease.refuse_stamp(p_relation oid, p_row record) RETURNS void
LANGUAGE plpgsql AS $$
DECLARE
  g record;
BEGIN
  SELECT * INTO g FROM lease.guard_of(p_relation);
  RAISE EXCEPTION USING ERRCODE = 'LE013',
    MESSAGE = format('lease_fence of %s %s can be set only by a lease', g.label, lease.id_in(lease.row_text(p_row, g.columns), g.key_columns)),
    HINT = 'Leave the column lease_fence out of the statement, or NULL in rows that you insert.';
END
$$;

-- Records an edit of a row whose lease has lapsed and may still be finished. A table that is not registered records nothing: anybody may
-- put this trigger on a table of his own, and none may tell a run that its contracts have changed.
CREATE OR REPLACE FUNCTION lease.record_edit(p_relation oid, p_fence bigint, p_old record, p_new record, p_has_old boolean, p_has_new boolean) RETURNS void
LANGUAGE plpgsql AS $$
DECLARE
  g record; v_old jsonb; v_new jsonb;
BEGIN
  SELECT * INTO g FROM lease.guard_of(p_relation);
  IF g.is_registered THEN
    v_old := CASE WHEN p_has_old THEN lease.row_text(p_old, g.columns) END;
    v_new := CASE WHEN p_has_new THEN lease.row_text(p_new, g.columns) END;
    INSERT INTO lease.admitted_edit (fence, type, id, at, by, old, new)
    VALUES (p_fence, g.type, lease.id_in(coalesce(v_old, v_new), g.key_columns), clock_timestamp(), session_user, v_old, v_new);
  END IF;
END
$$;

-- The guard of one row that carries a stamp, or is given one. The triggers' WHEN has sorted out every other row. A row whose stamp is
-- dead and whose lease has ended is let go first: that is what most stamped rows are, whatever is edited.
--
-- Outcomes: LE010 while a live lease covers the row, unless its holder presents himself or an operator made an exception: they may edit it, but it stays where it is,
-- since a row that is deleted and inserted again would carry no stamp; LE013 for a stamp that somebody writes by hand (a dead one may be taken off, or written back by
-- who had read it, and goes along when a row moves to another partition); otherwise the edit is admitted,
-- and recorded if the lapsed lease may still be finished.
-- A lease that is absent, final or turned over is dead by a plain read: fences are not given out again, and dead stays dead. Only in the transaction that grants it
-- is one absent that lives: lease.apply writes leases behind all stamps. Whatever of a stranger's runs between the two takes no stamp off the row, nor the row out of reach.
-- Locks: as lease.stamp_is_live. Errors: LE010, LE013; 40001 under REPEATABLE READ and SERIALIZABLE.
CREATE OR REPLACE FUNCTION lease.guard_row() RETURNS trigger
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  v_fence bigint; v_state text; v_until timestamptz; v_claim uuid; is_overtaken boolean; is_unfinished boolean; is_restamped boolean; g record;
BEGIN
  -- Anybody may put this trigger on a table of his own: a column of his own type would bring its own cast.
  IF pg_typeof(CASE WHEN TG_OP = 'INSERT' THEN NEW.lease_fence ELSE OLD.lease_fence END) <> 'bigint'::regtype THEN
    RAISE EXCEPTION 'lease_fence of %.% must be a bigint', TG_TABLE_SCHEMA, TG_TABLE_NAME USING ERRCODE = 'LE012';
  END IF;
  IF TG_OP = 'INSERT' THEN
    v_fence := NEW.lease_fence;
  ELSE
    v_fence := OLD.lease_fence;
  END IF;
  SELECT l.state, l.lease_until, l.claim_id, l.overtaken INTO v_state, v_until, v_claim, is_overtaken FROM lease.lease l WHERE l.fence = v_fence;
  IF v_state IS NULL AND TG_OP <> 'INSERT' AND TG_WHEN = 'AFTER' THEN   -- a view has no such trigger: its column xmin could be of anybody's type
    IF age(OLD.xmin) <= 0 AND lease.is_being_granted(v_fence)   -- first whether this transaction has written the row: that costs next to nothing
       AND (TG_OP = 'DELETE' OR NEW.lease_fence IS DISTINCT FROM v_fence OR NOT lease.has_same_id(TG_RELID, OLD, NEW)) THEN
      PERFORM lease.refuse_edit(TG_RELID, OLD, v_fence);
    END IF;
  END IF;
  is_unfinished := lease.can_finish(v_state, v_claim, is_overtaken) OR lease.is_watched(v_fence);
  IF TG_OP = 'UPDATE' THEN
    is_restamped := NEW.lease_fence IS DISTINCT FROM v_fence;
    IF NOT is_restamped AND (is_unfinished IS NOT TRUE OR NOT lease.is_changed(TG_RELID, OLD, NEW)) THEN
      RETURN NULL;
    END IF;
  END IF;
  IF v_state = 'held' AND lease.stamp_is_live(v_fence, v_until) THEN
    IF TG_OP = 'INSERT' THEN
      PERFORM lease.refuse_stamp(TG_RELID, NEW);
    END IF;
    IF is_restamped THEN
      PERFORM lease.refuse_edit(TG_RELID, OLD, v_fence);
    END IF;
    SELECT * INTO g FROM lease.guard_of(TG_RELID);
    IF lease.admit_edit(CASE WHEN g.is_registered THEN g.type END, lease.id_in(lease.row_text(OLD, g.columns), g.key_columns), v_fence, TG_RELID, g.columns,
                        TG_OP = 'DELETE' OR g.key_columns IS NULL OR NOT lease.has_same_id(TG_RELID, OLD, NEW)) THEN
      PERFORM lease.record_edit(TG_RELID, v_fence, OLD, NEW, true, TG_OP <> 'DELETE');
    END IF;
    RETURN NULL;
  END IF;
  -- A fence that is still to be drawn would make this row covered by whoever draws it. Who writes all columns back that he has read writes an older one.
  IF TG_OP = 'INSERT' AND v_fence > lease.last_fence()
     OR is_restamped AND NEW.lease_fence IS NOT NULL AND (NEW.lease_fence < v_fence AND lease.dead_among(ARRAY[NEW.lease_fence]) <> '{}') IS NOT TRUE THEN
    PERFORM lease.refuse_stamp(TG_RELID, NEW);
  END IF;
  IF is_unfinished THEN
    PERFORM lease.record_edit(TG_RELID, v_fence, OLD, NEW, TG_OP <> 'INSERT', TG_OP <> 'DELETE');
  END IF;
  RETURN NULL;
END
$$;

-- The word that lease.apply says before it stamps rows of a table, or edits one: good for that table, in this transaction.
CREATE OR REPLACE FUNCTION lease.stamping_token(p_relation oid) RETURNS text
LANGUAGE sql AS $$
  SELECT encode(sha256(convert_to(s.secret || ' ' || p_relation || ' ' || pg_current_xact_id()::text, 'UTF8')), 'hex') FROM lease.stamping_secret s
$$;

-- Of lease_guard_stamper, and of lease_guard_editor where a table takes edits, of which all the same is true. Whatever a stamp runs in a stranger's table has the stamper's rights on every guarded table: triggers, and at no depth
-- of triggers checks, domains, generated columns and index expressions. It has not his word, and what a trigger does is never a start's.
CREATE OR REPLACE FUNCTION lease.guard_stamper() RETURNS trigger
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  IF pg_trigger_depth() <> 1 OR current_setting('lease.stamping', true) IS DISTINCT FROM lease.stamping_token(TG_RELID) THEN
    RAISE EXCEPTION 'only lease.apply may update %.% as %', TG_TABLE_SCHEMA, TG_TABLE_NAME, CASE TG_NAME WHEN 'lease_guard_editor' THEN 'lease_editor' ELSE 'lease_stamper' END
      USING ERRCODE = 'LE013';
  END IF;
  RETURN NULL;
END
$$;

-- TRUNCATE fires no row's trigger, so that nobody could tell whether a lease covers one: it is always refused.
CREATE OR REPLACE FUNCTION lease.guard_truncate() RETURNS trigger
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  g record;
BEGIN
  SELECT * INTO g FROM lease.guard_of(TG_RELID);
  PERFORM lease.refuse_truncate(g.type, TG_TABLE_SCHEMA, TG_TABLE_NAME);
  RETURN NULL;
END
$$;

-- Of lease_guard_columns, which is always disabled: it is there to have a list of columns.
CREATE OR REPLACE FUNCTION lease.guard_columns() RETURNS trigger
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  RETURN NULL;
END
$$;

-- Whoever makes a partition of a guarded table puts these triggers on it, and whoever edits it evaluates their WHEN.
GRANT EXECUTE ON FUNCTION lease.guard_row, lease.guard_truncate, lease.guard_columns, lease.guard_stamper TO PUBLIC;
GRANT USAGE ON SCHEMA lease TO lease_editor;
GRANT EXECUTE ON FUNCTION lease.session_settings, lease.distrust_session, lease.settings_as, lease.assert_settings_kept TO lease_stamper, lease_editor;
RESET ROLE;
