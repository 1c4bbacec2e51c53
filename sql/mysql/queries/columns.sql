-- The columns of table $2 in database $1: name, kind, character set, place in the primary key, is virtual, engine,
-- and the names as stored, which differ under lower_case_table_names.
-- Two columns can be linked if their kinds are equal. guard/health.sql computes the same kinds.
SELECT c.column_name,
       CASE WHEN c.collation_name IS NOT NULL THEN CONCAT('text ', c.collation_name)
            WHEN c.data_type IN ('tinyint', 'smallint', 'mediumint', 'int', 'bigint', 'decimal')
              THEN CONCAT('number ', c.numeric_scale)
            WHEN c.data_type IN ('binary', 'varbinary') THEN IF(c.column_type = 'binary(16)', 'binary(16)', 'binary')
            ELSE CONVERT(c.data_type USING utf8mb3) END,
       c.character_set_name,
       (SELECT s.seq_in_index FROM information_schema.statistics s
         WHERE s.table_schema = $1 AND s.table_name = $2 AND s.index_name = 'PRIMARY'
           AND s.column_name = c.column_name),
       c.extra LIKE '%VIRTUAL%',
       (SELECT COALESCE(t.engine, 'a view') FROM information_schema.tables t
         WHERE t.table_schema = $1 AND t.table_name = $2),
       c.table_schema, c.table_name
  FROM information_schema.columns c
 WHERE c.table_schema = $1 AND c.table_name = $2
 ORDER BY c.ordinal_position
