SET LOCAL ROLE lease_owner;

-- The calls that set up a guard with side rows. The caller owns the tables and passes lease.assert_registrar. Each call
-- blocks writes to the tables from its last moments until its transaction ends. Errors: LE020 with a remedy; 42501.

CREATE OR REPLACE FUNCTION lease.registered(p_type text) RETURNS lease.guarded
LANGUAGE plpgsql AS $$
DECLARE
  v_found record;
BEGIN
  PERFORM lease.assert_registrar();
  v_found := lease.find_guard(p_type);
  IF v_found.key IS NULL THEN
    PERFORM lease.refuse_guard(v_found.cause, 'lease.guard_protection lists the guarded types.');
  END IF;
  RETURN (SELECT g FROM lease.guarded g WHERE g.type = v_found.key);
END
$$;

CREATE OR REPLACE FUNCTION lease.register(p_table regclass, p_type text, p_columns text[], p_label text) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  INSERT INTO lease.guarded (type, relation, schema_name, table_name, key_columns, key_types, columns, label)
  SELECT p_type, p_table, n.nspname, c.relname, k.names, k.types, p_columns,
         coalesce(p_label, replace(split_part(p_type, '@', 1), '-', ' '))
    FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace,
         (SELECT array_agg(q.name), array_agg(q.type) FROM lease.key_of(p_table) q) k (names, types)
   WHERE c.oid = p_table;
  PERFORM lease.bring_back(p_type);
  ANALYZE lease.guarded;   -- autovacuum never analyzes so few rows, and the views would be planned for hundreds
END
$$;

CREATE OR REPLACE FUNCTION lease.has_equality(p_type oid) RETURNS boolean
LANGUAGE plpgsql STABLE AS $$
BEGIN
  EXECUTE format('SELECT FROM (SELECT NULL::%1$s AS c) q WHERE q.c IS NOT DISTINCT FROM NULL::%1$s GROUP BY q.c',
                 (lease.base_of(p_type, -1)).name);
  RETURN true;
EXCEPTION WHEN undefined_function OR ambiguous_function OR insufficient_privilege THEN
  RETURN false;
END
$$;

-- What lease.guarded lists for a guard of all columns, whose member 0 lists none: those that parked edits can set.
CREATE OR REPLACE FUNCTION lease.settable_columns(g lease.guarded) RETURNS text[]
LANGUAGE sql STABLE SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
  SELECT coalesce(array_agg(a.attname::text ORDER BY a.attnum), lease.key_names(g.relation)) FROM pg_attribute a
   WHERE a.attrelid = g.relation AND a.attnum > 0 AND NOT a.attisdropped AND a.attgenerated = '' AND a.attidentity <> 'a'
     AND a.attname <> ALL (lease.key_names(g.relation)) AND a.attname IS DISTINCT FROM to_jsonb(g) ->> 'version_column'
     AND CASE WHEN a.atttypid <> 0 THEN lease.has_equality(a.atttypid) END
$$;

CREATE OR REPLACE FUNCTION lease.list_settable_columns(p_type text) RETURNS void
LANGUAGE sql AS $$
  UPDATE lease.guarded g SET columns = lease.settable_columns(g) FROM lease.guard_member m
   WHERE g.type = p_type AND m.type = p_type AND m.no = 0 AND m.columns IS NULL AND g.columns <> lease.settable_columns(g)
$$;

-- Takes over the table's present names. p_columns NULL: all.
CREATE OR REPLACE FUNCTION lease.refresh_registration(p_type text, p_columns text[]) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  UPDATE lease.guarded g
     SET schema_name = n.nspname, table_name = c.relname, columns = coalesce(p_columns, g.columns),
         (key_columns, key_types) = (SELECT array_agg(q.name), array_agg(q.type) FROM lease.key_of(g.relation) q)
    FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
   WHERE g.type = p_type AND c.oid = g.relation;
  PERFORM lease.list_settable_columns(p_type);
  PERFORM lease.complete_guard(p_type);
END
$$;

CREATE OR REPLACE FUNCTION lease.register_side_rows(p_type text) RETURNS void
LANGUAGE sql AS $$
  WITH g AS (UPDATE lease.guarded SET has_side_rows = true WHERE type = p_type RETURNING *)
  INSERT INTO lease.guard_member (type, no, role, relation, is_shared, columns, schema_name, table_name)
  SELECT g.type, 0, 'resource', g.relation, false, g.columns, g.schema_name, g.table_name FROM g
$$;

-- Migration tools show notices, but not always the rows of a query.
CREATE OR REPLACE FUNCTION lease.give_advice(p_type text) RETURNS void
LANGUAGE plpgsql SET client_min_messages = notice SET jit = off AS $$
DECLARE
  a record;
BEGIN
  FOR a IN SELECT * FROM lease.guard_advice x WHERE x.type = p_type LOOP
    RAISE NOTICE '%: %', a.table_name, a.finding USING HINT = a.remedy;
  END LOOP;
