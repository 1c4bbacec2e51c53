-- The outboxes that feed each pool kind.
SET LOCAL ROLE lease_owner;

INSERT INTO lease.command VALUES (20, 'announce', false, 'ask whether an outbox may be forwarded, or allow it', '{pool}');
UPDATE lease.outcome SET meaning = 'the report on a job''s period, or the announcement of an outbox, is recorded' WHERE outcome = 'reported';

CREATE TABLE lease.outbox_source (
  kind       text COLLATE "C" REFERENCES lease.kind ON UPDATE CASCADE ON DELETE CASCADE,
  place      text COLLATE "C",   -- the same on a standby, but not in a database that was loaded from a dump
  server     text COLLATE "C",
  origin     text COLLATE "C" NOT NULL,   -- the place where it was installed
  name       text NOT NULL,
  mark       bigint NOT NULL,    -- the highest that was announced
  is_allowed boolean NOT NULL DEFAULT false,
  problem    text CHECK (problem IN ('stranger', 'copy', 'clone', 'behind', 'waiting')),
  first_at   timestamptz NOT NULL,
  seen_at    timestamptz NOT NULL,
  PRIMARY KEY (kind, place, server)
) WITH (fillfactor = 20);
COMMENT ON TABLE lease.outbox_source IS 'The outboxes whose forwarders have announced them, and whether they may be forwarded.';

UPDATE lease.setting SET schema_version = 36;

RESET ROLE;
