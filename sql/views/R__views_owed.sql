SET LOCAL ROLE lease_owner;

-- The periods that a job has not settled at p_at. One that lies before a settled period has no due_at, and is late.
-- With p_limit, it gives only the oldest p_limit and those that have begun or are reported on, and its cost does not grow
-- with the others. Then is_cut marks the row after which some are left out. Without the zone, no period is known to be due.
CREATE OR REPLACE FUNCTION lease.unsettled_periods(c lease.calendar, p_at timestamptz, p_limit int)
RETURNS TABLE (lease text, state text, due_at timestamptz, is_late boolean, waits_for text, is_cut boolean)
LANGUAGE plpgsql STABLE SECURITY DEFINER SET search_path = pg_catalog, pg_temp ROWS 2
SET plan_cache_mode = force_generic_plan SET enable_seqscan = off SET jit = off AS $$
DECLARE
  v_first constant text COLLATE "C" := c.job || '/' || c.first;
  v_next constant text COLLATE "C" := c.job || '/' || c.next;
  v_end constant text COLLATE "C" := c.job || '0';   -- the character after the slash
  has_zone constant boolean := lease.is_zone(c.zone);
  v_until timestamptz := CASE WHEN has_zone THEN p_at END;
BEGIN
  IF has_zone AND p_limit IS NOT NULL THEN   -- any lease may be a settled period
    SELECT least(p_at, lease.due_time(c, lease.first_day(c, c.next) + (p_limit + count(*)) * ('1 ' || c.every)::interval))
      INTO v_until FROM lease.lease x WHERE x.lease >= v_next AND x.lease < v_end;
  END IF;
  RETURN QUERY
    WITH stored (name) AS (
      SELECT j.lease   -- Without a condition on the name, only the index lease_job fits.
        FROM (SELECT x.lease FROM lease.lease x WHERE (x.health).job = c.job AND x.state <> 'finished' AND x.kind = c.kind OFFSET 0) j
       WHERE j.lease >= v_first AND j.lease < v_end
      UNION SELECT r.lease FROM lease.period_report r WHERE r.lease >= v_first AND r.lease < v_end AND r.kind = c.kind),
    due (name, at, is_stored) AS (
      SELECT (c.job || '/' || d.period) COLLATE "C", d.due_at, false FROM lease.due_periods(c, v_until) d
      UNION ALL
      SELECT s.name, d.at, true
        FROM stored s,
             LATERAL (SELECT CASE WHEN has_zone AND s.name >= v_next
                                  THEN lease.due_time(c, lease.first_day(c, substr(s.name, length(c.job) + 2))) END OFFSET 0) d (at)
       WHERE length(s.name) = length(v_first) AND (s.name < v_next OR d.at <= p_at)),
    unsettled AS (
      SELECT p.*, l.state, min(p.name) OVER () AS oldest, row_number() OVER (ORDER BY p.name) AS place, count(*) OVER () AS total
        FROM (SELECT d.name, min(d.at) AS at, bool_or(d.is_stored) AS is_stored FROM due d GROUP BY d.name) p
        LEFT JOIN LATERAL (SELECT x.state, (x.health).code FROM lease.lease x WHERE x.lease = p.name AND x.kind = c.kind LIMIT 1) l ON true
       WHERE l.state IS DISTINCT FROM 'finished' AND NOT lease.is_closed(l.code))
    SELECT u.name, u.state, u.at, coalesce(u.at + c.late_ms * interval '1 ms' < p_at, true), nullif(u.oldest, u.name),
           (u.place = p_limit AND u.total > p_limit) IS TRUE
      FROM unsettled u WHERE p_limit IS NULL OR u.place <= p_limit OR u.is_stored;
END
$$;

CREATE OR REPLACE VIEW lease.owed_periods AS
  SELECT c.kind, p.lease COLLATE "C", c.job, p.state COLLATE "C", p.due_at, p.is_late, p.waits_for COLLATE "C"
    FROM lease.calendar c, lease.unsettled_periods(c, statement_timestamp(), NULL) p;
COMMENT ON VIEW lease.owed_periods IS 'The periods that are due and neither finished nor closed, of each job with a calendar.';

CREATE OR REPLACE VIEW lease.calendars AS
  SELECT c.kind, c.job, c.every, c.first, c.zone, c.delay_ms, c.late_ms, c.after, c.reported_at FROM lease.calendar c;
COMMENT ON VIEW lease.calendars IS 'The calendar of each job, as it last reported it.';

GRANT EXECUTE ON FUNCTION lease.unsettled_periods TO lease_coordinator, lease_reader;
GRANT SELECT ON lease.owed_periods, lease.calendars TO lease_coordinator, lease_reader;
RESET ROLE;
