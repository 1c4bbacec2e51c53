-- Whether the login, the database or the connection limits the wait for a lock.
SELECT current_setting('lock_timeout') <> '0'
