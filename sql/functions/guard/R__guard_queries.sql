SET LOCAL ROLE lease_owner;

-- Compares guards with the queries of a run. The queries run with the caller's privileges and search_path.

-- The columns that statements name, also through views and SQL function bodies, as PostgreSQL records them for a function.
-- NULL if that is not the whole truth: they use a whole row or a function with a hidden body, or cannot be recorded.
CREATE OR REPLACE FUNCTION lease.columns_named(p_query text) RETURNS lease.table_read[]
LANGUAGE plpgsql AS $$
DECLARE
  v_named lease.table_read[];
BEGIN
  EXECUTE format(E'CREATE FUNCTION pg_temp.lease_query() RETURNS void BEGIN ATOMIC %s\n; END', p_query);
  WITH RECURSIVE used (class, id, attnum) AS (
    SELECT 'pg_proc'::regclass::oid, to_regprocedure('pg_temp.lease_query()')::oid, 0
    UNION
    SELECT n.* FROM used u CROSS JOIN LATERAL (
      SELECT d.refclassid, d.refobjid, d.refobjsubid FROM pg_depend d
       WHERE d.classid = u.class AND d.objid = u.id AND u.class <> 'pg_class'::regclass
      UNION ALL
      SELECT 'pg_rewrite'::regclass::oid, w.oid, 0 FROM pg_rewrite w
       WHERE u.class = 'pg_class'::regclass AND w.ev_class = u.id AND w.ev_type = '1') n)
  SELECT ARRAY(SELECT ROW(coalesce(pg_partition_root(u.id), u.id), array_remove(array_agg(a.attname::text), NULL))::lease.table_read
                 FROM used u LEFT JOIN pg_attribute a ON a.attrelid = u.id AND a.attnum = u.attnum
                WHERE u.class = 'pg_class'::regclass GROUP BY coalesce(pg_partition_root(u.id), u.id))
    INTO v_named
   WHERE NOT EXISTS (SELECT FROM used u JOIN pg_proc p ON u.class = p.tableoid AND u.id = p.oid
                       JOIN pg_language l ON l.oid = p.prolang AND l.lanname NOT IN ('c', 'internal')
                      WHERE p.prosqlbody IS NULL OR p.prosqlbody::text LIKE '%:varattno 0 %')
     AND NOT EXISTS (SELECT FROM used u JOIN pg_rewrite w ON u.class = w.tableoid AND u.id = w.oid
                      WHERE w.ev_action::text LIKE '%:varattno 0 %');
  RAISE EXCEPTION 'drops the function';
EXCEPTION WHEN OTHERS THEN
  RETURN v_named;
END
$$;

-- Runs queries read-only, and returns the tables that they lock, with the columns that they may read. Tables that this
-- transaction has read before are among them.
CREATE OR REPLACE FUNCTION lease.reads(p_query text) RETURNS lease.table_read[]
LANGUAGE plpgsql AS $$
DECLARE
  v_tables regclass[];
  v_named lease.table_read[];
BEGIN
  BEGIN
    SET LOCAL transaction_read_only = on;
    EXECUTE p_query;
    SELECT array_agg(DISTINCT coalesce(pg_partition_root(c.oid), c.oid)) INTO v_tables
      FROM pg_locks l JOIN pg_class c ON c.oid = l.relation JOIN pg_namespace n ON n.oid = c.relnamespace
     WHERE l.pid = pg_backend_pid() AND l.mode = 'AccessShareLock' AND c.relkind IN ('r', 'p', 'm', 'f')
       AND n.nspname !~ '^(pg_|information_schema$|lease(_guard|_gate)?$)';
    RAISE EXCEPTION 'releases the locks' USING ERRCODE = 'LE001';
  EXCEPTION WHEN SQLSTATE 'LE001' THEN
    NULL;
  END;
  IF v_tables IS NULL THEN
    RAISE EXCEPTION 'the query reads no table' USING ERRCODE = 'LE020', HINT = 'Give the SELECT statements of the run.';
  END IF;
  v_named := lease.columns_named(p_query);
  RETURN ARRAY(SELECT ROW(t, coalesce(n.columns, ARRAY(SELECT a.attname::text FROM pg_attribute a
                                                        WHERE a.attrelid = t AND a.attnum > 0 AND NOT a.attisdropped)))::lease.table_read
                 FROM unnest(v_tables) t LEFT JOIN unnest(v_named) n ON n.relation = t ORDER BY t);
END
$$;

-- The columns of the table that were read, without its key unless that is all.
CREATE OR REPLACE FUNCTION lease.columns_to_guard(p_table regclass, p_reads lease.table_read[]) RETURNS text[]
LANGUAGE plpgsql AS $$
DECLARE
  v_read constant text[] := (SELECT r.columns FROM unnest(p_reads) r WHERE r.relation = p_table);
BEGIN
  IF p_reads IS NULL THEN
    RETURN NULL;
  ELSIF v_read IS NULL THEN
    PERFORM lease.refuse_guard(format('the query does not read %s', p_table), 'Name the table whose rows a run covers.');
  END IF;
  RETURN (SELECT coalesce(array_agg(c), lease.key_names(p_table)) FROM unnest(lease.column_names(p_table)) c
           WHERE c = ANY (v_read) AND c <> ALL (lease.key_names(p_table))
             AND (lease.column_of(p_table, c)).attgenerated <> 'v');
