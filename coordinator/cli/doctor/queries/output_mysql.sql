-- As output.sql. $1 has its database only if that is another.
WITH t AS (
  SELECT IF(LOCATE('.', $1), SUBSTRING_INDEX($1, '.', 1), DATABASE()) AS home, SUBSTRING_INDEX($1, '.', -1) AS name
), c AS (
  SELECT LOWER(x.column_name) AS name, x.extra, x.data_type FROM information_schema.columns x, t
   WHERE x.table_schema = t.home AND x.table_name = t.name
), k AS (
  SELECT x.index_name AS name, LOWER(x.column_name) AS part FROM information_schema.statistics x, t
   WHERE x.table_schema = t.home AND x.table_name = t.name AND NOT x.non_unique
), own AS (
  SELECT c.name FROM c, t
   WHERE c.name = (SELECT MIN(k.part) FROM k WHERE k.name = 'PRIMARY' HAVING COUNT(*) = 1)
     AND NOT EXISTS (SELECT 1 FROM information_schema.key_column_usage f
                      WHERE f.table_schema = t.home AND f.table_name = t.name AND LOWER(f.column_name) = c.name
                        AND f.referenced_table_name IS NOT NULL)
     AND (c.extra LIKE '%auto_increment%'
          OR HEX(c.name) IN (HEX('id'), HEX(CONCAT(LOWER(t.name), '_id'))) AND c.data_type <> 'varchar')
)
SELECT (SELECT name FROM own),
       (SELECT COUNT(*) FROM k WHERE k.name NOT IN (SELECT x.name FROM k x, own WHERE x.part = own.name)),
       (SELECT MIN(c.name) FROM c WHERE c.name IN ('currency', 'currency_code', 'currency_cd', 'currency_id', 'currencycode',
                                                   'ccy', 'ccy_code', 'ccy_cd'))
  FROM information_schema.tables x, t WHERE x.table_schema = t.home AND x.table_name = t.name AND x.table_type = 'BASE TABLE'