END
$$;

-- Guards a table and all columns of the related tables. Returns what is protected and what is not.
-- p_reads, from lease.reads, adds the tables that queries read, and is the default for p_columns. Without either, all
-- columns are guarded, also those that are added later.
-- A dry run returns the same, changes nothing and locks none of the tables. So does a call with the same arguments.
CREATE OR REPLACE FUNCTION lease.add_guard(p_table regclass, p_type text, p_columns text[] DEFAULT NULL,
  p_children regclass[] DEFAULT NULL, p_references regclass[] DEFAULT NULL, p_version_column text DEFAULT NULL,
  p_label text DEFAULT NULL, p_dry_run boolean DEFAULT false, p_links lease.named_link[] DEFAULT NULL,
  p_reads lease.table_read[] DEFAULT NULL)
RETURNS TABLE (table_name text, is_protected boolean, detail text)
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET jit = off AS $$
DECLARE
  v_key text;
  is_repeated boolean;
BEGIN
  PERFORM lease.assert_registrar();
  PERFORM lease.forget_dropped(lease.key_for(p_table, p_type));
  p_columns := coalesce(p_columns, lease.columns_to_guard(p_table, p_reads));
  v_key := lease.key_for(p_table, p_type);
  is_repeated := EXISTS (
    SELECT FROM lease.guarded g JOIN lease.guard_member m ON m.type = g.type AND m.no = 0
     WHERE g.type = v_key AND g.relation = p_table
       AND coalesce(m.columns @> p_columns AND m.columns <@ p_columns, m.columns IS NULL AND p_columns IS NULL)
       AND g.label = coalesce(p_label, g.label)
       AND (p_version_column IS NULL OR p_version_column = to_jsonb(g) ->> 'version_column'));   -- none if standalone
  IF is_repeated THEN
    PERFORM lease.repeat_guard(v_key, p_children, p_references, p_links, p_reads);
  ELSE
    PERFORM lease.assert_guardable(p_table, p_type, coalesce(p_columns, lease.key_names(p_table)));
    PERFORM lease.register(p_table, v_key, coalesce(p_columns, lease.key_names(p_table)), p_label);
    PERFORM lease.register_side_rows(v_key);
    UPDATE lease.guard_member m SET columns = NULL WHERE m.type = v_key AND p_columns IS NULL;
    PERFORM lease.set_version_column(v_key, p_version_column);
    PERFORM lease.attach_members(v_key, p_children, p_references, p_links, p_reads);
    PERFORM lease.assert_members(v_key);
    PERFORM lease.dismiss_unread(v_key, p_reads);
  END IF;
  RETURN QUERY SELECT p.table_name, p.is_protected, p.detail FROM lease.guard_protection p WHERE p.type = v_key;
  FOR table_name, is_protected, detail IN
    SELECT DISTINCT f.table_name, false, f.finding || '; ' || f.remedy FROM lease.unguarded_reads(p_reads, NULL) f
     WHERE NOT EXISTS (SELECT FROM lease.guarded g   -- one that has all that is read of the table
                        WHERE f.table_name NOT IN (SELECT x.table_name FROM lease.unguarded_reads(p_reads, ARRAY[g.type]) x))
  LOOP
    RAISE WARNING '% is left open: %', table_name, detail;
    RETURN NEXT;
  END LOOP;
  IF p_dry_run THEN
    RAISE EXCEPTION 'undoes the dry run' USING ERRCODE = 'LE000';
  END IF;
  PERFORM lease.give_advice(v_key);
  PERFORM lease.build_side_guard(v_key) WHERE NOT is_repeated;
EXCEPTION WHEN SQLSTATE 'LE000' THEN   -- matches the whole class LE
  IF SQLSTATE <> 'LE000' THEN
    RAISE;
  END IF;
END
$$;

-- The key of a guard that has side rows.
DROP FUNCTION IF EXISTS lease.assert_side_rows;
CREATE OR REPLACE FUNCTION lease.side_guard_key(p_type text) RETURNS text
LANGUAGE plpgsql AS $$
DECLARE
  g constant lease.guarded := lease.registered(p_type);
BEGIN
  IF NOT g.has_side_rows THEN
    PERFORM lease.refuse_guard(format('%s is guarded by a fence column, which cannot protect related tables', p_type),
                               format('Convert it first: SELECT lease.convert_guard(%L)', p_type));
  END IF;
  RETURN g.type;
END
$$;

-- Follows lease.build_side_guard, whose lock keeps starts out. Nothing has seen the new table's edits until now, and the
-- runs may have read it, so they can no longer end as unchanged.
DROP FUNCTION IF EXISTS lease.warn_of_live_runs;
CREATE OR REPLACE FUNCTION lease.tell_runs_of_new_link(p_type text, p_table regclass) RETURNS void
LANGUAGE plpgsql SET client_min_messages = notice AS $$
DECLARE
  v_fences constant bigint[] := lease.runs_over(ARRAY[p_type]);
  r record;
