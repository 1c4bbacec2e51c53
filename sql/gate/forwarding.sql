-- The outbox's functions for forwarders and operators, and the privileges of all. It follows outbox.sql and fates.sql.

-- Each kind that has rows, with its earliest waiting row and its earliest repeat. It reads two index entries for each.
CREATE OR REPLACE FUNCTION lease_outbox.kinds() RETURNS TABLE (kind text, waiting_at timestamptz, repeat_at timestamptz)
LANGUAGE plpgsql SET enable_seqscan = off SET enable_sort = off SET jit = off AS $$
BEGIN
  kind := '';
  LOOP
    kind := (SELECT i.kind FROM lease_outbox.item i WHERE i.kind > kinds.kind ORDER BY i.kind, i.name LIMIT 1);
    EXIT WHEN kind IS NULL;
    waiting_at := (SELECT i.due_at FROM lease_outbox.item i WHERE i.kind = kinds.kind AND i.serial IS NULL ORDER BY i.due_at LIMIT 1);
    repeat_at := (SELECT i.due_at FROM lease_outbox.item i WHERE i.kind = kinds.kind AND i.serial IS NOT NULL ORDER BY i.due_at LIMIT 1);
    RETURN NEXT;
  END LOOP;
END
$$;

CREATE OR REPLACE FUNCTION lease_outbox.due() RETURNS SETOF text
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  RETURN QUERY SELECT k.kind FROM lease_outbox.kinds() k WHERE least(k.waiting_at, k.repeat_at) <= clock_timestamp();
END
$$;

-- Up to p_limit waiting rows to send, while fewer than p_window are in progress, and as many to repeat. A row is repeated after
-- a quarter of its time in progress: one second to one minute, and no more than 1,000 rows a second on average.
-- Locks: those rows, with SKIP LOCKED.
CREATE OR REPLACE FUNCTION lease_outbox.take(p_kind text, p_limit int, p_window int)
RETURNS TABLE (name text, serial bigint, payload text, refused int)
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off SET enable_sort = off SET enable_bitmapscan = off SET jit = off AS $$
DECLARE
  v_now constant timestamptz := clock_timestamp();
  v_serial constant bigint := (extract(epoch FROM v_now) * 1000000)::bigint;
  v_room constant int := p_window - (SELECT count(*)::int FROM (
    SELECT FROM lease_outbox.item i WHERE i.kind = p_kind AND i.serial IS NOT NULL ORDER BY i.due_at LIMIT p_window) q);
  v_rest_us constant int := greatest(least(p_window - v_room, 20000) * 1000, 1000000);
BEGIN
  PERFORM lease_outbox.commit_durably();
  RETURN QUERY
  UPDATE lease_outbox.item i
     SET serial = coalesce(i.serial, v_serial),
         due_at = v_now + least(greatest((v_serial - i.serial) / 4, v_rest_us), 60000000) * interval '1 us'
   WHERE i.ctid = ANY (
           ARRAY(SELECT x.ctid FROM lease_outbox.item x WHERE x.kind = p_kind AND x.serial IS NULL AND x.due_at <= v_now
                  ORDER BY x.due_at LIMIT least(p_limit, v_room) FOR UPDATE SKIP LOCKED)
           || ARRAY(SELECT x.ctid FROM lease_outbox.item x WHERE x.kind = p_kind AND x.serial IS NOT NULL AND x.due_at <= v_now
                     ORDER BY x.due_at LIMIT p_limit FOR UPDATE SKIP LOCKED))
  RETURNING i.name, i.serial, i.payload, (i.refusal IS NOT NULL)::int;
END
$$;

-- Removes a row that was sent, or lets the one that was enqueued meanwhile take its place. The caller has locked them.
CREATE OR REPLACE FUNCTION lease_outbox.end_rows(p_rows tid[]) RETURNS void
LANGUAGE plpgsql SET enable_seqscan = off AS $$
BEGIN
  DELETE FROM lease_outbox.item i WHERE i.ctid = ANY (p_rows) AND i.next_due_at IS NULL;
  UPDATE lease_outbox.item i
     SET payload = i.next_payload, due_at = i.next_due_at, serial = NULL, refusal = NULL, next_payload = NULL, next_due_at = NULL,
         has_begun = false
   WHERE i.ctid = ANY (p_rows);
END
$$;

-- A row that is set aside waits this much longer, 5,000 years. So it can be withdrawn, or get its own time back.
CREATE OR REPLACE FUNCTION lease_outbox.aside() RETURNS interval LANGUAGE sql IMMUTABLE AS $$ SELECT 1826250 * interval '24 hours' $$;

