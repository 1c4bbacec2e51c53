SET LOCAL ROLE lease_owner;

-- The journal rows of one command's items, and the grants to one claim, store their common envelope once, in the last
-- of them. lease.timeline and lease.relay_read unpack them.

-- For each input, the envelope_ahead of its journal row.
CREATE OR REPLACE FUNCTION lease.envelopes_ahead(p_heads int[], p_inputs lease.input[], p_results lease.result[]) RETURNS int[]
LANGUAGE plpgsql IMMUTABLE AS $$
DECLARE
  v_ahead int[] := array_fill(NULL::int, ARRAY[cardinality(p_inputs)]);
  v_head int;
  v_rows int;   -- from here to the row with the envelope
  v_holder text;
BEGIN
  FOREACH v_head IN ARRAY p_heads LOOP
    v_rows := NULL;
    FOR i IN REVERSE v_head + p_inputs[v_head].items .. v_head + 1 LOOP
      CONTINUE WHEN p_results[i].outcome IS NULL;
      IF v_rows < 32767 AND p_results[i].holder IS NOT DISTINCT FROM v_holder THEN
        v_rows := v_rows + 1;
        v_ahead[i] := v_rows;
      ELSE
        v_rows := 0;
        v_holder := p_results[i].holder;
      END IF;
    END LOOP;
  END LOOP;
  RETURN v_ahead;
END
$$;

CREATE OR REPLACE FUNCTION lease.unless_packed(p_envelope_ahead int, p_value text) RETURNS text
LANGUAGE sql IMMUTABLE AS $$ SELECT CASE WHEN p_envelope_ahead IS NULL THEN p_value END $$;

RESET ROLE;
