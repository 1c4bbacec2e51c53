SET LOCAL ROLE lease_owner;

-- A start with the resource <type>/* covers the whole table. It excludes every other run over that type.
-- Parts of lease.apply. A type in a start's `tables` takes the same name while it is being covered, but freezes no row.

-- Those of the guarded types that the command names as a whole.
CREATE OR REPLACE FUNCTION lease.whole_tables(c lease.input, p_guards text[]) RETURNS text[]
LANGUAGE plpgsql IMMUTABLE AS $$
BEGIN
  IF p_guards IS NULL THEN
    RETURN '{}'::text[];
  END IF;
  RETURN ARRAY(SELECT u FROM unnest(p_guards) u WHERE u || '/*' = ANY (c.resources) ORDER BY u);
END
$$;

-- The fences of the runs over these types that can still finish. The other conditions select the index.
CREATE OR REPLACE FUNCTION lease.runs_over(p_types text[]) RETURNS bigint[]
LANGUAGE plpgsql AS $$
BEGIN
  RETURN ARRAY(SELECT l.fence FROM lease.lease l
                WHERE l.guarded_types && p_types AND l.guarded
                  AND (l.state = 'held' OR l.state = 'free' AND l.claim_id IS NOT NULL AND NOT l.overtaken));
END
$$;

-- Makes edits call lease.yield_to_queued_start until after the start's next try, which is at most 5 s away. A start
-- that then waits for another reason, such as a paused kind, no longer keeps edits out.
CREATE OR REPLACE FUNCTION lease.want_tables(p_types text[]) RETURNS void
LANGUAGE sql AS $$
  UPDATE lease.guard_stripe s SET wanted_until = clock_timestamp() + interval '10 seconds'
   WHERE (s.type, s.no) IN (SELECT x.type, x.no FROM lease.guard_stripe x
                             WHERE x.type = ANY (p_types) FOR NO KEY UPDATE SKIP LOCKED)
$$;

-- A start's names, and the queued names that overlap them: a whole table and its rows share one queue order.
CREATE OR REPLACE FUNCTION lease.overlapping_names(c lease.input, p_guards text[]) RETURNS text[]
LANGUAGE plpgsql STABLE AS $$
BEGIN
  IF p_guards IS NULL THEN
    RETURN lease.names_of(c);
  END IF;
  RETURN lease.names_of(c) || ARRAY(
    SELECT f.resource FROM unnest(lease.whole_tables(c, p_guards)) t
      JOIN lease.waiting_for f ON f.resource > t || '/' AND f.resource < t || '0'   -- the character after '/'
    UNION
    SELECT f.resource FROM unnest(p_guards) t JOIN lease.waiting_for f ON f.resource = t || '/*'
      JOIN lease.waiter w USING (ticket)
     WHERE t <> ALL (w.tables) AND EXISTS (SELECT FROM unnest(c.resources) u WHERE starts_with(u, t || '/')));
END
$$;

RESET ROLE;
