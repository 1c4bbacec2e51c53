SET LOCAL ROLE lease_owner;

-- What is guarded, and what is wrong with it. Read by people, by the coordinator and by leasectl; lease.repair_guard puts most of it right.
-- (Functions in a view run with its reader's rights, so only those of pg_catalog are called here, lease.guard_tree and lease.side_damage.)

-- One row for each thing that was altered since a table was registered, or that a house should look at.
-- stops_starts: no run can cover rows of the table until it is put right. not_guarded: the table's name is like one of lease.guard_pattern.
CREATE OR REPLACE VIEW lease.guard_findings AS
  WITH guarded AS (   -- those whose table is there, with its key and columns as they are now
    SELECT g.*, c.relname, n.nspname, c.relrowsecurity,
           (SELECT array_agg(a.attname::text ORDER BY a.attnum) FROM pg_catalog.pg_attribute a WHERE a.attrelid = g.relation AND a.attnum > 0 AND NOT a.attisdropped) AS names,
           -- Types as lease.key_of names them, which sees no schema but pg_catalog; a reader may see others.
           (SELECT array_agg(a.attname::text || ' ' || CASE WHEN y.typnamespace <> 'pg_catalog'::regnamespace AND pg_type_is_visible(y.oid) THEN y.typnamespace::regnamespace || '.' ELSE '' END
                             || format_type(y.oid, -1) ORDER BY k.n)
              FROM pg_catalog.pg_index i CROSS JOIN LATERAL unnest(i.indkey::int2[]) WITH ORDINALITY AS k (attnum, n)
              JOIN pg_catalog.pg_attribute a ON a.attrelid = i.indrelid AND a.attnum = k.attnum JOIN pg_catalog.pg_type y ON y.oid = a.atttypid
             WHERE i.indrelid = g.relation AND i.indisprimary AND k.n <= i.indnkeyatts) AS key
      FROM lease.guarded g JOIN pg_catalog.pg_class c ON c.oid = g.relation JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
  ), fenced AS (   -- those with a fence column
    SELECT * FROM guarded g WHERE NOT g.has_side_rows
  ), tree AS (
    SELECT g.type, c.oid, c.oid = g.relation OR c.relispartition AS is_part FROM fenced g CROSS JOIN LATERAL lease.guard_tree(g.relation) AS r JOIN pg_catalog.pg_class c ON c.oid = r
  ), part AS (
    SELECT t.type, t.oid FROM tree t WHERE t.is_part
  ), gone AS MATERIALIZED (        -- guarded columns that are not there under their name, and what is guarded instead
    SELECT g.type, g.relation, c.name,
           (SELECT string_agg(a.attname, ', ')
              FROM pg_catalog.pg_trigger t
              JOIN pg_catalog.pg_depend d ON d.classid = 'pg_catalog.pg_trigger'::regclass AND d.objid = t.oid AND d.refobjid = g.relation AND d.refobjsubid > 0
              JOIN pg_catalog.pg_attribute a ON a.attrelid = g.relation AND a.attnum = d.refobjsubid
             WHERE t.tgrelid = g.relation AND t.tgname = 'lease_guard_columns' AND a.attname <> ALL (g.columns || g.key_columns || 'lease_fence'::text)) AS now
      FROM fenced g CROSS JOIN LATERAL unnest(g.columns) AS c (name) WHERE c.name <> ALL (g.names)
  ), triggers AS (
    SELECT p.type, p.oid, w.name, t.tgenabled
      FROM part p
      CROSS JOIN (VALUES ('lease_guard_edit'), ('lease_guard_stamper'), ('lease_guard_delete'), ('lease_guard_insert'), ('lease_guard_truncate')) AS w (name)
      LEFT JOIN pg_catalog.pg_trigger t ON t.tgrelid = p.oid AND t.tgname = w.name
    UNION ALL
    SELECT g.type, g.relation, 'lease_guard_editor', t.tgenabled
      FROM guarded g LEFT JOIN pg_catalog.pg_trigger t ON t.tgrelid = g.relation AND t.tgname = 'lease_guard_editor' WHERE g.takes_edits
  ), finding (type, table_name, code, stops_starts, finding) AS (
    SELECT g.type, format('%I.%I', g.schema_name, g.table_name), 'table_dropped', true, 'the table is gone'
      FROM lease.guarded g WHERE NOT g.has_side_rows AND NOT EXISTS (SELECT FROM pg_catalog.pg_class c WHERE c.oid = g.relation)
    UNION ALL
    SELECT g.type, g.relation::text, 'table_renamed', true, format('it was registered as %I.%I', g.schema_name, g.table_name)
      FROM fenced g WHERE (g.nspname, g.relname) <> (g.schema_name, g.table_name)
    UNION ALL
    SELECT g.type, g.relation::text, 'key_changed', NOT g.has_side_rows, format('the primary key is (%s) and was (%s)', array_to_string(g.key, ', '), array_to_string(k.was, ', '))
      FROM guarded g CROSS JOIN LATERAL (SELECT ARRAY(SELECT u.name || ' ' || u.type FROM unnest(g.key_columns, g.key_types) WITH ORDINALITY AS u (name, type, n) ORDER BY u.n)) AS k (was)
     WHERE g.key IS DISTINCT FROM k.was AND (NOT g.has_side_rows OR g.takes_edits)
    UNION ALL
    SELECT t.type, t.oid::regclass::text, 'inherits', true, 'it inherits from a guarded table, but not its triggers' FROM tree t WHERE NOT t.is_part
    UNION ALL
    SELECT c.type, c.relation::text, CASE WHEN c.now IS NULL THEN 'column_dropped' ELSE 'column_renamed' END, false,
           format('the column %I %s', c.name, CASE WHEN c.now IS NULL THEN 'is gone' ELSE 'was renamed; still guarded: ' || c.now END)
      FROM gone c
    UNION ALL
    SELECT g.type, g.relation::text, 'column_virtual', false, format('triggers do not see the column %I: it is virtual', a.attname)
      FROM fenced g JOIN pg_catalog.pg_attribute a ON a.attrelid = g.relation AND a.attname = ANY (g.columns) AND a.attgenerated = 'v'
    UNION ALL
    SELECT g.type, g.relation::text, 'stamp_dropped', true, 'the column lease_fence is gone' FROM fenced g WHERE 'lease_fence' <> ALL (g.names)
    UNION ALL
    SELECT t.type, t.oid::regclass::text,
           CASE WHEN t.tgenabled IS NULL THEN 'trigger_missing' WHEN t.tgenabled = 'D' THEN 'trigger_disabled' ELSE 'trigger_not_always' END, t.name <> 'lease_guard_editor',
           format('the trigger %s %s', t.name, CASE WHEN t.tgenabled IS NULL THEN 'is missing' WHEN t.tgenabled = 'D' THEN 'is disabled' ELSE 'does not fire ALWAYS' END)
      FROM triggers t WHERE t.tgenabled IS DISTINCT FROM 'A'
    UNION ALL
    SELECT p.type, p.oid::regclass::text, 'trigger_missing', true, 'the trigger lease_guard_columns is missing: all columns count as guarded'
      FROM part p WHERE NOT EXISTS (SELECT FROM pg_catalog.pg_trigger t WHERE t.tgrelid = p.oid AND t.tgname = 'lease_guard_columns')
    UNION ALL
    SELECT g.type, g.relation::text, 'function_altered', w.owner = 'lease_stamper', format('the function lease_stamp.%I was dropped or altered', g.type || '.' || w.name)
      FROM guarded g CROSS JOIN (VALUES ('stamps', 'lease_stamper'), ('stamp', 'lease_stamper'), ('stamped', 'lease_stamper'), ('blocker', 'lease_stamper'), ('missing', 'lease_stamper'),
                                          ('edit', 'lease_editor')) AS w (name, owner)
     WHERE CASE w.name WHEN 'edit' THEN g.takes_edits ELSE NOT g.has_side_rows END AND NOT EXISTS (SELECT FROM pg_catalog.pg_proc p
                        WHERE p.pronamespace = 'lease_stamp'::regnamespace AND p.proname = g.type || '.' || w.name AND (w.name <> 'stamp' OR p.pronargs = 4) AND p.prosecdef AND pg_get_userbyid(p.proowner) = w.owner
                          AND NOT EXISTS (SELECT FROM aclexplode(p.proacl) a WHERE pg_get_userbyid(a.grantee) NOT IN (w.owner, 'lease_owner')))
    UNION ALL
    SELECT g.type, g.relation::text, 'privilege_missing', true, 'lease_stamper lacks the privileges to write its row fences'
      FROM fenced g JOIN pg_catalog.pg_attribute a ON a.attrelid = g.relation AND a.attname = 'lease_fence' AND NOT a.attisdropped
     WHERE NOT (has_column_privilege('lease_stamper', g.relation, a.attnum, 'UPDATE') AND has_column_privilege('lease_stamper', g.relation, a.attnum, 'SELECT')
                AND has_schema_privilege('lease_stamper', g.nspname, 'USAGE'))
        OR EXISTS (SELECT FROM pg_catalog.pg_attribute k JOIN pg_catalog.pg_type y ON y.oid = k.atttypid
                    WHERE k.attrelid = g.relation AND k.attname = ANY (g.key_columns) AND NOT has_schema_privilege('lease_stamper', y.typnamespace, 'USAGE'))
    UNION ALL
    SELECT g.type, g.relation::text, 'row_security', true, 'row security hides rows from lease_stamper' FROM fenced g WHERE g.relrowsecurity
    UNION ALL
    SELECT p.type, p.oid::regclass::text, 'unlogged', true, 'it is unlogged: a crash empties it, even under a live lease'
      FROM part p JOIN pg_catalog.pg_class c ON c.oid = p.oid WHERE c.relkind = 'r' AND c.relpersistence = 'u'
    UNION ALL
    SELECT NULL, c.oid::regclass::text, 'not_guarded', false, format('its name is like %s: %s', min(p.pattern), min(p.why))
      FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace JOIN lease.guard_pattern p ON c.relname ILIKE p.pattern
     WHERE c.relkind IN ('r', 'p') AND NOT c.relispartition AND c.relpersistence <> 't'
       AND n.nspname NOT IN ('pg_catalog', 'information_schema', 'lease', 'lease_stamp') AND c.oid NOT IN (SELECT g.relation FROM lease.guarded g)
       AND c.oid NOT IN (SELECT m.relation FROM lease.guard_member m UNION ALL SELECT i.relation FROM lease.guard_ignored i)
     GROUP BY c.oid
  )
  SELECT f.type, f.table_name, f.code, f.stops_starts, f.finding,
         CASE f.code WHEN 'not_guarded' THEN 'SELECT lease.add_guard(...), or narrow lease.guard_pattern'
                     WHEN 'row_security' THEN 'ALTER TABLE ... DISABLE ROW LEVEL SECURITY, or unguard it'
                     WHEN 'inherits' THEN format('ALTER TABLE %s NO INHERIT ...', f.table_name)
                     WHEN 'unlogged' THEN format('ALTER TABLE %s SET LOGGED', f.table_name)
                     WHEN 'column_virtual' THEN format('SELECT lease.unguard_table(%L), then guard the columns that this one is computed from', f.type)
                     WHEN 'table_dropped' THEN format('SELECT lease.unguard_table(%L)', f.type)
                     ELSE format('SELECT lease.repair_guard(%L)', f.type) END AS remedy, false AS is_advice
    FROM finding f
  UNION ALL
  SELECT d.type, d.table_name, d.code, d.stops_starts, d.finding, d.remedy, false FROM lease.side_guard_damage d
  UNION ALL
  SELECT NULL, d.table_name, d.code, false, d.finding, d.remedy, false FROM lease.fenced_table_damage d
  UNION ALL
  SELECT a.type, a.table_name, a.code, false, a.finding, a.remedy, true FROM lease.guard_advice a;

-- The choices for a finding that stops starts. Its `remedy` is a command, except where the operator has to decide.
CREATE OR REPLACE FUNCTION lease.guard_choices(f lease.guard_findings) RETURNS jsonb
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  v_unguard constant text := format('SELECT lease.unguard_table(%L)', f.type);
  v_repair constant text := format('SELECT lease.repair_guard(%L)', f.type);
  protection constant text := 'the guard, so its tables can be edited during a run';
  v_parent regclass;
BEGIN
  IF f.code IN ('inherits', 'foreign_partition') THEN
    SELECT i.inhparent INTO v_parent FROM pg_inherits i
     WHERE i.inhrelid::regclass::text = f.table_name
       AND i.inhparent IN (SELECT lease.guard_tree(g.relation)
                             FROM (SELECT type, relation FROM lease.guarded UNION SELECT type, relation FROM lease.guard_member) g
                            WHERE g.type = f.type)
     LIMIT 1;
    RETURN lease.choice(format('if %s need not show its rows', v_parent),
                        format(CASE f.code WHEN 'inherits' THEN 'ALTER TABLE %1$s NO INHERIT %2$s' ELSE 'ALTER TABLE %2$s DETACH PARTITION %1$s' END,
                               f.table_name, v_parent))
           || lease.choice('if runs need no guard', v_unguard, protection);
  END IF;
  RETURN CASE
    WHEN f.code = 'row_security'
    THEN lease.choice('if no login must be kept from its rows', format('ALTER TABLE %s DISABLE ROW LEVEL SECURITY', f.table_name))
         || lease.choice('if runs need no guard', v_unguard, protection)
    WHEN f.code = 'link_broken'
    THEN lease.choice('once you have restored the link', v_repair)
         || lease.choice('if runs do not read it', format('SELECT lease.ignore_related(%L, %L)', f.type, f.table_name))
    WHEN f.code = 'column_virtual' THEN lease.choice('to remove the guard, before you guard the columns that this one is computed from', v_unguard, protection)
    WHEN starts_with(f.remedy, v_unguard) THEN lease.choice('to remove the guard, which you add again if the table comes back', v_unguard, protection)
    ELSE lease.choice('to let runs start again', f.remedy) END;
END
$$;

-- Those that stop starts, the first six of them. Most houses guard no table or some, and to plan the view costs more than to run it: it is not touched
-- where there is none.
DROP FUNCTION IF EXISTS lease.stopping_findings();   -- before it had choices
CREATE FUNCTION lease.stopping_findings() RETURNS TABLE (table_name text, finding text, remedy text, choices jsonb)
LANGUAGE plpgsql STABLE SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  IF EXISTS (SELECT FROM lease.guarded) THEN
    RETURN QUERY SELECT f.table_name, f.finding, f.remedy, lease.guard_choices(f) FROM lease.guard_findings f WHERE f.stops_starts ORDER BY f.table_name, f.code LIMIT 6;
  END IF;
END
$$;
REVOKE EXECUTE ON FUNCTION lease.stopping_findings FROM PUBLIC;
GRANT EXECUTE ON FUNCTION lease.stopping_findings TO lease_coordinator, lease_reader;

CREATE OR REPLACE VIEW lease.guarded_tables AS
  SELECT g.type, g.label, g.relation::text AS table_name, g.key_columns, g.columns,
         (SELECT count(*) FROM lease.guard_tree(g.relation) AS r JOIN pg_catalog.pg_class c ON c.oid = r WHERE c.relkind = 'r') AS partitions,
         g.registered_at, g.registered_by, f.findings IS NULL AS is_sound, coalesce(f.findings, '{}') AS findings, g.has_side_rows, g.version_column
    FROM lease.guarded g
    LEFT JOIN (SELECT f.type, array_agg(f.code || ': ' || f.table_name || ': ' || f.finding) AS findings FROM lease.guard_findings f WHERE NOT f.is_advice GROUP BY f.type) f USING (type);

CREATE OR REPLACE VIEW lease.admitted_edits AS
  SELECT e.fence, coalesce(l.kind, b.kind) AS kind, coalesce(l.lease, b.lease) AS lease, e.type, e.id, e.at, e.by, e.old, e.new, e.related_table
    FROM lease.admitted_edit e LEFT JOIN lease.lease l USING (fence) LEFT JOIN lease.basis_grant b USING (fence);

GRANT SELECT ON lease.guard_findings, lease.guarded_tables, lease.admitted_edits, lease.open_links, lease.link_advice,
  lease.side_guard_damage, lease.fenced_table_damage, lease.guard_advice, lease.guard_protection TO lease_coordinator, lease_reader;
GRANT EXECUTE ON FUNCTION lease.guard_tree, lease.side_damage, lease.settable_columns TO lease_coordinator, lease_reader;
GRANT EXECUTE ON FUNCTION lease.reads, lease.columns_named, lease.query_findings TO lease_reader;
RESET ROLE;
