SET LOCAL ROLE lease_owner;

-- A remedy is a JSON array of choices. This gives an array of one, so `||` joins several.
-- p_condition says when to take it, and begins with "if", "once" or "to". p_command is whole: the operator replaces only
-- NAME, TEXT, URL and KEY. p_destroys completes "it destroys ...", and is required if the command loses data.
CREATE OR REPLACE FUNCTION lease.choice(p_condition text, p_command text, p_destroys text DEFAULT NULL) RETURNS jsonb
LANGUAGE plpgsql IMMUTABLE SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  RETURN jsonb_strip_nulls(jsonb_build_array(jsonb_build_object('condition', p_condition, 'command', p_command, 'destroys', p_destroys)));
END
$$;

-- A problem and its remedy as one text, for readers that show only a text and p_command. A lone choice that is p_command
-- is left out. coordinator/report/choices.c writes the same for the problems of an application's database.
CREATE OR REPLACE FUNCTION lease.advice_text(p_cause text, p_command text, p_choices jsonb) RETURNS text
LANGUAGE plpgsql IMMUTABLE STRICT SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  IF jsonb_array_length(p_choices) = 1 AND p_choices -> 0 ->> 'command' = p_command THEN
    RETURN p_cause;
  END IF;
  RETURN p_cause || (SELECT string_agg(concat('. ', upper(left(c ->> 'condition', 1) COLLATE "C"), substr(c ->> 'condition', 2),
                                              ' (this destroys ' || (c ->> 'destroys') || ')', ': ', c ->> 'command'), '' ORDER BY no)
                       FROM jsonb_array_elements(p_choices) WITH ORDINALITY e (c, no));
END
$$;

GRANT EXECUTE ON FUNCTION lease.choice, lease.advice_text TO lease_coordinator, lease_reader;
RESET ROLE;
