SET LOCAL ROLE lease_owner;

-- What each guard is set up to protect, and what it leaves open.

CREATE OR REPLACE VIEW lease.guard_protection AS
  WITH member AS (
    SELECT g.type, g.has_side_rows, m.no, m.role, t.relation, CASE WHEN m.no >= 0 THEN m.columns ELSE g.columns END AS columns,
           coalesce(m.foreign_key::text COLLATE "default", format('%s = %s of %s', array_to_string(m.own_columns, ', '),
                                          array_to_string(m.parent_columns, ', '), p.relation)) AS link,
           m.own_columns || ARRAY(SELECT unnest(x.parent_columns) FROM lease.guard_member x
                                   WHERE x.type = m.type AND x.parent_no = m.no) AS link_columns
      FROM lease.guarded g LEFT JOIN lease.guard_member m USING (type)
      LEFT JOIN lease.guard_member p ON p.type = m.type AND p.no = m.parent_no
     CROSS JOIN LATERAL coalesce(m.relation, g.relation) t (relation)
  ), damage AS (
    SELECT d.type, d.table_name, d.finding FROM lease.side_guard_damage d WHERE d.stops_starts AND d.was_built
    UNION ALL
    SELECT NULL, d.table_name, d.finding FROM lease.fenced_table_damage d
  ), line (type, no, table_name, is_protected, detail) AS (
    SELECT m.type, m.no, m.relation::text, true,
           concat(CASE m.role WHEN 'child' THEN 'INSERT, ' END, 'DELETE, UPDATE of ',
                  coalesce(array_to_string(m.columns, ', ') || ' and keys', 'any column'),
                  CASE WHEN m.no > 0 THEN ' (' || m.link || ')' END, CASE WHEN NOT m.has_side_rows THEN ' (fence column)' END)
      FROM member m WHERE NOT EXISTS (SELECT FROM damage d WHERE d.type = m.type AND d.table_name = m.relation::text)
    UNION ALL
    SELECT m.type, m.no, m.relation::text, false, 'UPDATE of ' || string_agg(a.attname, ', ' ORDER BY a.attnum)
      FROM member m JOIN pg_attribute a ON a.attrelid = m.relation AND a.attnum > 0 AND NOT a.attisdropped
     WHERE m.columns IS NOT NULL AND a.attname <> ALL (m.columns || m.link_columns) AND a.attname <> 'lease_fence'
       AND NOT EXISTS (SELECT FROM pg_constraint f WHERE f.conrelid = m.relation AND f.contype = 'p' AND a.attnum = ANY (f.conkey))
     GROUP BY m.type, m.no, m.relation
    UNION ALL
    SELECT a.type, NULL, a.table_name, false, a.finding FROM lease.guard_advice a
    UNION ALL
    SELECT d.type, NULL, d.table_name, false, d.finding FROM damage d
    UNION ALL
    SELECT NULL, NULL, f.table_name, true, format('INSERT, UPDATE of %s, except under a live run (fenced table)', f.column_name)
      FROM lease_guard.fenced_tables f
     WHERE NOT EXISTS (SELECT FROM damage d, pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
                        WHERE d.type IS NULL AND d.table_name = format('%I.%I', n.nspname, c.relname)
                          AND f.table_name = c.oid::regclass::text)
  )
  SELECT type, table_name, is_protected, detail FROM line ORDER BY type, NOT is_protected, no, table_name, detail;

-- Without statistics, these views are planned for hundreds of guards, and JIT compiles them for seconds.
ANALYZE lease.guarded, lease.guard_member;

RESET ROLE;
