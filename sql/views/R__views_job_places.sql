SET LOCAL ROLE lease_owner;

CREATE OR REPLACE VIEW lease.job_places AS
  SELECT DISTINCT h.kind, h.job, h.place FROM lease.period_history h WHERE NOT h.is_retired AND h.place IS NOT NULL;
COMMENT ON VIEW lease.job_places IS 'The databases that have attempted a job since it was last retired. It reads all periods. Internal.';

GRANT SELECT ON lease.job_places TO lease_coordinator, lease_reader;
RESET ROLE;
