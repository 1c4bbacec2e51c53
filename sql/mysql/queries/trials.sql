-- For each table of this database whose UPDATE triggers are all Leasehold's, and include one whose name begins with $1: its
-- name, and an UPDATE that changes nothing.
SELECT CONCAT(DATABASE(), '.', t.table_name),
       CONCAT('UPDATE `', REPLACE(t.table_name, '`', '``'), '` SET ',
              MIN(CONCAT('`', REPLACE(c.column_name, '`', '``'), '` = `', REPLACE(c.column_name, '`', '``'), '`')))
  FROM (SELECT CONVERT(event_object_table USING utf8mb4) COLLATE utf8mb4_bin AS table_name FROM information_schema.triggers
         WHERE event_object_schema = DATABASE() AND event_manipulation = 'UPDATE' GROUP BY 1
        HAVING MIN(LEFT(trigger_name, 12) = 'lease_guard_') AND MAX(LEFT(trigger_name, CHAR_LENGTH($1)) = $1)) t
  JOIN (SELECT HEX(table_name) AS table_name, CONVERT(column_name USING utf8mb4) COLLATE utf8mb4_bin AS column_name
          FROM information_schema.columns WHERE table_schema = DATABASE() AND COALESCE(generation_expression, '') = '') c
    ON c.table_name = HEX(t.table_name)
 GROUP BY t.table_name ORDER BY 1
