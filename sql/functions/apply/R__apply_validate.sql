SET LOCAL ROLE lease_owner;

-- Reads the commands, refuses those that their kind does not accept, and notes what the later phases have to do.
-- Locks: the deduplication slot, shared, so that it is not switched during the batch.
DROP FUNCTION IF EXISTS lease.validate(json);
CREATE OR REPLACE FUNCTION lease.validate(p_commands json, p_hands_over boolean, p_at timestamptz,
  OUT batch lease.batch, OUT inputs lease.input[])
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
  SELECT s.dedup_slot, EXISTS (SELECT FROM lease.waiter) OR EXISTS (SELECT FROM lease.parked_edit), q.kinds, q.names, q.has_reruns, q.has_budgets,
         EXISTS (SELECT FROM lease.recovered), (SELECT jsonb_object_agg(x.command, x.modes) FROM lease.command x),
         id.system_identifier = w.system_identifier AND id.timeline = w.timeline,
         ARRAY(SELECT json_populate_recordset(NULL::lease.input, p_commands))
    INTO STRICT batch.dedup_slot, batch.has_queue, batch.kinds, batch.kind_names, batch.has_reruns, batch.has_budgets, batch.has_recovered,
                v_modes, is_same_server, inputs
    FROM lease.setting s, lease.identity id, lease.this_server w,
         (SELECT array_agg(o.x) AS kinds, array_agg(o.kind) AS names, count((o.x).rerun) > 0 AS has_reruns,
                 count((o.x).budget) > 0 AS has_budgets
            FROM (SELECT x, x.kind FROM lease.kind x ORDER BY x.kind) o) q;
  IF NOT is_same_server THEN
    PERFORM lease.assert_server();
  END IF;
  IF p_hands_over AND batch.has_queue THEN
    inputs := inputs || lease.successors(inputs, coalesce(p_at, clock_timestamp()));
  END IF;

  batch.commands := '{}';
  batch.stampers := 0;
  FOREACH c IN ARRAY inputs LOOP
    i := i + 1;
    CONTINUE WHEN c.refusal IS NOT NULL OR c.is_internal AND c.kind IS NULL;
    IF k.kind IS DISTINCT FROM c.kind THEN
      k := batch.kinds[array_position(batch.kind_names, c.kind)];
      batch.has_runs := batch.has_runs OR k.mode = 'run';
      IF k.bundle_max IS NOT NULL AND array_position(batch.bundling, k.kind) IS NULL THEN
        batch.bundling := batch.bundling || k.kind;
      END IF;
      IF lease.has_brakes(k) AND array_position(batch.braking, k.kind) IS NULL THEN
        batch.braking := batch.braking || k.kind;
      END IF;
      IF k.max_held IS NOT NULL AND k.mode = 'pool' AND array_position(batch.capped_pools, k.kind) IS NULL THEN
        batch.capped_pools := batch.capped_pools || k.kind;
      END IF;
    END IF;
    IF c.ttl_ms > k.ttl_max_ms OR k.kind IS NULL OR coalesce(v_modes -> c.command ? k.mode, c.is_internal) IS NOT TRUE THEN
      inputs[i] := lease.refuse_for_kind(c, k, v_modes -> c.command ? k.mode);
      CONTINUE;
    END IF;
    CONTINUE WHEN c.is_item;
    IF c.names IS NOT NULL THEN
      batch.has_bulk := true;
    ELSIF (c.command IN ('start', 'request', 'report') OR c.command = 'cancel' AND c.code IS NOT NULL)
          AND NOT lease.is_new_name(c.subject, k.bundle_max IS NOT NULL)
          OR (c.command IN ('cancel', 'retry') OR c.verdict = 'done') AND k.bundle_max IS NOT NULL AND lease.is_bundle(c.subject) THEN
      inputs[i] := lease.refuse_name(c);
      CONTINUE;
    ELSIF c.command = 'claim' AND k.bundle_max IS NOT NULL AND c.bundles IS NOT TRUE THEN
      inputs[i] := lease.malformed(c, 'missing', 'bundles', format('the kind %s has bundles: use a batch handler', k.kind));
      CONTINUE;
    ELSIF k.mode <> 'run' AND (c.read_digest IS NOT NULL OR c.committing OR c.basis IS NOT NULL) THEN
      inputs[i] := lease.malformed(c, 'unknown_member',
        CASE WHEN c.basis IS NOT NULL THEN 'basis' WHEN c.committing THEN 'committing' ELSE 'digest' END, 'only runs have a basis');
      CONTINUE;
    ELSIF k.mode <> 'run' AND c.start_over THEN
      inputs[i] := lease.malformed(c, 'unknown_member', 'start_over', 'only a run can be started over');
      CONTINUE;
    ELSIF k.mode <> 'run' AND c.command = 'cancel' AND c.code IS NOT NULL THEN
      inputs[i] := lease.malformed(c, 'unknown_member', 'close', 'only a period of a job can be closed');
      CONTINUE;
    ELSIF c.command = 'cancel' AND c.origin_topic IS NOT NULL AND (k.mode = 'edit') = (c.edit_id IS NULL) THEN
      inputs[i] := lease.malformed(c, CASE k.mode WHEN 'edit' THEN 'missing' ELSE 'unknown_member' END, 'editor',
                                   'a parked edit is cancelled with editor and edit, a lease without them');
      CONTINUE;
    END IF;
    IF c.command <> ALL (batch.commands) THEN
      batch.commands := batch.commands || c.command;
    END IF;
    IF k.max_held IS NOT NULL AND c.command = 'start' AND array_position(batch.capped_runs, k.kind) IS NULL THEN
      batch.capped_runs := batch.capped_runs || k.kind;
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

