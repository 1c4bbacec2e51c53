-- Pins: the calls with which a holder copies its grant into this database. docs/tables/own-database.md has the protocol.
-- Each is a READ COMMITTED transaction of its own and can be repeated. USAGE on the schema lease_guard allows all of them.

-- `guard` is the name that pin_rows takes. It has the schema in which the session's search_path finds the guarded table's
-- name. If that schema has no guard, the pin is refused.
CREATE OR REPLACE VIEW lease_guard.types AS
  SELECT n.type, true AS needs_pin,
         CASE WHEN count(*) FILTER (WHERE s.nspname = n.schema_name) = 1 THEN min(n.name) FILTER (WHERE s.nspname = n.schema_name)
              WHEN count(DISTINCT s.nspname) = 1 THEN n.type || '@' || min(s.nspname::text)
              WHEN count(*) = 1 THEN min(n.name) ELSE n.type END AS guard
    FROM lease.guard_names n
    LEFT JOIN pg_class c ON c.oid = to_regclass(quote_ident(n.table_name)) AND c.relkind IN ('r', 'p')
    LEFT JOIN pg_namespace s ON s.oid = c.relnamespace
   GROUP BY n.type;

-- A run that pins no rows, for the sake of a fenced table, has one row without a resource.
CREATE OR REPLACE VIEW lease_guard.pinned AS
  SELECT split_part(x.type, '@', 1) || '/' || i AS resource, p.run, p.holder, p.fence, p.lease_until AS until,
         (SELECT n.name FROM lease.guard_names n WHERE n.key = x.type) AS guard
    FROM lease.pin p LEFT JOIN lease.pin_part x USING (fence), unnest(coalesce(x.ids, '{*}')) i
   WHERE p.lease_until > clock_timestamp() AND (x.fence IS NOT NULL OR p.state = 'held' AND p.digest IS NOT NULL);

CREATE OR REPLACE FUNCTION lease.assert_pin_call(p_ttl_ms int DEFAULT 1) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  IF current_setting('transaction_isolation') <> 'read committed' THEN
    RAISE EXCEPTION 'pins need a READ COMMITTED transaction' USING ERRCODE = 'invalid_transaction_state';
  ELSIF (p_ttl_ms >= 0) IS NOT TRUE THEN
    RAISE EXCEPTION 'invalid ttl_ms: % is not 0 or more', p_ttl_ms USING ERRCODE = 'invalid_parameter_value';
  END IF;
END
$$;

-- 'intact', or the final state that the pin has or will get.
CREATE OR REPLACE FUNCTION lease.pin_state(p_fence bigint, p_claim_id text) RETURNS text
LANGUAGE plpgsql AS $$
BEGIN
  RETURN coalesce((SELECT CASE WHEN p.state <> 'held' THEN p.state
                               WHEN p.is_revoking THEN 'revoked'
                               WHEN p.server <> pg_postmaster_start_time() THEN 'lost'
                               WHEN EXISTS (SELECT FROM lease.admitted_edit e WHERE e.fence = p_fence) THEN 'changed'
                               ELSE 'intact' END
                     FROM lease.pin p WHERE p.fence = p_fence AND p.claim_id = p_claim_id::uuid), 'lost');
END
$$;

-- Returns how many were held. Unless the holder ends its own pin, it waits for transactions that have verified them.
CREATE OR REPLACE FUNCTION lease.end_pins(p_fences bigint[], p_state text) RETURNS int
LANGUAGE plpgsql AS $$
DECLARE
  v_ended bigint[];
BEGIN
  PERFORM pg_advisory_xact_lock(lease.verify_lock(p.fence)) FROM lease.pin p
    WHERE p.fence = ANY (p_fences) AND p.state = 'held' AND p_state IN ('superseded', 'revoked');
  WITH ended AS (UPDATE lease.pin p SET state = p_state WHERE p.fence = ANY (p_fences) AND p.state = 'held' RETURNING p.fence)
  SELECT ARRAY(SELECT fence FROM ended) INTO v_ended;
  DELETE FROM lease.pin_part x WHERE x.fence = ANY (v_ended);
  DELETE FROM lease.pin_wait x WHERE x.fence = ANY (v_ended);
  RETURN cardinality(v_ended);
