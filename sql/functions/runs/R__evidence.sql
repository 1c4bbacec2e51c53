SET LOCAL ROLE lease_owner;

-- The part of a run's basis that the coordinator cannot observe, and takes from the holders: digests of what they
-- read, their pins, and whether they committed. It is a column of the lease, so it ends with the generation.

-- Two different digests prove a change, so more are not kept.
CREATE OR REPLACE FUNCTION lease.add_digests(p_digests text[], p_more text[]) RETURNS text[]
LANGUAGE plpgsql IMMUTABLE AS $$
BEGIN
  RETURN coalesce((lease.as_set(p_digests || p_more))[1:2], p_digests, p_more);
END
$$;

-- Adds earlier attempts that are described by p_more.
CREATE OR REPLACE FUNCTION lease.add_earlier(e lease.evidence, p_more lease.evidence) RETURNS lease.evidence
LANGUAGE plpgsql IMMUTABLE AS $$
BEGIN
  IF p_more IS NULL THEN
    RETURN e;
  END IF;
  e.earlier_digests := lease.add_digests(e.earlier_digests, p_more.earlier_digests);
  e.earlier_commits := e.earlier_commits OR p_more.earlier_commits;
  e.has_blind_work := e.has_blind_work OR p_more.has_blind_work;
  RETURN e;
END
$$;

-- The evidence without the last attempt.
CREATE OR REPLACE FUNCTION lease.earlier_evidence(e lease.evidence) RETURNS lease.evidence
LANGUAGE sql IMMUTABLE AS $$ SELECT lease.add_earlier(NULL, e) $$;

-- The evidence of a new attempt that pins p_pinned. The last one, which left p_unguarded open, becomes an earlier one.
CREATE OR REPLACE FUNCTION lease.next_evidence(e lease.evidence, p_unguarded text[], p_pinned text[])
RETURNS lease.evidence LANGUAGE plpgsql IMMUTABLE AS $$
DECLARE
  v_last lease.evidence;
BEGIN
  v_last.earlier_digests := coalesce(e.digests, CASE WHEN e.pinned IS NOT NULL THEN '{}'::text[] END);
  v_last.earlier_commits := e.has_commits;
  v_last.has_blind_work := CASE WHEN e.digests IS NULL AND (e.has_commits OR p_unguarded && p_pinned) THEN true END;
  e := lease.add_earlier(lease.earlier_evidence(e), v_last);
  e.pinned := p_pinned;
  RETURN e;
END
$$;

-- What the digests say so far: 'changed', 'unchanged', or 'unknown' while an earlier attempt is waiting to be compared.
-- NULL if there is nothing to compare.
CREATE OR REPLACE FUNCTION lease.compare_digests(e lease.evidence) RETURNS text
LANGUAGE plpgsql IMMUTABLE AS $$
DECLARE
  v_count constant int := cardinality(lease.add_digests(e.earlier_digests, e.digests));
BEGIN
  RETURN CASE WHEN v_count > 1 OR v_count = 1 AND e.has_blind_work THEN 'changed'
              WHEN e.digests IS NOT NULL THEN 'unchanged'
              WHEN e.earlier_digests IS NOT NULL THEN 'unknown' END;
END
$$;

-- A renewal with a digest or `committing`. The result repeats them, so that they can be recovered after a restore.
CREATE OR REPLACE FUNCTION lease.take_evidence(l lease.lease, c lease.input) RETURNS lease.decision
LANGUAGE plpgsql AS $$
DECLARE
  e lease.evidence := l.evidence;
  r lease.result := lease.applied(l, 'renewed');
BEGIN
  IF c.read_digest IS NOT NULL THEN
    e.digests := lease.add_digests(e.digests, ARRAY[lower(c.read_digest)]);
  END IF;
  IF c.committing THEN
    e.has_commits := true;
  END IF;
  l.evidence := e;
  r.basis := coalesce(lease.basis_so_far(l), '{}')
    || jsonb_strip_nulls(jsonb_build_object('digest', lower(c.read_digest), 'committing', nullif(c.committing, false)));
  RETURN (l, r);
END
$$;

-- The holders' verdict on a finished generation. p_found is the finish's `basis`. NULL if they had nothing to watch.
CREATE OR REPLACE FUNCTION lease.final_verdict(e lease.evidence, p_found text) RETURNS text
LANGUAGE plpgsql IMMUTABLE AS $$
DECLARE
  v_compared constant text := lease.compare_digests(e);
BEGIN
  RETURN CASE WHEN 'changed' IN (p_found, v_compared) THEN 'changed'
              WHEN v_compared IS NULL AND e.pinned IS NULL THEN NULL
              WHEN v_compared = 'unknown' OR p_found IS NULL THEN 'unknown'
              ELSE 'unchanged' END;
END
$$;

RESET ROLE;
