SET LOCAL ROLE lease_owner;

-- Putting the guard on a user's table, and taking it away.
--
-- These functions run with the caller's rights (he owns the table): no DDL on a stranger's table ever runs with ours. What a table gets:
-- the column lease_fence, triggers on it and on each of its partitions, column privileges for lease_stamper, five functions
-- in the schema lease_stamp, and a row in lease.guarded.

-- The triggers, each in its place. AFTER, comparing values: a user's BEFORE trigger may change what ours would have seen. Most rows are sorted
-- out by WHEN, without a call; it is kept short, because the server reads its text anew for every statement (with the guarded columns in
-- it, an UPDATE of one row cost twice as much). All are ENABLE ALWAYS but the last one.
--   lease_guard_edit    an update of a row that carries a stamp or is given one, whatever it changes, but for lease_stamper's change of the stamp
--   lease_guard_stamper   once for each statement of lease_stamper's that sets stamps: is it the start that it should be? (He may update no other
--                       column; through somebody's view he might, but then the stamp stays, and lease_guard_edit looks.)
--   lease_guard_delete, lease_guard_insert   of a row with a stamp; also the two halves of a move to another partition
--   lease_guard_truncate   on every partition, since a TRUNCATE of one fires no other's; so is lease_guard_stamper
--   lease_guard_columns    never fires: the server keeps its list of columns, key and guarded ones, through renames and dumps
CREATE OR REPLACE FUNCTION lease.make_guard_triggers(p_relation regclass, p_columns text[]) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET client_min_messages = warning AS $$
DECLARE
  v_part regclass; v_trigger text;
BEGIN
  EXECUTE format('CREATE TRIGGER lease_guard_edit AFTER UPDATE ON %s FOR EACH ROW WHEN ((OLD.lease_fence IS NOT NULL OR NEW.lease_fence IS NOT NULL) '
    'AND (CURRENT_USER <> ''lease_stamper'' OR OLD.lease_fence = NEW.lease_fence)) EXECUTE FUNCTION lease.guard_row()', p_relation);
  EXECUTE format('CREATE TRIGGER lease_guard_delete AFTER DELETE ON %s FOR EACH ROW WHEN (OLD.lease_fence IS NOT NULL) EXECUTE FUNCTION lease.guard_row()', p_relation);
  EXECUTE format('CREATE TRIGGER lease_guard_insert AFTER INSERT ON %s FOR EACH ROW WHEN (NEW.lease_fence IS NOT NULL) EXECUTE FUNCTION lease.guard_row()', p_relation);
  EXECUTE format('CREATE TRIGGER lease_guard_columns AFTER UPDATE OF %s ON %s FOR EACH ROW EXECUTE FUNCTION lease.guard_columns()',
                 (SELECT string_agg(format('%I', c), ', ') FROM (SELECT k.name AS c FROM lease.key_of(p_relation) k UNION SELECT unnest(p_columns) ORDER BY 1) q), p_relation);
  FOR v_part IN SELECT lease.guard_tree(p_relation) LOOP
    EXECUTE format('DROP TRIGGER IF EXISTS lease_guard_truncate ON %s', v_part);
    EXECUTE format('CREATE TRIGGER lease_guard_truncate BEFORE TRUNCATE ON %s EXECUTE FUNCTION lease.guard_truncate()', v_part);
    EXECUTE format('DROP TRIGGER IF EXISTS lease_guard_stamper ON %s', v_part);
    EXECUTE format('CREATE TRIGGER lease_guard_stamper BEFORE UPDATE OF lease_fence ON %s WHEN (CURRENT_USER = ''lease_stamper'') EXECUTE FUNCTION lease.guard_stamper()', v_part);
    FOREACH v_trigger IN ARRAY ARRAY['edit', 'stamper', 'delete', 'insert', 'truncate'] LOOP
      EXECUTE format('ALTER TABLE ONLY %s ENABLE ALWAYS TRIGGER lease_guard_%s', v_part, v_trigger);
    END LOOP;
    EXECUTE format('ALTER TABLE ONLY %s DISABLE TRIGGER lease_guard_columns', v_part);
  END LOOP;
