SET LOCAL ROLE lease_owner;

-- Fenced tables: a row may be inserted, or given another fence, only under a live and intact run.
--
-- The triggers are for each row, because partitions inherit no others. Their WHEN clauses do the work: those follow a
-- renamed column, and queue one event for each fence of a transaction instead of one for each row. That event verifies
-- again at the commit. The setting lease.fences lists the fences that the transaction has verified, as ',41,42,'; a
-- rollback ends it together with their locks.

-- Raises LE101 as lease_guard.verify does, and takes the same lock. Returns whether the commit must verify again.
CREATE OR REPLACE FUNCTION lease_guard.admit_fence(p_fence bigint) RETURNS boolean
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  v_claim_id text;
BEGIN
  IF current_setting('lease.restoring', true) = 'on'
     OR current_setting('lease.test_kit', true) = 'on' AND p_fence > 0   -- the clients' test kits pin nothing
     OR current_setting('lease.moving', true) = concat(p_fence, ' ', extract(epoch FROM statement_timestamp())) THEN
    RETURN false;
  ELSIF p_fence IS NULL THEN
    RAISE EXCEPTION 'lost: a row of a fenced table has no fence' USING ERRCODE = 'LE101',
      HINT = 'Write the fence of the run into the table''s fence column.';
  END IF;
  SELECT l.claim_id INTO v_claim_id FROM lease.guard_run l WHERE l.fence = p_fence;
  IF NOT FOUND THEN
    RAISE EXCEPTION 'lost: fence %, its run has ended, or the client does not name this database', p_fence
      USING ERRCODE = 'LE101';
  END IF;
  PERFORM lease_guard.verify(p_fence, v_claim_id, false) WHERE current_setting('lease.proposed', true) IS DISTINCT FROM p_fence::text;
  PERFORM set_config('lease.fences', coalesce(nullif(current_setting('lease.fences', true), ''), ',') || p_fence || ',', true);
  RETURN true;
END
$$;

-- An upsert that updates a row shows its fence only to a BEFORE INSERT trigger, which cannot queue an event. So this leaves
-- lease.fences to the other triggers, and notes the fence in lease.proposed. Returns false, so that no trigger fires.
CREATE OR REPLACE FUNCTION lease_guard.admit_upsert(p_fence bigint) RETURNS boolean
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  v_queued constant text := coalesce(current_setting('lease.fences', true), '');
BEGIN
  IF lease_guard.admit_fence(p_fence) THEN
    PERFORM set_config('lease.fences', v_queued, true), set_config('lease.proposed', p_fence::text, true);
  END IF;
  RETURN false;
END
$$;

CREATE OR REPLACE FUNCTION lease_guard.verify_fences() RETURNS trigger
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  PERFORM lease_guard.verify(f, (SELECT l.claim_id::text FROM lease.guard_run l WHERE l.fence = f), false)
     FROM unnest(string_to_array(btrim(current_setting('lease.fences', true), ','), ',')::bigint[]) f;
  PERFORM set_config('lease.fences', '', true);   -- after SET CONSTRAINTS, later rows need an event of their own
  RETURN NULL;
END
$$;

-- An update that moves a row to another partition fires the insert trigger. So lease.moving names the row's fence from
-- the update's beginning to its end. p_is_moving false ends it. Returns false, so that no trigger fires.
CREATE OR REPLACE FUNCTION lease_guard.note_update(p_is_moving boolean, p_fence bigint) RETURNS boolean
LANGUAGE sql AS $$
  SELECT pg_catalog.set_config('lease.moving', CASE WHEN p_is_moving
    THEN pg_catalog.concat(p_fence, ' ', extract(epoch FROM pg_catalog.statement_timestamp())) ELSE '' END, true) IS NULL
$$;
GRANT EXECUTE ON FUNCTION lease_guard.admit_fence, lease_guard.admit_upsert, lease_guard.note_update TO PUBLIC;

-- CREATE OR REPLACE cannot change a column's collation. The views that depend on these are in later files.
DO $$
BEGIN
  IF EXISTS (SELECT FROM pg_attribute a WHERE a.attrelid = to_regclass('lease_guard.fenced_tables')
                AND a.attname = 'column_name' AND a.attcollation <> '"default"'::regcollation) THEN
    DROP VIEW lease_guard.fenced_tables, lease.fenced_table_damage CASCADE;
  END IF;
END
$$;

