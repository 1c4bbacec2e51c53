SET LOCAL ROLE lease_owner;

-- Creates and drops what a guard with side rows consists of, with the privileges of the tables' owner.
-- Each member gets two triggers and, in the schema lease_stamp:
--   "<type>.<no>"           a view of its guarded columns, which lease_owner may read and lock but not change
--   "<type>.<no>.row"       converts a row of the table to a row of that view
--   "<type>.<no>.ids"       the resources that such a row belongs to
--   "<type>.<no>.trigger"   the function of both triggers

CREATE OR REPLACE FUNCTION lease.create_guard_function(p_name text, p_definition text) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  EXECUTE format('CREATE FUNCTION %1$s%2$s; REVOKE ALL ON FUNCTION %1$s FROM PUBLIC; '
                 'ALTER FUNCTION %1$s OWNER TO lease_owner', p_name, p_definition);
END
$$;

-- Locking a row takes the UPDATE privilege on any column; `lockable` is one that cannot be updated.
CREATE OR REPLACE FUNCTION lease.create_member_view(m lease.guard_member) RETURNS void
LANGUAGE plpgsql AS $$
DECLARE
  v_names text;
  v_values text;
BEGIN
  SELECT string_agg('c' || a.attnum, ', ' ORDER BY a.attnum),
         string_agg(format('t.%I', a.attname), ', ' ORDER BY a.attnum)
    INTO v_names, v_values FROM pg_attribute a
   WHERE a.attrelid = m.relation AND a.attname = ANY (m.columns || lease.structural_columns(m));
  EXECUTE format('CREATE VIEW %1$s (%2$s, lockable) AS SELECT %3$s, true FROM %4$s t; '
                 'GRANT SELECT, UPDATE (lockable) ON %1$s TO lease_owner',
                 lease.member_object(m), v_names, v_values, m.relation);
  PERFORM lease.create_guard_function(lease.member_object(m, 'row'),
    format('(t %1$s) RETURNS %2$s IMMUTABLE RETURN ROW(%3$s, true)::%2$s',
           m.relation, lease.member_object(m), v_values));
END
$$;

-- The generated functions name the types, operators and collations of the keys.
CREATE OR REPLACE FUNCTION lease.grant_key_schemas(m lease.guard_member) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  PERFORM lease.grant_schema(s, 'lease_owner')
     FROM pg_attribute a JOIN pg_type y ON y.oid = (lease.base_of(a.atttypid, -1)).name::regtype
     LEFT JOIN pg_collation c ON c.oid = a.attcollation
    CROSS JOIN LATERAL unnest(ARRAY[y.typnamespace, c.collnamespace]) s
    WHERE a.attrelid = m.relation AND a.attname = ANY (lease.structural_columns(m)) AND s IS NOT NULL;
END
$$;

-- A plan made while a table was empty must not scan it later, hence enable_seqscan.
CREATE OR REPLACE FUNCTION lease.create_member_functions(m lease.guard_member) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  PERFORM lease.create_guard_function(lease.member_object(m, 'ids'),
    format('(r%s %s, p_is_new boolean) RETURNS text[] LANGUAGE plpgsql %s AS %L', m.no, lease.member_object(m),
           CASE WHEN m.no = 0 THEN lease.text_of_id_settings(m.relation) WHEN m.is_shared THEN 'SET jit = off' END,
           CASE WHEN m.no = 0 THEN format('BEGIN RETURN ARRAY[%s]; END', lease.text_of_id(m.relation, 'r0'))
                WHEN m.is_shared THEN lease.text_of_shared_ids(m) ELSE lease.text_of_child_ids(m) END));
  PERFORM lease.create_guard_function(lease.member_object(m, 'trigger'),
    format('() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp '
           'SET enable_seqscan = off AS %L', lease.text_of_trigger(m)));
  -- Creating a partition takes this privilege. Other users cannot name the function: they cannot use its schema.
  EXECUTE format('GRANT EXECUTE ON FUNCTION %s TO PUBLIC', lease.member_object(m, 'trigger'));
END
$$;

-- AFTER, because a user's BEFORE trigger may still change the row. Nothing refers to a newly inserted reference.
CREATE OR REPLACE FUNCTION lease.create_member_triggers(m lease.guard_member) RETURNS void
LANGUAGE plpgsql AS $$
DECLARE
  v_name constant text := concat_ws('.', 'lease_guard', m.type, m.no);
  v_parts constant regclass[] := ARRAY(SELECT lease.guard_tree(m.relation));
  v_part regclass;
