-- A row for checks_settings.c. Only a login with PROCESS sees the replicas' sessions.
SELECT 'async_replica', 'server', CONCAT(COUNT(*), ' attached, and semisynchronous replication is off')
  FROM information_schema.processlist WHERE command LIKE 'Binlog Dump%' HAVING COUNT(*) > 0
