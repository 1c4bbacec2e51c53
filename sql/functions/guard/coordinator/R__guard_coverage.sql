SET LOCAL ROLE lease_owner;

-- Which of a run's resource types are guarded. Parts of lease.apply.

-- Sorted, without duplicates; NULL if there are none.
CREATE OR REPLACE FUNCTION lease.as_set(p_texts text[]) RETURNS text[]
LANGUAGE plpgsql IMMUTABLE AS $$
BEGIN
  RETURN (SELECT array_agg(DISTINCT u COLLATE "C" ORDER BY u COLLATE "C") FROM unnest(p_texts) u);
END
$$;

-- In the order of p_texts; NULL if none is left.
CREATE OR REPLACE FUNCTION lease.without(p_texts text[], p_others text[]) RETURNS text[]
LANGUAGE plpgsql IMMUTABLE AS $$
BEGIN
  IF p_others IS NULL THEN
    RETURN p_texts;
  END IF;
  RETURN (SELECT array_agg(u.text ORDER BY u.no) FROM unnest(p_texts) WITH ORDINALITY u (text, no) WHERE u.text <> ALL (p_others));
END
$$;

CREATE OR REPLACE FUNCTION lease.unguarded_among(p_names text[]) RETURNS text[]
LANGUAGE plpgsql STABLE AS $$
BEGIN
  RETURN (SELECT array_agg(n.type ORDER BY n.type)
            FROM (SELECT DISTINCT split_part(u, '/', 1) COLLATE "C" AS type FROM unnest(p_names) u) n
           WHERE NOT EXISTS (SELECT FROM lease.guarded g WHERE g.type = n.type));
END
$$;

-- Adds `unguarded` to the fields of a result. Twenty of the longest names still fit into a record.
CREATE OR REPLACE FUNCTION lease.with_unguarded(p_fields jsonb, p_types text[]) RETURNS jsonb
LANGUAGE plpgsql STABLE AS $$
BEGIN
  RETURN CASE WHEN p_types IS NULL THEN p_fields
              ELSE coalesce(p_fields, '{}') || jsonb_build_object('unguarded', p_types[1:20]) END;
END
$$;

-- The guarded type that shares the most pairs of letters with p_type. It needs no extension.
CREATE OR REPLACE FUNCTION lease.nearest_guarded_type(p_type text) RETURNS text
LANGUAGE sql STABLE AS $$
  SELECT g.type FROM lease.guarded g
   ORDER BY (SELECT count(*) FROM generate_series(1, length(g.type) - 1) i
              WHERE strpos(translate(lower(p_type), '_', '-'), translate(substr(g.type, i, 2), '_', '-')) > 0)::real
            / (length(g.type) + length(p_type)) DESC, g.type
   LIMIT 1
$$;

-- Refuses a start or cover that asks for protection which no guard gives. The holder answers for the p_pinned types.
CREATE OR REPLACE FUNCTION lease.check_coverage(c lease.input, p_is_required boolean, p_pinned text[], p_batch lease.batch)
RETURNS lease.taking LANGUAGE plpgsql STABLE AS $$
DECLARE
  v_names constant text[] := coalesce((p_batch.targets).plain, lease.names_of(c));
  v_type text;
  t lease.taking;
BEGIN
  IF p_is_required THEN
    t.unguarded_types := lease.without(lease.unguarded_among(v_names), p_pinned);
  END IF;
  IF t.unguarded_types IS NOT NULL THEN
    t.refusal := 'unknown';
    t.reason := 'not_guarded';
    t.detail := concat('no table is guarded as ', t.unguarded_types[1],
                       '; the nearest guarded type is ' || lease.nearest_guarded_type(t.unguarded_types[1]));
    RETURN t;
  END IF;
  FOR v_type IN SELECT left(u, -2) FROM unnest(v_names) u WHERE lease.is_whole_type(u) AND u = ANY (c.resources) LOOP
    IF v_type = ANY (c.tables) THEN
      t.detail := format('%s is named both as a whole table and in tables', v_type);
    ELSIF coalesce((SELECT g.has_side_rows FROM lease.guarded g WHERE g.type = v_type), v_type = ANY (p_pinned)) IS NOT TRUE THEN
      t.detail := format('%s/* needs a guard with side rows: see leasectl guard add or guard convert', v_type);
    END IF;
  END LOOP;
  IF t.detail IS NOT NULL THEN
    t.refusal := 'malformed';
    t.reason := 'not_allowed_characters';
  END IF;
  RETURN t;
END
$$;

RESET ROLE;