END
$$;

-- A pin keeps lower fences out for a day after its expiry.
CREATE OR REPLACE FUNCTION lease.purge_pins() RETURNS void
LANGUAGE sql AS $$
  WITH gone AS (
    DELETE FROM lease.pin d WHERE d.fence = ANY (ARRAY(
      SELECT p.fence FROM lease.pin p
       WHERE p.since < now() - interval '1 day' AND p.lease_until < now() - interval '1 day'
         AND p.fence <> ALL ((SELECT lease.verifying_fences())::bigint[])
       ORDER BY p.since LIMIT 100 FOR UPDATE SKIP LOCKED))
    RETURNING d.fence),
  waits AS (DELETE FROM lease.pin_wait w WHERE w.fence = ANY (ARRAY(SELECT fence FROM gone)))
  DELETE FROM lease.admitted_edit e WHERE e.fence = ANY (ARRAY(SELECT fence FROM gone))
$$;

CREATE OR REPLACE FUNCTION lease_guard.open_pin(p_fence bigint, p_claim_id text, p_run text, p_holder text, p_ttl_ms int,
  OUT outcome text, OUT detail text)
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET lock_timeout = '200ms' AS $$
BEGIN
  PERFORM lease.assert_pin_call(p_ttl_ms);
  PERFORM pg_advisory_xact_lock(1279611222, hashtext(p_run));
  outcome := 'intact';
  IF lease.pin_state(p_fence, p_claim_id) = 'intact' THEN
    RETURN;
  END IF;
  SELECT format('%s was pinned under fence %s', p.run, p.fence) INTO detail FROM lease.pin p
   WHERE p.fence = p_fence OR p.run = p_run AND p.fence > p_fence LIMIT 1;
  IF FOUND THEN
    outcome := 'stale';
    RETURN;
  END IF;
  PERFORM lease.end_pins(ARRAY(SELECT p.fence FROM lease.pin p WHERE p.run = p_run AND p.state = 'held'), 'superseded');
  PERFORM lease.purge_pins();
  INSERT INTO lease.pin (fence, claim_id, run, holder, lease_until)
  VALUES (p_fence, p_claim_id::uuid, p_run, p_holder, clock_timestamp() + p_ttl_ms * interval '1 ms');
EXCEPTION WHEN lock_not_available OR deadlock_detected THEN
  outcome := 'busy';
  detail := 'an earlier attempt is committing its results';
END
$$;

-- Supersedes the pins on these rows, or refuses because of one. The coordinator has decided between runs that name the
-- same resource, so there the higher fence wins. It does not know that a table includes its rows.
CREATE OR REPLACE FUNCTION lease.displace_pins(p_fence bigint, p_type text, p_is_whole boolean, p_met bigint[],
  OUT outcome text, OUT detail text)
LANGUAGE plpgsql AS $$
DECLARE
  v_table_fence constant bigint := lease.table_fence(p_type);
BEGIN
  PERFORM FROM lease.pin p WHERE p.fence = ANY (p_met) AND p.state = 'held' ORDER BY p.fence FOR NO KEY UPDATE;
  SELECT CASE WHEN is_same_name THEN 'stale' ELSE 'held' END, format('%s (%s, fence %s)', p.run, p.holder, p.fence)
    INTO outcome, detail
    FROM lease.pin p, LATERAL (SELECT (p.fence IS NOT DISTINCT FROM v_table_fence) = p_is_whole) n (is_same_name)
   WHERE p.fence = ANY (p_met)
     AND CASE WHEN is_same_name THEN p.fence > p_fence ELSE p.state = 'held' AND p.lease_until > clock_timestamp() END
   ORDER BY is_same_name DESC LIMIT 1;
  IF NOT FOUND THEN
    PERFORM lease.end_pins(p_met, 'superseded');
  END IF;
END
$$;

