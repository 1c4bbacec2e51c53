-- The foreign keys from or to a guard's tables that it does not follow.

CREATE TABLE IF NOT EXISTS lease_guard.ignored_table (
  home       varchar(64) COMMENT 'the database of the guard',
  type       varchar(64) COMMENT 'not its key, so that this outlasts a replacement',
  table_name varchar(129) COMMENT 'with its database',
  PRIMARY KEY (home, type, table_name)
) ENGINE = InnoDB //

-- Declares that runs do not read through the open links to a table. p_table needs its database only if that is another.
DROP PROCEDURE IF EXISTS lease_guard.ignore_related //
CREATE PROCEDURE lease_guard.ignore_related(p_schema varchar(64), p_type varchar(64), p_table varchar(129))
SQL SECURITY INVOKER
BEGIN
  DECLARE v_key, v_cause text;

  CALL find_guard(CONCAT(p_type, '@', p_schema), v_key, v_cause);
  CALL refuse(IF(v_key IS NULL, COALESCE(v_cause, 'the database or the type is NULL'), NULL));
  REPLACE INTO ignored_table VALUES (p_schema, p_type, IF(LOCATE('.', p_table), p_table, CONCAT(p_schema, '.', p_table)));
END //

-- For `leasectl guard check`, in the columns of check_guards. A fenced child is the runs' output, which a guard would keep
-- them from writing. It runs as its definer, which can see the keys.
DROP PROCEDURE IF EXISTS lease_guard.report_open_links //
CREATE PROCEDURE lease_guard.report_open_links(p_schema varchar(64))
  WITH foreign_key AS (
    SELECT DISTINCT CONVERT(CONCAT(constraint_schema, '.', table_name) USING utf8mb4) COLLATE utf8mb4_bin AS child,
           CONVERT(CONCAT(unique_constraint_schema, '.', referenced_table_name) USING utf8mb4) COLLATE utf8mb4_bin AS parent,
           CONVERT(constraint_name USING utf8mb4) COLLATE utf8mb4_bin AS name
      FROM information_schema.referential_constraints
  ), link AS (
    SELECT true AS is_child, parent AS near, child AS far, name FROM foreign_key
     WHERE child NOT IN (SELECT CONCAT(table_schema, '.', table_name) FROM fenced_table)
    UNION ALL SELECT false, child, parent, name FROM foreign_key
  ), renamed AS (   -- check_guards reports these guards, whose own links would look open
    SELECT n.type FROM node n
     WHERE (HEX(n.table_schema), HEX(n.table_name)) NOT IN
           (SELECT HEX(t.table_schema), HEX(t.table_name) FROM information_schema.tables t)
  )
  SELECT DISTINCT g.type, k.far, 'related_not_guarded', 'false',
         CONCAT(IF(k.is_child, 'child of ', 'referenced by '), n.table_name, ' (', k.name, '), editable during a run'),
         CONCAT('if runs read it: run ''leasectl guard add'' again with ', IF(k.is_child, '--child', '--reference'),
                ' and this table, naming the columns if it has one for it already; otherwise: ',
                'CALL lease_guard.ignore_related(DATABASE(), ', QUOTE(g.type), ', ',
                QUOTE(TRIM(LEADING CONCAT(g.table_schema, '.') FROM k.far)), ')')
    FROM guards g JOIN node n ON n.type = g.guard_key AND n.role <> 'cascade'
    JOIN link k ON k.near = CONCAT(n.table_schema, '.', n.table_name)
   WHERE (p_schema IS NULL OR g.table_schema = p_schema) AND g.guard_key NOT IN (SELECT type FROM renamed)
     AND NOT EXISTS (SELECT 1 FROM ignored_table i WHERE (i.home, i.type, i.table_name) = (g.table_schema, g.type, k.far))
     AND NOT EXISTS (SELECT 1 FROM node m JOIN node p ON p.type = m.type AND p.no = m.parent   -- followed, or the way back
                      WHERE m.type = n.type AND m.role <> 'cascade' AND m.foreign_key IN (k.name, '')
                        AND (p.no = n.no AND (m.role = 'child') = k.is_child AND CONCAT(m.table_schema, '.', m.table_name) = k.far
                             OR m.no = n.no AND (m.role = 'child') <> k.is_child
                                AND CONCAT(p.table_schema, '.', p.table_name) = k.far))
   ORDER BY 1, 2, 5 //
