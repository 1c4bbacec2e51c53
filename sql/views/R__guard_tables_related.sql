SET LOCAL ROLE lease_owner;

-- The parts of lease.guard_findings about side rows and related tables. Files are applied in the order of their names:
-- this one needs R__guard_table.sql, and R__guard_views.sql needs it.

-- The foreign keys from or to the tables of a guard that it does not follow.
CREATE OR REPLACE VIEW lease.open_links AS
  SELECT g.type, coalesce(m.no, 0) AS parent_no, t.relation AS parent, k.role, k.relation::regclass, k.foreign_key,
         m.is_shared IS TRUE OR k.role = 'reference' AS is_shared
    FROM lease.guarded g LEFT JOIN lease.guard_member m USING (type)
    LEFT JOIN lease.guard_member p ON p.type = m.type AND p.no = m.parent_no
   CROSS JOIN LATERAL coalesce(m.relation, g.relation) t (relation)
   CROSS JOIN LATERAL (
     SELECT 'child', f.conrelid, f.conname FROM pg_constraint f WHERE f.confrelid = t.relation AND f.conparentid = 0
     UNION ALL
     SELECT 'reference', f.confrelid, f.conname FROM pg_constraint f
      WHERE f.conrelid = t.relation AND f.contype = 'f' AND f.conparentid = 0) k (role, relation, foreign_key)
   WHERE (k.foreign_key = m.foreign_key AND k.relation = p.relation AND k.role <> m.role) IS NOT TRUE   -- the way back
     AND NOT EXISTS (SELECT FROM lease.guard_member x
                      WHERE (x.type, x.parent_no, x.role, x.relation, x.foreign_key)
                          = (g.type, m.no, k.role, k.relation, k.foreign_key));

-- Every start and finish checks this for its types.
CREATE OR REPLACE VIEW lease.side_guard_damage AS
  SELECT m.type, d.relation::regclass::text AS table_name, d.code, d.code <> 'column_renamed' AS stops_starts,
         d.finding, m.parts IS NOT NULL AS was_built
    FROM lease.guard_member m
   CROSS JOIN LATERAL (
     SELECT c.oid, v.code, v.finding
       FROM lease.guard_tree(m.relation) r JOIN pg_class c ON c.oid = r
      CROSS JOIN LATERAL (
        SELECT count(*) AS present, bool_or(t.tgenabled = 'D') AS is_disabled,
               bool_or(t.tgenabled IN ('O', 'R')) AS is_weak
          FROM pg_trigger t
         WHERE t.tgrelid = c.oid AND starts_with(t.tgname || '.', concat('lease_guard.', m.type, '.', m.no, '.'))) t
      CROSS JOIN LATERAL (VALUES
        (c.oid <> m.relation AND NOT c.relispartition,
         'inherits', 'it inherits from a guarded table, but not its triggers'),
        (c.relpersistence = 'u', 'unlogged', 'it is unlogged: a crash empties it, even under a live lease'),
        (c.relrowsecurity, 'row_security', 'row-level security can hide rows from the guard'),
        (t.present < 2, 'trigger_missing', 'a trigger of the guard is missing'),
        (t.is_disabled, 'trigger_disabled', 'a trigger of the guard is disabled'),
        (t.is_weak, 'trigger_not_always', 'a trigger of the guard is not enabled ALWAYS')) v (is_found, code, finding)
      WHERE v.is_found
     UNION ALL
     SELECT m.relation, v.code, v.finding
       FROM (SELECT (SELECT c.relowner FROM pg_class c
                      WHERE c.relname = (m.type || '.' || m.no)::name AND c.relnamespace = 'lease_stamp'::regnamespace)
             OFFSET 0) w (owner)
      CROSS JOIN LATERAL (VALUES
        (w.owner IS NULL, 'column_dropped', 'the table or one of its guarded columns was dropped'),
        (NOT (has_table_privilege(w.owner, m.relation, 'SELECT')
              AND has_table_privilege(w.owner, m.relation, 'UPDATE')),
         'privilege_missing', 'the role that added the guard can no longer read and lock the table'),
        (cardinality(m.parts) > 1 AND NOT m.parts <@ ARRAY(SELECT lease.guard_tree(m.relation)),
         'partition_removed', 'a partition was detached or dropped'),
        (w.owner IS NOT NULL
         AND NOT m.columns <@ ARRAY(SELECT a.attname::text FROM pg_attribute a WHERE a.attrelid = m.relation),
         'column_renamed', 'a guarded column was renamed; it is still guarded'),
        (m.no > 0 AND w.owner IS NOT NULL
         AND NOT EXISTS (SELECT FROM pg_constraint f
                          WHERE f.conname = m.foreign_key AND m.relation IN (f.conrelid, f.confrelid)),
         'foreign_key_dropped', format('the foreign key %s was dropped or renamed', m.foreign_key))
        ) v (is_found, code, finding)
      WHERE v.is_found) d (relation, code, finding);

