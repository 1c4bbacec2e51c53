-- A row for checks_settings.c. A sender with a database streams changes to a tool or a subscriber, and not to a standby.
SELECT 'async_replica', 'server', format('%s attached, and synchronous_standby_names is empty', count(*))
  FROM pg_stat_replication r JOIN pg_stat_activity a USING (pid)
 WHERE a.datid IS NULL AND r.application_name NOT IN ('pg_basebackup', 'pg_receivewal', 'barman_receive_wal')
HAVING count(*) > 0 AND current_setting('synchronous_standby_names') = ''