END
$$;

CREATE OR REPLACE FUNCTION lease.guardable_among(p_reads lease.table_read[]) RETURNS regclass[]
LANGUAGE plpgsql AS $$
DECLARE
  v_table regclass;
  v_tables regclass[];
BEGIN
  FOR v_table IN SELECT r.relation FROM unnest(p_reads) r LOOP
    BEGIN
      PERFORM lease.assert_watchable(v_table);
      v_tables := v_tables || v_table;
    EXCEPTION WHEN SQLSTATE 'LE020' OR insufficient_privilege THEN
      RAISE NOTICE '%', SQLERRM;   -- and lease.unguarded_reads lists it
    END;
  END LOOP;
  RETURN v_tables;
END
$$;

-- A query can follow a link only if it reads the columns on both sides.
CREATE OR REPLACE FUNCTION lease.is_link_read(p_reads lease.table_read[], p_table regclass, p_columns text[],
  p_parent regclass, p_parent_columns text[])
RETURNS boolean LANGUAGE sql IMMUTABLE AS $$
  SELECT EXISTS (SELECT FROM unnest(p_reads) r WHERE r.relation = p_table AND r.columns && p_columns)
     AND EXISTS (SELECT FROM unnest(p_reads) r WHERE r.relation = p_parent AND r.columns && p_parent_columns)
$$;

CREATE OR REPLACE FUNCTION lease.dismiss_unread(p_type text, p_reads lease.table_read[]) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  INSERT INTO lease.guard_ignored (type, relation, link, is_assumed)
  SELECT o.type, o.relation, o.link, true FROM lease.open_links o
   WHERE p_reads IS NOT NULL AND o.type = p_type
     AND NOT lease.is_link_read(p_reads, o.relation, o.own_columns, o.parent, o.parent_columns)
  ON CONFLICT DO NOTHING;
END
$$;

-- The tables and columns that were read and that none of these guards has. NULL: any guard.
CREATE OR REPLACE FUNCTION lease.unguarded_reads(p_reads lease.table_read[], p_types text[])
RETURNS TABLE (type text, table_name text, code text, finding text, remedy text) LANGUAGE plpgsql AS $$
BEGIN
  RETURN QUERY
  SELECT had.type, r.relation::text, CASE WHEN had.type IS NULL THEN 'read_not_guarded' ELSE 'column_not_guarded' END,
         CASE WHEN had.type IS NULL THEN 'the query reads it, and no guard includes it'
              ELSE format('the query reads %s, editable during a run', array_to_string(open.columns, ', ')) END,
         CASE WHEN had.type IS NULL
              THEN 'link it by its columns, guard it as a type of its own, or watch that query and leave it out of this file'
              ELSE 'remove the guard, and add it with these columns' END
    FROM unnest(p_reads) r
    LEFT JOIN (SELECT g.type, coalesce(m.relation, g.relation) AS relation,
                      CASE WHEN g.has_side_rows THEN lease.watched_columns(m) ELSE g.columns || g.key_columns END AS columns
                 FROM lease.guarded g LEFT JOIN lease.guard_member m ON m.type = g.type
                WHERE p_types IS NULL OR g.type = ANY (p_types)) had ON had.relation = r.relation
   CROSS JOIN LATERAL (SELECT ARRAY(SELECT c FROM unnest(r.columns) c WHERE c <> ALL (had.columns) ORDER BY c)) open (columns)
   WHERE had.type IS NULL OR open.columns <> '{}'
   GROUP BY had.type, r.relation, open.columns;
END
$$;

-- lease.guard_findings for the queries of a run: damage, and what they read unprotected. p_types: the guards that the
-- run uses; by default, those that include one of its tables.
CREATE OR REPLACE FUNCTION lease.query_findings(p_reads lease.table_read[], p_types text[] DEFAULT NULL)
RETURNS TABLE (type text, table_name text, code text, stops_starts boolean, finding text, remedy text)
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET jit = off AS $$
DECLARE
  v_read constant text[] := ARRAY(
    SELECT g.type FROM lease.guarded g LEFT JOIN lease.guard_member m ON m.type = g.type
      JOIN unnest(p_reads) r ON r.relation IN (g.relation, lease.present_table(m)));
BEGIN
  p_types := ARRAY(SELECT (lease.find_guard(t)).key FROM unnest(p_types) t
                   UNION SELECT k FROM unnest(v_read) k WHERE p_types IS NULL OR split_part(k, '@', 1) = ANY (p_types));
  RETURN QUERY
  SELECT f.type, f.table_name, f.code, f.stops_starts, f.finding, f.remedy FROM lease.guard_findings f
   WHERE f.type = ANY (p_types) AND f.stops_starts
  UNION
  SELECT u.type, u.table_name, u.code, false, u.finding, u.remedy FROM lease.unguarded_reads(p_reads, p_types) u
  UNION
  SELECT o.type, o.relation::text, 'related_not_guarded', false, o.finding, o.remedy FROM lease.open_links o
   WHERE o.type = ANY (p_types) AND o.is_member
     AND lease.is_link_read(p_reads, o.relation, o.own_columns, o.parent, o.parent_columns)
     AND NOT EXISTS (SELECT FROM lease.guard_ignored i
                      WHERE (i.type, i.relation, i.link) = (o.type, o.relation, o.link) AND NOT i.is_assumed);
END
$$;

RESET ROLE;
