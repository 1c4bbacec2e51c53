-- As key.sql.
SELECT 1 FROM information_schema.tables t
 WHERE t.table_schema = DATABASE() AND t.table_name = $1 AND t.table_type = 'BASE TABLE'
   AND NOT EXISTS (SELECT 1 FROM information_schema.statistics s
                    WHERE s.table_schema = DATABASE() AND s.table_name = $1 AND NOT s.non_unique
                    GROUP BY s.index_name HAVING MIN(FIND_IN_SET(CAST(s.column_name AS BINARY), CAST($2 AS BINARY))) > 0)