END
$$;

CREATE OR REPLACE FUNCTION lease.drop_guard_triggers(p_relation regclass) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET client_min_messages = warning AS $$
DECLARE
  v_part regclass; v_trigger text;
BEGIN
  FOREACH v_trigger IN ARRAY ARRAY['edit', 'stamp', 'delete', 'insert', 'columns'] LOOP   -- stamp: of tables guarded before there was lease_guard_stamper
    EXECUTE format('DROP TRIGGER IF EXISTS lease_guard_%s ON %s', v_trigger, p_relation);
  END LOOP;
  FOR v_part IN SELECT lease.guard_tree(p_relation) LOOP
    EXECUTE format('DROP TRIGGER IF EXISTS lease_guard_truncate ON %s', v_part);
    EXECUTE format('DROP TRIGGER IF EXISTS lease_guard_stamper ON %s', v_part);
  END LOOP;
END
$$;

-- The functions of one table, made anew; their text names the table, so that each has one plan by key and builds nothing from data.
-- They belong to lease_stamper and run with its rights: what a stamp fires in the table is a stranger's code, and so may be the types of its key.
-- Ids are those of the table's key in its own spelling ('7', never '007'): any other one raises 22P02, as one of the wrong type does.
--   stamps(ids)              the stamps on these rows
--   stamp(fence, ids, dead, below)   sets the stamp where there is none, one of the dead ones or one below that number, in one conditional
--                            UPDATE; how many rows carry it then under one of these names. LE012 unless the guard is in place. Deferred constraints and triggers are run at once, in here
--   stamped(fence, ids)      how many of the rows carry this stamp; blocker: the least id among them
--   missing(ids)             the least of these ids that has no row
--   locked(ids)              the least of these ids whose row somebody has locked. Locks the others: roll it back
CREATE OR REPLACE FUNCTION lease.make_stamp_functions(p_relation regclass, p_type text) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  t record; f record;
  v_from text;
BEGIN
  SELECT * INTO t FROM lease.key_texts(p_relation);
  v_from := format('FROM %s AS t WHERE %s', t.tables, t.is_in);
  FOR f IN
    SELECT * FROM (VALUES
      ('stamps', 'p_ids text[]', 'bigint[]', format('v_result := (SELECT array_agg(DISTINCT t.lease_fence) %s AND t.lease_fence IS NOT NULL);', v_from)),
      ('stamped', 'p_fence bigint, p_ids text[]', 'bigint', format('v_result := (SELECT count(*) %s AND t.lease_fence = p_fence);', v_from)),
      ('blocker', 'p_fence bigint, p_ids text[]', 'text', format('v_result := (SELECT min(%s) %s AND t.lease_fence = p_fence);', t.id, v_from)),
      ('missing', 'p_ids text[]', 'text', format('v_result := (SELECT min(i COLLATE "C") FROM unnest(p_ids) AS i WHERE i NOT IN (SELECT %s %s));', t.id, v_from)),
      ('locked', 'p_ids text[]', 'text', format('v_result := (SELECT min(q.id) FROM (SELECT %1$s AS id %2$s EXCEPT SELECT x.id FROM (SELECT %1$s AS id %2$s FOR NO KEY UPDATE OF t SKIP LOCKED) x) q);', t.id, v_from)),
      ('stamp', 'p_fence bigint, p_ids text[], p_dead bigint[], p_below bigint', 'bigint', lease.text_of_stamp(p_relation, p_type))
      ) AS v (name, arguments, result, body)
  LOOP
    EXECUTE format($text$
CREATE FUNCTION lease_stamp.%I(%s) RETURNS %s LANGUAGE plpgsql SECURITY DEFINER
SET search_path = pg_catalog, pg_temp SET datestyle = 'ISO, YMD' SET timezone = 'UTC' SET intervalstyle = 'postgres' SET extra_float_digits = 1
SET bytea_output = 'hex' SET plan_cache_mode = force_generic_plan SET enable_seqscan = off SET enable_hashjoin = off SET enable_mergejoin = off SET jit = off
AS $body$
DECLARE
  v_settings constant text[] := lease.settings_as('lease_stamper');
%s
  v_result %s;
BEGIN
  %s
  PERFORM lease.assert_settings_kept(v_settings);
  RETURN v_result;
END
$body$ $text$, p_type || '.' || f.name, f.arguments, f.result, t.keys, f.result, f.body);
    EXECUTE format('REVOKE ALL ON FUNCTION lease_stamp.%I FROM PUBLIC', p_type || '.' || f.name);
    EXECUTE format('GRANT EXECUTE ON FUNCTION lease_stamp.%I TO lease_owner', p_type || '.' || f.name);
    -- A new owner must be allowed to create in the schema, for this moment.
    GRANT CREATE ON SCHEMA lease_stamp TO lease_stamper;
    EXECUTE format('ALTER FUNCTION lease_stamp.%I OWNER TO lease_stamper', p_type || '.' || f.name);
    REVOKE CREATE ON SCHEMA lease_stamp FROM lease_stamper;
  END LOOP;
