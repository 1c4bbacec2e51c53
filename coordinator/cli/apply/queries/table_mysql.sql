-- A row if the login sees the table $1, which has its database only if that is another.
SELECT 1 FROM information_schema.tables
 WHERE table_schema = IF(LOCATE('.', $1), SUBSTRING_INDEX($1, '.', 1), DATABASE()) AND table_name = SUBSTRING_INDEX($1, '.', -1)
