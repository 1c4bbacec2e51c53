-- A row for checks_settings.c.
SELECT 'tables_unseen', 'server', 'performance_schema is off' FROM DUAL WHERE NOT @@performance_schema
