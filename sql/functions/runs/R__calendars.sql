SET LOCAL ROLE lease_owner;

-- The names and days of a calendar's periods. The clients follow tests/clients/rules/calendars.txt, and so does this.

-- The pattern of to_char in which the first period is written. NULL if no calendar is spelled like that.
CREATE OR REPLACE FUNCTION lease.spelling_of(p_every text, p_first text) RETURNS text
LANGUAGE sql IMMUTABLE AS $$
  SELECT CASE WHEN p_first ~ '^2[0-9]{3}-[0-9]{2}-[0-9]{2}$' THEN 'YYYY-MM-DD'
              WHEN p_first ~ '^2[0-9]{7}$' THEN 'YYYYMMDD'
              WHEN p_every = 'month' AND p_first ~ '^2[0-9]{3}-[0-9]{2}$' THEN 'YYYY-MM'
              WHEN p_every = 'month' AND p_first ~ '^2[0-9]{5}$' THEN 'YYYYMM'
              WHEN p_every = 'week' AND p_first ~ '^2[0-9]{3}-W[0-9]{2}$' THEN 'IYYY-"W"IW' END
$$;

-- The first day of the period with that name. NULL if the calendar would not spell a period so.
CREATE OR REPLACE FUNCTION lease.first_day(c lease.calendar, p_period text) RETURNS date
LANGUAGE plpgsql STABLE AS $$
DECLARE
  v_spelling constant text := lease.spelling_of(c.every, c.first);
  v_day date;
BEGIN
  IF lease.spelling_of(c.every, p_period) = v_spelling THEN
    v_day := to_date(p_period, v_spelling);
  END IF;
  RETURN CASE WHEN to_char(v_day::timestamp, v_spelling) = p_period
               AND CASE c.every WHEN 'month' THEN extract(day FROM v_day) = 1
                                WHEN 'week' THEN (v_day - to_date(c.first, v_spelling)) % 7 = 0 ELSE true END THEN v_day END;
EXCEPTION WHEN datetime_field_overflow THEN
  RETURN NULL;
END
$$;

-- A stored zone can stop being one, after an upgrade of the server or of its time zone data.
CREATE OR REPLACE FUNCTION lease.is_zone(p_zone text) RETURNS boolean
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  RETURN (p_zone = 'UTC' OR p_zone ~ '^[A-Za-z]+/') AND now() AT TIME ZONE p_zone IS NOT NULL;
EXCEPTION WHEN data_exception THEN
  RETURN false;
END
$$;

CREATE OR REPLACE FUNCTION lease.lacking_zone_text(p_zone text) RETURNS text
LANGUAGE sql IMMUTABLE SET search_path = pg_catalog, pg_temp AS $$
  SELECT 'the coordinator''s PostgreSQL lacks the time zone ' || left(p_zone, 100) || '. Update tzdata on that server (on Debian and '
         || 'Ubuntu, old names are in tzdata-legacy), or give the job the same zone under its current name, such as America/New_York '
         || 'for US/Eastern. A different zone would shift its periods, and pay some hours twice or not at all'
$$;

-- When the period that begins on that day is due.
CREATE OR REPLACE FUNCTION lease.due_time(c lease.calendar, p_day timestamp) RETURNS timestamptz
LANGUAGE sql STABLE AS $$
  SELECT (p_day + ('1 ' || c.every)::interval) AT TIME ZONE c.zone + c.delay_ms * interval '1 ms'
$$;

-- The calendar's periods from `next` on that are due at p_at. None if that is NULL.
CREATE OR REPLACE FUNCTION lease.due_periods(c lease.calendar, p_at timestamptz) RETURNS TABLE (period text, due_at timestamptz)
LANGUAGE plpgsql STABLE SECURITY DEFINER SET search_path = pg_catalog, pg_temp ROWS 2 AS $$
DECLARE
  v_spelling constant text := lease.spelling_of(c.every, c.first);
BEGIN
  RETURN QUERY
    SELECT to_char(d, v_spelling), p.due
      FROM generate_series(lease.first_day(c, c.next)::timestamp, (p_at - c.delay_ms * interval '1 ms') AT TIME ZONE c.zone,
                           ('1 ' || c.every)::interval) d,
           LATERAL (SELECT lease.due_time(c, d)) p (due)
     WHERE p.due <= p_at;
END
$$;

REVOKE EXECUTE ON FUNCTION lease.due_periods FROM lease_coordinator, lease_reader;   -- which earlier views called
GRANT EXECUTE ON FUNCTION lease.is_zone, lease.lacking_zone_text TO lease_coordinator, lease_reader;
RESET ROLE;
