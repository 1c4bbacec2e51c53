SET LOCAL ROLE lease_owner;

-- Compares a guard with the catalog. Each start and finish reads a list of facts. While it equals the stored list, the
-- guard is intact and no migration has touched its rows. Only a difference is looked into. Nothing here locks a table.

CREATE OR REPLACE FUNCTION lease.catalog_facts(p_type text) RETURNS lease.guard_fact[]
LANGUAGE plpgsql SET plan_cache_mode = force_generic_plan SET enable_seqscan = off SET jit = off AS $$
DECLARE
  v_owner constant name := lease.guard_owner();
BEGIN
  RETURN ARRAY(
    SELECT ROW(m.no, f.kind, f.subject, f.value)::lease.guard_fact FROM lease.guard_member m CROSS JOIN LATERAL (
      SELECT 'table', '', lease.present_table(m)::oid::text
      UNION ALL
      SELECT v.kind, c.oid::text, v.value
        FROM lease.guard_tree(m.relation) r JOIN pg_class c ON c.oid = r
       CROSS JOIN LATERAL (
         SELECT string_agg(t.oid || ' ' || t.xmin, ' ' ORDER BY t.tgname) FILTER (WHERE t.tgname !~ 'truncate$') AS on_rows,
                max(t.oid || ' ' || t.xmin) FILTER (WHERE t.tgname ~ 'truncate$') AS on_truncate
           FROM pg_trigger t WHERE t.tgrelid = c.oid AND starts_with(t.tgname || '.', lease.member_trigger(m) || '.')) t
       CROSS JOIN LATERAL (VALUES
         ('triggers', concat(t.on_rows, ' ', c.relpersistence)),
         ('truncation', coalesce(t.on_truncate, c.relfilenode::text)),
         ('file', c.relfilenode::text),
         ('settings', concat(c.xmin, ' ', c.relnamespace::regnamespace, has_table_privilege(v_owner, c.oid, 'SELECT'),
                             has_schema_privilege(v_owner, c.relnamespace, 'USAGE')))) v (kind, value)
      UNION ALL
      SELECT v.kind, a.attname::text, v.value FROM pg_attribute a
       CROSS JOIN LATERAL (
         VALUES ('column', a.attnum || ' ' || a.atttypid), ('definition', a.xmin::text)
         UNION ALL
         SELECT 'label', e.oid || ' ' || e.enumlabel
           FROM pg_type y JOIN pg_enum e ON e.enumtypid = ANY (ARRAY[y.oid, y.typbasetype, y.typelem])
          WHERE y.oid = a.atttypid AND a.atttypid >= 16384) v (kind, value)   -- below: built-in types
       WHERE a.attrelid = m.relation AND a.attnum > 0 AND NOT a.attisdropped
      UNION ALL
      SELECT 'key', '', k.oid || ' ' || k.xmin FROM pg_constraint k WHERE k.conrelid = m.relation
      UNION ALL
      SELECT 'key', '', concat(i.indexrelid, i.indisvalid) FROM pg_index i WHERE i.indrelid = m.relation AND i.indisunique
    ) f (kind, subject, value)
     WHERE m.type = p_type ORDER BY 1);
END
$$;

-- Whether every row of a new partition has passed the guard's trigger: it was created as a partition, or has no rows.
-- Attaching a table rewrites the catalog rows of all its columns but the system columns.
CREATE OR REPLACE FUNCTION lease.began_empty(m lease.guard_member, p_part regclass) RETURNS boolean
LANGUAGE plpgsql SET lock_timeout = '1ms' AS $$
BEGIN
  RETURN (SELECT c.relispartition AND c.relkind <> 'f' AND t.xmin = h.xmin AND t.tgenabled = 'A'
                 AND (EXISTS (SELECT FROM pg_attribute a JOIN pg_attribute s ON s.attrelid = a.attrelid AND s.attnum = -1
                               WHERE a.attrelid = c.oid AND a.attnum > 0 AND a.xmin = s.xmin AND a.cmin = s.cmin)
                      OR c.relkind = 'r' AND pg_relation_size(c.oid) = 0)
            FROM pg_class c JOIN pg_inherits h ON h.inhrelid = c.oid
            JOIN pg_trigger t ON t.tgrelid = c.oid AND t.tgname = lease.member_trigger(m)
           WHERE c.oid = p_part LIMIT 1) IS TRUE;
