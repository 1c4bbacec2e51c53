-- A row if the table $1 exists, and lacks a usable index $2. It says whether a build was interrupted, and has the table's schema.
-- An index that another session is building counts as present.
SELECT (i.indexrelid IS NOT NULL)::int, c.relnamespace::regnamespace::text || '.'
  FROM pg_class c LEFT JOIN pg_index i ON i.indexrelid = to_regclass($2) AND i.indrelid = c.oid
 WHERE c.oid = to_regclass($1) AND c.relkind = 'r' AND i.indisvalid IS NOT TRUE
   AND NOT EXISTS (SELECT FROM pg_stat_progress_create_index p WHERE p.relid = c.oid AND p.datname = current_database())
