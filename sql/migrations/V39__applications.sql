-- What the coordinator knows about applications: who feeds a kind, how its outbox stands, and what its database remembers.
SET LOCAL ROLE lease_owner;

ALTER TABLE lease.kind ADD COLUMN outbox_of text CONSTRAINT only_items_have_an_outbox CHECK (outbox_of IS NULL OR mode = 'pool');
COMMENT ON COLUMN lease.kind.outbox_of IS 'the application whose forwarder must feed it';

ALTER TABLE lease.identity ADD COLUMN installed_at timestamptz NOT NULL DEFAULT now();

ALTER TABLE lease.outbox_source
  ADD COLUMN late_ms bigint,
  ADD COLUMN refused bigint,
  DROP CONSTRAINT outbox_source_problem_check,
  ADD CONSTRAINT source_has_known_problem CHECK (problem IN ('stranger', 'copy', 'clone', 'behind', 'waiting', 'unadopted'));

ALTER TABLE lease.period_report
  ADD COLUMN other_causes text[] NOT NULL DEFAULT '{}',   -- earlier ones with other findings, which still hold
  ADD COLUMN late_at timestamptz,                         -- of a period that waits for its approval
  DROP CONSTRAINT report_has_known_code,
  ADD CONSTRAINT report_has_known_code
    CHECK (code IN ('waiting', 'foreign', 'blocked', 'changed', 'left', 'unprotected', 'unprepared'));

CREATE TABLE lease.foreign_fence (
  subject  text COLLATE "C" PRIMARY KEY,   -- KIND/JOB, or the kind of an outbox
  fence    bigint NOT NULL,
  first_at timestamptz NOT NULL,
  seen_at  timestamptz NOT NULL
);
COMMENT ON TABLE lease.foreign_fence IS 'Fences that an application''s database remembers, and that this installation has not issued.';

CREATE TABLE lease.adopted_outbox (place text COLLATE "C" PRIMARY KEY, adopted_at timestamptz NOT NULL);
COMMENT ON TABLE lease.adopted_outbox IS 'The outboxes that an operator has taken over from another installation.';

UPDATE lease.command SET modes = '{run,pool}' WHERE command = 'report';

CREATE TABLE lease.deleter (kind text COLLATE "C" PRIMARY KEY, cause text, started_at timestamptz NOT NULL);
COMMENT ON TABLE lease.deleter IS 'The worker that has last started to delete the files of each kind, and what a check has found in it.';

CREATE TABLE lease.transfer_payment (
  kind              text COLLATE "C",
  lease             text COLLATE "C",
  payment           int NOT NULL,   -- one more than its returns
  is_paid_elsewhere boolean NOT NULL,
  is_disputed       boolean NOT NULL DEFAULT false,   -- the last notice of a return had another id than the payment
  PRIMARY KEY (lease, kind)
);
COMMENT ON TABLE lease.transfer_payment IS 'The transfers that were returned or paid by other means, for a restore of the application''s database.';

UPDATE lease.setting SET schema_version = 39;

RESET ROLE;
