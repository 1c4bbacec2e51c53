-- What operators see: the faults that only a coordinator knows of, and the history of jobs.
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

CREATE TABLE lease.period_history (
  kind        text COLLATE "C",
  lease       text COLLATE "C",
  job         text COLLATE "C" NOT NULL,
  state       text NOT NULL,   -- of its lease, with the code
  code        text,
  changed_at  timestamptz NOT NULL,
  attempts    int NOT NULL DEFAULT 0,
  start_overs int NOT NULL DEFAULT 0,
  began_at    timestamptz,     -- these three are of its latest settlement
  worked      interval,
  result      jsonb,
  is_retired  boolean NOT NULL DEFAULT false,
  PRIMARY KEY (lease, kind)
);
CREATE INDEX period_history_by_job ON lease.period_history (job, kind, changed_at);
COMMENT ON TABLE lease.period_history IS 'The periods of jobs, for operators. It outlasts their leases and the journal.';

CREATE TABLE lease.period_attempt (
  kind         text COLLATE "C",
  lease        text COLLATE "C",
  number       bigint,   -- of its first row in the journal
  attempt      int,      -- NULL: an operator's action between attempts
  holder       text,
  fence        bigint,
  began_at     timestamptz NOT NULL,
  ended_at     timestamptz,
  outcome      text,
  started_over text,
  actor        text,
  reason       text,
  progress     text,
  result       jsonb,
  PRIMARY KEY (lease, kind, number),
  FOREIGN KEY (lease, kind) REFERENCES lease.period_history ON DELETE CASCADE
);
COMMENT ON TABLE lease.period_attempt IS 'The latest attempts at each period, and operators'' actions on it.';

ALTER TYPE lease.batch
  ADD ATTRIBUTE has_runs boolean,
  ADD ATTRIBUTE may_have_reports boolean;   -- a refusal or a report on one of its leases

UPDATE lease.setting SET schema_version = 35;

RESET ROLE;
