-- What a query reads and no node protects, as `finding`, and the guards that include one of its tables, as `used`.
-- @lease_guard_reads has the form of mysql_reads_append_json. The caller puts `WITH node AS (...)` first, and a SELECT last.
, seen AS (
  SELECT COALESCE(j.table_schema, CONVERT(DATABASE() USING utf8mb4) COLLATE utf8mb4_bin) AS table_schema, j.table_name,
         j.column_name
    FROM JSON_TABLE(@lease_guard_reads, '$[*]' COLUMNS (
           table_schema varchar(64) CHARSET utf8mb4 COLLATE utf8mb4_bin PATH '$[0]',
           table_name varchar(64) CHARSET utf8mb4 COLLATE utf8mb4_bin PATH '$[1]',
           column_name varchar(64) CHARSET utf8mb4 COLLATE utf8mb4_bin PATH '$[2]')) j
), met AS (
  SELECT CONCAT(s.table_schema, '.', s.table_name) AS table_name, s.column_name, SUBSTRING_INDEX(n.type, '@', 1) AS type,
         s.column_name IS NULL OR n.protects LIKE '%UPDATE of any column (%'
           OR n.protects = 'DELETE, UPDATE of any column'
           OR JSON_CONTAINS(n.column_names, JSON_QUOTE(s.column_name)) AS is_guarded
    FROM seen s LEFT JOIN node n
      ON HEX(n.table_schema) = HEX(s.table_schema) AND HEX(n.table_name) = HEX(s.table_name) AND n.role <> 'cascade'
), used AS (
  SELECT DISTINCT type FROM met WHERE type IS NOT NULL
), finding (type, table_name, code, finding, remedy) AS (
  SELECT type, table_name, IF(type IS NULL, 'read_not_guarded', 'column_not_guarded'),
         IF(type IS NULL, 'the query reads it, and no guard includes it',
            CONCAT('the query reads ', GROUP_CONCAT(DISTINCT column_name ORDER BY column_name SEPARATOR ', '),
                   ', editable during a run')),
         IF(type IS NULL,
            'link it by its columns, guard it as a type of its own, or watch that query and leave it out of this file',
            'add the guard again with these columns')
    FROM met WHERE type IS NULL OR NOT is_guarded GROUP BY type, table_name
)
