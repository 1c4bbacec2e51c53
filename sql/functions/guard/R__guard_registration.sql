SET LOCAL ROLE lease_owner;

-- The calls that set up a guard with side rows. The caller owns the tables and is a member of lease_owner and
-- lease_stamper. Each call blocks writes to the tables until its transaction ends. Errors: LE020 with a remedy; 42501.

CREATE OR REPLACE FUNCTION lease.registered(p_type text) RETURNS lease.guarded
LANGUAGE plpgsql AS $$
DECLARE
  g lease.guarded;
BEGIN
  PERFORM lease.assert_registrar();
  SELECT * INTO g FROM lease.guarded x WHERE x.type = p_type;
  IF NOT FOUND THEN
    PERFORM lease.refuse_guard(format('no table is guarded as %s', coalesce(p_type, 'NULL')),
                               'lease.guarded_tables lists the guarded types.');
  END IF;
  RETURN g;
END
$$;

CREATE OR REPLACE FUNCTION lease.register(p_table regclass, p_type text, p_columns text[], p_label text) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  INSERT INTO lease.guarded (type, relation, schema_name, table_name, key_columns, key_types, columns, label)
  SELECT p_type, p_table, n.nspname, c.relname, k.names, k.types, p_columns,
         coalesce(p_label, replace(p_type, '-', ' '))
    FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace,
         (SELECT array_agg(q.name), array_agg(q.type) FROM lease.key_of(p_table) q) k (names, types)
   WHERE c.oid = p_table;
  PERFORM lease.bring_back(p_type);
  ANALYZE lease.guarded;   -- autovacuum never analyzes so few rows, and the views would be planned for hundreds
END
$$;

-- Takes over the table's present names, and regenerates the function that applies edits.
CREATE OR REPLACE FUNCTION lease.refresh_registration(p_type text, p_columns text[]) RETURNS void
LANGUAGE plpgsql AS $$
DECLARE
  v_takes_edits boolean;
BEGIN
  UPDATE lease.guarded g
     SET schema_name = n.nspname, table_name = c.relname, columns = p_columns,
         (key_columns, key_types) = (SELECT array_agg(q.name), array_agg(q.type) FROM lease.key_of(g.relation) q)
    FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
   WHERE g.type = p_type AND c.oid = g.relation
  RETURNING g.takes_edits INTO v_takes_edits;
  IF v_takes_edits THEN
    PERFORM lease.allow_edits(p_type);
  END IF;
END
$$;

CREATE OR REPLACE FUNCTION lease.register_side_rows(p_type text) RETURNS void
LANGUAGE sql AS $$
  WITH g AS (UPDATE lease.guarded SET has_side_rows = true WHERE type = p_type RETURNING *)
  INSERT INTO lease.guard_member (type, no, role, relation, is_shared, columns)
  SELECT g.type, 0, 'resource', g.relation, false, g.columns FROM g
$$;

-- Migration tools show notices, but not always the rows of a query.
CREATE OR REPLACE FUNCTION lease.give_advice(p_type text) RETURNS void
LANGUAGE plpgsql SET client_min_messages = notice AS $$
DECLARE
  a record;
BEGIN
  FOR a IN SELECT * FROM lease.guard_advice x WHERE x.type = p_type LOOP
    RAISE NOTICE '%: %', a.table_name, a.finding USING HINT = a.remedy;
  END LOOP;
END
$$;

-- Guards a table and all columns of the related tables. Returns what is protected and what is not.
-- A dry run returns the same, changes nothing and locks none of the tables.
CREATE OR REPLACE FUNCTION lease.add_guard(p_table regclass, p_type text, p_columns text[],
  p_children regclass[] DEFAULT NULL, p_references regclass[] DEFAULT NULL, p_version_column text DEFAULT NULL,
  p_label text DEFAULT NULL, p_dry_run boolean DEFAULT false)
