SET LOCAL ROLE lease_owner;

-- What a message is known by in lease.dedup. No source contains the separator.
CREATE OR REPLACE FUNCTION lease.message_key(p_source text, p_message_id text) RETURNS uuid
LANGUAGE sql STABLE AS $$
  SELECT encode(substr(sha256(convert_to(p_source || E'\x01' || p_message_id, 'UTF8')), 1, 16), 'hex')::uuid
$$;

-- What the result of a duplicate says about the first one.
CREATE OR REPLACE FUNCTION lease.original_of(p_outcome text, p_fence bigint, p_claim_id uuid, p_basis text,
  p_earlier_commits boolean)
RETURNS jsonb LANGUAGE sql STABLE AS $$
  SELECT jsonb_strip_nulls(jsonb_build_object('outcome', p_outcome, 'fence', p_fence, 'claim_id', p_claim_id, 'basis', p_basis,
                                              'earlier_commits', p_earlier_commits))
$$;

-- The result's basis; 'unguarded' for a finished run that had resources but no basis.
CREATE OR REPLACE FUNCTION lease.basis_to_remember(r lease.result) RETURNS text
LANGUAGE sql IMMUTABLE AS $$
  SELECT coalesce(r.basis ->> 'basis', CASE WHEN r.outcome = 'finished' AND r.basis IS NOT NULL THEN 'unguarded' END)
$$;

-- Marks the commands whose id was answered within the window, or occurs earlier in the batch. A key is NULL where the
-- input is not deduplicated.
CREATE OR REPLACE FUNCTION lease.deduplicate(INOUT inputs lease.input[], OUT keys uuid[])
LANGUAGE plpgsql AS $$
DECLARE
  c lease.input;
  seen record;
BEGIN
  FOREACH c IN ARRAY inputs LOOP
    keys := keys || CASE WHEN c.digest IS NOT NULL AND c.refusal IS NULL THEN lease.message_key(c.source, c.message_id) END;
  END LOOP;
  -- The query below takes longer to set up than a lone command takes to decide.
  IF cardinality(keys) = 1 THEN
    PERFORM FROM lease.dedup x WHERE x.key = keys[1];
    IF NOT FOUND THEN
      RETURN;
    END IF;
  END IF;
  FOR seen IN
    SELECT m.ord, m.first, d.digest, d.outcome, d.fence, d.claim_id, d.basis, d.earlier_commits
      FROM (SELECT u.ord::int, u.key, min(u.ord::int) OVER (PARTITION BY u.key) AS first
              FROM unnest(keys) WITH ORDINALITY u (key, ord) WHERE u.key IS NOT NULL) m
      LEFT JOIN LATERAL (SELECT * FROM lease.dedup x WHERE x.key = m.key LIMIT 1) d ON true
     WHERE d.outcome IS NOT NULL OR m.first < m.ord
  LOOP
    c := inputs[seen.ord];
    IF c.digest <> coalesce(seen.digest, inputs[seen.first].digest) THEN
      c.repeat := 'id_reused';
      c.detail := 'another command was already sent with this source and id';
    ELSIF seen.outcome IS NOT NULL THEN
      c.repeat := 'duplicate';
      c.original := lease.original_of(seen.outcome, seen.fence, seen.claim_id, seen.basis, seen.earlier_commits);
    ELSE
      c.repeat := 'duplicate';
      c.original_ord := seen.first;
    END IF;
    inputs[seen.ord] := c;
  END LOOP;
END
$$;

-- Stores the results, so that each command is applied once within the window. Key order keeps two lanes with the same
-- ids from a deadlock. 40001: another transaction answered one of them meanwhile.
CREATE OR REPLACE FUNCTION lease.remember(p_batch lease.batch, p_keys uuid[], p_inputs lease.input[], p_results lease.result[])
RETURNS void LANGUAGE plpgsql AS $$
BEGIN
  INSERT INTO lease.dedup (slot, key, digest, outcome, fence, claim_id, basis, earlier_commits)
  SELECT p_batch.dedup_slot, key, (c).digest, (r).outcome, (r).fence, (r).claim_id, lease.basis_to_remember(r),
         ((r).basis -> 'earlier_commits')::boolean
    FROM (SELECT unnest(p_keys) AS key, unnest(p_inputs) AS c, unnest(p_results) AS r) u
   WHERE key IS NOT NULL AND (r).outcome NOT IN ('malformed', 'duplicate') ORDER BY key;
EXCEPTION WHEN unique_violation THEN   -- ON CONFLICT would search the index twice for every row
  RAISE EXCEPTION 'another transaction answered the same message' USING ERRCODE = '40001';
END
$$;

RESET ROLE;
