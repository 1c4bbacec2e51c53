-- What sealed periods, their releases, accepted changes and restored outboxes need.
SET LOCAL ROLE lease_owner;

ALTER TYPE lease.health ADD ATTRIBUTE accepted_by text;

ALTER TABLE lease.period_history ADD COLUMN doubts_dismissed_by text;
COMMENT ON COLUMN lease.period_history.doubts_dismissed_by IS 'the operator who has dismissed the doubts of its present result';
CREATE INDEX period_doubted ON lease.period_history (changed_at) WHERE result ?& '{seal,doubts}' AND doubts_dismissed_by IS NULL;
CREATE INDEX period_released ON lease.period_history (changed_at) WHERE result ? 'transfers';

CREATE TABLE lease.follower (
  kind  text COLLATE "C",
  job   text COLLATE "C",
  after text COLLATE "C" NOT NULL,
  PRIMARY KEY (job, kind)
);
COMMENT ON TABLE lease.follower IS 'The jobs that come after another, with or without a calendar. They may have sent money.';
INSERT INTO lease.follower SELECT c.kind, c.job, c.after FROM lease.calendar c WHERE c.after IS NOT NULL;

ALTER TABLE lease.item_serial ADD COLUMN earlier_serial bigint, ADD COLUMN earlier_granted_at timestamptz;
COMMENT ON COLUMN lease.item_serial.earlier_serial IS 'of the last request before it that was granted';

-- Without these, the planner expects nearly every lease in the index lease_job, and reads the whole table instead.
CREATE STATISTICS lease.health_failed_at ON ((health).failed_at) FROM lease.lease;
CREATE STATISTICS lease.health_expect_every_ms ON ((health).expect_every_ms) FROM lease.lease;
CREATE STATISTICS lease.health_unfinished_since ON ((health).unfinished_since) FROM lease.lease;
CREATE STATISTICS lease.health_job ON ((health).job) FROM lease.lease;
ANALYZE (SKIP_LOCKED) lease.lease;

UPDATE lease.setting SET schema_version = 38;

RESET ROLE;
