SET LOCAL ROLE lease_owner;

-- Creates and drops what a guard with side rows consists of. Each member gets triggers and, in lease_stamp:
--   "<type>.<no>.trigger"   the function of all its triggers
--   "<type>.<no>.ids"       the resources that a row belongs to
--   "<type>.0.absent"       the least id that no row has
-- Only triggers and privileges need the tables' owner. A start can generate the functions.

-- The functions that are missing, or differ from what the catalog calls for. The settings spell an id alike in every
-- session. A plan made while a table was empty must not scan it later, hence enable_seqscan. A lookup gives up on a
-- table that a migration has locked, with which the edit could otherwise deadlock.
CREATE OR REPLACE FUNCTION lease.outdated_functions(p_type text) RETURNS TABLE (name text, head text, body text)
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp SET jit = off AS $$
DECLARE
  v_settings constant text := 'LANGUAGE plpgsql SET datestyle = ''ISO, YMD'' SET timezone = ''UTC'' '
    'SET intervalstyle = postgres SET extra_float_digits = 1 SET bytea_output = hex SET row_security = off SET jit = off';
BEGIN
  RETURN QUERY
  SELECT lease.member_object(m, f.suffix), f.head, f.body FROM lease.guard_member m
   CROSS JOIN LATERAL lease.text_of_trigger(m) t (body)
   CROSS JOIN LATERAL (VALUES
     ('trigger', '() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp '
                 'SET enable_seqscan = off SET jit = off', t.body),
     ('ids', format('(r%s record) RETURNS text[] %s SET lock_timeout = 100', m.no, v_settings),
      split_part(t.body, E'\n', 1) || E'\n' || lease.text_of_ids(m)),
     ('absent', format('(text[]) RETURNS text %s SET enable_seqscan = off SET enable_hashjoin = off '
                       'SET enable_mergejoin = off', v_settings), CASE m.no WHEN 0 THEN lease.text_of_absent(m) END)
   ) f (suffix, head, body)
   WHERE m.type = p_type AND f.body IS NOT NULL
     AND NOT EXISTS (SELECT FROM pg_proc p
                      WHERE p.proname = concat_ws('.', m.type, m.no, f.suffix)::name
                        AND p.pronamespace = 'lease_stamp'::regnamespace AND p.prosrc = f.body);
END
$$;

CREATE OR REPLACE FUNCTION lease.create_guard_function(p_name text, p_head text, p_body text) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  EXECUTE format('CREATE OR REPLACE FUNCTION %s%s AS %L', p_name, p_head, p_body);
  -- Creating a partition takes EXECUTE on its triggers. Other users cannot name them: they cannot use the schema.
  EXECUTE format(CASE WHEN starts_with(p_head, '() RETURNS trigger') THEN 'GRANT EXECUTE ON FUNCTION %s TO PUBLIC'
                      ELSE 'REVOKE ALL ON FUNCTION %s FROM PUBLIC' END, p_name);
  EXECUTE format('ALTER FUNCTION %s OWNER TO %I', p_name, lease.guard_owner());
END
$$;

-- The caller has the type's lock. Edits with an older snapshot may have looked up what is no longer linked.
CREATE OR REPLACE FUNCTION lease.generate_functions(p_type text) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  PERFORM lease.create_guard_function(f.name, f.head, f.body) FROM lease.outdated_functions(p_type) f;
  PERFORM lease.bind_members(p_type);
  PERFORM lease.mark_relinked(p_type, '*')
    WHERE EXISTS (SELECT FROM lease.guarded g WHERE g.type = p_type AND g.facts IS NOT NULL);
END
$$;

-- The schemas of a table, and of the types and collations of its columns.
CREATE OR REPLACE FUNCTION lease.schemas_of(p_table regclass) RETURNS SETOF regnamespace
LANGUAGE sql STABLE AS $$
  SELECT DISTINCT s::regnamespace FROM pg_class c
    JOIN pg_attribute a ON a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped
    LEFT JOIN lease.guard_member m ON m.relation = c.oid
    LEFT JOIN pg_type y ON y.oid = lease.column_type(c.oid, a.attname)::regtype AND a.attname = ANY (lease.structural_columns(m))
    LEFT JOIN pg_collation l ON l.oid = a.attcollation AND y.oid IS NOT NULL
   CROSS JOIN LATERAL unnest(ARRAY[c.relnamespace, y.typnamespace, l.collnamespace]) s
   WHERE c.oid = p_table AND s <> 'pg_catalog'::regnamespace
$$;

