SET LOCAL ROLE lease_owner;

-- The parts of lease.guard_findings about side rows and related tables. Files are applied in the order of their names.

-- The foreign keys from or to the tables of a guard that it does not follow. One on a partition counts for its table.
CREATE OR REPLACE VIEW lease.open_links AS
  WITH foreign_key AS (
    SELECT coalesce(pg_partition_root(f.conrelid), f.conrelid) AS source,
           coalesce(pg_partition_root(f.confrelid), f.confrelid) AS target, c.sources, c.targets, min(f.conname::text)::name AS name
      FROM pg_constraint f CROSS JOIN LATERAL (
        SELECT array_agg(s.attname::text COLLATE "default" ORDER BY s.attname),
               array_agg(t.attname::text COLLATE "default" ORDER BY s.attname)
          FROM unnest(f.conkey, f.confkey) u (source, target)
          JOIN pg_attribute s ON s.attrelid = f.conrelid AND s.attnum = u.source
          JOIN pg_attribute t ON t.attrelid = f.confrelid AND t.attnum = u.target) c (sources, targets)
     WHERE f.contype = 'f' AND f.conparentid = 0 GROUP BY 1, 2, 3, 4
  ), link (role, relation, own_columns, parent, parent_columns, name) AS (
    SELECT 'child', source, sources, target, targets, name FROM foreign_key
    UNION ALL SELECT 'reference', target, targets, source, sources, name FROM foreign_key
  ), open AS (
    SELECT g.type, g.has_side_rows, coalesce(m.no, 0) AS parent_no, k.*, m.is_shared IS TRUE OR k.role = 'reference' AS is_shared,
           k.relation = g.relation
           OR EXISTS (SELECT FROM lease.guard_member x WHERE x.type = g.type AND x.relation = k.relation) AS is_member
      FROM lease.guarded g LEFT JOIN lease.guard_member m USING (type)
      LEFT JOIN lease.guard_member p ON p.type = m.type AND p.no = m.parent_no
      JOIN link k ON k.parent = coalesce(m.relation, g.relation)
     WHERE (k.relation = p.relation AND k.role <> m.role   -- the way back
            AND (k.name = m.foreign_key OR k.parent_columns @> m.own_columns AND k.own_columns @> m.parent_columns)) IS NOT TRUE
       AND NOT EXISTS (SELECT FROM lease.guard_member x
                        WHERE (x.type, x.parent_no, x.role, x.relation) = (g.type, m.no, k.role, k.relation)
                          AND (x.foreign_key = k.name OR x.own_columns @> k.own_columns AND x.own_columns <@ k.own_columns
                                                         AND x.parent_columns <@ k.parent_columns))
  )
  SELECT o.type, o.parent_no, o.parent, o.role, o.relation, o.name AS foreign_key, o.is_shared, o.own_columns,
         o.parent_columns, o.is_member, o.role || ' ' || o.name AS link,
         format('%s %s (%s), editable during a run', CASE o.role WHEN 'child' THEN 'child of' ELSE 'referenced by' END,
                o.parent, o.name) AS finding,
         concat('if runs read it and no job watches it: ', CASE WHEN NOT o.has_side_rows THEN format('SELECT lease.convert_guard(%L); ', o.type) END,
                CASE WHEN o.is_member
                     THEN format('SELECT lease.guard_related(%1$L, %2$L, %3$L, p_foreign_key => %4$L); '
                                 'otherwise: SELECT lease.ignore_links(%1$L, %2$L, %4$L)', o.type, o.relation, o.role, o.name)
                     ELSE format('SELECT lease.guard_related(%1$L, %2$L, %3$L); otherwise: SELECT lease.ignore_related(%1$L, %2$L)',
                                 o.type, o.relation, o.role) END) AS remedy
    FROM open o;

-- A fenced child is the runs' output, which a guard would keep them from writing.
CREATE OR REPLACE VIEW lease.link_advice (type, table_name, code, finding, remedy) AS
  SELECT DISTINCT o.type, o.relation::text, 'related_not_guarded', o.finding, o.remedy FROM lease.open_links o
   WHERE NOT EXISTS (SELECT FROM lease.guard_ignored i
                      WHERE i.type = o.type AND i.relation = o.relation AND i.link IN ('', o.link))
     AND NOT (o.role = 'child' AND o.relation IN (SELECT f.relation FROM lease.fenced_table f));

CREATE OR REPLACE VIEW lease.side_guard_damage AS
  SELECT g.type, coalesce(d.relation::text, d.declared_name) AS table_name, d.code, d.stops_starts,
         d.finding COLLATE "C" AS finding,
         g.facts IS NOT NULL AS was_built,
         CASE WHEN d.code = 'table_dropped' AND d.no = 0 THEN format('SELECT lease.unguard_table(%L), or add the guard again', g.type)
              WHEN d.code = 'link_broken' THEN format('restore the link, or: SELECT lease.ignore_related(%L, %L)', g.type, d.relation)
              WHEN d.code = 'row_security' THEN format('ALTER TABLE %s DISABLE ROW LEVEL SECURITY, or unguard it', d.relation)
              WHEN d.code = 'inherits' THEN format('ALTER TABLE %s NO INHERIT ...', d.relation)
              WHEN d.code = 'foreign_partition' THEN 'detach it'
              WHEN d.code = 'unlogged' THEN format('ALTER TABLE %s SET LOGGED', d.relation)
              WHEN d.code = 'column_virtual' THEN 'remove the guard, then guard the columns that this one is computed from'
              ELSE format('SELECT lease.repair_guard(%L)', g.type) END AS remedy
    FROM lease.guarded g CROSS JOIN LATERAL lease.side_damage(g.type) d;

RESET ROLE;