-- What an intact guard leaves open.
CREATE OR REPLACE VIEW lease.guard_advice (type, table_name, code, finding, remedy) AS
  SELECT g.type, g.relation::text, 'no_coordinator',
         'nothing is protected: no coordinator has used this database in the last hour',
         'start a coordinator on this database; leases in another database do not guard its tables'
    FROM lease.guarded g
   WHERE NOT EXISTS (SELECT FROM lease.heartbeat h WHERE h.at > statement_timestamp() - interval '1 hour')
  UNION ALL
  SELECT DISTINCT o.type, o.relation::text, 'related_not_guarded',
         format('%s %s (%s), editable during a run', CASE o.role WHEN 'child' THEN 'child of' ELSE 'referenced by' END,
                o.parent, o.foreign_key),
         concat('if runs read it: ',
                CASE WHEN NOT g.has_side_rows THEN format('SELECT lease.convert_guard(%L); ', o.type) END,
                format('SELECT lease.guard_related(%L, %L, %L)', o.type, o.relation, o.role),
                CASE WHEN m.is_shared IS NULL   -- the call would take a member out of the guard
                     THEN format('; otherwise: SELECT lease.ignore_related(%L, %L)', o.type, o.relation) END)
    FROM lease.open_links o JOIN lease.guarded g USING (type)
    LEFT JOIN lease.guard_member p ON p.type = o.type AND p.no = o.parent_no
   CROSS JOIN LATERAL (SELECT bool_and(x.is_shared) FROM lease.guard_member x
                        WHERE x.type = o.type AND x.relation = o.relation) m (is_shared)   -- NULL: not a member
   WHERE NOT EXISTS (SELECT FROM lease.guard_ignored i WHERE i.type = o.type AND i.relation = o.relation)
     -- Other shared links to a member only lead back, to the rows of other resources.
     AND (NOT o.is_shared OR m.is_shared IS NULL OR m.is_shared AND NOT p.is_shared)
  UNION ALL
  SELECT g.type, g.relation::text, 'version_not_declared',
         format('parked edits do not raise the column %I, so an application can overwrite them', a.attname),
         format('SELECT lease.set_version_column(%L, %L)', g.type, a.attname)
    FROM lease.guarded g JOIN pg_attribute a ON a.attrelid = g.relation
   WHERE g.takes_edits AND g.version_column IS NULL AND a.attname IN ('version', 'lock_version', 'row_version')
     AND a.attname <> ALL (g.columns || g.key_columns)
  UNION ALL
  SELECT g.type, g.relation::text, 'trigger_may_fail',
         format('the trigger %I appears to write to a table, but %s fire it without privileges or a search_path',
                t.tgname,
                CASE WHEN g.has_side_rows THEN 'parked edits' ELSE 'starts' END),
         CASE WHEN g.has_side_rows
              THEN format('ALTER FUNCTION %s SECURITY DEFINER SET search_path = %I, pg_temp', p.oid::regprocedure,
                          g.schema_name)
              ELSE format('SELECT lease.convert_guard(%L)', g.type) END
    FROM lease.guarded g JOIN pg_trigger t ON t.tgrelid = g.relation JOIN pg_proc p ON p.oid = t.tgfoid
   WHERE CASE WHEN g.has_side_rows THEN g.takes_edits ELSE t.tgattr::text = '' END
     AND t.tgtype & 16 <> 0 AND t.tgenabled <> 'D' AND NOT p.prosecdef   -- 16: on UPDATE
     AND p.prosrc ~* '\m(insert\s+into|delete\s+from|update\s+\S+\s+set)\M';

CREATE OR REPLACE VIEW lease.guard_protection AS
  WITH member AS (
    SELECT g.type, g.has_side_rows, m.no, m.role, m.foreign_key, m.parent_no, t.relation,
           CASE WHEN m.no > 0 THEN m.columns ELSE g.columns END AS columns
      FROM lease.guarded g LEFT JOIN lease.guard_member m USING (type)
     CROSS JOIN LATERAL coalesce(m.relation, g.relation) t (relation)
  ), line (type, no, table_name, is_protected, detail) AS (
    SELECT m.type, m.no, m.relation::text, true,
           concat(CASE m.role WHEN 'child' THEN 'INSERT, ' END, 'DELETE, UPDATE of ',
                  coalesce(array_to_string(m.columns, ', ') || ' and keys', 'any column'), ' (' || m.foreign_key || ')',
                  CASE WHEN NOT m.has_side_rows THEN ' (fence column)' END)
      FROM member m
    UNION ALL
    SELECT m.type, m.no, m.relation::text, false, 'UPDATE of ' || string_agg(a.attname, ', ' ORDER BY a.attnum)
      FROM member m JOIN pg_attribute a ON a.attrelid = m.relation AND a.attnum > 0 AND NOT a.attisdropped
     WHERE a.attname <> ALL (m.columns) AND a.attname <> 'lease_fence'
       AND NOT EXISTS (
         SELECT FROM pg_constraint f
          WHERE (f.conrelid = m.relation AND a.attnum = ANY (f.conkey)
                 OR f.confrelid = m.relation AND a.attnum = ANY (f.confkey))
            AND (f.contype = 'p'
                 OR f.conname IN (SELECT x.foreign_key FROM member x
                                   WHERE x.type = m.type AND m.no IN (x.no, x.parent_no))))
     GROUP BY m.type, m.no, m.relation
    UNION ALL
    SELECT a.type, NULL, a.table_name, false, a.finding FROM lease.guard_advice a
  )
  SELECT type, table_name, is_protected, detail FROM line ORDER BY type, NOT is_protected, no, table_name, detail;

-- Without statistics, these views are planned for hundreds of guards, and JIT compiles them for seconds.
ANALYZE lease.guarded, lease.guard_member;

GRANT SELECT ON lease.open_links, lease.side_guard_damage, lease.guard_advice, lease.guard_protection
  TO lease_coordinator, lease_reader;

RESET ROLE;
