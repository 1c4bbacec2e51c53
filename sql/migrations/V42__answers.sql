-- What operators have answered about finished periods, and what lets reports begin from open work.
SET LOCAL ROLE lease_owner;

ALTER TYPE lease.input ADD ATTRIBUTE seen text;

ALTER TABLE lease.period_report ADD COLUMN reported_at timestamptz;
COMMENT ON COLUMN lease.period_report.reported_at IS 'when its latest cause arrived';

CREATE TABLE lease.period_answer (
  kind          text COLLATE "C",
  lease         text COLLATE "C",
  cause_digest  text COLLATE "C",
  actor         text NOT NULL,
  is_correction boolean NOT NULL,
  PRIMARY KEY (lease, kind, cause_digest)
);
COMMENT ON TABLE lease.period_answer IS 'The changes and doubts that operators have dismissed. The rows outlast a redo.';
COMMENT ON COLUMN lease.period_answer.is_correction IS 'whether the dismissal says that a later period makes up the difference';

ALTER TABLE lease.kind ADD COLUMN pause_cause text;
COMMENT ON COLUMN lease.kind.pause_cause IS 'restore, while only leasectl outbox restored has asked for the pause';

ALTER TABLE lease.purged_generation ADD COLUMN ended_at timestamptz;
COMMENT ON COLUMN lease.purged_generation.ended_at IS 'the latest end among those leases';

CREATE TABLE lease.arriving_release (
  kind     text COLLATE "C",
  lease    text COLLATE "C",
  count_at timestamptz,
  PRIMARY KEY (lease, kind),
  FOREIGN KEY (lease, kind) REFERENCES lease.period_history (lease, kind) ON DELETE CASCADE
);
CREATE INDEX arriving_release_due ON lease.arriving_release (count_at);
COMMENT ON TABLE lease.arriving_release IS 'The released periods of which not every transfer is known to have had an item.';
COMMENT ON COLUMN lease.arriving_release.count_at IS 'when its items are next counted; NULL until the last one has arrived';

INSERT INTO lease.arriving_release
SELECT a.kind, a.lease, CASE WHEN bool_and(a.began_at < now() - k.keep_final) THEN now() END
  FROM lease.period_attempt a LEFT JOIN lease.kind k ON k.kind = a.result #>> '{transfers,kind}'
 WHERE a.result ? 'transfers' GROUP BY a.kind, a.lease;

CREATE TABLE lease.recent_stop (
  kind  text COLLATE "C",
  lease text COLLATE "C",
  at    timestamptz NOT NULL,
  PRIMARY KEY (kind, lease)
);
COMMENT ON TABLE lease.recent_stop IS 'The transfers that operators have just stopped while they were on hold.';

CREATE TABLE lease.ended_total (
  kind       text COLLATE "C",
  state      text COLLATE "C",
  count      bigint NOT NULL,
  items      bigint NOT NULL,
  counted_at timestamptz NOT NULL,
  PRIMARY KEY (kind, state)
);
COMMENT ON TABLE lease.ended_total IS 'The large numbers of finished and cancelled leases, as they were last counted.';

CREATE TABLE lease.purge_start (
  kind      text COLLATE "C" PRIMARY KEY,
  at        timestamptz NOT NULL,
  calendars text[] NOT NULL,
  noted_on  date NOT NULL
);
COMMENT ON TABLE lease.purge_start IS 'The leases that ended before this time stay for good, as long as the kind has these calendars.';

-- Each of these reads the leases once, and has entries only for open work.
DROP INDEX lease.lease_job;
CREATE INDEX lease_job ON lease.lease (kind, (((health).job) COLLATE "C"))
  WHERE ((health).failed_at IS NOT NULL OR (health).expect_every_ms IS NOT NULL OR (health).unfinished_since IS NOT NULL OR (health).job IS NOT NULL)
    AND ((health).job IS NULL OR state <> 'finished');
DROP INDEX lease.lease_dead;
CREATE INDEX lease_dead ON lease.lease (ended_at) WHERE state = 'dead' AND dismissed_at IS NULL;
CREATE INDEX lease_dead_open ON lease.lease (kind, lease)
  WHERE state = 'dead' AND (dismissed_at IS NULL OR (health).code IN ('withheld', 'held', 'waiting'));

CREATE INDEX period_history_by_name ON lease.period_history (job, lease);
CREATE INDEX period_in_use ON lease.period_history (job, kind) WHERE NOT is_retired;
CREATE INDEX period_attempt_released ON lease.period_attempt (lease) WHERE result ? 'transfers';
-- A result is a client's text, and an entry that is too long would fail its batch.
CREATE INDEX period_attempt_by_prefix ON lease.period_attempt
  ((left(result #>> '{transfers,kind}', 40) COLLATE "C"), (left(result #>> '{transfers,prefix}', 400) COLLATE "C")) WHERE result ? 'transfers';

ALTER TABLE lease.kind ADD COLUMN rate_per_minute int CHECK (rate_per_minute > 0), ADD COLUMN outbox_left_at timestamptz;
COMMENT ON COLUMN lease.kind.outbox_left_at IS 'When outbox_of was last cleared. No earlier forwarder is missed.';
COMMENT ON COLUMN lease.kind.rate_per_minute IS 'pool with a rate: the most items granted in any minute.';

ALTER TABLE lease.application_fault DROP CONSTRAINT application_fault_problem_check,
  ADD CHECK (problem IN ('setup_differs', 'not_adopted', 'name_taken', 'name_shared'));

UPDATE lease.setting SET schema_version = 42;

RESET ROLE;
