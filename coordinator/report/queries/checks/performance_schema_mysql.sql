-- A row for checks_settings.c.
SELECT 'tables_unseen', 'server', 'performance_schema is off',
       'start the server with performance_schema=ON, and MariaDB also with performance_schema_instrument=wait/lock/metadata/sql/mdl=ON'
  FROM DUAL WHERE NOT @@performance_schema
