SET LOCAL ROLE lease_owner;

-- A plan made for a table of a few rows reads all of them, and stays cached until the next ANALYZE. A burst on a quiet
-- system would take quadratic time, so the session plans again as the tables grow. From a megabyte on, plans go by key.
CREATE OR REPLACE FUNCTION lease.discard_outgrown_plans() RETURNS void
LANGUAGE plpgsql AS $$
DECLARE
  steps constant bigint[] := '{65536,262144,1048576}'::bigint[];
  v_planned constant text := coalesce(current_setting('lease.planned_sizes', true), '');
  v_sizes constant text := concat(width_bucket(pg_relation_size('lease.lease'), steps),
                                  width_bucket(pg_relation_size('lease.resource'), steps));
BEGIN
  IF v_sizes <> v_planned THEN
    PERFORM set_config('lease.planned_sizes', v_sizes, false);
    IF v_planned <> '' THEN
      DISCARD PLANS;
    END IF;
  END IF;
END
$$;

RESET ROLE;