-- Takes the coordinator's answers: an array of {name, serial, ended, not_begun, refusal}. The row of an item that was cancelled
-- before its first grant is set aside. Locks: the rows, with SKIP LOCKED; one that the application has locked is repeated.
CREATE OR REPLACE FUNCTION lease_outbox.settle(p_kind text, p_answers json) RETURNS void
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET enable_seqscan = off SET jit = off AS $$
DECLARE
  v_ended tid[];
BEGIN
  WITH answered AS (
         SELECT i.ctid AS id, a.ended, a.refusal, a.not_begun AND i.is_plain AS is_set_aside
           FROM json_to_recordset(p_answers) a (name text, serial bigint, ended boolean, not_begun boolean, refusal text),
                LATERAL (SELECT x.ctid, NOT x.has_begun AND x.next_due_at IS NULL AS is_plain FROM lease_outbox.item x
                          WHERE x.kind = p_kind AND x.name = a.name AND (x.serial = a.serial) IS TRUE
                            AND (a.ended OR x.refusal IS DISTINCT FROM a.refusal) FOR UPDATE SKIP LOCKED) i),
       refused AS (
         UPDATE lease_outbox.item i SET refusal = a.refusal FROM answered a WHERE i.ctid = a.id AND NOT a.ended),
       set_aside AS (
         UPDATE lease_outbox.item i SET serial = NULL, refusal = NULL, due_at = clock_timestamp() + lease_outbox.aside()
           FROM answered a WHERE i.ctid = a.id AND a.ended AND a.is_set_aside)
  SELECT array_agg(a.id) INTO v_ended FROM answered a WHERE a.ended AND a.is_set_aside IS NOT TRUE;
  PERFORM lease_outbox.end_rows(v_ended);
END
$$;

-- A forwarder's heartbeat if p_kind is ''; otherwise why it cannot send the kind's rows. A heartbeat also forgets old fates.
CREATE OR REPLACE FUNCTION lease_outbox.report(p_kind text, p_refusal text) RETURNS void
LANGUAGE sql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
  SELECT lease_outbox.forget_fates() WHERE p_kind = '';
  INSERT INTO lease_outbox.forwarder VALUES (p_kind, clock_timestamp(), p_refusal)
  ON CONFLICT (kind) DO UPDATE SET seen_at = EXCLUDED.seen_at, refusal = EXCLUDED.refusal
$$;

-- An operator's decision on a refused row: 'resend' it as new work, or 'discard' it. False if the row is not refused.
CREATE OR REPLACE FUNCTION lease_outbox.resolve(kind text, key text, action text) RETURNS boolean
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  v_row tid;
BEGIN
  IF (action IN ('resend', 'discard')) IS NOT TRUE THEN
    RAISE EXCEPTION 'invalid outbox arguments: the action must be resend or discard' USING ERRCODE = '22023';
  END IF;
  SELECT i.ctid INTO v_row FROM lease_outbox.item i WHERE i.kind = resolve.kind AND i.name = key AND i.refusal IS NOT NULL FOR UPDATE;
  IF action = 'discard' THEN
    PERFORM lease_outbox.end_rows(ARRAY[v_row]);
  ELSE   -- it keeps a serial, so that it cannot be withdrawn
    UPDATE lease_outbox.item i SET serial = (extract(epoch FROM clock_timestamp()) * 1000000)::bigint, due_at = clock_timestamp(), refusal = NULL,
                                   has_begun = true
     WHERE i.ctid = v_row;
  END IF;
  RETURN v_row IS NOT NULL;
END
$$;

-- For each kind: how long its earliest due row has waited, its rows in progress, the refused ones with an example, and why it
-- cannot be sent. The kind '' has the time since the last heartbeat.
CREATE OR REPLACE FUNCTION lease_outbox.status()
RETURNS TABLE (kind text, late_ms bigint, sent bigint, refused bigint, example text, refusal text)
LANGUAGE sql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET enable_seqscan = off SET jit = off AS $$
  SELECT f.kind, (extract(epoch FROM clock_timestamp() - f.seen_at) * 1000)::bigint, 0::bigint, 0::bigint, NULL, NULL
    FROM lease_outbox.forwarder f WHERE f.kind = ''
  UNION ALL
  SELECT k.kind, greatest(extract(epoch FROM clock_timestamp() - k.waiting_at) * 1000, 0)::bigint, s.sent, s.refused, s.example,
         (SELECT f.refusal FROM lease_outbox.forwarder f WHERE f.kind = k.kind AND f.seen_at > clock_timestamp() - interval '30 seconds')
    FROM lease_outbox.kinds() k,
         LATERAL (SELECT count(*) AS sent, count(i.refusal) AS refused, min(i.name || ': ' || i.refusal) AS example
                    FROM lease_outbox.item i WHERE i.kind = k.kind AND i.serial IS NOT NULL) s
