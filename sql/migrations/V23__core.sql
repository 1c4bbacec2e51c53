SET LOCAL ROLE lease_owner;

ALTER TABLE lease.journal ADD COLUMN detail text;
COMMENT ON COLUMN lease.journal.detail IS 'of a malformed command: the rule that it broke';

ALTER TABLE lease.command ADD COLUMN modes text[];
UPDATE lease.command c
   SET modes = CASE WHEN c.command = 'claim' THEN '{pool}'
                    WHEN c.command IN ('edit', 'cancel') THEN '{edit}'
                    ELSE ARRAY(SELECT DISTINCT t.mode FROM lease.transition t WHERE t.command = c.command) END;
ALTER TABLE lease.command ALTER COLUMN modes SET NOT NULL;
COMMENT ON COLUMN lease.command.modes IS 'the modes of the kinds that accept it';

-- lease.apply reads the rules from their own tables and takes its commands as JSON.
DROP FUNCTION lease.compile_decision CASCADE;
DROP TABLE lease.decision;
DROP FUNCTION IF EXISTS lease.apply, lease.condition_no, lease.remember, lease.record_demand, lease.is_message_id;

-- One command of a batch. A field that the command does not use is NULL.
CREATE TYPE lease.input AS (
  kind             text,
  command          text,
  subject          text,
  refusal          text,      -- 'malformed' or 'dead_letter': it is answered without being decided
  repeat           text,      -- set by lease.deduplicate: 'duplicate', or 'id_reused' if the content differs
  is_internal      boolean,   -- made by the reaper; no message asked for it just now
  items            int,       -- a command over many: so many items follow it in the batch
  is_item          boolean,
  holder           text,      -- the sender: a holder, worker, editor or operator
  fence            bigint,
  claim_id         uuid,
  token_fits       boolean,
  ttl_ms           bigint,
  payload          text,      -- the JSON document that the command carries
  digest           bytea,     -- of the content; NULL: not deduplicated
  source           text,
  message_id       text,
  traceparent      text,
  origin_topic     text,
  origin_partition int,
  origin_offset    bigint,
  resources        text[],    -- start, cover
  tables           text[],    -- start
  more             boolean,   -- start
  ticket           bigint,    -- start: its place in the wait queue, when its turn has come
  wait_ms          bigint,    -- start, claim
  refresh          bigint,    -- start, claim
  count            bigint,    -- begin
  credit_total     bigint,    -- claim
  delay_ms         bigint,    -- request, fail
  retry            boolean,   -- fail
  why              text,      -- the sender's own reason
  step             text,      -- advance
  verdict          text,      -- resolve
  edit_id          text,      -- edit, cancel: the message id of the parked edit that it refers to
  park_ms          bigint,    -- edit
  edit_no          bigint,    -- unpark
  letter_no        bigint,    -- replayed, dropped
  reason           text,      -- the code of a refusal
  field            text,
  detail           text,
  cut_from_bytes   bigint,    -- dead letter: the record's size, if it was truncated
  raw_key          bytea,
  raw_value        bytea,
  raw_headers      bytea,
  original         jsonb,     -- a repeat of an earlier batch: the result that it had
  original_ord     int        -- a repeat within this batch: the position of the first one
);

-- What one command or expiry adds to the journal. Make one with lease.applied or lease.unapplied.
CREATE TYPE lease.result AS (
  outcome       text,         -- NULL: nothing to report
  changes_lease boolean,      -- it is published on lease.state
  holder        text,
  claim_id      uuid,
  fence         bigint,
  state         text,
  payload       text,
  since         timestamptz,
  lease_until   timestamptz,
  min_fence     bigint,
  attempt       int,
  step          text,
  is_grant      boolean,      -- it is published on lease.grants
  count         bigint,
  refresh       bigint,
  reason        text,
  field         text,
  blocker       jsonb,
  basis         jsonb,
  wakes_queue   boolean,      -- it changed the wait queue or the parked edits
  overtakes     int[]         -- slots of expired leases that lost a resource to it
);

CREATE TYPE lease.decision AS (lease lease.lease, result lease.result);

-- What the phases of one batch share.
CREATE TYPE lease.batch AS (
  at            timestamptz,    -- the database clock, read after the locks
  dedup_slot    smallint,
  has_queue     boolean,        -- a start is queued or an edit parked
  kinds         lease.kind[],
  kind_names    text[],         -- in the same order
  commands      text[],         -- which valid commands it holds
  claimed_kinds text[],
  heads         int[],          -- positions of the commands over many items
  stampers      int,            -- how many commands take or free resources
  guards        text[],         -- the guarded resource types, if the batch names a row of one
  targets       lease.targets,  -- with one stamper: its resources
  stamps        bigint[],       -- the fences on all resources that the batch names
  dead_stamps   bigint[],       -- fences known to belong to no live lease
  dead_below    bigint          -- see lease.dead_below
);

-- An attempt to put a fence on resources.
CREATE TYPE lease.taking AS (
  refusal    text,       -- NULL: nothing is in the way
  reason     text,
  resource   text,       -- the one in the way
  blocker    jsonb,      -- the lease or queued start in the way
  blocked_by bigint,     -- that lease's fence
  behind     bigint,     -- that start's ticket
  fence      bigint,
  dead       bigint[],   -- fences that may be overwritten
  overtakes  int[],
  owned      bigint,     -- how many resources carried the fence already
  taken      bigint,
  is_guarded boolean,    -- they include rows of guarded tables
  is_short   boolean     -- refused because a resource carried a fence that was not known to be dead
);

-- An item granted out of open demand, with the claim that it serves.
CREATE TYPE lease.pool_grant AS (item lease.lease, refresh bigint, source text, message_id text, traceparent text);

UPDATE lease.setting SET schema_version = 23;

RESET ROLE;
