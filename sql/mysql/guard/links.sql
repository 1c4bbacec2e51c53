-- The foreign keys from or to a guard's tables that it does not follow.

CREATE TABLE IF NOT EXISTS lease_guard.ignored_table (
  home       varchar(64) COMMENT 'the database of the guard',
  type       varchar(64) COMMENT 'not its key, so that this outlasts a replacement',
  table_name varchar(129) COMMENT 'with its database',
  unread_key varchar(64) COMMENT 'the foreign key that the query of guard add did not read; empty: all, by declaration',
  PRIMARY KEY (home, type, table_name, unread_key)
) ENGINE = InnoDB //

-- Declares that runs do not read through the open links to a table. p_table needs its database only if that is another.
DROP PROCEDURE IF EXISTS lease_guard.ignore_related //
CREATE PROCEDURE lease_guard.ignore_related(p_schema varchar(64), p_type varchar(64), p_table varchar(129))
SQL SECURITY INVOKER
BEGIN
  DECLARE v_key, v_cause text;

  CALL find_guard(CONCAT(p_type, '@', p_schema), v_key, v_cause);
  CALL refuse(IF(v_key IS NULL, COALESCE(v_cause, 'the database or the type is NULL'), NULL));
  REPLACE INTO ignored_table
  VALUES (p_schema, p_type, IF(LOCATE('.', p_table), p_table, CONCAT(p_schema, '.', p_table)), '');
END //

-- A row for each open link and each column of its key; `near` is the guard's table. A fenced child is the runs' output,
-- which a guard would keep them from writing. check_guards reports a guard with a renamed table, whose links would look open.
CREATE OR REPLACE SQL SECURITY INVOKER VIEW lease_guard.open_links AS
SELECT g.guard_key, g.type, g.table_schema AS home, n.table_name, s.is_child, k.name,
       IF(s.is_child, k.child, k.parent) AS far, k.child, k.child_column, k.parent, k.parent_column
  FROM (SELECT CONVERT(CONCAT(table_schema, '.', table_name) USING utf8mb4) COLLATE utf8mb4_bin AS child,
               CONVERT(CONCAT(referenced_table_schema, '.', referenced_table_name) USING utf8mb4) COLLATE utf8mb4_bin AS parent,
               CONVERT(constraint_name USING utf8mb4) COLLATE utf8mb4_bin AS name,
               CONVERT(column_name USING utf8mb4) COLLATE utf8mb4_bin AS child_column,
               CONVERT(referenced_column_name USING utf8mb4) COLLATE utf8mb4_bin AS parent_column
          FROM information_schema.key_column_usage WHERE referenced_table_name IS NOT NULL LIMIT 9223372036854775807) k
  JOIN (SELECT true AS is_child UNION ALL SELECT false) s
  JOIN lease_guard.node n ON CONCAT(n.table_schema, '.', n.table_name) = IF(s.is_child, k.parent, k.child) AND n.role <> 'cascade'
  JOIN lease_guard.guards g ON g.guard_key = n.type
 WHERE NOT (s.is_child AND k.child IN (SELECT CONCAT(f.table_schema, '.', f.table_name) FROM lease_guard.fenced_table f))
   AND g.guard_key NOT IN (SELECT r.type FROM lease_guard.node r
                            WHERE (HEX(r.table_schema), HEX(r.table_name)) NOT IN
                                  (SELECT HEX(t.table_schema), HEX(t.table_name) FROM information_schema.tables t))
   AND NOT EXISTS (SELECT 1 FROM lease_guard.node m JOIN lease_guard.node p ON p.type = m.type AND p.no = m.parent
                    WHERE m.type = n.type AND m.role <> 'cascade' AND m.foreign_key IN (k.name, '')
                      -- followed, or the way back
                      AND (p.no = n.no AND (m.role = 'child') = s.is_child
                             AND CONCAT(m.table_schema, '.', m.table_name) = IF(s.is_child, k.child, k.parent)
                           OR m.no = n.no AND (m.role = 'child') <> s.is_child
                             AND CONCAT(p.table_schema, '.', p.table_name) = IF(s.is_child, k.child, k.parent))) //

