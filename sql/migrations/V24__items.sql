-- Generations, cancel, retry, pause, transactional enqueue, bundles, the fence floor and rolling upgrades.

DO $$
BEGIN
  CREATE ROLE lease_producer NOLOGIN;
EXCEPTION WHEN duplicate_object OR unique_violation THEN NULL;   -- roles belong to the whole server
END
$$;

SET LOCAL ROLE lease_owner;
GRANT USAGE ON SCHEMA lease TO lease_producer;

-- ---- rules ----

INSERT INTO lease.outcome VALUES
  (27, 'retried', false, 'the lease is open again, in the same generation'),
  (28, 'paused',  false, 'the kind grants nothing until it is resumed'),
  (29, 'resumed', false, 'the kind grants again');
UPDATE lease.outcome SET meaning = 'the lease, parked edit or queued start is withdrawn' WHERE outcome = 'cancelled';
UPDATE lease.outcome SET meaning = 'the lease has ended' WHERE outcome = 'final';
INSERT INTO lease.condition VALUES (9, 'cancelled', 'withdrawn; final');
UPDATE lease.command SET modes = '{run,pool,edit}', meaning = 'withdraw a lease or a parked edit' WHERE command = 'cancel';
INSERT INTO lease.command VALUES
  (14, 'retry',  false, 'reopen a dead, failed or cancelled lease', '{run,pool}'),
  (15, 'pause',  false, 'stop granting leases of a kind', '{run,pool}'),
  (16, 'resume', false, 'grant them again', '{run,pool}');

-- A holder could mistake 'final' for the result of its own, repeated finish.
INSERT INTO lease.transition
SELECT t.mode, 'cancelled', t.command, t.fits, CASE WHEN c.by_holder THEN 'stale' ELSE 'final' END, 'cancelled'
  FROM lease.transition t JOIN lease.command c USING (command) WHERE t.condition = 'finished';

INSERT INTO lease.transition
SELECT t.mode, t.condition, c.command, t.fits, c.outcome,
       CASE c.outcome WHEN 'cancelled' THEN 'cancelled'
                      WHEN 'retried' THEN CASE t.mode WHEN 'run' THEN 'free' ELSE 'ready' END
                      ELSE t.condition END
  FROM (VALUES ('absent',    'unknown',     'unknown'),
               ('free',      'cancelled',   'out_of_step'),
               ('ready',     'cancelled',   'out_of_step'),
               ('covering',  'cancelled',   'held'),
               ('held',      'cancelled',   'held'),
               ('unfenced',  'out_of_step', 'held'),   -- no fence would stop that work
               ('finished',  'final',       'final'),
               ('failed',    'final',       'retried'),
               ('dead',      'final',       'retried'),
               ('cancelled', 'final',       'retried')) r (condition, on_cancel, on_retry)
  JOIN lease.transition t ON t.condition = r.condition AND t.command = 'resolve'
 CROSS JOIN LATERAL (VALUES ('cancel', r.on_cancel), ('retry', r.on_retry)) c (command, outcome);

ALTER TABLE lease.kind
  ADD COLUMN is_paused boolean NOT NULL DEFAULT false,
  ADD COLUMN bundle_max int;
COMMENT ON COLUMN lease.kind.bundle_max IS 'pool: the most items under one lease. NULL: the kind has no bundles.';

-- ---- leases ----

-- The new constraints admit more than the old ones, so existing rows need no scan.
ALTER TABLE lease.lease
  ADD COLUMN generation int,   -- NULL: the first
  ADD COLUMN items int,        -- of a bundle; NULL for any other lease
  DROP CONSTRAINT lease_state_check,
  DROP CONSTRAINT ended_lease_has_end,
  ADD CONSTRAINT ended_lease_has_end CHECK (state = ANY (
    CASE WHEN ended_at IS NULL THEN '{free,ready,held}'::text[] ELSE '{finished,failed,dead,cancelled}' END)) NOT VALID;
ALTER TABLE lease.journal ADD COLUMN generation int;

DO $$ BEGIN RAISE INFO 'rebuilding lease index 1 of 2'; END $$;
DROP INDEX lease.fence_is_granted_once;
CREATE UNIQUE INDEX fence_is_granted_once ON lease.lease (fence) WHERE fence IS NOT NULL;
DO $$ BEGIN RAISE INFO 'rebuilding lease index 2 of 2'; END $$;
DROP INDEX lease.lease_by_holder;
-- Without the lease's name, the entries of a worker are deduplicated to a few bytes each.
CREATE INDEX lease_by_holder ON lease.lease (holder, state) WHERE holder IS NOT NULL;

ALTER TABLE lease.waiter
  ADD COLUMN again boolean,
  ADD COLUMN min_hold_ms bigint,
  DROP CONSTRAINT one_waiter_for_a_lease,
  ADD CONSTRAINT one_place_for_a_holder PRIMARY KEY (kind, lease, holder);

