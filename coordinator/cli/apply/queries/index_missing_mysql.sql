-- As index_missing.sql.
SELECT 0, '' FROM information_schema.tables
 WHERE table_schema = DATABASE() AND table_name = $1
   AND NOT EXISTS (SELECT 1 FROM information_schema.statistics WHERE table_schema = DATABASE() AND table_name = $1 AND index_name = $2)