CREATE OR REPLACE FUNCTION lease.parse_ids(p_ids text) RETURNS text[]
LANGUAGE plpgsql STRICT AS $$
BEGIN
  IF jsonb_typeof(p_ids::jsonb) <> 'array' OR jsonb_array_length(p_ids::jsonb) > 10000
     OR p_ids::jsonb @? 'strict $[*] ? (@.type() != "string")' THEN
    RAISE EXCEPTION 'invalid ids: give a JSON array of at most 10,000 strings' USING ERRCODE = 'invalid_parameter_value';
  END IF;
  RETURN ARRAY(SELECT DISTINCT i COLLATE "C" FROM jsonb_array_elements_text(p_ids::jsonb) i ORDER BY 1);
END
$$;

-- One try of pin_rows, which keeps no lock if it fails.
CREATE OR REPLACE FUNCTION lease.try_pin_part(p_fence bigint, p_claim_id text, p_name text, p_seen text, p_ids text,
  OUT outcome text, OUT detail text)
LANGUAGE plpgsql SET lock_timeout = '20ms'
SET plan_cache_mode = force_generic_plan SET enable_seqscan = off SET jit = off AS $$
DECLARE
  v_ids constant text[] := lease.parse_ids(p_ids);
  v_hash constant bytea := sha256(convert_to(coalesce(p_ids, ''), 'UTF8'));
  v_type text;
  v_cause text;
  v_met bigint[];
BEGIN
  PERFORM lease.assert_pin_call();
  SELECT * INTO v_type, v_cause FROM lease.find_guard(p_name);
  IF v_type IS NOT NULL AND p_seen IS NOT NULL THEN
    SELECT * INTO v_type, v_cause FROM lease.find_guard(p_seen);
  END IF;
  PERFORM FROM lease.pin p WHERE p.fence = p_fence FOR SHARE;   -- so that it gets no part after its end
  outcome := nullif(lease.pin_state(p_fence, p_claim_id), 'intact');
  IF outcome IS NOT NULL THEN
    RETURN;
  ELSIF EXISTS (SELECT FROM lease.pin_part x WHERE x.fence = p_fence AND x.type = v_type AND x.hash = v_hash) THEN
    outcome := 'pinned';
    RETURN;
  ELSIF EXISTS (SELECT FROM lease.pin p WHERE p.fence = p_fence AND p.digest IS NOT NULL) THEN
    RAISE EXCEPTION 'the pin is sealed: the run may have read these rows already' USING ERRCODE = 'invalid_parameter_value';
  ELSIF v_type IS NULL THEN
    RAISE EXCEPTION '%', v_cause USING ERRCODE = 'LE012';
  END IF;

  v_met := array_remove(CASE WHEN v_ids IS NULL THEN lease.runs_over(ARRAY[v_type]) || lease.table_fence(v_type)
                             ELSE lease.side_stamps(v_type, v_ids) END, p_fence);
  SELECT * INTO outcome, detail FROM lease.displace_pins(p_fence, v_type, v_ids IS NULL, v_met);
  IF outcome IS NOT NULL THEN
    RETURN;
  ELSIF v_ids IS NULL THEN
    PERFORM lease.stamp_table(v_type, p_fence, ARRAY[p_fence]);
  ELSIF lease.side_stamp(v_type, p_fence, v_ids, v_met || p_fence, NULL) < cardinality(v_ids) THEN
    RAISE EXCEPTION 'another run took a row in between' USING ERRCODE = 'object_in_use';
  END IF;
  INSERT INTO lease.pin_part (fence, type, hash, ids) VALUES (p_fence, v_type, v_hash, v_ids);
  outcome := 'pinned';
EXCEPTION
  WHEN lock_not_available OR deadlock_detected THEN
    outcome := 'busy';
    detail := format('an open transaction is using rows of %s', p_name);
  WHEN object_in_use OR SQLSTATE 'LE012' OR SQLSTATE 'LE014' THEN
    outcome := CASE SQLSTATE WHEN 'LE012' THEN 'not_guarded' WHEN 'LE014' THEN 'unknown' ELSE 'busy' END;
    detail := SQLERRM;
END
$$;

