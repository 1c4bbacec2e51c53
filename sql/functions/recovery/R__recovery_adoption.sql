SET LOCAL ROLE lease_owner;

-- An installation that replaces another begins with fence 1, below those that the applications' databases remember.
-- Jobs and forwarders say what they find there, and `leasectl adopt` calls lease.adopt.

-- Keeps the fence only if this installation has not issued it. Locks: the subject's row.
CREATE OR REPLACE FUNCTION lease.note_remembered_fence(p_subject text, p_fence bigint, p_at timestamptz) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  IF p_fence > lease.last_fence() THEN
    INSERT INTO lease.foreign_fence VALUES (p_subject, p_fence, p_at, p_at)
    ON CONFLICT (subject) DO UPDATE SET fence = EXCLUDED.fence, seen_at = p_at;
  ELSIF p_fence IS NOT NULL THEN
    DELETE FROM lease.foreign_fence f WHERE f.subject = p_subject;
  END IF;
END
$$;

-- Jumps above p_fence, which journals who did it and why, and returns the new floor. p_place is that of the database's
-- outbox, or NULL. It allows no outbox: a copy stays held. p_generations is a JSON object of runs (KIND/NAME) and the last
-- generation that has effect keys, so that a run's next generation does not take those keys for its own.
-- Locks: the journal's.
CREATE OR REPLACE FUNCTION lease.adopt(p_fence bigint, p_place text, p_generations json, p_who text, p_why text)
RETURNS bigint LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  v_floor bigint;
BEGIN
  PERFORM lease.assert_server();
  WHILE v_floor IS NULL LOOP   -- a start may draw a fence at any time, and jump does nothing unless it is given a higher one
    v_floor := lease.jump(0, greatest(p_fence, lease.last_fence()) + 1, p_who, p_why);
  END LOOP;
  INSERT INTO lease.recovered AS r (kind, lease, open_generation, lacks_payload)
  SELECT k.kind, substr(g.key, length(k.kind) + 2), g.value::int, false
    FROM json_each_text(p_generations) g JOIN lease.kind k ON k.kind = split_part(g.key, '/', 1) AND strpos(g.key, '/') > 0
   WHERE NOT EXISTS (SELECT FROM lease.lease l WHERE l.kind = k.kind AND l.lease = substr(g.key, length(k.kind) + 2)
                                                 AND l.generation >= g.value::int)
  ON CONFLICT (lease, kind) DO UPDATE SET open_generation = greatest(r.open_generation, EXCLUDED.open_generation);
  INSERT INTO lease.adopted_outbox SELECT p_place, clock_timestamp() WHERE p_place IS NOT NULL ON CONFLICT DO NOTHING;
  DELETE FROM lease.foreign_fence f WHERE f.fence <= v_floor;
  RETURN v_floor;
END
$$;

GRANT EXECUTE ON FUNCTION lease.adopt TO lease_coordinator;
RESET ROLE;
