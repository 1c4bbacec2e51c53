-- As installed_guards.sql. A node's `protects` is "... UPDATE of COLUMNS and keys (KEY = PARENT.KEY)", or has "any column".
WITH node AS (
  SELECT n.type, n.no, n.parent, n.role, n.foreign_key, n.table_name,
         IF(n.table_schema = DATABASE(), '', CONCAT(n.table_schema, '.')) AS home,
         IF(n.protects LIKE '% and keys%', SUBSTRING_INDEX(SUBSTRING_INDEX(n.protects, ' and keys', 1), 'UPDATE of ', -1), NULL) AS columns,
         TRIM(TRAILING ')' FROM SUBSTRING_INDEX(n.protects, ' (', -1)) AS link
    FROM lease_guard.node n WHERE n.role <> 'cascade'),
named AS (
  SELECT node.*, CONCAT(home, IF(table_name REGEXP '[^[:alnum:]_$]', CONCAT('`', REPLACE(table_name, '`', '``'), '`'), table_name)) AS name
    FROM node)
SELECT CONCAT('guard ', g.type), CONCAT_WS('\n',
         (SELECT CONCAT('table = ', n.name) FROM named n WHERE n.type = g.guard_key AND n.no = 0),
         (SELECT GROUP_CONCAT(DISTINCT 'columns = ', IF(n.no = 0, n.columns, CONCAT(n.name, '.', REPLACE(n.columns, ', ', CONCAT(', ', n.name, '.'))))
                              SEPARATOR '\n')
            FROM named n WHERE n.type = g.guard_key),
         (SELECT GROUP_CONCAT(DISTINCT n.role, ' = ', n.name,
                              IF(n.foreign_key <> '', '', CONCAT('(', SUBSTRING_INDEX(n.link, ' = ', 1), ')=', p.name, '(',
                                 SUBSTRING(SUBSTRING_INDEX(n.link, ' = ', -1), CHAR_LENGTH(p.table_name) + 2), ')'))
                              ORDER BY n.no SEPARATOR '\n')
            FROM named n JOIN named p ON p.type = n.type AND p.no = n.parent WHERE n.type = g.guard_key),
         (SELECT CONCAT('leave_open = ', GROUP_CONCAT(TRIM(LEADING CONCAT(DATABASE(), '.') FROM i.table_name) ORDER BY 1 SEPARATOR ', '))
            FROM lease_guard.ignored_table i WHERE i.home = DATABASE() AND i.type = g.type AND i.unread_key = ''
             AND NOT EXISTS (SELECT 1 FROM lease_guard.node n WHERE n.type = g.guard_key AND n.role <> 'cascade'
                                                                AND CONCAT(n.table_schema, '.', n.table_name) = i.table_name)))
  FROM lease_guard.guards g WHERE g.table_schema = DATABASE()
UNION ALL
SELECT CONCAT('fenced ', table_name), CONCAT('column = ', NULLIF(column_name, 'fence'))
  FROM lease_guard.fenced_table WHERE table_schema = DATABASE()
ORDER BY 1 DESC