EXCEPTION WHEN lock_not_available THEN
  RETURN false;
END
$$;

-- Whether guarded values may have changed, unseen by the triggers, between the stored facts and these. A new file
-- alone is VACUUM FULL, or a TRUNCATE that a trigger saw. With a new definition of a guarded column, it is a rewrite.
CREATE OR REPLACE FUNCTION lease.has_unseen_changes(p_type text, p_facts lease.guard_fact[]) RETURNS boolean
LANGUAGE plpgsql SET jit = off AS $$
BEGIN
  RETURN EXISTS (
      SELECT FROM (SELECT f.* FROM lease.guarded g, unnest(g.facts) f WHERE g.type = p_type
                   EXCEPT SELECT * FROM unnest(p_facts)) lost
        LEFT JOIN lease.guard_member m ON m.type = p_type AND m.no = lost.no
       WHERE lost.kind NOT IN ('column', 'definition', 'label') OR m.columns IS NULL
          OR lost.subject IN (SELECT b.value ->> 'name' FROM jsonb_each(m.bound) b)
       GROUP BY lost.no
      HAVING bool_or(lost.kind IN ('table', 'triggers', 'truncation', 'column', 'label'))
          OR bool_or(lost.kind = 'file') AND bool_or(lost.kind = 'definition'))
    OR EXISTS (SELECT FROM lease.guard_member m, lease.guard_tree(m.relation) r
                WHERE m.type = p_type AND CASE WHEN r <> ALL (m.parts) THEN NOT lease.began_empty(m, r) END);
END
$$;

-- Why the columns of a link cannot be compared; NULL if they can.
CREATE OR REPLACE FUNCTION lease.fault_of_link(m lease.guard_member) RETURNS text
LANGUAGE plpgsql AS $$
DECLARE
  p constant lease.guard_member := lease.member(m.type, m.parent_no);
  pair record;
BEGIN
  IF m.own_columns IS NULL OR EXISTS (SELECT FROM lease.link_pairs(m) k WHERE k.own IS NULL OR k.parents IS NULL) THEN
    RETURN format('a column or foreign key that links it to %s is gone', p.relation);
  END IF;
  FOR pair IN SELECT k.own, k.parents, lease.column_type(m.relation, k.own) AS own_type,
                     lease.column_type(p.relation, k.parents) AS parent_type FROM lease.link_pairs(m) k LOOP
    CONTINUE WHEN pair.own_type = pair.parent_type;
    EXECUTE format('SELECT NULL::%s = NULL::%s WHERE false', pair.own_type, pair.parent_type);
  END LOOP;
  RETURN NULL;
EXCEPTION WHEN undefined_function OR ambiguous_function THEN
  RETURN format('its column %I (%s) cannot be compared with %I (%s) of %s', pair.own, pair.own_type, pair.parents,
                pair.parent_type, p.relation);
END
$$;

