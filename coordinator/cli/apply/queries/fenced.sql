-- A row if the table $1 is fenced by the column $2, and intact.
SELECT FROM lease_guard.fenced_tables f
 WHERE to_regclass(f.table_name) = $1::regclass AND f.column_name = $2
   AND NOT EXISTS (SELECT FROM lease.fenced_table_damage d WHERE to_regclass(d.table_name) = $1::regclass)
