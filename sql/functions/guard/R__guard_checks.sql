SET LOCAL ROLE lease_owner;

-- What a table must be like to be guarded.

CREATE OR REPLACE FUNCTION lease.refuse_guard(p_why text, p_hint text) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  IF octet_length(p_why || p_hint) > 400 THEN   -- leasectl cuts an error at 480 bytes, but not this
    RAISE INFO '%', p_hint;
  END IF;
  RAISE EXCEPTION USING ERRCODE = 'LE020', MESSAGE = p_why, HINT = p_hint;
END
$$;

CREATE OR REPLACE FUNCTION lease.refuse_children(p_relation regclass) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  PERFORM lease.refuse_guard(format('%s inherits from %s', r, p_relation),
                             format('Inheritance is not supported, because triggers are not inherited. First: ALTER TABLE %s NO INHERIT %s', r, p_relation))
    FROM lease.guard_tree(p_relation) r JOIN pg_class c ON c.oid = r WHERE r <> p_relation AND NOT c.relispartition;
END
$$;

-- Raises LE020, with what to do instead, unless triggers can see every change of the table.
CREATE OR REPLACE FUNCTION lease.assert_watchable(p_table regclass) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  t record;
  v_name constant text := p_table::text;
BEGIN
  SELECT c.*, n.nspname INTO t FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace WHERE c.oid = p_table;
  IF t IS NULL THEN
    PERFORM lease.refuse_guard('there is no such table', 'Name an existing table.');
  END IF;
  IF t.relkind NOT IN ('r', 'p') THEN
    PERFORM lease.refuse_guard(format('%s is %s', v_name, CASE t.relkind WHEN 'v' THEN 'a view' WHEN 'm' THEN 'a materialized view' WHEN 'f' THEN 'a foreign table' ELSE 'not a table' END),
      CASE t.relkind WHEN 'v' THEN 'Guard its base table: edits through the view are then guarded too.'
                     WHEN 'f' THEN 'Guard it on the server where its rows are.' ELSE 'Only tables can be guarded.' END);
  END IF;
  IF t.relpersistence = 't' THEN
    PERFORM lease.refuse_guard(format('%s is a temporary table', v_name), 'Other sessions cannot edit it, so it needs no guard.');
  END IF;
  IF t.nspname IN ('pg_catalog', 'information_schema', 'lease', 'lease_stamp', 'lease_guard') THEN
    PERFORM lease.refuse_guard(format('%s is a system table', v_name), 'Guard an application table.');
  END IF;
  IF EXISTS (SELECT FROM lease.guard_tree(p_table) r JOIN pg_class c ON c.oid = r WHERE c.relkind = 'f') THEN
    PERFORM lease.refuse_guard(format('%s has a partition that is a foreign table', v_name), 'Its rows are on another server, which cannot see these leases.');
  END IF;
  PERFORM lease.refuse_guard(format('%s is unlogged', r), format('A crash empties it, even under a live lease. First: ALTER TABLE %s SET LOGGED', r))
    FROM lease.guard_tree(p_table) r JOIN pg_class c ON c.oid = r WHERE c.relkind = 'r' AND c.relpersistence = 'u';
  PERFORM lease.refuse_children(p_table);
  IF t.relrowsecurity THEN
    PERFORM lease.refuse_guard(format('%s has row security', v_name), 'Row-level security would hide rows from the guard.');
  END IF;
  IF NOT pg_has_role(t.relowner, 'USAGE') THEN
    RAISE EXCEPTION 'must be owner of table %', v_name USING ERRCODE = 'insufficient_privilege';
  END IF;
END
$$;