-- From the catalog, so it follows renames. Clients pin if it has a row with needs_pin.
CREATE OR REPLACE VIEW lease_guard.fenced_tables AS
  SELECT t.tgrelid::regclass::text AS table_name, a.attname::text COLLATE "default" AS column_name,
         EXISTS (SELECT FROM pg_proc p WHERE p.proname = 'open_pin' AND p.pronamespace = 'lease_guard'::regnamespace) AS needs_pin
    FROM pg_trigger t
    JOIN pg_depend d ON d.classid = 'pg_trigger'::regclass AND d.objid = t.oid AND d.refobjid = t.tgrelid
    JOIN pg_attribute a ON a.attrelid = t.tgrelid AND a.attnum = d.refobjsubid
   WHERE t.tgname = 'lease_fence_insert' AND t.tgparentid = 0
   GROUP BY t.tgrelid, a.attname;
GRANT SELECT ON lease_guard.fenced_tables TO PUBLIC;

-- A part of lease.guard_findings.
CREATE OR REPLACE VIEW lease.fenced_table_damage AS
  WITH damage (table_name, column_name, code, finding) AS (
    SELECT f.table_name, f.column_name, 'fence_table_dropped', 'the fenced table is gone' FROM lease.fenced_table f
     WHERE NOT EXISTS (SELECT FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
                        WHERE c.oid = f.relation OR format('%I.%I', n.nspname, c.relname) = f.table_name)
    UNION
    SELECT format('%I.%I', n.nspname, c.relname), f.column_name, 'fence_not_checked',
           'stale fences are not refused: a trigger is missing or disabled, the table was replaced, or 0.4.0 fenced it'
      FROM lease.fenced_table f CROSS JOIN pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
     WHERE (c.oid = f.relation OR format('%I.%I', n.nspname, c.relname) = f.table_name)
       AND EXISTS (SELECT FROM lease.guard_tree(c.oid) p
                    WHERE 3 > (SELECT count(*) FROM pg_trigger t WHERE t.tgrelid = p AND t.tgenabled IN ('O', 'A')
                                  AND t.tgname IN ('lease_fence_upsert', 'lease_fence_insert', 'lease_fence_update')))
  )
  SELECT d.table_name COLLATE "default", d.code, d.finding,
         CASE d.code WHEN 'fence_table_dropped' THEN format('SELECT lease.unfence_table(%L)', d.table_name)
                     ELSE format('SELECT lease.fence_table(%L, %L)', d.table_name, d.column_name) END COLLATE "default" AS remedy
    FROM damage d;

-- Locks a table in short tries, so that the application's statements do not queue behind the wait.
CREATE OR REPLACE FUNCTION lease.lock_output(p_table regclass, p_mode text) RETURNS void
LANGUAGE plpgsql AS $$
DECLARE
  v_timeout constant text := current_setting('lock_timeout');
  v_until constant timestamptz := clock_timestamp() + coalesce(nullif(v_timeout::interval, '0'), '1 minute');
BEGIN
  EXECUTE format('LOCK TABLE %s IN SHARE UPDATE EXCLUSIVE MODE', p_table);   -- waits out an autovacuum
  PERFORM set_config('lock_timeout', '300ms', true);
  LOOP
    BEGIN
      EXECUTE format('LOCK TABLE %s IN %s MODE', p_table, p_mode);
      EXIT;
    EXCEPTION WHEN lock_not_available OR deadlock_detected THEN
      IF clock_timestamp() > v_until THEN
        RAISE EXCEPTION 'the triggers of % cannot be changed: other transactions keep using it', p_table
          USING ERRCODE = 'lock_not_available', HINT = 'Nothing was changed. End long transactions, and try again.';
      END IF;
    END;
    PERFORM pg_sleep(0.4);
  END LOOP;
  PERFORM set_config('lock_timeout', v_timeout, true);
END
$$;

-- Returns whether the table had any.
CREATE OR REPLACE FUNCTION lease.drop_fence_triggers(p_table regclass) RETURNS boolean
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  v_name name;
BEGIN
  FOR v_name IN SELECT t.tgname FROM pg_trigger t
                 WHERE t.tgrelid = p_table
                   AND t.tgname IN ('lease_fence_upsert', 'lease_fence_insert', 'lease_fence_update', 'lease_fence_move') LOOP
    PERFORM lease.lock_output(p_table, 'ACCESS EXCLUSIVE');
    EXECUTE format('DROP TRIGGER %I ON %s', v_name, p_table);
  END LOOP;
  RETURN FOUND;
END
$$;

