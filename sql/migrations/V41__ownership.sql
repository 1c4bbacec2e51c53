-- To which database a kind's settings, a job's name and an adoption belong, and what each set-up file has declared.
SET LOCAL ROLE lease_owner;

CREATE TABLE lease.adoption (
  floor      bigint PRIMARY KEY,
  issued     bigint NOT NULL,
  remembered bigint NOT NULL,
  database   text COLLATE "C"
);
COMMENT ON TABLE lease.adoption IS 'Each adopted database, with the highest fence that it remembered. This installation has skipped the fences between issued and floor.';

ALTER TABLE lease.kind ADD COLUMN generation_floor int;
COMMENT ON COLUMN lease.kind.generation_floor IS 'after an adoption, the lowest generation of a run that is started again';

ALTER TABLE lease.period_history ADD COLUMN place text;
COMMENT ON COLUMN lease.period_history.place IS 'the database of its last attempt';
UPDATE lease.period_history h SET place = l.payload ->> 'place' FROM lease.lease l WHERE l.lease = h.lease AND l.kind = h.kind;

CREATE TABLE lease.kind_setup (
  kind        text COLLATE "C" REFERENCES lease.kind ON UPDATE CASCADE ON DELETE CASCADE,
  application text COLLATE "C",
  database    text COLLATE "C" NOT NULL,
  declared    jsonb NOT NULL,
  replaced    jsonb NOT NULL,
  added_at    timestamptz NOT NULL DEFAULT statement_timestamp(),
  PRIMARY KEY (kind, application)
);
COMMENT ON TABLE lease.kind_setup IS 'The columns of lease.kind that a set-up file has declared, and the values that those have replaced.';

CREATE TABLE lease.setup (
  application text COLLATE "C",
  database    text COLLATE "C",
  entries     jsonb NOT NULL,
  PRIMARY KEY (application, database)
);
COMMENT ON TABLE lease.setup IS 'The logins and tables that a set-up file has named, so that leasectl apply notices when one is removed.';

CREATE TABLE lease.application_fault (
  problem  text CHECK (problem IN ('setup_differs', 'not_adopted', 'name_taken')),
  subject  text COLLATE "C",   -- an application's name, or KIND/JOB
  database text COLLATE "C",
  cause    text NOT NULL,
  since    timestamptz NOT NULL,
  PRIMARY KEY (subject, problem, database)
);
COMMENT ON TABLE lease.application_fault IS 'What the last leasectl apply has left undone, and the jobs that were refused the name of another database''s job.';

UPDATE lease.setting SET schema_version = 41;

RESET ROLE;
