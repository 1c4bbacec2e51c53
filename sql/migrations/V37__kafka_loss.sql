-- What lets coordinators rebuild lease.state after Kafka has lost it, and notice input partitions that nobody reads.
SET LOCAL ROLE lease_owner;

CREATE TABLE lease.state_rebuild (
  rebuild      bigint PRIMARY KEY,
  begun_at     timestamptz NOT NULL,
  is_loss      boolean NOT NULL,
  after_number bigint NOT NULL,
  offsets      bigint[],
  phase        int NOT NULL DEFAULT 0,
  after_kind   text COLLATE "C" NOT NULL DEFAULT '',
  after_lease  text COLLATE "C" NOT NULL DEFAULT '',
  restated     bigint NOT NULL DEFAULT 0,
  last_number  bigint,
  completed_at timestamptz
);
COMMENT ON TABLE lease.state_rebuild IS 'Each time that the relay wrote all leases to lease.state, and how far it came.';
COMMENT ON COLUMN lease.state_rebuild.rebuild IS 'the epoch of the relay that began it';
COMMENT ON COLUMN lease.state_rebuild.offsets IS 'of its first record in each partition; NULL until they are acknowledged';
COMMENT ON COLUMN lease.state_rebuild.last_number IS 'its end follows this journal row; NULL while leases are left';

ALTER TABLE lease.purged_name ADD COLUMN is_finished boolean;
COMMENT ON COLUMN lease.purged_name.is_finished IS 'the holder of this fence finished the lease, so gates still admit it';

CREATE TABLE lease.attendance (
  instance   text COLLATE "C" PRIMARY KEY,
  at         timestamptz NOT NULL,
  topics     text[] NOT NULL,
  partitions int[] NOT NULL
) WITH (fillfactor = 20);
COMMENT ON TABLE lease.attendance IS 'The input partitions that each coordinator last said it reads or has halted.';

CREATE TABLE lease.waiting_input (
  topic       text COLLATE "C",
  partition   int,
  problem     text NOT NULL CHECK (problem IN ('no_owner', 'no_progress')),
  next_offset bigint,
  since       timestamptz NOT NULL,
  seen_at     timestamptz NOT NULL,
  PRIMARY KEY (topic, partition)
) WITH (fillfactor = 20);
COMMENT ON TABLE lease.waiting_input IS 'Input partitions that had no owner, or unread commands, at the last look.';

ALTER TABLE lease.setting ADD COLUMN stall_after interval NOT NULL DEFAULT '1 minute';
COMMENT ON COLUMN lease.setting.stall_after IS 'an input partition without an owner or progress for so long is a problem';

ALTER TABLE lease.partition ADD COLUMN has_open_start boolean NOT NULL DEFAULT false;
COMMENT ON COLUMN lease.partition.has_open_start IS 'a release up to 0.5.0 read it and stored no offset, so it begins where its log begins';
UPDATE lease.partition p SET has_open_start = true
 WHERE NOT EXISTS (SELECT FROM lease.consumed c WHERE c.topic = p.topic AND c.partition = p.partition);

UPDATE lease.setting SET schema_version = 37;

RESET ROLE;
