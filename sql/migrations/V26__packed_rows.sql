-- Smaller rows for items, and a cheaper input for lease.apply. Nothing is rewritten: existing rows stay valid as they are.
SET LOCAL ROLE lease_owner;

-- The reference points forward because the oldest partition is dropped first.
ALTER TABLE lease.journal ADD COLUMN envelope_ahead smallint;
COMMENT ON COLUMN lease.journal.envelope_ahead IS
  'of a packed row: its source, message_id, traceparent, origin_topic and holder are stored so many rows ahead';
ALTER TYPE lease.pool_grant ADD ATTRIBUTE envelope_ahead int;

-- Most rows end as finished items that never change again. Leases that are renewed together move until their page has room.
ALTER TABLE lease.lease ALTER COLUMN covered DROP NOT NULL, SET (fillfactor = 75);
COMMENT ON COLUMN lease.lease.covered IS 'of a run: how many resources its last grant covers';

DROP FUNCTION IF EXISTS lease.attach_members(text, regclass[], text);

DROP FUNCTION IF EXISTS lease.apply, lease.validate;   -- they take json now

UPDATE lease.setting SET schema_version = 26, oldest_program = 26;

RESET ROLE;
