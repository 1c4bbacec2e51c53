-- What operators see: the faults that only a coordinator knows of.
SET LOCAL ROLE lease_owner;

CREATE TABLE lease.coordinator_fault (
  instance text COLLATE "C",
  problem  text COLLATE "C",
  subject  text COLLATE "C",
  detail   text NOT NULL,
  since    timestamptz NOT NULL,
  until    timestamptz NOT NULL,   -- it is over unless it is reported again by then
  PRIMARY KEY (instance, problem, subject)
);
COMMENT ON TABLE lease.coordinator_fault IS 'What each coordinator reports of itself: failed readiness checks, delays and failed polls.';

UPDATE lease.setting SET schema_version = 35;

RESET ROLE;