END
$$;

-- What stamps: the body of lease_stamp."<type>.stamp". Who stamps must have named the row as everybody else does; who only looks has done no harm.
-- Where keys that are equal may be spelled in several ways, a row counts only under the name that it has itself.
CREATE OR REPLACE FUNCTION lease.text_of_stamp(p_relation regclass, p_type text) RETURNS text
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  t record;
  v_table constant text := (SELECT format('%I.%I', n.nspname, c.relname) FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace WHERE c.oid = p_relation);
  v_update text;
BEGIN
  SELECT * INTO t FROM lease.key_texts(p_relation);
  v_update := format('UPDATE %s AS t SET lease_fence = p_fence%s WHERE %s AND (t.lease_fence IS NULL OR t.lease_fence < p_below OR t.lease_fence = ANY (p_dead))',
                     v_table, ' FROM ' || rtrim(nullif(left(t.tables, -length(v_table)), ''), ', '), t.is_in);
  RETURN format($text$IF %s <> p_ids THEN
    RAISE EXCEPTION 'an id is not spelled as the table spells it' USING ERRCODE = 'invalid_text_representation';
  END IF;
  DECLARE
    is_certain constant boolean := lease.assert_guard(%L);   -- what was updated carries the stamp
  BEGIN
    SET CONSTRAINTS ALL IMMEDIATE;
    PERFORM lease.assert_settings_kept(v_settings);
    IF is_certain AND %L THEN   -- and under this name
      %s;
      GET DIAGNOSTICS v_result = ROW_COUNT;
    ELSE
      WITH stamped AS (%s RETURNING t.lease_fence%s)
      SELECT count(*) INTO v_result FROM stamped WHERE lease_fence = p_fence%s;
    END IF;
  END;
  SET CONSTRAINTS ALL IMMEDIATE;$text$,
    t.spelled, p_type, t.is_exact, v_update, v_update,
    CASE WHEN NOT t.is_exact THEN format(', %s AS id', t.id) END,
    CASE WHEN NOT t.is_exact THEN ' AND (id IN (SELECT unnest(p_ids))) IS TRUE' END);   -- by a hash: a join of the planner's choice may compare each with each
END
$$;

-- The schemas that lease_stamper has to use: the table's, and those of the types of its key and of their operators.
CREATE OR REPLACE FUNCTION lease.stamping_schemas(p_relation regclass) RETURNS SETOF regnamespace
LANGUAGE sql STABLE SET search_path = pg_catalog, pg_temp AS $$
  SELECT c.relnamespace::regnamespace FROM pg_class c WHERE c.oid = p_relation
  UNION SELECT s FROM lease.key_of(p_relation) k CROSS JOIN LATERAL unnest(k.schemas) s WHERE s <> 'pg_catalog'::regnamespace
$$;

-- What lease_stamper needs on the table, and nothing more.
CREATE OR REPLACE FUNCTION lease.grant_stamping(p_relation regclass) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  EXECUTE format('GRANT SELECT (%s, lease_fence), UPDATE (lease_fence) ON TABLE %s TO lease_stamper',
                 (SELECT string_agg(format('%I', k.name), ', ') FROM lease.key_of(p_relation) k), p_relation);
  PERFORM lease.grant_schema(s, 'lease_stamper') FROM lease.stamping_schemas(p_relation) s;