CREATE OR REPLACE FUNCTION lease.damage_of_parts(m lease.guard_member)
RETURNS TABLE (relation regclass, code text, finding text) LANGUAGE sql STABLE AS $$
  SELECT r, v.code, v.finding FROM lease.guard_tree(m.relation) r JOIN pg_class c ON c.oid = r
   CROSS JOIN LATERAL (
     SELECT bool_or(t.tgname = lease.member_trigger(m)) AS has_row_trigger, count(*) AS present,
            bool_or(t.tgqual IS NOT NULL) AS has_condition,
            bool_or(t.tgenabled = 'D') AS is_disabled, bool_or(t.tgenabled IN ('O', 'R')) AS is_weak
       FROM pg_trigger t WHERE t.tgrelid = r AND starts_with(t.tgname || '.', lease.member_trigger(m) || '.')) t
   CROSS JOIN LATERAL (VALUES
     (r <> m.relation AND NOT c.relispartition, 'inherits', 'it inherits from a guarded table, but not its triggers'),
     (c.relkind = 'f', 'foreign_partition', 'its rows are on another server'),
     (c.relpersistence = 'u', 'unlogged', 'it is unlogged: a crash empties it, even under a live lease'),
     (c.relrowsecurity, 'row_security', 'row-level security can hide rows from the guard'),
     (t.has_row_trigger IS NOT TRUE OR t.present < CASE WHEN t.has_condition THEN 5 WHEN r = m.relation THEN 2 END,
      'trigger_missing', 'a trigger of the guard is missing'),
     (t.is_disabled, 'trigger_disabled', 'a trigger of the guard is disabled'),
     (t.is_weak, 'trigger_not_always', 'a trigger of the guard is not enabled ALWAYS'),
     (CASE WHEN t.has_condition THEN NOT has_function_privilege('public', 'lease.needs_row_trigger(regclass)', 'EXECUTE') END,
      'edits_denied', 'other logins cannot edit it, because PUBLIC may not execute lease.needs_row_trigger'),
     (r = m.relation AND NOT (has_table_privilege(lease.guard_owner(), r, 'SELECT')
                              AND has_schema_privilege(lease.guard_owner(), c.relnamespace, 'USAGE')),
      'privilege_missing', format('%I can no longer read it', lease.guard_owner())),
     (r = m.relation AND (c.relname <> m.table_name OR c.relnamespace::regnamespace::text <> quote_ident(m.schema_name)),
      'table_renamed', format('it was registered as %I.%I', m.schema_name, m.table_name))) v (is_found, code, finding)
   WHERE v.is_found
$$;

CREATE OR REPLACE FUNCTION lease.damage_of_columns(m lease.guard_member)
RETURNS TABLE (code text, finding text) LANGUAGE sql AS $$
  SELECT v.code, v.finding
    FROM (SELECT DISTINCT unnest(m.columns || lease.link_columns(m))) d (name)
   CROSS JOIN LATERAL (SELECT (lease.present_names(m, ARRAY[d.name]))[1], m.bound -> d.name ->> 'name') n (present, compiled)
   CROSS JOIN LATERAL (VALUES
     (n.present IS NULL AND d.name = ANY (m.columns), 'column_dropped', format('the column %I is gone', d.name)),
     (n.present <> d.name, 'column_renamed', format('the column %I was renamed; still guarded: %I', d.name, coalesce(n.present, ''))),
     (n.present = d.name AND n.compiled <> d.name AND (lease.column_of(m.relation, n.compiled)).attnum > 0,
      'column_replaced', format('the column %I is new, and the guard protects the one that had its name', d.name)),
     ((lease.column_of(m.relation, n.present)).attgenerated = 'v',
      'column_virtual', format('triggers do not see the column %I: it is virtual', d.name))) v (is_found, code, finding)
   WHERE v.is_found
  UNION ALL
  SELECT 'key_changed', format('the primary key is (%s) and was (%s)', array_to_string(lease.key_names(m.relation), ', '),
                               array_to_string(g.key_columns, ', '))
    FROM lease.guarded g
   WHERE g.type = m.type AND m.no = 0 AND lease.key_names(m.relation) IS DISTINCT FROM lease.present_names(m, g.key_columns)
  UNION ALL
  SELECT 'link_broken', f FROM lease.fault_of_link(m) f WHERE m.no > 0 AND f IS NOT NULL
$$;

-- What is wrong with a guard. A rename stops no start: the guard follows it.
CREATE OR REPLACE FUNCTION lease.side_damage(p_type text)
RETURNS TABLE (no int, relation regclass, declared_name text, code text, finding text, stops_starts boolean)
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET jit = off ROWS 1 AS $$
DECLARE
  m lease.guard_member;
