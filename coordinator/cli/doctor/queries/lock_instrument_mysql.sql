-- A row for checks_settings.c.
SELECT 'tables_unseen', 'server', 'performance_schema does not record metadata locks'
  FROM performance_schema.setup_instruments WHERE name = 'wait/lock/metadata/sql/mdl' AND enabled = 'NO'