END
$$;

CREATE OR REPLACE FUNCTION lease.revoke_stamping(p_relation regclass) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  v_schema regnamespace;
BEGIN
  EXECUTE format('REVOKE ALL ON TABLE %s FROM lease_stamper', p_relation);
  FOR v_schema IN SELECT lease.stamping_schemas(p_relation) EXCEPT SELECT lease.stamping_schemas(x.relation) FROM lease.guarded x WHERE NOT x.has_side_rows LOOP
    EXECUTE format('REVOKE ALL ON SCHEMA %s FROM lease_stamper', v_schema);
  END LOOP;
END
$$;

-- lease.guard_table: registers a table of yours for a type of resource. Its rows are the resources <type>/<id>.
--
-- p_columns: what must not change while a lease covers the row; the key never may. p_label: what people call such a row ('album contract').
-- The caller owns the table and is a member of lease_owner and lease_stamper. Readers of lease.guarded_tables see what became of it.
-- Afterwards `INSERT INTO t VALUES ...`, `SELECT *` and `COPY t` without a list of columns meet the new column lease_fence at the end.
-- Locks: the table and its partitions, ACCESS EXCLUSIVE, to the end of the transaction (no row is rewritten); an advisory lock among registrars; while it
-- commits, one that stops all decisions: in one transaction with lease.import_claims, which has stopped them in another way by then, it would end in a deadlock.
-- Errors: LE020 with a hint for what cannot be guarded, also from the COMMIT, if a run has covered a row meanwhile; 42501 for who may not.
CREATE OR REPLACE FUNCTION lease.guard_table(p_table regclass, p_type text, p_columns text[], p_label text DEFAULT NULL) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  v_triggers text;
BEGIN
  PERFORM lease.assert_registrar();
  PERFORM lease.forget_dropped(p_type);
  PERFORM lease.assert_guardable(p_table, p_type, p_columns);
  EXECUTE format('ALTER TABLE %s ADD COLUMN lease_fence bigint', p_table);
  EXECUTE format('COMMENT ON COLUMN %s.lease_fence IS %L', p_table, 'fence of the lease that covers this row; only Leasehold may set it (lease.guarded_tables)');
  PERFORM lease.make_guard_triggers(p_table, p_columns);
  PERFORM lease.grant_stamping(p_table);
  PERFORM lease.make_stamp_functions(p_table, p_type);
  PERFORM lease.register(p_table, p_type, p_columns, p_label);
  PERFORM lease.give_advice(p_type);
  -- A stamp is an UPDATE, by a role that may do nothing else: the table's own triggers should know.
  SELECT string_agg(t.tgname, ', ') INTO v_triggers
    FROM pg_trigger t JOIN pg_proc p ON p.oid = t.tgfoid
   WHERE t.tgrelid = p_table AND NOT t.tgisinternal AND t.tgname NOT LIKE 'lease\_guard\_%' AND t.tgtype & 16 <> 0 AND t.tgattr::text = '' AND NOT p.prosecdef;
  IF v_triggers IS NOT NULL THEN
    RAISE NOTICE 'starts will fire triggers of this table with the privileges of lease_stamper: %', v_triggers
      USING HINT = 'lease.convert_guard avoids this. Otherwise, if a trigger needs more privileges, make its function SECURITY DEFINER, or fire it for its own columns only (UPDATE OF ...).';
  END IF;
END
$$;

CREATE OR REPLACE FUNCTION lease.drop_stamp_column(p_relation regclass) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  v_detail text;
BEGIN
  EXECUTE format('ALTER TABLE %s DROP COLUMN lease_fence', p_relation);
EXCEPTION WHEN dependent_objects_still_exist THEN
  GET STACKED DIAGNOSTICS v_detail = PG_EXCEPTION_DETAIL;
  PERFORM lease.refuse_guard(format('the column lease_fence of %s is in use elsewhere', p_relation),
                             format('Recreate these objects without it. A view defined with SELECT * includes it. %s', v_detail));