BEGIN
  FOR m IN SELECT * FROM lease.guard_member x WHERE x.type = p_type ORDER BY x.no LOOP
    no := m.no;
    relation := lease.present_table(m);
    declared_name := concat_ws('.', quote_ident(m.schema_name), quote_ident(m.table_name));
    stops_starts := true;
    IF relation IS NULL THEN
      code := 'table_dropped';
      finding := 'the table is gone';
      RETURN NEXT;
    ELSIF relation <> m.relation THEN
      code := 'table_replaced';
      finding := 'the table is new, and has no guard yet';
      RETURN NEXT;
    ELSE
      RETURN QUERY
      SELECT m.no, d.relation, declared_name, d.code, d.finding, d.code NOT IN ('table_renamed', 'column_renamed', 'edits_denied')
        FROM (SELECT * FROM lease.damage_of_parts(m) UNION ALL SELECT m.relation, * FROM lease.damage_of_columns(m)) d;
    END IF;
  END LOOP;
END
$$;

-- Whether edits may have gone unseen since the guard was last found intact.
CREATE OR REPLACE FUNCTION lease.is_in_doubt(p_type text) RETURNS boolean
LANGUAGE plpgsql AS $$
DECLARE
  v_facts constant lease.guard_fact[] := lease.catalog_facts(p_type);
BEGIN
  IF EXISTS (SELECT FROM lease.guarded g WHERE g.type = p_type AND g.facts <> v_facts) THEN
    RETURN lease.has_unseen_changes(p_type, v_facts) OR EXISTS (SELECT FROM lease.side_damage(p_type) d WHERE d.stops_starts);
  END IF;
  RETURN false;
END
$$;

-- A hash of the versions of the catalog's rows from which the guards' facts come. It is ten times as fast to read.
CREATE OR REPLACE FUNCTION lease.catalog_version(p_types text[]) RETURNS text
LANGUAGE plpgsql STABLE SET plan_cache_mode = force_generic_plan SET enable_seqscan = off SET enable_bitmapscan = off AS $$
DECLARE
  declared record;
  v_tables oid[];
  v_level oid[];
  v_columns xid[];
  v_types oid[];
BEGIN
  SELECT array_agg(m.relation::oid) AS tables, array_agg(m.table_name::name) AS names, array_agg(m.schema_name::name) AS schemas
    INTO declared FROM lease.guard_member m WHERE m.type = ANY (p_types);
  v_level := declared.tables;
  WHILE v_level <> '{}' LOOP
    v_tables := v_tables || v_level;
    v_level := ARRAY(SELECT h.inhrelid FROM pg_inherits h WHERE h.inhparent = ANY (v_level));
  END LOOP;
  SELECT array_agg(a.xmin), array_agg(a.atttypid) FILTER (WHERE a.atttypid >= 16384) INTO v_columns, v_types
    FROM pg_attribute a WHERE a.attrelid = ANY (v_tables) AND a.attnum > 0;
  RETURN encode(sha256(convert_to(concat(p_types, v_tables, v_columns,
    ARRAY(SELECT g.xmin FROM lease.guarded g WHERE g.type = ANY (p_types)),
    ARRAY(SELECT c.xmin FROM pg_class c WHERE c.oid = ANY (v_tables)),
    ARRAY(SELECT t.xmin FROM pg_trigger t WHERE t.tgrelid = ANY (v_tables) AND t.tgname >= 'lease_guard.'),
    ARRAY(SELECT i.xmin FROM pg_index i WHERE i.indrelid = ANY (v_tables)),
    ARRAY(SELECT concat(n.xmin, ARRAY(SELECT c.oid FROM pg_class c WHERE c.relname = ANY (declared.names) AND c.relnamespace = n.oid))
            FROM pg_namespace n WHERE n.nspname = ANY (declared.schemas)),
    ARRAY(SELECT e.xmin FROM pg_type y JOIN pg_enum e ON e.enumtypid = ANY (ARRAY[y.oid, y.typbasetype, y.typelem])
           WHERE y.oid = ANY (v_types))), 'UTF8')), 'hex');