BEGIN
  EXECUTE format('CREATE TRIGGER %I AFTER %s UPDATE OR DELETE ON %s FOR EACH ROW EXECUTE FUNCTION %s()', v_name,
                 CASE WHEN m.role <> 'reference' THEN 'INSERT OR' END, m.relation, lease.member_object(m, 'trigger'));
  FOREACH v_part IN ARRAY v_parts LOOP
    EXECUTE format('CREATE TRIGGER %2$I BEFORE TRUNCATE ON %3$s EXECUTE FUNCTION %4$s(); '
                   'ALTER TABLE ONLY %3$s ENABLE ALWAYS TRIGGER %1$I, ENABLE ALWAYS TRIGGER %2$I',
                   v_name, v_name || '.truncate', v_part, lease.member_object(m, 'trigger'));
  END LOOP;
  UPDATE lease.guard_member x SET parts = v_parts WHERE x.type = m.type AND x.no = m.no;
END
$$;

CREATE OR REPLACE FUNCTION lease.create_side_stamp_functions(p_type text) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  PERFORM lease.create_guard_function(format('lease_stamp.%I', p_type || '.' || f.name),
            format('(%s) RETURNS %s LANGUAGE plpgsql AS %L', f.parameters, f.result,
                   format('BEGIN RETURN lease.side_%s(%L, %s); END', f.name, p_type, f.arguments)))
     FROM (VALUES ('stamps', 'text[]', '$1', 'bigint[]'),
                  ('missing', 'text[]', '$1', 'text'),
                  ('locked', 'text[]', '$1', 'text'),
                  ('stamped', 'bigint, text[]', '$1, $2', 'bigint'),
                  ('blocker', 'bigint, text[]', '$1, $2', 'text'),
                  ('stamp', 'bigint, text[], bigint[], bigint', '$1, $2, $3, $4', 'bigint')
          ) f (name, parameters, arguments, result);
END
$$;

-- The triggers go with their functions, and the other functions with the views.
CREATE OR REPLACE FUNCTION lease.drop_side_objects(p_type text) RETURNS void
LANGUAGE plpgsql SET client_min_messages = warning AS $$
DECLARE
  v_statement text;
BEGIN
  FOR v_statement IN
    SELECT format('DROP FUNCTION %s CASCADE', p.oid::regprocedure) FROM pg_proc p
     WHERE p.pronamespace = 'lease_stamp'::regnamespace AND starts_with(p.proname, p_type || '.')
       AND p.prorettype = 'trigger'::regtype
    UNION ALL
    SELECT format('DROP VIEW %s CASCADE', c.oid::regclass) FROM pg_class c
     WHERE c.relnamespace = 'lease_stamp'::regnamespace AND starts_with(c.relname, p_type || '.')
  LOOP
    EXECUTE v_statement;
  END LOOP;
  PERFORM lease.drop_stamp_functions(p_type);
END
$$;

-- Keeps edits and starts out until the commit, but not readers.
CREATE OR REPLACE FUNCTION lease.lock_side_guard(p_type text) RETURNS void
LANGUAGE plpgsql AS $$
DECLARE
  v_table regclass;
BEGIN
  FOR v_table IN SELECT m.relation FROM lease.guard_member m JOIN pg_class c ON c.oid = m.relation
                  WHERE m.type = p_type ORDER BY m.no LOOP
    EXECUTE format('LOCK TABLE %s IN SHARE ROW EXCLUSIVE MODE', v_table);
  END LOOP;
  PERFORM pg_advisory_xact_lock(lease.table_lock_class(), hashtext(p_type));
END
$$;

-- Makes the side rows match the table. A run that loses a row here is told that its basis has changed. The stripes
-- are replaced, so that an edit with an older snapshot fails with 40001.
CREATE OR REPLACE FUNCTION lease.sync_side_rows(m lease.guard_member, p_fence_column name) RETURNS void
LANGUAGE plpgsql SET datestyle = 'ISO, YMD' SET timezone = 'UTC' SET intervalstyle = postgres
SET extra_float_digits = 1 SET bytea_output = hex SET enable_nestloop = off SET jit = off AS $$
DECLARE
  v_table_fence constant bigint := lease.table_fence(m.type);