$$;

-- A standby has the same place. A database that was loaded from a dump has another.
CREATE OR REPLACE FUNCTION lease_outbox.place() RETURNS text LANGUAGE sql STABLE AS $$
  SELECT left(encode(sha256(convert_to(s.system_identifier || '/' || 'lease_outbox.item'::regclass::oid || '/' || d.oid, 'UTF8')), 'hex'), 16)
    FROM pg_catalog.pg_control_system() s, pg_catalog.pg_database d WHERE d.datname = current_database()
$$;

INSERT INTO lease_outbox.source VALUES ('', extract(epoch FROM clock_timestamp()) * 1000000, lease_outbox.place()) ON CONFLICT DO NOTHING;

-- What a forwarder tells the coordinator. p_known is the highest mark that the coordinator has heard from this outbox, or NULL. A
-- lower one here means that commits were lost, and is kept as evidence; otherwise the mark advances. Locks: the kind's mark.
CREATE OR REPLACE FUNCTION lease_outbox.identify(p_kind text, p_known bigint)
RETURNS TABLE (place text, origin text, server text, name text, mark bigint)
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  IF p_known IS NOT NULL THEN
    PERFORM lease_outbox.commit_durably();
    INSERT INTO lease_outbox.source SELECT p_kind, s.mark FROM lease_outbox.source s WHERE s.kind = '' ON CONFLICT DO NOTHING;
    UPDATE lease_outbox.source s SET mark = greatest(s.mark + 1, extract(epoch FROM clock_timestamp()) * 1000000), origin = lease_outbox.place()
     WHERE s.kind = p_kind AND s.mark >= p_known;
  END IF;
  RETURN QUERY
  SELECT lease_outbox.place(), o.origin, extract(epoch FROM pg_postmaster_start_time())::text,
         concat(current_database(), ' at ' || host(inet_server_addr()) || ':' || inet_server_port()),
         coalesce((SELECT s.mark FROM lease_outbox.source s WHERE s.kind = p_kind), o.mark)
    FROM lease_outbox.source o WHERE o.kind = '';
END
$$;

-- Stores the `decisions` of the coordinator's answer, unless newer ones are here. Locks: their rows, in order.
CREATE OR REPLACE FUNCTION lease_outbox.keep_decisions(p_answer json) RETURNS void
LANGUAGE sql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
  INSERT INTO lease_outbox.decision AS d
  SELECT * FROM json_to_recordset(p_answer -> 'decisions') r (kind text, name text, at bigint, decision text, retried_after bigint) ORDER BY 1, 2
  ON CONFLICT (kind, name) DO UPDATE SET decided_at = EXCLUDED.decided_at, decision = EXCLUDED.decision, retried_after = EXCLUDED.retried_after
   WHERE d.decided_at < EXCLUDED.decided_at
$$;

-- The kinds that have been forwarded from here.
CREATE OR REPLACE FUNCTION lease_outbox.forwarded() RETURNS SETOF text
LANGUAGE sql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$ SELECT s.kind FROM lease_outbox.source s WHERE s.kind <> '' $$;

-- ---- for leasectl outbox withdraw, restored and allow ----

-- Changes up to p_limit rows, and returns how many. 'withdraw' sets waiting work aside, 'requeue' undoes that, 'discard' removes
-- it, and 'repeat' makes sent rows due. Locks: those rows, with SKIP LOCKED.
CREATE OR REPLACE FUNCTION lease_outbox.shift(p_kind text, p_action text, p_limit int) RETURNS bigint
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET enable_seqscan = off SET jit = off AS $$
DECLARE
  v_now constant timestamptz := clock_timestamp();
  v_line constant timestamptz := '5000-01-01'::timestamptz;
  v_by constant interval := CASE p_action WHEN 'withdraw' THEN lease_outbox.aside() WHEN 'requeue' THEN -lease_outbox.aside() END;
  v_waiting tid[] := '{}'::tid[];
  v_sent tid[];
