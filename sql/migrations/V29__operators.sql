-- Failed and overdue runs, a cap on the leases of a kind, and reruns of items.
SET LOCAL ROLE lease_owner;

-- ---- rules ----

INSERT INTO lease.outcome VALUES
  (30, 'dismissed', false, 'the failure is no longer reported'),
  (31, 'retired',   false, 'the run is no longer expected to succeed');
INSERT INTO lease.command VALUES
  (17, 'dismiss', false, 'stop reporting a failed run or a dead item', '{run,pool}'),
  (18, 'retire',  false, 'stop expecting a recurring run', '{run}');

-- A run's failure is reported until it succeeds, so a free or held run can have one.
INSERT INTO lease.transition
SELECT t.mode, t.condition, c.command, t.fits,
       CASE WHEN t.condition = 'absent' THEN 'unknown'
            WHEN c.command = 'retire' THEN 'retired'
            WHEN t.condition = 'dead' OR t.mode = 'run' AND t.condition NOT IN ('finished', 'cancelled') THEN 'dismissed'
            ELSE 'out_of_step' END,
       t.condition
  FROM lease.transition t JOIN lease.command c ON c.command IN ('dismiss', 'retire') AND t.mode = ANY (c.modes)
 WHERE t.command = 'retry';

ALTER TABLE lease.kind
  ADD COLUMN max_held int CONSTRAINT cap_admits_work CHECK (max_held IS NULL OR max_held > 0 AND mode <> 'edit'),
  ADD COLUMN capped_after bigint,
  ADD COLUMN rerun boolean CONSTRAINT only_items_rerun CHECK (rerun IS NOT TRUE OR mode = 'pool');
COMMENT ON COLUMN lease.kind.max_held IS 'The most items or runs that are held at once. NULL: no cap.';
COMMENT ON COLUMN lease.kind.capped_after IS 'The journal number after which max_held has its value.';
COMMENT ON COLUMN lease.kind.rerun IS 'pool: a request with again is never dropped. false: turned off, but reruns may be pending.';

-- ---- leases ----

CREATE TYPE lease.health AS (
  succeeded_at    timestamptz,
  failures        int,           -- since the last success, cancel or dismissal
  failed_at       timestamptz,   -- of the last of those
  expect_every_ms bigint,
  expected_since  timestamptz    -- when a start first said so
);
COMMENT ON TYPE lease.health IS 'How a run has fared, across its generations.';

ALTER TABLE lease.lease ADD COLUMN health lease.health, ADD COLUMN dismissed_at timestamptz;
COMMENT ON COLUMN lease.lease.dismissed_at IS 'of a dead item or a failed run: when an operator dismissed it';
UPDATE lease.lease SET health = ROW(NULL, 1, ended_at, NULL, NULL) WHERE state = 'failed';
CREATE INDEX lease_job ON lease.lease (kind) WHERE (health).failed_at IS NOT NULL OR (health).expect_every_ms IS NOT NULL;

ALTER TABLE lease.waiter ADD COLUMN expect_every_ms bigint, ADD COLUMN waits_for_room boolean NOT NULL DEFAULT false;
COMMENT ON COLUMN lease.waiter.waits_for_room IS 'its last try met the max_held of its kind';
CREATE INDEX waiter_for_room ON lease.waiter (kind, ticket) WHERE waits_for_room;

CREATE TABLE lease.pending_rerun (
  kind     text COLLATE "C",
  lease    text COLLATE "C",
  payload  text,
  ready_at timestamptz NOT NULL,
  PRIMARY KEY (lease, kind)
);
COMMENT ON TABLE lease.pending_rerun IS 'The newest request with again for an item that has not ended yet.';

-- ---- types ----

DROP FUNCTION IF EXISTS lease.replace_bundle, lease.ready_for_batch_worker, lease.join_line, lease.stay_in_line;
ALTER TYPE lease.input ADD ATTRIBUTE expect_every_ms bigint;   -- start
ALTER TYPE lease.batch
  ADD ATTRIBUTE capped_pools text[],   -- the pool kinds with a max_held that it names
  ADD ATTRIBUTE capped_runs text[],    -- the run kinds with a max_held that it has a start for
  ADD ATTRIBUTE has_reruns boolean;    -- some kind has or had reruns

UPDATE lease.setting SET schema_version = 29;

RESET ROLE;
