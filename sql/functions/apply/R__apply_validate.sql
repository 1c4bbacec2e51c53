SET LOCAL ROLE lease_owner;

-- Reads the commands, refuses those that their kind does not accept, and notes what the later phases have to do.
-- Locks: the deduplication slot, shared, so that it is not switched during the batch.
CREATE OR REPLACE FUNCTION lease.validate(p_commands jsonb, OUT batch lease.batch, OUT inputs lease.input[])
LANGUAGE plpgsql AS $$
DECLARE
  c lease.input;
  k lease.kind;
  i int := 0;
  v_modes jsonb;
  v_heads int[] := '{}'::int[];
  is_same_server boolean;
BEGIN
  PERFORM pg_advisory_xact_lock_shared(1279611205, 2);
  SELECT s.dedup_slot, EXISTS (SELECT FROM lease.waiter) OR EXISTS (SELECT FROM lease.parked_edit), q.kinds, q.names,
         (SELECT jsonb_object_agg(x.command, x.modes) FROM lease.command x),
         id.system_identifier = w.system_identifier AND id.timeline = w.timeline,
         ARRAY(SELECT jsonb_populate_recordset(NULL::lease.input, p_commands))
    INTO STRICT batch.dedup_slot, batch.has_queue, batch.kinds, batch.kind_names, v_modes, is_same_server, inputs
    FROM lease.setting s, lease.identity id, lease.this_server w,
         (SELECT array_agg(o.x) AS kinds, array_agg(o.kind) AS names
            FROM (SELECT x, x.kind FROM lease.kind x ORDER BY x.kind) o) q;
  IF NOT is_same_server THEN
    PERFORM lease.assert_server();
  END IF;

  batch.commands := '{}';
  batch.stampers := 0;
  FOREACH c IN ARRAY inputs LOOP
    i := i + 1;
    CONTINUE WHEN c.refusal IS NOT NULL OR c.is_internal AND c.kind IS NULL;
    IF k.kind IS DISTINCT FROM c.kind THEN
      k := batch.kinds[array_position(batch.kind_names, c.kind)];
    END IF;
    IF c.ttl_ms > k.ttl_max_ms OR k.kind IS NULL OR coalesce(v_modes -> c.command ? k.mode, c.is_internal) IS NOT TRUE THEN
      inputs[i] := lease.refuse_for_kind(c, k, v_modes -> c.command ? k.mode);
      CONTINUE;
    END IF;
    CONTINUE WHEN c.is_item;
    IF c.command IN ('start', 'request') AND c.subject IS NOT NFC NORMALIZED THEN
      inputs[i] := lease.refuse_unnormalized(c);
      CONTINUE;
    END IF;
    IF c.command <> ALL (batch.commands) THEN
      batch.commands := batch.commands || c.command;
    END IF;
    IF c.items IS NOT NULL THEN
      v_heads := v_heads || i;
    ELSIF c.command = 'claim' AND array_position(batch.claimed_kinds, c.kind) IS NULL THEN
      batch.claimed_kinds := batch.claimed_kinds || c.kind;
    ELSIF c.command = 'begin' OR c.more OR cardinality(c.resources) > 0 THEN
      batch.stampers := batch.stampers + 1;
    END IF;
  END LOOP;
  batch.heads := v_heads;
END
$$;

CREATE OR REPLACE FUNCTION lease.refuse_for_kind(c lease.input, k lease.kind, p_has_command boolean) RETURNS lease.input
LANGUAGE plpgsql STABLE AS $$
BEGIN
  c.refusal := 'malformed';
  IF p_has_command THEN
    c.reason := 'ttl_above_maximum';
    c.field := 'ttl_ms';
    c.detail := format('the limit for the kind %s is %s', k.kind, k.ttl_max_ms);
  ELSE
    c.reason := CASE WHEN k.kind IS NULL THEN 'unknown_kind' ELSE 'wrong_kind' END;
    c.field := 'type';
  END IF;
  RETURN c;
END
$$;

-- A decomposed name would be a second lease that looks like the first. Composing it here is not safe: an item's name
-- can select the file to delete, and the producer waits for the name that it sent.
CREATE OR REPLACE FUNCTION lease.refuse_unnormalized(c lease.input) RETURNS lease.input
LANGUAGE plpgsql IMMUTABLE AS $$
BEGIN
  c.refusal := 'malformed';
  c.reason := 'not_allowed_characters';
  c.field := 'subject';
  c.detail := 'a lease name must be in Unicode normalization form NFC (composed): normalize the subject and the key';
  RETURN c;
END
$$;

RESET ROLE;