-- pin_rows. p_seen is what the type means to the caller's session, or NULL if p_name has a schema.
CREATE OR REPLACE FUNCTION lease_guard.pin_part(p_fence bigint, p_claim_id text, p_name text, p_seen text, p_ids text,
  OUT outcome text, OUT detail text)
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET jit = off AS $$
BEGIN
  SELECT * INTO outcome, detail FROM lease.try_pin_part(p_fence, p_claim_id, p_name, p_seen, p_ids);
  IF outcome <> 'busy' THEN
    RETURN;
  ELSIF lease.queue_for_edits(p_fence, (lease.find_guard(coalesce(p_seen, p_name))).key) THEN
    SELECT * INTO outcome, detail FROM lease.try_pin_part(p_fence, p_claim_id, p_name, p_seen, p_ids);
    PERFORM lease.pause_queuing(p_fence) WHERE outcome = 'busy';
  END IF;
END
$$;

-- It runs as its caller, whose search_path it must see.
CREATE OR REPLACE FUNCTION lease_guard.pin_rows(p_fence bigint, p_claim_id text, p_type text, p_ids text,
  OUT outcome text, OUT detail text)
LANGUAGE sql AS $$
  SELECT * FROM lease_guard.pin_part(p_fence, p_claim_id, p_type,
                                     (SELECT t.guard FROM lease_guard.types t WHERE t.type = p_type), p_ids)
$$;

-- That of a member's rows that belong to these resources. NULL: to any.
CREATE OR REPLACE FUNCTION lease.digest_of_member(m lease.guard_member, p_ids text[]) RETURNS text
LANGUAGE plpgsql SET datestyle = 'ISO, YMD' SET timezone = 'UTC' SET intervalstyle = postgres SET extra_float_digits = 1
SET bytea_output = hex SET lc_monetary = 'C' SET row_security = off AS $$
DECLARE
  v_digest text;
BEGIN
  EXECUTE lease.text_of_digest(m, p_ids IS NULL) INTO v_digest USING p_ids;
  RETURN v_digest;
END
$$;

-- With the digest, the coordinator tells a later attempt whether the values have changed.
CREATE OR REPLACE FUNCTION lease_guard.seal_pin(p_fence bigint, p_claim_id text, p_parts int, OUT outcome text, OUT detail text)
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET lock_timeout = '1s' SET jit = off AS $$
BEGIN
  PERFORM lease.assert_pin_call();
  outcome := lease.pin_state(p_fence, p_claim_id);
  IF outcome <> 'intact' THEN
    RETURN;
  ELSIF p_parts IS DISTINCT FROM (SELECT count(*) FROM lease.pin_part x WHERE x.fence = p_fence) THEN
    outcome := 'incomplete';
    RETURN;
  END IF;
  detail := (SELECT p.digest FROM lease.pin p WHERE p.fence = p_fence);
  IF detail IS NULL THEN
    SELECT encode(sha256(convert_to(coalesce(string_agg(concat_ws(' ', split_part(m.type, '@', 1), m.no,
                                                                  lease.digest_of_member(m, t.ids)), ','
                                                        ORDER BY m.type, m.no), ''), 'UTF8')), 'hex') INTO detail
      FROM (SELECT x.type, CASE WHEN bool_and(x.ids IS NOT NULL) THEN array_agg(i) END AS ids
              FROM lease.pin_part x LEFT JOIN LATERAL unnest(x.ids) i ON true WHERE x.fence = p_fence GROUP BY x.type) t
      JOIN lease.guard_member m USING (type);
    UPDATE lease.pin p SET digest = detail WHERE p.fence = p_fence;
    outcome := lease.pin_state(p_fence, p_claim_id);
  END IF;
EXCEPTION WHEN lock_not_available OR deadlock_detected THEN
  outcome := 'busy';
  detail := 'a table of the guard is locked';
END
$$;

