-- Whether the login, the database or the connection limits the wait for a lock. The session's present value is leasectl's own.
SELECT reset_val <> '0' FROM pg_catalog.pg_settings WHERE name = 'lock_timeout'
