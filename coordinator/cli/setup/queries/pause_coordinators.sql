-- Begins a migration beside running coordinators, which wait in lease.keep_schema until it commits.
-- It gives up before the default deadlock_timeout, so that it is the one to retry.
SET LOCAL lock_timeout = '800ms';
SELECT pg_catalog.pg_advisory_xact_lock(1279611205, 21);
-- A changed composite type does not invalidate all cached plans that use it. Rewriting a schema's catalog row does.
GRANT USAGE ON SCHEMA lease TO lease_coordinator