CREATE OR REPLACE FUNCTION lease.create_fence_triggers(p_table regclass, p_column text) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  v_check constant text := format($sql$CASE WHEN strpos(current_setting('lease.fences', true), ',' || NEW.%1$I::text || ',') > 0
                                            THEN false ELSE lease_guard.admit_fence(NEW.%1$I) END$sql$, p_column);
  v_upsert constant text := format($sql$CASE WHEN NEW.%1$I IS NULL OR current_setting('lease.proposed', true) = NEW.%1$I::text
                                             THEN false ELSE lease_guard.admit_upsert(NEW.%1$I) END$sql$, p_column);
  v_keeps constant text := format('OLD.%1$I IS NOT DISTINCT FROM NEW.%1$I', p_column);
  v_create constant text := 'CREATE CONSTRAINT TRIGGER lease_fence_%1$s AFTER %1$s ON %2$s DEFERRABLE INITIALLY DEFERRED '
                            'FOR EACH ROW WHEN (%3$s) EXECUTE FUNCTION lease_guard.verify_fences()';
  v_ends text := 'false';
BEGIN
  PERFORM lease.lock_output(p_table, 'SHARE ROW EXCLUSIVE');
  IF (SELECT c.relkind FROM pg_class c WHERE c.oid = p_table) = 'p' THEN
    v_ends := 'lease_guard.note_update(false, NULL)';
    EXECUTE format('CREATE TRIGGER lease_fence_move BEFORE UPDATE ON %s FOR EACH ROW '
                   'WHEN (lease_guard.note_update(%s, NEW.%I)) EXECUTE FUNCTION lease_guard.verify_fences()',
                   p_table, v_keeps, p_column);
  END IF;
  EXECUTE format('CREATE TRIGGER lease_fence_upsert BEFORE INSERT ON %s FOR EACH ROW WHEN (%s) '
                 'EXECUTE FUNCTION lease_guard.verify_fences()', p_table,   -- a generated column has no value yet
                 CASE (lease.column_of(p_table, p_column)).attgenerated WHEN '' THEN v_upsert ELSE 'false' END);
  EXECUTE format(v_create, 'insert', p_table, format('CASE WHEN %s THEN true ELSE %s END', v_check, v_ends));
  EXECUTE format(v_create, 'update', p_table, format('CASE WHEN %s OR %s THEN false ELSE %s END', v_ends, v_keeps, v_check));
END
$$;

-- Makes a table check the fence in one of its columns. An intact one is left alone. Raises LE020 with a remedy.
CREATE OR REPLACE FUNCTION lease.fence_table(p_table regclass, p_column text DEFAULT 'fence') RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  PERFORM lease.assert_registrar();
  IF NOT EXISTS (SELECT FROM pg_class c WHERE c.oid = p_table AND c.relkind IN ('r', 'p')) THEN
    PERFORM lease.refuse_guard(format('%s is not a table', p_table), 'Fence the table that stores the rows.');
  ELSIF pg_partition_root(p_table) <> p_table THEN
    PERFORM lease.refuse_guard(format('%s is a partition', p_table), format('Fence the whole table: %s', pg_partition_root(p_table)));
  ELSIF (lease.column_of(p_table, p_column)).atttypid IS DISTINCT FROM 'bigint'::regtype THEN
    PERFORM lease.refuse_guard(format('%s has no bigint column %I', p_table, p_column),
                               format('A fence needs 53 bits: ALTER TABLE %s ADD COLUMN %I bigint', p_table, p_column));
  END IF;
  PERFORM lease.assert_columns(p_table, ARRAY[p_column]), lease.refuse_children(p_table);
  DELETE FROM lease.fenced_table f WHERE f.relation = p_table OR f.table_name = p_table::text;
  INSERT INTO lease.fenced_table VALUES (p_table, p_table::text, p_column);
  IF EXISTS (SELECT FROM lease.fenced_table_damage d WHERE d.table_name = p_table::text)
     OR NOT EXISTS (SELECT FROM lease_guard.fenced_tables f WHERE f.table_name = p_table::text AND f.column_name = p_column) THEN
    PERFORM lease.drop_fence_triggers(p_table);
    PERFORM lease.create_fence_triggers(p_table, p_column);
  END IF;
END
$$;

-- The table may be gone, so it is named as text.
CREATE OR REPLACE FUNCTION lease.unfence_table(p_table text) RETURNS void
LANGUAGE plpgsql AS $$
DECLARE
  v_table constant regclass := to_regclass(p_table);
BEGIN
  PERFORM lease.assert_registrar();
  DELETE FROM lease.fenced_table f
   WHERE f.relation = v_table
      OR parse_ident(f.table_name) IN (parse_ident(p_table), current_schema()::text || parse_ident(p_table));
  IF NOT lease.drop_fence_triggers(v_table) AND NOT FOUND THEN
    PERFORM lease.refuse_guard(format('%s is not a fenced table', p_table), 'See lease_guard.fenced_tables.');
  END IF;
END
$$;

RESET ROLE;
