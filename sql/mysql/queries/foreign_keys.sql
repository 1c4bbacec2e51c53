-- The foreign keys of table $2 in database $1, a row for each column.
SELECT k.constraint_name, k.column_name, k.referenced_table_schema, k.referenced_table_name, k.referenced_column_name,
       c.delete_rule, c.update_rule
  FROM information_schema.key_column_usage k
  LEFT JOIN information_schema.referential_constraints c
    ON c.constraint_schema = $1 AND c.table_name = $2 AND c.constraint_name = k.constraint_name
 WHERE k.table_schema = $1 AND k.table_name = $2 AND k.referenced_table_name IS NOT NULL
 ORDER BY k.constraint_name, k.ordinal_position
