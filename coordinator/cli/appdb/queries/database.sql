-- Names the application's database. A standby has the same name, and a database that was loaded from a dump has another.
SELECT concat(current_database(), '.' || nullif(current_schema(), 'public'), ' #', left(md5(system_identifier::text), 8)) FROM pg_control_system()