BEGIN
  IF p_action <> 'repeat' THEN
    v_waiting := ARRAY(SELECT x.ctid FROM lease_outbox.item x
                        WHERE x.kind = p_kind AND x.serial IS NULL AND x.due_at > CASE p_action WHEN 'withdraw' THEN '-infinity' ELSE v_line END
                          AND x.due_at < CASE p_action WHEN 'withdraw' THEN v_line ELSE 'infinity' END
                        LIMIT p_limit FOR UPDATE SKIP LOCKED);
  END IF;
  v_sent := ARRAY(SELECT x.ctid FROM lease_outbox.item x
                   WHERE x.kind = p_kind AND x.serial IS NOT NULL
                     AND CASE p_action WHEN 'repeat' THEN x.due_at > v_now WHEN 'withdraw' THEN x.next_due_at < v_line ELSE x.next_due_at > v_line END
                   LIMIT p_limit FOR UPDATE SKIP LOCKED);
  DELETE FROM lease_outbox.item i WHERE i.ctid = ANY (v_waiting) AND v_by IS NULL;
  UPDATE lease_outbox.item i SET due_at = i.due_at + v_by WHERE i.ctid = ANY (v_waiting);
  UPDATE lease_outbox.item i SET due_at = v_now WHERE i.ctid = ANY (v_sent) AND p_action = 'repeat';
  UPDATE lease_outbox.item i SET next_due_at = i.next_due_at + v_by WHERE i.ctid = ANY (v_sent);
  RETURN cardinality(v_waiting) + cardinality(v_sent);
END
$$;

-- Sends the rows of the keys, a JSON array, as new work that cannot be withdrawn. Returns the keys that have a row.
CREATE OR REPLACE FUNCTION lease_outbox.rerun(p_kind text, p_keys json, p_is_dry boolean) RETURNS SETOF text
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET enable_seqscan = off SET jit = off AS $$
DECLARE
  v_now constant timestamptz := clock_timestamp();
  v_keys constant text[] := ARRAY(SELECT json_array_elements_text(p_keys));
BEGIN
  UPDATE lease_outbox.item i SET serial = extract(epoch FROM v_now) * 1000000, due_at = v_now, refusal = NULL, has_begun = true
   WHERE i.kind = p_kind AND i.name = ANY (v_keys) AND NOT p_is_dry;
  RETURN QUERY SELECT i.name FROM lease_outbox.item i WHERE i.kind = p_kind AND i.name = ANY (v_keys);
END
$$;

-- After a restore: from now on, the mark is no evidence of it.
CREATE OR REPLACE FUNCTION lease_outbox.raise_mark(p_kind text, p_mark bigint) RETURNS void
LANGUAGE sql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
  INSERT INTO lease_outbox.source AS s VALUES (p_kind, greatest(p_mark, extract(epoch FROM clock_timestamp()) * 1000000))
  ON CONFLICT (kind) DO UPDATE SET mark = greatest(s.mark, EXCLUDED.mark)
$$;

-- A copy that is allowed beside its original is an outbox of its own from then on.
CREATE OR REPLACE FUNCTION lease_outbox.adopt() RETURNS void
LANGUAGE sql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
  UPDATE lease_outbox.source s SET origin = lease_outbox.place() WHERE s.kind = ''
$$;

-- ---- privileges: those of the gate's roles ----

REVOKE ALL ON ALL FUNCTIONS IN SCHEMA lease_outbox FROM PUBLIC;

DO $$
DECLARE
  v_user text := coalesce(nullif(current_setting('lease_gate.user', true), ''), 'lease_gate_user');
  v_keeper text := coalesce(nullif(current_setting('lease_gate.keeper', true), ''), 'lease_gate_keeper');
BEGIN
  EXECUTE format('GRANT USAGE ON SCHEMA lease_outbox TO %I, %I', v_user, v_keeper);
  EXECUTE format('GRANT SELECT ON lease_outbox.item, lease_outbox.fate TO %I, %I', v_user, v_keeper);
  EXECUTE format('GRANT EXECUTE ON FUNCTION lease_outbox.version, lease_outbox.status TO %I, %I', v_user, v_keeper);
  EXECUTE format('GRANT EXECUTE ON FUNCTION lease_outbox.enqueue, lease_outbox.enqueue_all, lease_outbox.withdraw, '
                 'lease_outbox.reference, lease_outbox.lock_sent, lease_outbox.begin_work, lease_outbox.confirm, '
                 'lease_outbox.remember TO %I', v_user);
  EXECUTE format('GRANT EXECUTE ON FUNCTION lease_outbox.due, lease_outbox.take, lease_outbox.settle, lease_outbox.report, '
                 'lease_outbox.resolve, lease_outbox.identify, lease_outbox.forwarded, lease_outbox.shift, '
                 'lease_outbox.rerun, lease_outbox.raise_mark, lease_outbox.adopt, lease_outbox.keep_decisions TO %I', v_keeper);
END $$;
