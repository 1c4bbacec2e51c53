SET LOCAL ROLE lease_owner;

-- Times as messages write them.

CREATE OR REPLACE FUNCTION lease.utc(p_at timestamptz) RETURNS text
LANGUAGE sql STABLE AS $$
  SELECT to_char(p_at AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"')
$$;

RESET ROLE;
