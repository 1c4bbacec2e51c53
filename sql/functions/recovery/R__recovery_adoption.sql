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

-- Whether `leasectl apply` has found the database unadopted, or one of its runs has effect keys of a generation that this
-- installation may still give it. p_generations is as below.
CREATE OR REPLACE FUNCTION lease.awaits_adoption(p_database text, p_generations json) RETURNS boolean
LANGUAGE sql STABLE SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
  SELECT EXISTS (SELECT FROM lease.application_fault f WHERE f.problem = 'not_adopted' AND f.database = p_database) OR EXISTS (
    SELECT FROM json_each_text(p_generations) g
      JOIN lease.kind k ON k.kind = split_part(g.key, '/', 1) AND k.mode = 'run'
      LEFT JOIN lease.lease l ON l.kind = k.kind AND l.lease = substr(g.key, length(k.kind) + 2)
      LEFT JOIN lease.recovered r ON r.kind = k.kind AND r.lease = substr(g.key, length(k.kind) + 2)
      LEFT JOIN lease.purged_generation p ON p.kind = k.kind
     WHERE g.value::int > greatest(coalesce(l.generation, p.generation), r.open_generation, k.generation_floor, 1))
$$;

-- Whether the run's open generation was begun before an adoption, and has the effect keys of the other installation.
CREATE OR REPLACE FUNCTION lease.is_open_from_before_adoption(c lease.input, p_adopted_generation int) RETURNS boolean
LANGUAGE sql STABLE AS $$
  SELECT EXISTS (SELECT FROM lease.lease l JOIN lease.adoption a ON l.fence <= a.issued
                  WHERE l.lease = c.subject AND l.kind = c.kind AND l.ended_at IS NULL
                    AND coalesce(l.generation, 1) <= p_adopted_generation)
$$;

-- Jumps above p_fence, which journals who did it and why, and returns the new floor. p_place is that of the database's
-- outbox, or NULL. It allows no outbox: a copy stays held. p_generations is a JSON object of runs (KIND/NAME) and the last
-- generation that has effect keys, so that a run's next generation does not take those keys for its own.
--
-- The new fences also pass the gates of databases that are not adopted yet, and whose generations are unknown. So the first
-- adoption sets a floor for generations too. It comes from the clock, to lie above that of any earlier installation.
-- Locks: the kinds, then the journal's.
DROP FUNCTION IF EXISTS lease.adopt(bigint, text, json, text, text);
CREATE OR REPLACE FUNCTION lease.adopt(p_fence bigint, p_place text, p_generations json, p_who text, p_why text,
  p_database text DEFAULT NULL)
RETURNS bigint LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  seconds_per_generation constant int := 10;   -- nine digits then last for 300 years
  v_floor bigint;
  v_issued bigint;
BEGIN
  PERFORM lease.assert_server();
  UPDATE lease.kind SET generation_floor = extract(epoch FROM now() - '2020-01-01Z') / seconds_per_generation
   WHERE generation_floor IS NULL;
  WHILE v_floor IS NULL LOOP   -- a start may draw a fence at any time, and jump does nothing unless it is given a higher one
    v_issued := lease.last_fence();
    v_floor := lease.jump(0, greatest(p_fence, v_issued) + 1, p_who, p_why);
  END LOOP;
  INSERT INTO lease.adoption VALUES (v_floor, v_issued, p_fence, p_database);
  DELETE FROM lease.application_fault f WHERE f.problem = 'not_adopted' AND f.database = p_database;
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

GRANT EXECUTE ON FUNCTION lease.adopt, lease.awaits_adoption TO lease_coordinator;
RESET ROLE;
