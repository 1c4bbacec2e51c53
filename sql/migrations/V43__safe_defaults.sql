-- The version keeps an older `leasectl migrate` from replacing this release's functions and views.
SET LOCAL ROLE lease_owner;

-- Only the coordinators of 0.9.0, whose schema was 42, can go on working. Older ones must be stopped.
UPDATE lease.setting SET schema_version = 43, oldest_program = 42;

-- A rebuild of lease.state had two passes over the leases, and now has one. An unfinished one begins that pass anew.
UPDATE lease.state_rebuild SET phase = 1, after_kind = '', after_lease = '' WHERE last_number IS NULL AND phase > 0;
DROP FUNCTION IF EXISTS lease.names_to_rebuild(text, text, text, int);

DROP FUNCTION IF EXISTS lease.with_older_ending(lease.transfer_payment, lease.lease, text, int);

ALTER TABLE lease.kind ADD COLUMN overdue_after_ms bigint NOT NULL DEFAULT 43200000;
COMMENT ON COLUMN lease.kind.overdue_after_ms IS 'A grant that is still renewed after this long is reported. 0: never.';

RESET ROLE;
