-- The calendars of jobs, what holds up their periods, and periods that an operator has closed or reopened.
SET LOCAL ROLE lease_owner;

INSERT INTO lease.outcome VALUES (32, 'reported', false, 'the job''s calendar and the report on its period are recorded');
INSERT INTO lease.command VALUES (19, 'report', false, 'say which periods a job owes, and what holds one up', '{run}');

CREATE TABLE lease.calendar (
  kind        text COLLATE "C",
  job         text COLLATE "C",
  every       text NOT NULL,
  first       text COLLATE "C" NOT NULL,   -- every period is spelled like this one
  next        text COLLATE "C" NOT NULL,   -- the period after the last that the application knows to be settled
  zone        text NOT NULL,
  delay_ms    bigint NOT NULL,             -- from a period's end until it is due
  late_ms     bigint NOT NULL,             -- from then until it is reported
  after       text COLLATE "C",            -- the job whose same period comes first
  reported_at timestamptz NOT NULL,
  PRIMARY KEY (job, kind)
);
COMMENT ON TABLE lease.calendar IS 'The periods that each job owes, as it last reported. Their leases are not purged.';

CREATE TABLE lease.period_report (
  kind  text COLLATE "C",
  lease text COLLATE "C",   -- the period; for the code unprotected, the job
  job   text COLLATE "C" NOT NULL,
  code  text NOT NULL CONSTRAINT report_has_known_code CHECK (code IN ('waiting', 'foreign', 'blocked', 'changed', 'left', 'unprotected')),
  since timestamptz NOT NULL,
  cause text,
  PRIMARY KEY (lease, kind)
);
COMMENT ON TABLE lease.period_report IS 'What is wrong with a period outside any attempt, until it is granted, ends or is dismissed.';

ALTER TYPE lease.health ADD ATTRIBUTE is_reopened boolean;   -- a period was retried after a cancel or a final failure
ALTER TYPE lease.health ADD ATTRIBUTE is_replaced boolean;   -- it was started over after it had been purged

UPDATE lease.lease l SET health.is_reopened = true
 WHERE (l.health).job IS NOT NULL AND l.state IN ('free', 'held')
   AND EXISTS (SELECT FROM lease.journal j WHERE j.subject = l.lease AND j.kind = l.kind AND j.event = 'retried');

UPDATE lease.setting SET schema_version = 34;

RESET ROLE;
