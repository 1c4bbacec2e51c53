-- This database, as the clients name the `place` of a job.
SELECT concat(current_database(), '.', current_schema(), ' at ', host(inet_server_addr()), ':', current_setting('port'), ' #',
              left(md5(system_identifier::text), 8))
  FROM pg_control_system()
