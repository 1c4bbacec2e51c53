SET LOCAL ROLE lease_owner;

-- Puts an item into the pool. One that is there already keeps its payload and delay.
CREATE OR REPLACE FUNCTION lease.decide_request(l lease.lease, c lease.input, p_at timestamptz) RETURNS lease.decision
LANGUAGE plpgsql AS $$
DECLARE
  is_new constant boolean := l.state <> 'ready';
BEGIN
  IF is_new THEN
    IF l.state <> 'absent' OR c.generation IS NOT NULL THEN
      l := lease.next_generation(l, c);
    END IF;
    l := lease.in_state(l, 'ready', p_at, p_at + c.delay_ms * interval '1 ms');
    l.payload := c.payload::json;
  END IF;
  RETURN (l, lease.applied(l, 'requested', p_changes_lease => is_new));
END
$$;

-- Turns each bulk request into a command over many: a head, followed by one request for each name.
CREATE OR REPLACE FUNCTION lease.expand_requests(INOUT batch lease.batch, p_inputs lease.input[], p_keys uuid[],
  OUT inputs lease.input[], OUT keys uuid[])
LANGUAGE plpgsql AS $$
DECLARE
  c lease.input;
  v_names text[];
  v_payloads text[];
  v_serials bigint[];
  v_positions int[];   -- where each of p_inputs is now
  v_name text;
  v_item int;
  n int := 0;
BEGIN
  batch.heads := '{}';
  FOREACH c IN ARRAY p_inputs LOOP
    n := n + 1;
    v_positions := v_positions || n;
    v_names := CASE WHEN c.refusal IS NULL AND c.repeat IS NULL THEN c.names END;
    v_payloads := c.payloads;
    v_serials := c.serials;
    c.items := CASE WHEN c.names IS NULL THEN c.items ELSE coalesce(cardinality(v_names), 0) END;
    c.names := NULL;
    c.payloads := NULL;
    c.serials := NULL;
    c.original_ord := v_positions[c.original_ord];
    inputs[n] := c;
    keys[n] := p_keys[cardinality(v_positions)];
    IF c.items IS NOT NULL THEN
      batch.heads := batch.heads || n;
    END IF;
    c.items := NULL;
    c.known := NULL;
    c.is_item := true;
    v_item := 0;
    FOREACH v_name IN ARRAY coalesce(v_names, '{}') LOOP
      n := n + 1;
      v_item := v_item + 1;
      c.subject := v_name;
      c.payload := v_payloads[v_item];
      c.serial := v_serials[v_item];
      inputs[n] := CASE WHEN lease.is_new_name(v_name, c.kind = ANY (batch.bundling), c.verbatim) THEN c ELSE lease.refuse_name(c) END;
    END LOOP;
  END LOOP;
END
$$;

RESET ROLE;