-- Turns the form of mysql_reads_append_json into a JSON array of 'database.table.column', with columns in lower case.
DROP PROCEDURE IF EXISTS lease_guard.name_reads //
CREATE PROCEDURE lease_guard.name_reads(p_schema varchar(64), INOUT io_reads mediumtext) SQL SECURITY INVOKER
  SELECT JSON_ARRAYAGG(CONCAT_WS('.', COALESCE(j.table_schema, p_schema), j.table_name, LOWER(j.column_name))) INTO io_reads
    FROM JSON_TABLE(io_reads, '$[*]' COLUMNS (table_schema varchar(64) CHARSET utf8mb4 COLLATE utf8mb4_bin PATH '$[0]',
                                              table_name varchar(64) CHARSET utf8mb4 COLLATE utf8mb4_bin PATH '$[1]',
                                              column_name varchar(64) CHARSET utf8mb4 COLLATE utf8mb4_bin PATH '$[2]')) j //

-- After `guard add --query`. A query can follow a link only if it reads the columns on both sides.
DROP PROCEDURE IF EXISTS lease_guard.ignore_unread //
CREATE PROCEDURE lease_guard.ignore_unread(p_schema varchar(64), p_type varchar(64), p_reads mediumtext)
SQL SECURITY INVOKER
BEGIN
  DECLARE v_far, v_name text;
  DECLARE unread CURSOR FOR
    SELECT o.far, o.name FROM open_links o WHERE o.home = p_schema AND o.type = p_type GROUP BY o.far, o.name
    HAVING NOT (MAX(JSON_CONTAINS(p_reads, JSON_QUOTE(CONCAT(o.child, '.', LOWER(o.child_column)))))
                AND MAX(JSON_CONTAINS(p_reads, JSON_QUOTE(CONCAT(o.parent, '.', LOWER(o.parent_column))))));
  DECLARE EXIT HANDLER FOR NOT FOUND COMMIT;

  CALL name_reads(p_schema, p_reads);
  OPEN unread;
  DELETE FROM ignored_table WHERE home = p_schema AND type = p_type AND unread_key <> '';
  LOOP
    FETCH unread INTO v_far, v_name;
    INSERT INTO ignored_table VALUES (p_schema, p_type, v_far, v_name);
  END LOOP;
END //

-- For `leasectl guard check`, in the columns of check_guards. With p_reads, only the links between a guard's tables that
-- the query can follow. It runs as its definer, which can see the keys.
DROP PROCEDURE IF EXISTS lease_guard.report_open_links //
CREATE PROCEDURE lease_guard.report_open_links(p_schema varchar(64), p_reads mediumtext)
BEGIN
  CALL name_reads(p_schema, p_reads);
  SELECT DISTINCT o.type, o.far, 'related_not_guarded', 'false',
         CONCAT(IF(o.is_child, 'child of ', 'referenced by '), o.table_name, ' (', o.name, '), editable during a run'),
         CONCAT('if runs read it and no job watches it: run ''leasectl guard add'' again with ', IF(o.is_child, '--child', '--reference'),
                ' and this table, naming the columns if it has one for it already; otherwise: ',
                'CALL lease_guard.ignore_related(DATABASE(), ', QUOTE(o.type), ', ',
                QUOTE(TRIM(LEADING CONCAT(o.home, '.') FROM o.far)), ')')
    FROM open_links o
   WHERE (p_schema IS NULL OR o.home = p_schema)
     AND NOT EXISTS (SELECT 1 FROM ignored_table i WHERE (i.home, i.type, i.table_name) = (o.home, o.type, o.far)
                        AND i.unread_key IN ('', IF(p_reads IS NULL, o.name, '')))
     AND (p_reads IS NULL OR EXISTS (SELECT 1 FROM node n WHERE n.type = o.guard_key AND n.role <> 'cascade'
                                        AND CONCAT(n.table_schema, '.', n.table_name) = o.far))
   GROUP BY o.type, o.home, o.far, o.is_child, o.table_name, o.name
  HAVING p_reads IS NULL OR MAX(JSON_CONTAINS(p_reads, JSON_QUOTE(CONCAT(o.child, '.', LOWER(o.child_column)))))
                            AND MAX(JSON_CONTAINS(p_reads, JSON_QUOTE(CONCAT(o.parent, '.', LOWER(o.parent_column)))))
   ORDER BY 1, 2, 5;
END //
