-- Requests with a serial, as an outbox sends them.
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

UPDATE lease.setting SET schema_version = 33;

RESET ROLE;
