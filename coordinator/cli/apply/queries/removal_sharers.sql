-- A table of a coordinator, or of an application in another schema.
SELECT min(schemaname || '.' || tablename) FROM pg_tables
              WHERE tablename = 'leasehold_job' AND schemaname <> ALL (current_schemas(false)) OR (schemaname, tablename) = ('lease', 'journal')