CREATE OR REPLACE FUNCTION lease.grant_reading(p_table regclass) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  PERFORM lease.grant_schema(s, lease.guard_owner()) FROM lease.schemas_of(p_table) s;
  IF NOT EXISTS (SELECT FROM pg_class c, aclexplode(coalesce(c.relacl, acldefault('r', c.relowner))) a
                  WHERE c.oid = p_table AND pg_get_userbyid(a.grantee) = lease.guard_owner()
                    AND a.privilege_type = 'SELECT') THEN
    EXECUTE format('GRANT SELECT ON %s TO %I', p_table, lease.guard_owner());
  END IF;
END
$$;

-- Drops the triggers and functions of former members, and their privileges unless another guard needs them.
CREATE OR REPLACE FUNCTION lease.drop_stray_objects(p_type text) RETURNS void
LANGUAGE plpgsql SET client_min_messages = warning AS $$
DECLARE
  v_statement text;
BEGIN
  FOR v_statement IN
    SELECT format('DROP TRIGGER %I ON %s', t.name, t.relation) FROM lease.stray_triggers(p_type) t
    UNION ALL
    SELECT DISTINCT format('REVOKE SELECT ON %s FROM lease_owner', t.relation) FROM lease.stray_triggers(p_type) t
     WHERE lease.guard_owner() = 'lease_owner' AND NOT EXISTS (SELECT FROM lease.guard_member m WHERE m.relation = t.relation)
    UNION ALL
    SELECT format('DROP FUNCTION %s CASCADE', p.oid::regprocedure) FROM pg_proc p
     WHERE p.pronamespace = 'lease_stamp'::regnamespace AND p.proname ~ ('^' || p_type || '\.\d+\.')
       AND NOT EXISTS (SELECT FROM lease.guard_member m WHERE starts_with(p.proname, concat(m.type, '.', m.no, '.')))
  LOOP
    EXECUTE v_statement;
  END LOOP;
END
$$;

-- Keeps edits and starts out until the commit, and readers only from tables that lose a trigger. A waiting lock blocks
-- all later statements, so it waits in short tries, for the session's lock_timeout or else a minute. The first lock
-- blocks no application, and makes autovacuum give way.
CREATE OR REPLACE FUNCTION lease.lock_side_guard(p_type text) RETURNS void
LANGUAGE plpgsql AS $$
DECLARE
  v_timeout constant text := current_setting('lock_timeout');
  v_until constant timestamptz := clock_timestamp() + coalesce(nullif(v_timeout::interval, '0'), '1 minute');
  v_losing constant text := (SELECT string_agg(DISTINCT t.relation::text, ', ') FROM lease.stray_triggers(p_type) t);
  v_tables constant text := concat_ws(', ', v_losing, (
    SELECT string_agg(m.relation::text, ', ' ORDER BY m.no) FROM lease.guard_member m JOIN pg_class c ON c.oid = m.relation
     WHERE m.type = p_type AND has_table_privilege(c.oid, 'UPDATE')));
  v_wait_ms int := 100;
BEGIN
  IF v_tables <> '' THEN
    EXECUTE format('LOCK TABLE %s IN SHARE UPDATE EXCLUSIVE MODE', v_tables);
  END IF;
  LOOP
    BEGIN
      PERFORM set_config('lock_timeout', v_wait_ms::text, true);
      EXECUTE concat('LOCK TABLE ' || v_losing || ' IN ACCESS EXCLUSIVE MODE; ',
                     'LOCK TABLE ' || nullif(v_tables, '') || ' IN SHARE ROW EXCLUSIVE MODE; ', 'SELECT');
      PERFORM pg_advisory_xact_lock(lease.table_lock_class(), hashtext(p_type));
      EXIT;
    EXCEPTION WHEN lock_not_available OR deadlock_detected THEN
      IF clock_timestamp() > v_until THEN
        RAISE EXCEPTION 'the guard of % cannot be changed: other transactions keep using %', p_type, v_tables
          USING ERRCODE = 'lock_not_available', HINT = 'Nothing was changed. End long transactions, and try again.';
      END IF;
    END;
    PERFORM pg_sleep(0.4);
    v_wait_ms := least(v_wait_ms + 10, 700);   -- below the default deadlock_timeout, so that no application is the victim
  END LOOP;
  PERFORM set_config('lock_timeout', v_timeout, true);
END
$$;

CREATE OR REPLACE FUNCTION lease.report_side_rows(p_type text, p_count bigint) RETURNS boolean
LANGUAGE plpgsql AS $$
BEGIN
  RAISE INFO '%: % side rows written', p_type, p_count;
  RETURN true;
END
$$;

-- Makes the side rows match the table, without keeping edits out. A row that it misses is safe.
-- p_fence_column: where the fences are now, if the guard is being converted.
CREATE OR REPLACE FUNCTION lease.fill_side_rows(p_type text, p_fence_column name DEFAULT NULL) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET datestyle = 'ISO, YMD' SET timezone = 'UTC'
SET intervalstyle = postgres SET extra_float_digits = 1 SET bytea_output = hex SET enable_nestloop = off SET jit = off AS $$
DECLARE
  root constant lease.guard_member := lease.member(p_type, 0);
