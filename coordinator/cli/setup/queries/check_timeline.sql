-- The first migration reads the server's identity. This explains a host's refusal, as lease.check_server does later.
DO $$
BEGIN
  PERFORM pg_walfile_name(pg_current_wal_lsn()) FROM pg_control_system() WHERE NOT pg_is_in_recovery();
EXCEPTION WHEN object_not_in_prerequisite_state OR feature_not_supported OR insufficient_privilege THEN
  RAISE EXCEPTION 'cannot read the server''s timeline, which detects a failover: %', SQLERRM USING ERRCODE = 'LE008',
    HINT = 'Allow pg_control_system(), pg_current_wal_lsn() and pg_walfile_name(). On Aurora try wal_level = logical.';
END
$$