END
$$;

-- lease.is_in_doubt for a commit. The session remembers in lease.compared the catalog under which there was no doubt.
CREATE OR REPLACE FUNCTION lease.is_newly_in_doubt(p_types text[]) RETURNS boolean
LANGUAGE plpgsql AS $$
DECLARE
  v_version constant text := lease.catalog_version(p_types);
BEGIN
  IF v_version = current_setting('lease.compared', true) THEN
    RETURN false;
  ELSIF EXISTS (SELECT FROM unnest(p_types) t WHERE lease.is_in_doubt(t)) THEN
    RETURN true;
  END IF;
  PERFORM set_config('lease.compared', v_version, false);
  RETURN false;
END
$$;

-- Tells the runs that any row of the type may have been edited unseen.
CREATE OR REPLACE FUNCTION lease.record_unknown_edits(p_type text, p_fences bigint[]) RETURNS void
LANGUAGE sql AS $$
  INSERT INTO lease.admitted_edit (fence, type, id, at, by)
  SELECT u, p_type, '*', clock_timestamp(), session_user FROM unnest(p_fences) u
   WHERE NOT EXISTS (SELECT FROM lease.admitted_edit e WHERE e.fence = u AND e.type = p_type AND e.id = '*')
$$;

CREATE OR REPLACE FUNCTION lease.record_damage(p_type text, p_fences bigint[]) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  IF lease.is_in_doubt(p_type) THEN
    PERFORM lease.record_unknown_edits(p_type, p_fences);
  END IF;
END
$$;

CREATE OR REPLACE FUNCTION lease.store_facts(p_type text, p_facts lease.guard_fact[]) RETURNS void
LANGUAGE sql AS $$
  UPDATE lease.guarded g SET facts = p_facts WHERE g.type = p_type;
  UPDATE lease.guard_member m
     SET parts = ARRAY(SELECT f.subject::oid FROM unnest(p_facts) f WHERE f.no = m.no AND f.kind = 'file')
   WHERE m.type = p_type;
$$;

-- Raises LE012 if the guard is damaged. After any other migration, it brings the guard up to date. Where that takes
-- more than noting the facts, it needs a moment without open edits and starts, and otherwise raises 55P03.
CREATE OR REPLACE FUNCTION lease.assert_side_guard(p_type text) RETURNS void
LANGUAGE plpgsql AS $$
DECLARE
  v_facts constant lease.guard_fact[] := lease.catalog_facts(p_type);
  v_damage text;
BEGIN
  IF EXISTS (SELECT FROM lease.guarded g WHERE g.type = p_type AND g.facts = v_facts) THEN
    RETURN;
  END IF;
  SELECT concat(coalesce(d.relation::text, d.declared_name), ': ', d.finding) INTO v_damage
    FROM lease.side_damage(p_type) d WHERE d.stops_starts LIMIT 1;
  IF FOUND OR v_facts = '{}' THEN
    RAISE EXCEPTION 'the guard of % is damaged: %; see leasectl guard check', p_type, coalesce(v_damage, 'it was removed')
      USING ERRCODE = 'LE012';
  END IF;
  IF lease.has_unseen_changes(p_type, v_facts) OR EXISTS (SELECT FROM lease.outdated_functions(p_type)) THEN
    PERFORM lease.lock_briefly(lease.table_lock_class(), p_type);
    PERFORM lease.record_unknown_edits(p_type, lease.runs_watching(p_type)) WHERE lease.has_unseen_changes(p_type, v_facts);
    PERFORM lease.generate_functions(p_type);
  END IF;
  PERFORM lease.store_facts(p_type, v_facts);
END
$$;

RESET ROLE;
