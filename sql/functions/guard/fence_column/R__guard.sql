SET LOCAL ROLE lease_owner;

-- What the triggers of a guarded table do. Which triggers those are, and when they fire: R__guard_table.sql.
--
-- They run in whatever transaction edits the table, with the owner's rights and a pinned search_path, and they never wait. Nothing here
-- may run a stranger's code with those rights: values become text by their types' output functions (format, concat_ws), which only a
-- superuser can make, and never by a cast, which anybody can.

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

-- TRUNCATE fires no row's trigger and takes the stamps away. It is refused while a run over the type can finish, or an old snapshot could hide one.
CREATE OR REPLACE FUNCTION lease.guard_truncate() RETURNS trigger
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  g record;
BEGIN
  SELECT * INTO g FROM lease.guard_of(TG_RELID);
  IF g.is_registered AND (lease.runs_watching(g.type) <> '{}' OR current_setting('transaction_isolation') <> 'read committed') THEN
    PERFORM lease.refuse_truncate(g.type, TG_TABLE_SCHEMA, TG_TABLE_NAME);
  END IF;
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
GRANT EXECUTE ON FUNCTION lease.guard_row, lease.guard_truncate, lease.guard_columns TO PUBLIC;
RESET ROLE;
