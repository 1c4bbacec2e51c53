-- This database's guarded tables for which guard/witness.sql needs the digest at each commit, because they have partitions.
SELECT DISTINCT CONCAT(n.table_schema, '.', n.table_name) FROM lease_guard.node n JOIN information_schema.tables t
    ON HEX(t.table_name) = HEX(n.table_name)
 WHERE VERSION() LIKE '%MariaDB%' AND n.table_schema = DATABASE() AND t.table_schema = DATABASE()
   AND t.create_options LIKE '%partitioned%'
 ORDER BY 1
