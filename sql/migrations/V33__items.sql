-- Requests with a serial, as an outbox sends them; and the rate, budget and brake of a pool.
SET LOCAL ROLE lease_owner;

CREATE TABLE lease.item_serial (
  kind   text COLLATE "C",
  lease  text COLLATE "C",
  serial bigint NOT NULL,
  PRIMARY KEY (lease, kind)
);
COMMENT ON TABLE lease.item_serial IS 'The serial of the last request with one that began the item. Purged with the item.';

ALTER TYPE lease.input
  ADD ATTRIBUTE verbatim boolean,   -- bulk request
  ADD ATTRIBUTE serials bigint[],   -- bulk request: one for each name
  ADD ATTRIBUTE serial bigint,      -- one of its items
  ADD ATTRIBUTE known text[];       -- its result's entries for the names that lease.sort_serials has answered

ALTER TABLE lease.kind
  ADD COLUMN rate int,
  ADD COLUMN budget int,
  ADD COLUMN budget_ms bigint NOT NULL DEFAULT 3600000,
  ADD COLUMN brake_after int,
  ADD CONSTRAINT only_items_have_brakes CHECK (mode = 'pool' OR (rate, budget, brake_after) IS NULL),
  ADD CONSTRAINT brakes_admit_work CHECK (rate > 0 AND budget > 0 AND brake_after >= 0),
  ADD CONSTRAINT budget_has_interval CHECK (budget_ms BETWEEN 1000 AND 2592000000);
COMMENT ON COLUMN lease.kind.rate IS 'pool: the most items granted in any second.';
COMMENT ON COLUMN lease.kind.budget IS 'pool: more first grants of items within budget_ms pause the kind.';
COMMENT ON COLUMN lease.kind.brake_after IS 'pool: failures in a row after which only probes are granted. 0: never. NULL: 10 with bundles, else 0.';
-- Their workers may rely on failing items being retried, and dying, at full speed.
UPDATE lease.kind SET brake_after = 0 WHERE bundle_max IS NOT NULL;

CREATE TABLE lease.brake (
  kind        text COLLATE "C" PRIMARY KEY REFERENCES lease.kind ON UPDATE CASCADE ON DELETE CASCADE,
  failures    bigint NOT NULL DEFAULT 0,        -- in a row
  braked_at   timestamptz,                      -- NULL while the brake is off
  probes      int NOT NULL DEFAULT 0,           -- since then
  probe_at    timestamptz,                      -- the next one
  granted     bigint NOT NULL DEFAULT 0,        -- items in all, while the kind had a rate or a budget
  begun       bigint NOT NULL DEFAULT 0,        -- of those, first grants
  budget_from bigint NOT NULL DEFAULT 0,        -- begun at the last resume
  is_spent    boolean NOT NULL DEFAULT false
) WITH (fillfactor = 20);
COMMENT ON TABLE lease.brake IS 'What each kind''s rate, budget and brake have counted.';
INSERT INTO lease.brake (kind) SELECT kind FROM lease.kind;

CREATE TABLE lease.spending (
  kind    text COLLATE "C" REFERENCES lease.brake ON UPDATE CASCADE ON DELETE CASCADE,
  at      timestamptz,
  granted bigint,
  begun   bigint NOT NULL,
  PRIMARY KEY (kind, at, granted)
);
COMMENT ON TABLE lease.spending IS 'The totals of lease.brake before each grant, for as long as a rate or a budget looks back.';

ALTER TABLE lease.lease ADD COLUMN moved_out int;
COMMENT ON COLUMN lease.lease.moved_out IS 'of a finished bundle: how many of its items have their own leases now';

CREATE INDEX lease_expired ON lease.lease (kind, ready_at, lease) WHERE state = 'ready' AND claim_id IS NOT NULL;

ALTER TYPE lease.batch
  ADD ATTRIBUTE braking text[],        -- its kinds with a rate, a budget or a brake
  ADD ATTRIBUTE has_budgets boolean;   -- any kind

UPDATE lease.setting SET schema_version = 33;

RESET ROLE;
