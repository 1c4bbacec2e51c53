-- The guards and fenced tables on the login's search path, as the header and the lines of a section. A related table with
-- only some guarded columns is left out, because the file cannot name those; applying the file keeps it.
SELECT 'guard ' || n.type, concat_ws(E'\n', 'table = ' || g.relation::text,
         (SELECT 'columns = ' || array_to_string(m.columns, ', ') FROM lease.guard_member m WHERE m.type = g.type AND m.no = 0),
         (SELECT string_agg(r.line, E'\n' ORDER BY r.no)
            FROM (SELECT min(m.no) AS no,
                         m.role || ' = ' || m.relation::text || CASE WHEN m.foreign_key IS NULL THEN format('(%s)=%s(%s)',
                           (SELECT string_agg(quote_ident(c), ', ') FROM unnest(m.own_columns) c), p.relation,
                           (SELECT string_agg(quote_ident(c), ', ') FROM unnest(m.parent_columns) c)) ELSE '' END AS line
                    FROM lease.guard_member m JOIN lease.guard_member p ON p.type = m.type AND p.no = m.parent_no
                   WHERE m.type = g.type AND m.columns IS NULL GROUP BY 2) r),
         (SELECT 'leave_open = ' || string_agg(i.relation::text, ', ' ORDER BY i.relation::text)
            FROM lease.guard_ignored i JOIN pg_class c ON c.oid = i.relation
           WHERE i.type = g.type AND i.link = '' AND NOT i.is_assumed))
  FROM lease.guarded g JOIN lease.guard_names n ON n.key = g.type WHERE pg_table_is_visible(g.relation)
UNION ALL
SELECT 'fenced ' || f.table_name, 'column = ' || nullif(f.column_name, 'fence')
  FROM lease_guard.fenced_tables f WHERE pg_table_is_visible(to_regclass(f.table_name))
ORDER BY 1 DESC