BEGIN
  EXECUTE format($sql$
    INSERT INTO lease.side_row (id, type, fence)
    SELECT q.id, $1, q.fence
      FROM (SELECT p.*, row_number() OVER (ORDER BY p.id) AS n
              FROM (SELECT %s AS id, %s::bigint AS fence FROM %s r0) p
             WHERE lease.gets_side_row(p.id)
               AND NOT EXISTS (SELECT FROM lease.side_row r WHERE r.id = p.id AND r.type = $1)) q
     WHERE CASE WHEN q.n %% 100000 = 0 THEN lease.report_side_rows($1, q.n) ELSE true END
    ON CONFLICT DO NOTHING$sql$,
    lease.text_of_id(root, 'r0'), coalesce(quote_ident(p_fence_column), 'NULL'), root.relation) USING p_type;
  ANALYZE (SKIP_LOCKED) lease.side_row;
  IF root.parts IS NOT NULL THEN
    EXECUTE format($sql$
      WITH gone AS MATERIALIZED (
        SELECT r.id FROM lease.side_row r
         WHERE r.type = $1 AND (r.fence = ANY ($2)) IS NOT TRUE AND NOT EXISTS (SELECT FROM %s r0 WHERE %s = r.id)
           FOR UPDATE SKIP LOCKED)
      DELETE FROM lease.side_row d USING gone g WHERE d.id = g.id AND d.type = $1$sql$,
      root.relation, lease.text_of_id(root, 'r0')) USING p_type, lease.runs_watching(p_type);
  END IF;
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
  PERFORM lease.refuse_guard(format('%s cannot be linked to %s: %s', m.relation, p_type, f),
            format('Correct that, or take the table out: SELECT lease.ignore_related(%L, %L)', p_type, m.relation))
     FROM lease.guard_member m, lease.fault_of_link(m) f WHERE m.type = p_type AND m.no > 0 AND f IS NOT NULL;
END
$$;

-- Builds or repairs a guard from its members. Writes wait only for the part after the side rows.
CREATE OR REPLACE FUNCTION lease.build_side_guard(p_type text, p_fence_column name DEFAULT NULL) RETURNS void
LANGUAGE plpgsql SET jit = off AS $$
DECLARE
  was_in_doubt constant boolean := EXISTS (SELECT FROM lease.side_damage(p_type) d JOIN lease.guard_member m USING (no)
                                            WHERE m.type = p_type AND m.parts IS NOT NULL AND d.stops_starts);
BEGIN
  PERFORM lease.adopt_present_names(p_type);
  PERFORM lease.assert_members(p_type);
  PERFORM lease.fill_side_rows(p_type, p_fence_column);
  PERFORM lease.grant_reading(m.relation) FROM lease.guard_member m WHERE m.type = p_type;
  INSERT INTO lease.guard_stripe (type, no) SELECT p_type, generate_series(-1, lease.stripe_count() - 1)
  ON CONFLICT DO NOTHING;
  -- A session's first calls compile and plan, which would otherwise be most of the time under the lock.
  PERFORM count(*), lease.has_unseen_changes(p_type, lease.catalog_facts(p_type)) FROM lease.outdated_functions(p_type);

  PERFORM lease.lock_side_guard(p_type);
  IF was_in_doubt OR lease.has_unseen_changes(p_type, lease.catalog_facts(p_type)) THEN
    PERFORM lease.record_unknown_edits(p_type, lease.runs_watching(p_type));
  END IF;
  PERFORM lease.drop_stray_objects(p_type);
  PERFORM lease.generate_functions(p_type);
  PERFORM lease.create_member_triggers(m) FROM lease.guard_member m WHERE m.type = p_type;
  PERFORM lease.refresh_registration(p_type, (lease.member(p_type, 0)).columns);
  PERFORM lease.store_facts(p_type, lease.catalog_facts(p_type));
END
$$;

-- Raises LE021 while a run over the type is live. The others are told that their basis may have changed.
-- The side rows are left to the caller.
CREATE OR REPLACE FUNCTION lease.drop_side_guard(g lease.guarded) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  PERFORM lease.refuse_in_use(g.relation, lease.runs_over(ARRAY[g.type]));
  DELETE FROM lease.guard_member m WHERE m.type = g.type;
  PERFORM lease.lock_side_guard(g.type);
  PERFORM lease.refuse_in_use(g.relation, lease.runs_over(ARRAY[g.type]));
  PERFORM lease.record_unknown_edits(g.type, lease.runs_watching(g.type));
  PERFORM lease.drop_stray_objects(g.type);
  DELETE FROM lease.relinked r WHERE r.type = g.type;
END
$$;

RESET ROLE;
