SET LOCAL ROLE lease_owner;

-- A run's health outlasts its generations, so that a job which keeps failing stays a problem while it is tried again.
-- It also outlasts `afresh`: an attempt that means to discard earlier output may crash before it does.

-- After an attempt that ended as p_outcome. 'cancelled' and 'dismissed' forget the failures, but not what was committed.
-- A cancelled period of a job is unfinished in any case, because its timer can no longer start it.
CREATE OR REPLACE FUNCTION lease.health_after(h lease.health, p_outcome text, p_at timestamptz) RETURNS lease.health
LANGUAGE plpgsql IMMUTABLE AS $$
BEGIN
  h.failures := CASE WHEN p_outcome = 'failed' THEN coalesce(h.failures, 0) + 1 END;
  h.failed_at := CASE WHEN p_outcome = 'failed' THEN p_at END;
  IF p_outcome = 'finished' THEN
    h := lease.without_work(h);
    h.succeeded_at := p_at;
  ELSIF p_outcome = 'dismissed' THEN
    h.unfinished_since := NULL;
  ELSIF p_outcome = 'cancelled' AND h.job IS NOT NULL THEN
    h.unfinished_since := coalesce(h.unfinished_since, p_at);
  END IF;
  RETURN h;
END
$$;

-- Once no earlier work is left to complete.
CREATE OR REPLACE FUNCTION lease.without_work(h lease.health) RETURNS lease.health
LANGUAGE plpgsql IMMUTABLE AS $$
BEGIN
  h.progress := NULL;
  h.code := NULL;
  h.accepted_by := NULL;
  h.commit_fence := NULL;
  h.commit_generation := NULL;
  h.unfinished_since := NULL;
  RETURN h;
END
$$;

-- After an attempt has said `committing`. Its holder has found no reason to refuse the work, so a code is outdated.
CREATE OR REPLACE FUNCTION lease.health_committing(h lease.health, p_fence bigint, p_generation int, p_at timestamptz)
RETURNS lease.health LANGUAGE plpgsql IMMUTABLE AS $$
BEGIN
  IF h.commit_generation IS NULL THEN
    h.commit_fence := p_fence;
    h.commit_generation := coalesce(p_generation, 1);
  END IF;
  h.unfinished_since := coalesce(h.unfinished_since, p_at);
  h.code := NULL;
  h.accepted_by := NULL;
  RETURN h;
END
$$;

-- Whether the code says that the run's output must be discarded before it can go on.
CREATE OR REPLACE FUNCTION lease.needs_start_over(p_code text) RETURNS boolean
LANGUAGE sql IMMUTABLE AS $$ SELECT (p_code IN ('basis_changed', 'record_lost', 'outside_chunks', 'starting_over')) IS TRUE $$;

-- Whether the code says that an operator has closed the period.
CREATE OR REPLACE FUNCTION lease.is_closed(p_code text) RETURNS boolean
LANGUAGE sql IMMUTABLE AS $$ SELECT (p_code IN ('paid_elsewhere', 'abandoned')) IS TRUE $$;

CREATE OR REPLACE FUNCTION lease.health_with_code(h lease.health, p_code text, p_at timestamptz) RETURNS lease.health
LANGUAGE plpgsql IMMUTABLE AS $$
BEGIN
  h.code := p_code;
  IF lease.needs_start_over(p_code) THEN
    h.unfinished_since := coalesce(h.unfinished_since, p_at);
  ELSIF lease.is_closed(p_code) THEN
    h.unfinished_since := NULL;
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