CREATE OR REPLACE FUNCTION lease.malformed(c lease.input, p_reason text, p_field text, p_detail text) RETURNS lease.input
LANGUAGE plpgsql IMMUTABLE AS $$
BEGIN
  c.refusal := 'malformed';
  c.reason := p_reason;
  c.field := p_field;
  c.detail := p_detail;
  RETURN c;
END
$$;

CREATE OR REPLACE FUNCTION lease.refuse_for_kind(c lease.input, k lease.kind, p_has_command boolean) RETURNS lease.input
LANGUAGE sql STABLE AS $$
  SELECT CASE WHEN p_has_command
    THEN lease.malformed(c, 'ttl_above_maximum', 'ttl_ms', format('the limit for the kind %s is %s', k.kind, k.ttl_max_ms))
    ELSE lease.malformed(c, CASE WHEN k.kind IS NULL THEN 'unknown_kind' ELSE 'wrong_kind' END, 'type', NULL) END
$$;

CREATE OR REPLACE FUNCTION lease.is_bundle(p_name text) RETURNS boolean
LANGUAGE sql IMMUTABLE AS $$ SELECT starts_with(p_name, '~bundle/') $$;

-- Whether a lease may be created under the name. A decomposed name would be a second lease that looks like the first.
-- Composing it here is not safe: an item's name can select the file to delete, and the producer waits for the name that it sent.
-- A store's keys are verbatim: there the two forms are different objects.
DROP FUNCTION IF EXISTS lease.is_new_name(text, boolean);
CREATE OR REPLACE FUNCTION lease.is_new_name(p_name text, p_has_bundles boolean, p_is_verbatim boolean DEFAULT false) RETURNS boolean
LANGUAGE sql IMMUTABLE AS $$
  SELECT (p_is_verbatim IS TRUE OR p_name IS NFC NORMALIZED) AND (p_has_bundles AND lease.is_bundle(p_name)) IS NOT TRUE
$$;

CREATE OR REPLACE FUNCTION lease.refuse_name(c lease.input) RETURNS lease.input
LANGUAGE sql IMMUTABLE AS $$
  SELECT lease.malformed(c, 'not_allowed_characters', 'subject', CASE WHEN c.subject IS NFC NORMALIZED
    THEN 'names that begin with ~bundle/ are reserved for bundles: name the item instead'
    ELSE 'a lease name must be in Unicode normalization form NFC (composed): normalize the subject and the key' END)
$$;

RESET ROLE;
