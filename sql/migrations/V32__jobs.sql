-- Jobs with periods, unfinished work, the codes of failures, and refusals of scheduled starts.
SET LOCAL ROLE lease_owner;

ALTER TYPE lease.health
  ADD ATTRIBUTE job text,                      -- of a period
  ADD ATTRIBUTE has_pin boolean,               -- an attempt has pinned rows in the application's database
  ADD ATTRIBUTE progress text,                 -- the holders' latest words on it
  ADD ATTRIBUTE code text,                     -- of the last failure
  ADD ATTRIBUTE commit_fence bigint,           -- the first attempt since the last success that may have committed
  ADD ATTRIBUTE commit_generation int,         -- of that attempt
  ADD ATTRIBUTE unfinished_since timestamptz;  -- it is reported, and not purged, until it finishes or is dismissed

CREATE TABLE lease.job (
  kind            text COLLATE "C",
  job             text COLLATE "C",
  expect_every_ms bigint NOT NULL,
  expected_since  timestamptz NOT NULL,
  succeeded_at    timestamptz,
  PRIMARY KEY (job, kind)
);
COMMENT ON TABLE lease.job IS 'Jobs of which some period must finish regularly. A row outlasts the periods.';

CREATE TABLE lease.refused_start (
  kind       text COLLATE "C",
  lease      text COLLATE "C",
  job        text COLLATE "C",
  since      timestamptz NOT NULL,
  refused_at timestamptz NOT NULL,
  cause      text NOT NULL,
  blocked_by text,   -- KIND/NAME of the run in its way
  PRIMARY KEY (lease, kind)
);
COMMENT ON TABLE lease.refused_start IS 'The last refusal of each scheduled run that has not been granted since.';

UPDATE lease.lease l
   SET health.commit_fence = l.fence, health.commit_generation = coalesce(l.generation, 1),
       health.unfinished_since = CASE WHEN l.dismissed_at IS NULL THEN l.since END
 WHERE l.state <> 'finished' AND ((l.evidence).has_commits OR (l.evidence).earlier_commits);
UPDATE lease.lease l SET health.has_pin = true WHERE (l.evidence).pinned IS NOT NULL;
UPDATE lease.lease l SET health.code = 'basis_changed'
 WHERE (l.health).failed_at IS NOT NULL
   AND (SELECT j.reason FROM lease.journal j WHERE j.subject = l.lease AND j.kind = l.kind AND j.event = 'failed'
         ORDER BY j.number DESC LIMIT 1) LIKE '%discard that output, then start it afresh';

DROP INDEX lease.lease_job;
CREATE INDEX lease_job ON lease.lease (kind)
 WHERE (health).failed_at IS NOT NULL OR (health).expect_every_ms IS NOT NULL OR (health).unfinished_since IS NOT NULL
    OR (health).job IS NOT NULL;

ALTER TABLE lease.waiter ADD COLUMN job text, ADD COLUMN scheduled boolean;
ALTER TABLE lease.lost_record ADD COLUMN code text;
ALTER TYPE lease.input
  ADD ATTRIBUTE job text,            -- start
  ADD ATTRIBUTE scheduled boolean,   -- start
  ADD ATTRIBUTE progress text,       -- renew, fail
  ADD ATTRIBUTE code text,           -- fail
  ADD ATTRIBUTE start_over boolean;  -- cancel, retry

UPDATE lease.transition SET outcome = 'retried' WHERE mode = 'run' AND condition = 'free' AND command = 'retry';

UPDATE lease.setting SET schema_version = 32;

RESET ROLE;
