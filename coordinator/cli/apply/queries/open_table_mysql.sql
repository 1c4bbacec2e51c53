-- What this database's guard of the type $1 says of the table $2: 'guarded', 'open', or no row.
SELECT 'guarded' FROM lease_guard.guards g JOIN lease_guard.node n ON n.type = g.guard_key
 WHERE g.type = $1 AND g.table_schema = DATABASE() AND n.role <> 'cascade'
   AND CONCAT(n.table_schema, '.', n.table_name) IN ($2, CONCAT(DATABASE(), '.', $2))
UNION ALL
SELECT 'open' FROM lease_guard.ignored_table
 WHERE home = DATABASE() AND type = $1 AND table_name IN ($2, CONCAT(DATABASE(), '.', $2)) AND unread_key = ''
 ORDER BY 1 LIMIT 1