CREATE OR REPLACE FUNCTION lease.assert_columns(p_table regclass, p_columns text[]) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  v_name constant text := p_table::text;
BEGIN
  IF coalesce(cardinality(p_columns), 0) = 0 OR array_position(p_columns, NULL) IS NOT NULL THEN
    PERFORM lease.refuse_guard('no columns to guard', 'Name the columns that must not change while a lease covers the row.');
  END IF;
  IF (SELECT count(DISTINCT c) FROM unnest(p_columns) c) < cardinality(p_columns) THEN
    PERFORM lease.refuse_guard('a column is named twice', 'Name each column once.');
  END IF;
  PERFORM lease.refuse_guard(format('%s has no column %I', v_name, c), 'Column names are case-sensitive and take no quotes.')
    FROM unnest(p_columns) c
   WHERE NOT EXISTS (SELECT FROM pg_attribute a WHERE a.attrelid = p_table AND a.attname = c AND a.attnum > 0 AND NOT a.attisdropped);
  PERFORM lease.refuse_guard(format('the column %I of %s is virtual', a.attname, v_name), 'Triggers do not see its values. Guard the columns that it is computed from.')
    FROM pg_attribute a WHERE a.attrelid = p_table AND a.attname = ANY (p_columns) AND a.attgenerated = 'v';
END
$$;

CREATE OR REPLACE FUNCTION lease.assert_guardable(p_table regclass, p_type text, p_columns text[]) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  v_name constant text := p_table::text;
BEGIN
  PERFORM lease.assert_watchable(p_table);
  IF coalesce(p_type !~ '^[a-z][a-z0-9_-]{0,31}$', true) THEN
    PERFORM lease.refuse_guard(format('invalid resource type: %L', p_type), 'Use a letter, then at most 31 of a-z, 0-9, _ and -; for example: album-contract');
  END IF;
  IF pg_partition_root(p_table) <> p_table THEN
    PERFORM lease.refuse_guard(format('%s is a partition', v_name), format('Guard the whole table: %s', pg_partition_root(p_table)));
  END IF;
  IF (SELECT c.reloftype FROM pg_class c WHERE c.oid = p_table) <> 0 THEN
    PERFORM lease.refuse_guard(format('%s is a typed table', v_name), 'First: ALTER TABLE ... NOT OF');
  END IF;
  IF NOT EXISTS (SELECT FROM lease.key_of(p_table)) THEN
    PERFORM lease.refuse_guard(format('%s has no primary key', v_name), 'A row is named by its key: ALTER TABLE ... ADD PRIMARY KEY (...).');
  END IF;
  PERFORM lease.assert_columns(p_table, p_columns);
  PERFORM lease.refuse_guard(format('%s is already guarded as %s', v_name, g.type), format('To guard other columns: SELECT lease.unguard_table(%L), then guard it again.', g.type))
    FROM lease.guarded g WHERE g.relation = p_table;
  PERFORM lease.refuse_guard(format('the type %s is already used for %s', p_type, g.relation), 'Each table needs its own type.')
    FROM lease.guarded g WHERE g.type = lease.key_for(p_table, p_type);
  PERFORM lease.refuse_covered_type(p_type);
  IF EXISTS (SELECT FROM pg_attribute a WHERE a.attrelid = p_table AND a.attname = 'lease_fence' AND NOT a.attisdropped) THEN
    PERFORM lease.refuse_guard(format('%s has a column lease_fence', v_name), 'That name is reserved. If it is left over from an older guard, drop it first.');
  END IF;
END
$$;

CREATE OR REPLACE FUNCTION lease.grant_schema(p_schema regnamespace, p_role name) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  v_grant constant text := format('GRANT USAGE ON SCHEMA %s TO %I', p_schema, p_role);
BEGIN
  IF NOT has_schema_privilege(p_role, p_schema, 'USAGE') THEN
    EXECUTE v_grant;
  END IF;
  IF NOT has_schema_privilege(p_role, p_schema, 'USAGE') THEN
    PERFORM lease.refuse_guard(format('you cannot grant access to the schema %s', p_schema), 'Ask its owner to run: ' || v_grant);
  END IF;
END
$$;

RESET ROLE;
