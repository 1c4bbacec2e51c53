SET LOCAL ROLE lease_owner;

-- PostgreSQL refuses UPDATE and DELETE on a published table that has no replica identity, and a publication
-- FOR ALL TABLES includes these. They have no primary key.
ALTER TABLE lease.admitted_edit REPLICA IDENTITY FULL;
ALTER TABLE lease.parked_count REPLICA IDENTITY FULL;
ALTER TABLE lease.step REPLICA IDENTITY FULL;

CREATE TABLE lease.heartbeat (
  singleton boolean PRIMARY KEY DEFAULT true CHECK (singleton),
  at        timestamptz NOT NULL
);
COMMENT ON TABLE lease.heartbeat IS 'When a coordinator last reached Kafka and this database. Empty until one has.';
-- The downtime for this upgrade is an outage too.
INSERT INTO lease.heartbeat (at) SELECT p.at FROM lease.relay_progress p ORDER BY p.no DESC LIMIT 1;

CREATE TABLE lease.leaderless_partition (
  topic     text COLLATE "C" NOT NULL,
  partition int NOT NULL,
  kind      text COLLATE "C",   -- whose commands it carries; NULL: all kinds depend on it
  since     timestamptz NOT NULL,
  PRIMARY KEY (topic, partition)
);
COMMENT ON TABLE lease.leaderless_partition IS 'Input and output partitions without a leader at the last heartbeat.';

CREATE TABLE lease.outage (
  no    bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
  cause text NOT NULL CHECK (cause IN ('unpublished', 'no_leader', 'no_coordinator')),
  kind  text COLLATE "C",       -- NULL: all kinds
  since timestamptz NOT NULL,
  until timestamptz NOT NULL,
  delay interval NOT NULL       -- the longest that one message was held up
);
CREATE INDEX outage_by_end ON lease.outage (until);
COMMENT ON TABLE lease.outage IS 'Recent periods in which Leasehold could not serve its workers.';

UPDATE lease.setting SET schema_version = 22;

RESET ROLE;
