SET LOCAL ROLE lease_owner;

-- A run's health outlasts its generations, so that a job which keeps failing stays a problem while it is tried again.

-- After an attempt that ended as p_outcome. 'cancelled' and 'dismissed' only forget the failures.
CREATE OR REPLACE FUNCTION lease.health_after(h lease.health, p_outcome text, p_at timestamptz) RETURNS lease.health
LANGUAGE plpgsql IMMUTABLE AS $$
BEGIN
  h.failures := CASE WHEN p_outcome = 'failed' THEN coalesce(h.failures, 0) + 1 END;
  h.failed_at := CASE WHEN p_outcome = 'failed' THEN p_at END;
  IF p_outcome = 'finished' THEN
    h.succeeded_at := p_at;
  END IF;
  RETURN h;
END
$$;

-- After a start that must succeed every p_every_ms. NULL: after a retire.
CREATE OR REPLACE FUNCTION lease.health_expecting(h lease.health, p_every_ms bigint, p_at timestamptz) RETURNS lease.health
LANGUAGE plpgsql IMMUTABLE AS $$
BEGIN
  h.expect_every_ms := p_every_ms;
  h.expected_since := CASE WHEN p_every_ms IS NOT NULL THEN coalesce(h.expected_since, p_at) END;
  RETURN h;
END
$$;

RESET ROLE;