END
$$;

-- The part of lease.unguard_table for this form. The registration is gone by then.
CREATE OR REPLACE FUNCTION lease.drop_fence_column(g lease.guarded) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  p_type constant text := g.type; v_unfinished bigint[]; v_stamps bigint[];
BEGIN
  PERFORM lease.drop_guard_triggers(g.relation);
  IF EXISTS (SELECT FROM pg_attribute a WHERE a.attrelid = g.relation AND a.attname = 'lease_fence' AND NOT a.attisdropped) THEN
    EXECUTE format('SELECT ARRAY(SELECT DISTINCT t.lease_fence FROM %s AS t)', g.relation) INTO v_stamps;
    PERFORM lease.refuse_in_use(g.relation, v_stamps);
    v_unfinished := ARRAY(SELECT x.fence FROM lease.lease x WHERE x.state IN ('held', 'free') AND x.claim_id IS NOT NULL AND NOT x.overtaken);
    -- Whoever is granted one of these names from now on finds their stamps where those of all other names are.
    EXECUTE format('INSERT INTO lease.resource AS r (resource, fence) SELECT $1 || ''/'' || lease.id_in(lease.row_text(t, $2), $2), t.lease_fence FROM %s AS t WHERE t.lease_fence = ANY ($3)'
                   ' ON CONFLICT (resource) DO UPDATE SET fence = EXCLUDED.fence WHERE r.fence IS NULL OR r.fence < EXCLUDED.fence', g.relation)
      USING p_type, g.key_columns, v_unfinished;
    -- Nobody will see what is edited from now on: a run that has lapsed and is finished after all cannot be told that nothing was.
    EXECUTE format('INSERT INTO lease.admitted_edit (fence, type, id, at, by) SELECT DISTINCT t.lease_fence, $1, ''*'', clock_timestamp(), session_user FROM %s AS t WHERE t.lease_fence = ANY ($2)', g.relation)
      USING p_type, v_unfinished;
    PERFORM lease.record_unknown_edits(p_type, ARRAY(SELECT unnest(lease.runs_watching(p_type)) EXCEPT SELECT unnest(v_unfinished)));
    PERFORM lease.drop_stamp_column(g.relation);
  END IF;
  PERFORM lease.revoke_stamping(g.relation);
END
$$;

-- The part of lease.repair_guard for this form. Stamps stay as they are.
CREATE OR REPLACE FUNCTION lease.repair_fence_column(g lease.guarded) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  p_type constant text := g.type; c record;
  v_columns text[];
BEGIN
  SELECT t.relname, n.nspname, t.relrowsecurity INTO c FROM pg_class t JOIN pg_namespace n ON n.oid = t.relnamespace WHERE t.oid = g.relation;
  IF NOT FOUND THEN
    PERFORM lease.refuse_guard(format('the table of %s was dropped', p_type), format('Remove the guard: SELECT lease.unguard_table(%L)', p_type));
  ELSIF c.relrowsecurity OR NOT EXISTS (SELECT FROM lease.key_of(g.relation)) THEN
    PERFORM lease.refuse_guard(format('%s has row security, or no primary key', g.relation), 'Fix that first, or remove the guard.');
  END IF;
  PERFORM lease.refuse_children(g.relation);
  -- The trigger's list of columns has followed a renamed one; the names that were registered have not.
  v_columns := ARRAY(
    SELECT a.attname::text FROM pg_attribute a
     WHERE a.attrelid = g.relation AND a.attnum > 0 AND NOT a.attisdropped AND a.attname <> 'lease_fence'
       AND (a.attname = ANY (g.columns)
            OR a.attname <> ALL (g.key_columns || ARRAY(SELECT k.name FROM lease.key_of(g.relation) k))
               AND EXISTS (SELECT FROM pg_trigger t JOIN pg_depend d ON d.classid = 'pg_trigger'::regclass AND d.objid = t.oid
                            WHERE t.tgrelid = g.relation AND t.tgname = 'lease_guard_columns' AND d.refobjid = g.relation AND d.refobjsubid = a.attnum))
     ORDER BY a.attnum);
  IF v_columns = '{}' THEN
    PERFORM lease.refuse_guard(format('no guarded column of %s is left', g.relation), format('SELECT lease.unguard_table(%L), then guard it again.', p_type));
  END IF;
  PERFORM lease.drop_guard_triggers(g.relation);
  IF NOT EXISTS (SELECT FROM pg_attribute a WHERE a.attrelid = g.relation AND a.attname = 'lease_fence' AND NOT a.attisdropped) THEN
    EXECUTE format('ALTER TABLE %s ADD COLUMN lease_fence bigint', g.relation);
  END IF;
  PERFORM lease.make_guard_triggers(g.relation, v_columns);
  PERFORM lease.grant_stamping(g.relation);
  PERFORM lease.drop_stamp_functions(p_type);
  PERFORM lease.make_stamp_functions(g.relation, p_type);
  PERFORM lease.refresh_registration(p_type, v_columns);