BEGIN
  EXECUTE format($sql$
    WITH present AS (SELECT %s AS id, max(%s::bigint) AS fence FROM %s t GROUP BY 1),
         added AS (
           INSERT INTO lease.side_row (id, type, fence)
           SELECT p.id, $1, p.fence FROM present p
            WHERE lease.gets_side_row(p.id)
              AND NOT EXISTS (SELECT FROM lease.side_row r WHERE r.id = p.id AND r.type = $1)
            ORDER BY 1),
         gone AS (
           DELETE FROM lease.side_row r WHERE r.type = $1 AND NOT EXISTS (SELECT FROM present p WHERE p.id = r.id)
           RETURNING r.id, r.fence)
    INSERT INTO lease.admitted_edit (fence, type, id, at, by)
    SELECT f, $1, g.id, clock_timestamp(), session_user
      FROM gone g, unnest(ARRAY[g.fence, $3]) f WHERE f = ANY ($2)$sql$,
    (lease.key_texts(m.relation)).id, coalesce(quote_ident(p_fence_column), 'NULL'), m.relation)
    USING m.type, lease.runs_over(ARRAY[m.type]), v_table_fence;
  DELETE FROM lease.guard_stripe s WHERE s.type = m.type;
  INSERT INTO lease.guard_stripe (type, no, fence)
  SELECT m.type, n, v_table_fence FROM generate_series(0, lease.stripe_count() - 1) n;
  ANALYZE lease.side_row, lease.guard_stripe, lease.guard_member;
END
$$;

-- Builds or rebuilds a guard from its members. Side rows come first: dropping a trigger also locks readers out.
-- p_fence_column: where the fences are now, if the guard is being converted.
CREATE OR REPLACE FUNCTION lease.build_side_guard(p_type text, p_fence_column name DEFAULT NULL) RETURNS void
LANGUAGE plpgsql AS $$
DECLARE
  m lease.guard_member;
BEGIN
  PERFORM lease.lock_side_guard(p_type);
  PERFORM lease.record_damage(p_type, lease.runs_watching(p_type));
  DELETE FROM lease.guard_member x
   WHERE x.type = p_type AND NOT EXISTS (SELECT FROM pg_class c WHERE c.oid = x.relation);
  UPDATE lease.guard_member x SET columns = lease.listed_columns(x) WHERE x.type = p_type;
  PERFORM lease.assert_members(p_type);
  PERFORM lease.sync_side_rows(lease.member(p_type, 0), p_fence_column);
  PERFORM lease.drop_side_objects(p_type);
  FOR m IN SELECT * FROM lease.guard_member x WHERE x.type = p_type ORDER BY x.no LOOP
    PERFORM lease.grant_key_schemas(m);
    PERFORM lease.create_member_view(m);
    PERFORM lease.create_member_functions(m);
    PERFORM lease.create_member_triggers(m);
  END LOOP;
  PERFORM lease.create_side_stamp_functions(p_type);
  PERFORM lease.refresh_registration(p_type, (lease.member(p_type, 0)).columns);
END
$$;

CREATE OR REPLACE FUNCTION lease.assert_members(p_type text) RETURNS void
LANGUAGE plpgsql AS $$
DECLARE
  root constant lease.guard_member := lease.member(p_type, 0);
BEGIN
  IF lease.key_names(root.relation) IS NULL OR root.columns = '{}' THEN
    PERFORM lease.refuse_guard(format('the table of %s, its primary key or all its guarded columns are gone', p_type),
                               format('Remove the guard: SELECT lease.unguard_table(%L)', p_type));
  END IF;
  PERFORM lease.refuse_guard(format('the key of %s has the type money', root.relation),
                             'Its text depends on the session. Use numeric.')
     FROM lease.key_of(root.relation) k WHERE (lease.base_of(k.type::regtype, -1)).name = 'money';
  PERFORM lease.assert_watchable(m.relation) FROM lease.guard_member m WHERE m.type = p_type;
  PERFORM lease.refuse_guard(
            format('the foreign key %I, which links %s to %s, is gone', m.foreign_key, m.relation, p_type),
            format('Restore it, or take the table out: SELECT lease.ignore_related(%L, %L)', p_type, m.relation))
     FROM lease.guard_member m WHERE m.type = p_type AND m.no > 0 AND NOT EXISTS (SELECT FROM lease.member_link(m));
END
$$;

-- An expired run keeps its rows, as ordinary resources, and is told that its basis may have changed.
CREATE OR REPLACE FUNCTION lease.drop_side_guard(g lease.guarded) RETURNS void
LANGUAGE plpgsql AS $$
DECLARE
  v_runs bigint[];
BEGIN
  PERFORM lease.lock_side_guard(g.type);
  v_runs := lease.runs_over(ARRAY[g.type]);
  PERFORM lease.refuse_in_use(g.relation, v_runs);
  WITH gone AS (DELETE FROM lease.side_row r WHERE r.type = g.type RETURNING r.id, r.fence)
  INSERT INTO lease.resource AS r (resource, fence)
  SELECT g.type || '/' || x.id, x.fence FROM gone x WHERE x.fence = ANY (v_runs)
  ON CONFLICT (resource) DO UPDATE SET fence = greatest(r.fence, EXCLUDED.fence);
  PERFORM lease.record_unknown_edits(g.type, lease.runs_watching(g.type));
  PERFORM lease.drop_side_objects(g.type);
END
$$;

RESET ROLE;