CREATE TABLE lease.enqueued (
  no       bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
  kind     text COLLATE "C" NOT NULL,
  lease    text COLLATE "C" NOT NULL,
  payload  text,
  ready_at timestamptz,
  again    boolean,
  login    text NOT NULL DEFAULT session_user
);
COMMENT ON TABLE lease.enqueued IS 'Requests made with lease.enqueue that no coordinator has decided yet.';

CREATE TABLE lease.bundled_item (
  kind    text COLLATE "C",
  lease   text COLLATE "C",
  bundle  text COLLATE "C",     -- NULL: the item has its own row in lease.lease now
  earlier text[] COLLATE "C",   -- the bundles that it was in before, newest first
  PRIMARY KEY (lease, kind)
);
COMMENT ON TABLE lease.bundled_item IS 'Which bundle an item is in. It shares the state of that lease.';

CREATE TABLE lease.scan_start (
  scan text COLLATE "C",   -- a pool kind, for its ready_at; '' for check_at
  no   bigint GENERATED ALWAYS AS IDENTITY,
  at   timestamptz NOT NULL,
  PRIMARY KEY (scan, no)
);
COMMENT ON TABLE lease.scan_start IS 'Before these times the queue indexes hold only dead rows. The newest row counts.';

CREATE TABLE lease.import_progress (
  source     text,   -- the table and its id column
  kind       text COLLATE "C",
  last_id    text NOT NULL,
  unnameable bigint NOT NULL,
  PRIMARY KEY (source, kind)
);
COMMENT ON TABLE lease.import_progress IS 'Where the next call of lease.import_claims continues.';

-- ---- retention ----

CREATE TABLE lease.purged_generation (kind text COLLATE "C" PRIMARY KEY, generation int NOT NULL);
COMMENT ON TABLE lease.purged_generation IS 'The highest generation among the purged leases of each kind.';
INSERT INTO lease.purged_generation SELECT k.kind, 1 FROM lease.kind k WHERE EXISTS (SELECT FROM lease.journal);

CREATE TABLE lease.purged_name (
  kind  text COLLATE "C",
  lease text COLLATE "C",
  fence bigint NOT NULL,   -- no holder of it had a higher one
  PRIMARY KEY (lease, kind)
);
CREATE INDEX purged_name_by_fence ON lease.purged_name (fence);
COMMENT ON TABLE lease.purged_name IS 'Keys to delete from lease.state once the fence floor has passed them.';

CREATE TABLE lease.fence_sample (fence bigint PRIMARY KEY, at timestamptz NOT NULL);
COMMENT ON TABLE lease.fence_sample IS 'The last fence that had been drawn at a time.';

CREATE TABLE lease.retention (
  singleton   boolean PRIMARY KEY DEFAULT true CHECK (singleton),
  fence_floor bigint NOT NULL DEFAULT 0,
  live_fences bigint[] NOT NULL DEFAULT '{}',         -- valid although they are below the floor
  number      bigint NOT NULL DEFAULT 0,              -- of the journal row that publishes both
  swept_to    text COLLATE "C" NOT NULL DEFAULT ''    -- how far the current pass over lease.resource has come
);
INSERT INTO lease.retention DEFAULT VALUES;

ALTER TABLE lease.setting
  ADD COLUMN fence_keep interval NOT NULL DEFAULT '30 days',
  ADD COLUMN expire_state boolean NOT NULL DEFAULT true,
  ADD COLUMN oldest_program int NOT NULL DEFAULT 24;
COMMENT ON COLUMN lease.setting.oldest_program IS 'The lowest schema version whose coordinators can work here.';
-- A database in use may feed topic gates that do not know the fence floor.
UPDATE lease.setting SET expire_state = NOT EXISTS (SELECT FROM lease.journal);

-- ---- types ----

DROP FUNCTION IF EXISTS lease.refuse_unnormalized, lease.append_journal, lease.reap;
ALTER TYPE lease.input
  ADD ATTRIBUTE again boolean,        -- start, request
  ADD ATTRIBUTE min_hold_ms bigint,   -- start
  ADD ATTRIBUTE bundles boolean,      -- claim: the worker can handle them
  ADD ATTRIBUTE names text[],         -- bulk request
  ADD ATTRIBUTE payloads text[],      -- bulk request: one for each name
  ADD ATTRIBUTE bundled int,          -- bulk request: how many of its names went into bundles
  ADD ATTRIBUTE bundle_state text;    -- set if the subject is in a bundle
ALTER TYPE lease.result ADD ATTRIBUTE generation int, ADD ATTRIBUTE detail text;
ALTER TYPE lease.batch
  ADD ATTRIBUTE has_bulk boolean,
  ADD ATTRIBUTE bundling text[];      -- the kinds with bundles that it names

UPDATE lease.setting SET schema_version = 24;

RESET ROLE;