BEGIN
  PERFORM lease.record_unknown_edits(p_type, lease.runs_watching(p_type));
  FOR r IN SELECT l.kind, l.lease FROM lease.guard_run l
            WHERE l.fence = ANY (v_fences) AND l.state = 'held' ORDER BY l.fence LOOP
    RAISE WARNING '%/% began before this link to % was guarded, so its rows now count as changed', r.kind, r.lease, p_table
      USING HINT = 'It can commit nothing more. A job starts over, or blocks if it cannot discard its output.';
  END LOOP;
END
$$;

-- Adds a table to a guard as a 'child' or a 'reference'. NULL stands for all columns, and for all foreign keys.
CREATE OR REPLACE FUNCTION lease.guard_related(p_type text, p_table regclass, p_role text,
  p_columns text[] DEFAULT NULL, p_foreign_key name DEFAULT NULL)
RETURNS void LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET jit = off AS $$
BEGIN
  p_type := lease.side_guard_key(p_type);
  PERFORM lease.assert_role(p_role);
  PERFORM lease.assert_watchable(p_table);
  IF NOT lease.follow_foreign_keys(p_type, p_table, p_role, p_columns, p_foreign_key) THEN
    PERFORM lease.refuse_unlinked(p_type, p_table, p_role);
  END IF;
  PERFORM lease.build_side_guard(p_type);
  PERFORM lease.tell_runs_of_new_link(p_type, p_table);
END
$$;

-- Adds a table to a guard through a lease.link. NULL stands for all columns.
CREATE OR REPLACE FUNCTION lease.guard_linked(p_type text, p_link lease.named_link, p_columns text[] DEFAULT NULL)
RETURNS void LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  is_new boolean;
BEGIN
  p_type := lease.side_guard_key(p_type);
  IF NOT lease.follow_named_link(p_type, p_link, p_columns) THEN
    PERFORM lease.refuse_guard(format('%s is not in the guard of %s', p_link.parent, p_type), 'Add that table first.');
  END IF;
  is_new := EXISTS (SELECT FROM lease.guard_member m WHERE m.type = p_type AND m.parts IS NULL);
  PERFORM lease.build_side_guard(p_type);
  PERFORM lease.tell_runs_of_new_link(p_type, p_link.relation) WHERE is_new;
END
$$;

-- Declares that runs do not read a related table. If the guard includes it, it is taken out, with the tables reached
-- through it; that fails with LE021 while a run over the type is live.
CREATE OR REPLACE FUNCTION lease.ignore_related(p_type text, p_table regclass) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  p_type := (lease.registered(p_type)).type;
  INSERT INTO lease.guard_ignored (type, relation) VALUES (p_type, p_table) ON CONFLICT DO NOTHING;
  DELETE FROM lease.guard_member m WHERE m.type = p_type AND m.relation = p_table AND m.no > 0;
  IF FOUND THEN
    PERFORM lease.build_side_guard(p_type);
    PERFORM lease.refuse_in_use(p_table, lease.runs_over(ARRAY[p_type]));
  END IF;
END
$$;

-- Declares that runs do not follow the links to a table that are open now. NULL stands for all tables of the guard, and
-- for all foreign keys.
CREATE OR REPLACE FUNCTION lease.ignore_links(p_type text, p_table regclass DEFAULT NULL, p_foreign_key name DEFAULT NULL)
RETURNS void LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET jit = off AS $$
BEGIN
  p_type := (lease.registered(p_type)).type;
  INSERT INTO lease.guard_ignored (type, relation, link)
  SELECT DISTINCT o.type, o.relation, o.link FROM lease.open_links o
   WHERE o.type = p_type AND coalesce(o.relation = p_table, o.is_member)
     AND o.foreign_key = coalesce(p_foreign_key, o.foreign_key)
  ON CONFLICT (type, relation, link) DO UPDATE SET is_assumed = false;
  IF NOT FOUND THEN
    PERFORM lease.refuse_guard(format('%s has no such open link', p_type), 'See lease.guard_findings.');
  END IF;
END
$$;

-- Raises LE021 if one of the fences is that of a live lease.
CREATE OR REPLACE FUNCTION lease.refuse_in_use(p_table regclass, p_fences bigint[]) RETURNS void
LANGUAGE plpgsql AS $$
DECLARE
  v_live constant bigint := lease.live_among(p_fences);
  l record;
BEGIN
  SELECT * INTO l FROM lease.guard_run x WHERE x.fence = v_live;
  IF FOUND THEN
    RAISE EXCEPTION '% is in use by % %', p_table, l.kind, l.lease USING ERRCODE = 'LE021',
      HINT = 'Wait for the run to end. ' || lease.more_about(l.kind, l.lease);
  END IF;
END
$$;

RESET ROLE;