END
$$;

-- Raises LE012 unless everything that guards the type's table is in place. Called by each stamp, so it reads no more than it must.
-- False where the table has triggers or rules that could turn an update into another one.
DROP FUNCTION IF EXISTS lease.assert_guard(text);   -- which returned nothing
CREATE FUNCTION lease.assert_guard(p_type text) RETURNS boolean
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  v_table regclass; v_bad regclass; is_certain boolean;
BEGIN
  SELECT g.relation INTO v_table FROM lease.guarded g JOIN pg_class c ON c.oid = g.relation
   WHERE g.type = p_type AND NOT c.relrowsecurity AND lease.key_names(g.relation) = g.key_columns
     AND (c.relname, c.relnamespace) = (g.table_name, (SELECT n.oid FROM pg_namespace n WHERE n.nspname = g.schema_name));   -- what stamps names it so
  SELECT min(r.relation::oid) FILTER (WHERE t.guards <> 5 OR r.relation <> v_table AND NOT c.relispartition OR c.relkind = 'r' AND c.relpersistence = 'u'), bool_and(t.others = 0 AND NOT c.relhasrules) INTO v_bad, is_certain
    FROM lease.guard_tree(v_table) AS r (relation)
    JOIN pg_class c ON c.oid = r.relation
    CROSS JOIN LATERAL (
      SELECT count(*) FILTER (WHERE t.tgenabled = 'A' AND t.tgname IN ('lease_guard_edit', 'lease_guard_stamper', 'lease_guard_delete', 'lease_guard_insert', 'lease_guard_truncate')) AS guards,
             count(*) FILTER (WHERE t.tgenabled <> 'D' AND t.tgtype & 19 = 19) AS others   -- BEFORE UPDATE FOR EACH ROW
        FROM pg_trigger t WHERE t.tgrelid = r.relation) AS t;
  IF v_table IS NULL OR v_bad IS NOT NULL THEN
    RAISE EXCEPTION 'the guard of % is not in place on %', p_type, coalesce(v_bad::text, 'its table')
      USING ERRCODE = 'LE012', HINT = format('See lease.guard_findings. To fix most findings: SELECT lease.repair_guard(%L)', p_type);
  END IF;
  RETURN is_certain;
END
$$;
GRANT EXECUTE ON FUNCTION lease.assert_guard TO lease_stamper;
RESET ROLE;

-- Tables that are guarded already get their stamping functions as they are made now. One for which that fails is in lease.guard_findings.
DO $$
DECLARE
  g record;
BEGIN
  IF EXISTS (SELECT FROM lease.guarded) THEN
    PERFORM lease.assert_registrar();
  END IF;
  FOR g IN SELECT x.type, x.relation FROM lease.guarded x JOIN pg_class c ON c.oid = x.relation WHERE NOT x.has_side_rows LOOP
    BEGIN
      PERFORM lease.drop_stamp_functions(g.type);
      PERFORM lease.make_stamp_functions(g.relation, g.type);
    EXCEPTION WHEN OTHERS THEN
      RAISE WARNING 'the guard functions of % could not be updated: %', g.type, SQLERRM USING HINT = format('SELECT lease.repair_guard(%L)', g.type);
    END;
  END LOOP;
END
$$;