RETURNS TABLE (table_name text, is_protected boolean, detail text)
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  PERFORM lease.assert_registrar();
  PERFORM lease.assert_guardable(p_table, p_type, p_columns);
  PERFORM lease.register(p_table, p_type, p_columns, p_label);
  PERFORM lease.register_side_rows(p_type);
  PERFORM lease.set_version_column(p_type, p_version_column);
  PERFORM lease.attach_members(p_type, p_children, p_references);
  PERFORM lease.assert_members(p_type);
  RETURN QUERY SELECT p.table_name, p.is_protected, p.detail FROM lease.guard_protection p WHERE p.type = p_type;
  IF p_dry_run THEN
    RAISE EXCEPTION 'undoes the dry run' USING ERRCODE = 'LE000';
  END IF;
  PERFORM lease.build_side_guard(p_type);
  PERFORM lease.give_advice(p_type);
EXCEPTION WHEN SQLSTATE 'LE000' THEN   -- matches the whole class LE
  IF SQLSTATE <> 'LE000' THEN
    RAISE;
  END IF;
END
$$;

-- Adds a table to a guard as a 'child' or a 'reference'. NULL stands for all columns, and for all foreign keys.
CREATE OR REPLACE FUNCTION lease.guard_related(p_type text, p_table regclass, p_role text,
  p_columns text[] DEFAULT NULL, p_foreign_key name DEFAULT NULL)
RETURNS void LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  IF NOT (lease.registered(p_type)).has_side_rows THEN
    PERFORM lease.refuse_guard(format('%s is guarded by a fence column, which cannot protect related tables', p_type),
                               format('Convert it first: SELECT lease.convert_guard(%L)', p_type));
  ELSIF coalesce(p_role, '') NOT IN ('child', 'reference') THEN
    PERFORM lease.refuse_guard(format('invalid role: %L', p_role), 'Use ''child'' or ''reference''.');
  ELSIF NOT lease.attach_member(p_type, p_table, p_role, p_columns, p_foreign_key) THEN
    PERFORM lease.refuse_unlinked(p_type, p_table, p_role);
  END IF;
  PERFORM lease.build_side_guard(p_type);
END
$$;

-- Declares that runs do not read a related table. If the guard includes it, it is taken out, with the tables reached
-- through it; that fails with LE021 while a run over the type is live.
CREATE OR REPLACE FUNCTION lease.ignore_related(p_type text, p_table regclass) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  PERFORM lease.registered(p_type);
  INSERT INTO lease.guard_ignored VALUES (p_type, p_table) ON CONFLICT DO NOTHING;
  IF EXISTS (SELECT FROM lease.guard_member m WHERE m.type = p_type AND m.relation = p_table AND m.no > 0) THEN
    PERFORM lease.lock_side_guard(p_type);
    PERFORM lease.refuse_in_use(p_table, lease.runs_over(ARRAY[p_type]));
    PERFORM lease.record_unknown_edits(p_type, lease.runs_watching(p_type));
    DELETE FROM lease.guard_member m WHERE m.type = p_type AND m.relation = p_table AND m.no > 0;
    PERFORM lease.build_side_guard(p_type);
  END IF;
END
$$;

-- Raises LE021 if one of the fences is that of a live lease.
CREATE OR REPLACE FUNCTION lease.refuse_in_use(p_table regclass, p_fences bigint[]) RETURNS void
LANGUAGE plpgsql AS $$
DECLARE
  live record;
BEGIN
  SELECT l.kind, l.lease INTO live FROM lease.lease l
   WHERE l.fence = ANY (p_fences) AND l.state = 'held' AND lease.stamp_is_live(l.fence, l.lease_until);
  IF FOUND THEN
    RAISE EXCEPTION '% is in use by % %', p_table, live.kind, live.lease USING ERRCODE = 'LE021',
      HINT = format('Wait for the run to end. More: leasectl show %s',
                    lease.shell_word(live.kind || '/' || live.lease));
  END IF;
END
$$;

RESET ROLE;
