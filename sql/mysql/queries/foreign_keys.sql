-- The foreign keys of table $2 in database $1, a row for each column.
SELECT constraint_name, column_name, referenced_table_schema, referenced_table_name, referenced_column_name
  FROM information_schema.key_column_usage
 WHERE table_schema = $1 AND table_name = $2 AND referenced_table_name IS NOT NULL
 ORDER BY constraint_name, ordinal_position
