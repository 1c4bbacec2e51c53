SET LOCAL ROLE lease_owner;

-- The positions that a bundle's finish lists as failed. NULL unless the list is there and well-formed, because anything
-- less would report unfinished items as finished.
CREATE OR REPLACE FUNCTION lease.failed_positions(p_result text, p_count int) RETURNS int[]
LANGUAGE plpgsql IMMUTABLE AS $$
DECLARE
  v_failed constant json := p_result::json -> 'failed';
  v_positions int[] := '{}'::int[];
  v_group json;
BEGIN
  IF json_typeof(v_failed) IS DISTINCT FROM 'array' THEN
    RETURN NULL;
  END IF;
  FOR v_group IN SELECT json_array_elements(v_failed) LOOP
    IF ((v_group -> 'items')::text ~ '^\[\s*[0-9]{1,4}(\s*,\s*[0-9]{1,4})*\s*\]$'
        AND coalesce(json_typeof(v_group -> 'retry'), 'null') IN ('boolean', 'null')) IS NOT TRUE THEN
      RETURN NULL;
    END IF;
    v_positions := v_positions || translate(v_group ->> 'items', '[]', '{}')::int[];
  END LOOP;
  RETURN CASE WHEN cardinality(v_positions) = (SELECT count(DISTINCT u) FROM unnest(v_positions) u WHERE u < p_count)
              THEN v_positions END;
END
$$;

-- The published result names the finished and the failed items.
CREATE OR REPLACE FUNCTION lease.finish_bundle(l lease.lease, c lease.input, p_at timestamptz) RETURNS lease.decision
LANGUAGE plpgsql AS $$
DECLARE
  v_failed constant int[] := lease.failed_positions(c.payload, l.items);
  r lease.result;
BEGIN
  IF v_failed IS NULL THEN
    r := lease.unapplied(l, c, 'malformed');
    r.reason := 'wrong_type';
    r.field := 'result.failed';
    r.detail := format('a bundle needs this list, empty if all items succeeded; each entry has "items": distinct '
                       'positions from 0 to %s', l.items - 1);
    RETURN (l, r);
  END IF;
  l.attempt := l.attempt + (l.state <> 'held')::int;   -- its expiry had returned the attempt
  l := lease.in_state(l, 'finished', p_at);
  l.moved_out := cardinality(v_failed);
  r := lease.applied(l, 'finished', p_changes_lease => true);
  SELECT concat('{"finished":[', string_agg((i.item -> 'lease')::text, ',') FILTER (WHERE i.no <> ALL (v_failed)),
                '],"failed":[', string_agg((i.item -> 'lease')::text, ',') FILTER (WHERE i.no = ANY (v_failed)), ']}')
    INTO r.payload FROM lease.items_of(l.payload) i;
  RETURN (l, r);
END
$$;

-- The items that the finish c lists as failed get their own leases and attempts.
CREATE OR REPLACE FUNCTION lease.unpack_failed(l lease.lease, c lease.input, k lease.kind, p_at timestamptz)
RETURNS lease.decision[] LANGUAGE plpgsql AS $$
DECLARE
  v_events lease.decision[];
  v_items json[];
  v_group json;
BEGIN
  c.command := 'fail';
  FOR v_group IN SELECT json_array_elements(c.payload::json -> 'failed') LOOP
    IF v_items IS NULL THEN
      v_items := ARRAY(SELECT i.item FROM lease.items_of(l.payload) i);
    END IF;
    c.retry := (v_group ->> 'retry')::boolean;
    c.why := left(btrim(regexp_replace(v_group ->> 'reason', U&'[\0001-\001F\007F-\009F]+', ' ', 'g')), 500);
    v_events := v_events || lease.unpack_items(
      ARRAY(SELECT v_items[u::int + 1] FROM json_array_elements_text(v_group -> 'items') u), lease.fate_of_items(l, c, k, p_at));
  END LOOP;
  RETURN v_events;
END
$$;

-- The phase of lease.apply after the commands: passes on to the items what happened to their bundles. A bundle that failed
-- is split.
CREATE OR REPLACE FUNCTION lease.settle_bundles(p_batch lease.batch, p_inputs lease.input[], p_slots int[],
  p_leases lease.lease[], p_results lease.result[])
RETURNS lease.decision[] LANGUAGE plpgsql AS $$
DECLARE
  v_events lease.decision[];
  l lease.lease;
  k lease.kind;
  i int;
BEGIN
  FOR i IN SELECT r.ordinality::int FROM unnest(p_results) WITH ORDINALITY r WHERE r.outcome IN ('finished', 'failed') LOOP
    l := p_leases[p_slots[i]];
    CONTINUE WHEN l.items IS NULL;
    k := p_batch.kinds[array_position(p_batch.kind_names, l.kind)];
    v_events := v_events || CASE p_inputs[i].command
      WHEN 'finish' THEN lease.unpack_failed(l, p_inputs[i], k, p_batch.at)
      WHEN 'fail' THEN lease.split_bundle(l, lease.fate_of_items(l, p_inputs[i], k, p_batch.at), lease.bundle_parts(), '{}') END;
  END LOOP;
  RETURN v_events;
END
$$;

RESET ROLE;
