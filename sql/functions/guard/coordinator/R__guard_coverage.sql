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

-- Says why the names need a pin that the holder has not promised, or returns NULL. `leasectl apply` has recorded which types
-- are guarded in an application's database. Any other type may be a plain name.
CREATE OR REPLACE FUNCTION lease.describe_missing_pin(p_names text[], p_pinned text[]) RETURNS text
LANGUAGE plpgsql STABLE AS $$
DECLARE
  v_type text;
  v_application text;
BEGIN
  FOR v_type, v_application IN
    SELECT DISTINCT split_part(e.entry, ' ', 3), s.application FROM lease.setup s, jsonb_array_elements_text(s.entries) e (entry)
     WHERE starts_with(e.entry, 'guarded_type ') AND split_part(e.entry, ' ', 3) <> ALL (coalesce(p_pinned, '{}'))
  LOOP
    IF EXISTS (SELECT FROM unnest(p_names) n WHERE starts_with(n, v_type || '/'))
       AND NOT EXISTS (SELECT FROM lease.guarded g WHERE g.type = v_type) THEN
      RETURN format('%s is guarded in the database of %s, but this run pins nothing there, so its rows could be edited. Give the run '
                    'that database. To keep out only other runs, set require_guarded to false, or allowUnguarded in @Leased',
                    v_type, v_application);
    END IF;
  END LOOP;
  RETURN NULL;
END
$$;

-- Refuses a start or cover that asks for protection which no guard gives. The holder answers for the p_pinned types.
-- If p_is_required is NULL, the holder has not chosen, and only the types that an application has guarded need protection.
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
  IF p_is_required IS NULL THEN
    t.detail := lease.describe_missing_pin(v_names, p_pinned);
  END IF;
  IF t.detail IS NOT NULL THEN
    t.refusal := 'unknown';
    t.reason := 'not_guarded';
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
