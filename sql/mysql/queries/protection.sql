-- What the guards protect and leave open: type, table, is protected, detail.
-- The caller puts `WITH node AS (...)` first.
, foreign_key AS (
  SELECT CONVERT(CONCAT(constraint_schema, '.', table_name) USING utf8mb4) COLLATE utf8mb4_bin AS child,
         CONVERT(CONCAT(unique_constraint_schema, '.', referenced_table_name) USING utf8mb4) COLLATE utf8mb4_bin
           AS parent,
         CONVERT(constraint_name USING utf8mb4) COLLATE utf8mb4_bin AS name
    FROM information_schema.referential_constraints
), named AS (
  SELECT type, no, parent, role, foreign_key, protects, column_names, table_schema, table_name,
         CONCAT(table_schema, '.', table_name) COLLATE utf8mb4_bin AS name
    FROM node WHERE role <> 'cascade'
)
SELECT SUBSTRING_INDEX(type, '@', 1), name, is_protected, detail FROM (
  SELECT type, name, 'true' AS is_protected, protects COLLATE utf8mb4_bin AS detail, no FROM named
  UNION
  SELECT type, CONCAT(table_schema, '.', table_name) COLLATE utf8mb4_bin, 'true', protects, 999 FROM node
   WHERE role = 'cascade'
  UNION
  SELECT n.type, n.name, 'false',
         CONCAT('UPDATE of ',
                GROUP_CONCAT(CONVERT(c.column_name USING utf8mb4) ORDER BY c.ordinal_position SEPARATOR ', ')), 0
    FROM named n
    JOIN information_schema.columns c
      ON HEX(c.table_schema) = HEX(n.table_schema) AND HEX(c.table_name) = HEX(n.table_name)
   WHERE n.protects NOT LIKE '%UPDATE of any column (%' AND n.protects <> 'DELETE, UPDATE of any column'
     AND NOT JSON_CONTAINS(n.column_names, JSON_QUOTE(CONVERT(c.column_name USING utf8mb4)))
   GROUP BY n.type, n.no, n.name
  UNION
  SELECT n.type, n.name, 'false', 'changes of whole partitions, which are detected; on MariaDB each commit reads all covered rows for that', 0
    FROM named n
    JOIN information_schema.tables t
      ON HEX(t.table_schema) = HEX(n.table_schema) AND HEX(t.table_name) = HEX(n.table_name)
   WHERE t.create_options LIKE '%partitioned%'
  UNION
  SELECT n.type, f.child, 'false', CONCAT('rows that refer to ', n.table_name, ' (', f.name, ')'), 1
    FROM named n JOIN foreign_key f ON f.parent = n.name
   WHERE NOT (n.role = 'reference' AND n.foreign_key = f.name)
     AND NOT EXISTS (SELECT 1 FROM named m
                      WHERE m.type = n.type AND m.parent = n.no AND m.role = 'child' AND m.foreign_key = f.name)
  UNION
  SELECT n.type, f.parent, 'false', CONCAT('rows that ', n.table_name, ' refers to (', f.name, ')'), 2
    FROM named n JOIN foreign_key f ON f.child = n.name
   WHERE NOT (n.role = 'child' AND n.foreign_key = f.name)
     AND NOT EXISTS (SELECT 1 FROM named m
                      WHERE m.type = n.type AND m.parent = n.no AND m.role = 'reference' AND m.foreign_key = f.name)
) lines_of_all
ORDER BY type, is_protected DESC, no, name, detail