-- The row lock comes before the clock: an edit treats a locked pin as live. An expired pin continues if no edit was
-- admitted meanwhile, which is known once the open edits have ended.
CREATE OR REPLACE FUNCTION lease_guard.extend_pin(p_fence bigint, p_claim_id text, p_ttl_ms int, OUT outcome text, OUT detail text)
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET lock_timeout = '1s' AS $$
BEGIN
  PERFORM lease.assert_pin_call(p_ttl_ms);
  PERFORM FROM lease.pin p WHERE p.fence = p_fence FOR NO KEY UPDATE;
  IF lease.pin_state(p_fence, p_claim_id) = 'intact' THEN
    PERFORM set_config('lock_timeout', '50ms', true);
    PERFORM lease.lock_briefly(lease.table_lock_class(), t) FROM lease.guard_run l, unnest(l.types) t
      WHERE l.fence = p_fence AND l.lease_until <= clock_timestamp();
  END IF;
  outcome := lease.pin_state(p_fence, p_claim_id);
  UPDATE lease.pin p SET lease_until = greatest(p.lease_until, clock_timestamp() + p_ttl_ms * interval '1 ms')
   WHERE p.fence = p_fence AND outcome = 'intact';
EXCEPTION WHEN lock_not_available OR deadlock_detected THEN
  outcome := 'busy';
END
$$;

CREATE OR REPLACE FUNCTION lease_guard.close_pin(p_fence bigint, p_claim_id text, OUT outcome text, OUT detail text)
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET lock_timeout = '1s' AS $$
BEGIN
  PERFORM lease.assert_pin_call();
  PERFORM FROM lease.pin p WHERE p.fence = p_fence AND p.claim_id = p_claim_id::uuid AND p.state = 'held' FOR NO KEY UPDATE;
  IF FOUND THEN
    PERFORM lease.record_damage(t, ARRAY[p_fence]) FROM lease.guard_run l, unnest(l.types) t WHERE l.fence = p_fence;
    PERFORM lease.end_pins(ARRAY[p_fence], replace(lease.pin_state(p_fence, p_claim_id), 'intact', 'ended'));
  END IF;
  outcome := replace(lease.pin_state(p_fence, p_claim_id), 'ended', 'unchanged');
EXCEPTION WHEN lock_not_available OR deadlock_detected THEN
  outcome := 'busy';
END
$$;

-- For operators. After it, no result of the run can commit, and its rows are editable. If it is busy, only transactions
-- that are past their last verify can still commit.
CREATE OR REPLACE FUNCTION lease_guard.revoke_pin(p_run text, OUT outcome text, OUT detail text)
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET lock_timeout = '1s' AS $$
BEGIN
  PERFORM lease.assert_pin_call();
  detail := nullif(lease.end_pins(ARRAY(SELECT p.fence FROM lease.pin p WHERE p.run = p_run), 'revoked'), 0);
  outcome := CASE WHEN detail IS NULL THEN 'none' ELSE 'revoked' END;
EXCEPTION WHEN lock_not_available OR deadlock_detected THEN
  UPDATE lease.pin p SET is_revoking = true WHERE p.run = p_run AND p.state = 'held';
  outcome := 'busy';
  detail := 'an open transaction is in the way; later ones are refused';
END
$$;

-- For `leasectl who`. Outcomes: not_guarded, absent, found.
CREATE OR REPLACE FUNCTION lease_guard.find_row(p_type text, p_id text, OUT outcome text, OUT detail text)
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET lock_timeout = '1s' AS $$
BEGIN
  IF p_type IS NULL OR p_id IS NULL THEN
    RAISE EXCEPTION 'invalid argument: the type or the id is NULL' USING ERRCODE = 'invalid_parameter_value';
  END IF;
  SELECT * INTO p_type, detail FROM lease.find_guard(p_type);
  outcome := CASE WHEN p_type IS NULL THEN 'not_guarded'
                  WHEN lease.side_missing(p_type, ARRAY[p_id]) IS NULL THEN 'found' ELSE 'absent' END;
EXCEPTION WHEN lock_not_available OR deadlock_detected THEN
  outcome := 'busy';
END
$$;

GRANT SELECT ON lease_guard.types, lease_guard.pinned TO PUBLIC;
GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA lease_guard TO PUBLIC;
