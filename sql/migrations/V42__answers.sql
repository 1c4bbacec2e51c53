-- What operators have answered about finished periods.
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

UPDATE lease.setting SET schema_version = 42;

RESET ROLE;
