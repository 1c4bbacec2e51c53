-- The outbox for an application's PostgreSQL 14 or later. See docs/cleanup.md; 'leasectl outbox install' loads it after the gate.
--
-- A key has one row. It waits until due_at, and can be replaced or withdrawn. Then a forwarder gives it a serial, commits,
-- and only then sends it. It repeats that request at each due_at, until the coordinator answers that the item has ended.

DO $$
DECLARE v_loaded int;
BEGIN
  PERFORM pg_advisory_xact_lock(1279611205, 100);
  IF EXISTS (SELECT FROM pg_catalog.pg_namespace n WHERE n.nspname = 'lease_outbox' AND pg_get_userbyid(n.nspowner) <> current_user) THEN
    RAISE EXCEPTION 'schema lease_outbox is owned by another role: load the file as that role' USING ERRCODE = '42501';
  END IF;
  IF to_regprocedure('lease_outbox.version()') IS NOT NULL THEN
    EXECUTE 'SELECT lease_outbox.version()' INTO v_loaded;
    IF v_loaded > 1 THEN
      RAISE EXCEPTION 'this file is version 1 of the outbox, and version % is loaded', v_loaded USING ERRCODE = 'LE102';
    END IF;
  END IF;
END $$;

CREATE SCHEMA IF NOT EXISTS lease_outbox;

CREATE OR REPLACE FUNCTION lease_outbox.version() RETURNS int LANGUAGE sql IMMUTABLE AS 'SELECT 1';

CREATE TABLE IF NOT EXISTS lease_outbox.item (
  kind         text COLLATE "C",
  name         text COLLATE "C",
  payload      text,
  due_at       timestamptz,   -- NULL only inside withdraw
  serial       bigint,        -- set once the row may have been sent
  refusal      text,
  next_payload text,          -- enqueued after that; it takes the row's place when the item has ended
  next_due_at  timestamptz,
  PRIMARY KEY (kind, name)
) WITH (autovacuum_vacuum_scale_factor = 0, autovacuum_vacuum_threshold = 20000);   -- however many rows wait

CREATE TABLE IF NOT EXISTS lease_outbox.forwarder (
  kind    text COLLATE "C" PRIMARY KEY,   -- '' for the heartbeat
  seen_at timestamptz NOT NULL,
  refusal text                            -- why no row of the kind can be sent
);

-- CREATE INDEX IF NOT EXISTS would wait for the application's transactions, and hold up new ones.
DO $$ BEGIN
  IF to_regclass('lease_outbox.item_sent') IS NULL THEN
    CREATE INDEX item_waiting ON lease_outbox.item (kind, due_at) WHERE serial IS NULL;
    CREATE INDEX item_sent ON lease_outbox.item (kind, due_at) WHERE serial IS NOT NULL;
    INSERT INTO lease_outbox.forwarder VALUES ('', clock_timestamp());
  END IF;
END $$;

-- ---- for the application ----

-- Raises 22023 for a request that the coordinator would refuse.
CREATE OR REPLACE FUNCTION lease_outbox.check_arguments(kind text, name text, payload jsonb, delay interval) RETURNS void
LANGUAGE plpgsql AS $$
DECLARE
  v_payload constant text := payload::text;
  v_fault constant text := CASE
    WHEN (kind COLLATE "C" ~ '^[a-z][a-z0-9_-]*$' AND length(kind) <= 32) IS NOT TRUE
      THEN 'the kind must be 1 to 32 lower-case letters, digits, _ or -, and begin with a letter'
    WHEN (octet_length(convert_to(name, 'UTF8')) BETWEEN 1 AND 1200 AND name COLLATE "C" !~ '[\u0001-\u001F\u007F-\u009F]') IS NOT TRUE
      THEN 'the key must have 1 to 1200 bytes and no control characters'
    WHEN starts_with(name, '~bundle/') THEN 'keys that begin with ~bundle/ are reserved'
    WHEN left(v_payload, 1) <> '{' THEN 'the payload must be a JSON object, not ' || jsonb_typeof(payload)
    WHEN octet_length(v_payload) > 65536 THEN format('the payload has %s bytes; the limit is 65536', octet_length(v_payload))
    WHEN payload @? 'strict $.**{17}' THEN 'the payload is nested too deeply; the limit is 16 levels'
    WHEN CASE WHEN v_payload ~ '[0-9.]{64}' THEN EXISTS (
           SELECT FROM jsonb_path_query(payload, 'strict $.** ? (@.type() == "number")') n WHERE length(n::text) > 64) END
      THEN 'the payload has a number of more than 64 characters when written without an exponent: pass it as a string'
    WHEN CASE WHEN octet_length(v_payload) > 20000 THEN jsonb_array_length(jsonb_path_query_array(payload, 'strict $.**')) > 10000 END
      THEN 'the payload has too many values; the limit is 10000'
    WHEN delay NOT BETWEEN '0' AND '365000 days' THEN 'the delay must be between 0 and 1000 years' END;
BEGIN
  IF v_fault IS NOT NULL THEN
    RAISE EXCEPTION 'invalid outbox arguments: %', v_fault USING ERRCODE = '22023';
  END IF;
END
$$;

-- Replaces a waiting row, with its delay and payload. After a row that was sent, this is new work. Locks: the row.
CREATE OR REPLACE FUNCTION lease_outbox.enqueue(kind text, key text, payload jsonb DEFAULT NULL, delay interval DEFAULT NULL)
RETURNS void LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  payload := nullif(payload, 'null');
  PERFORM lease_outbox.check_arguments(kind, key, payload, delay);
  INSERT INTO lease_outbox.item AS i (kind, name, payload, due_at) VALUES (kind, key, payload::text, clock_timestamp() + coalesce(delay, '0'))
  ON CONFLICT ON CONSTRAINT item_pkey DO UPDATE SET
    payload = CASE WHEN i.serial IS NULL THEN EXCLUDED.payload ELSE i.payload END,
    due_at = CASE WHEN i.serial IS NULL THEN EXCLUDED.due_at ELSE i.due_at END,
    next_payload = CASE WHEN i.serial IS NOT NULL THEN EXCLUDED.payload END,
    next_due_at = CASE WHEN i.serial IS NOT NULL THEN EXCLUDED.due_at END;
END
$$;

-- 'too_late' if the work may have begun, which changes nothing; 'withdrawn'; or 'none'. Locks: the key. Unlike a read, the
-- insert waits for an uncommitted row, and raises 40001 for one that is newer than the caller's snapshot.
CREATE OR REPLACE FUNCTION lease_outbox.withdraw(kind text, key text) RETURNS text
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  v_due timestamptz;
BEGIN
  PERFORM lease_outbox.check_arguments(kind, key, NULL, NULL);
  INSERT INTO lease_outbox.item AS i (kind, name) VALUES (kind, key) ON CONFLICT ON CONSTRAINT item_pkey DO UPDATE SET serial = NULL WHERE false;
  DELETE FROM lease_outbox.item i WHERE i.kind = withdraw.kind AND i.name = key AND (i.serial IS NULL) IS TRUE RETURNING i.due_at INTO v_due;
  RETURN CASE WHEN NOT FOUND THEN 'too_late' WHEN v_due IS NULL THEN 'none' ELSE 'withdrawn' END;
END
$$;

-- ---- for forwarders and operators ----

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
-- a quarter of its time in progress: one second to one minute. Locks: those rows, with SKIP LOCKED.
CREATE OR REPLACE FUNCTION lease_outbox.take(p_kind text, p_limit int, p_window int)
RETURNS TABLE (name text, serial bigint, payload text, refused int)
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off SET enable_sort = off SET enable_bitmapscan = off SET jit = off AS $$
DECLARE
  v_now constant timestamptz := clock_timestamp();
  v_serial constant bigint := (extract(epoch FROM v_now) * 1000000)::bigint;
  v_room constant int := p_window - (SELECT count(*)::int FROM (
    SELECT FROM lease_outbox.item i WHERE i.kind = p_kind AND i.serial IS NOT NULL ORDER BY i.due_at LIMIT p_window) q);
BEGIN
  IF current_setting('synchronous_commit') = 'off' THEN   -- after a crash, a row that was sent could be withdrawn
    PERFORM set_config('synchronous_commit', 'on', true);
  END IF;
  RETURN QUERY
  UPDATE lease_outbox.item i
     SET serial = coalesce(i.serial, v_serial),
         due_at = v_now + least(greatest((v_serial - i.serial) / 4, 1000000), 60000000) * interval '1 us'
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
     SET payload = i.next_payload, due_at = i.next_due_at, serial = NULL, refusal = NULL, next_payload = NULL, next_due_at = NULL
   WHERE i.ctid = ANY (p_rows);
END
$$;

-- Takes the coordinator's answers: an array of {name, serial, ended, refusal}. Locks: the rows, with SKIP LOCKED; one that
-- the application has locked is repeated.
CREATE OR REPLACE FUNCTION lease_outbox.settle(p_kind text, p_answers json) RETURNS void
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET enable_seqscan = off SET jit = off AS $$
DECLARE
  v_ended tid[];
BEGIN
  WITH answered AS (
         SELECT i.ctid AS id, a.ended, a.refusal FROM json_to_recordset(p_answers) a (name text, serial bigint, ended boolean, refusal text),
                LATERAL (SELECT x.ctid FROM lease_outbox.item x
                          WHERE x.kind = p_kind AND x.name = a.name AND (x.serial = a.serial) IS TRUE
                            AND (a.ended OR x.refusal IS DISTINCT FROM a.refusal) FOR UPDATE SKIP LOCKED) i),
       refused AS (
         UPDATE lease_outbox.item i SET refusal = a.refusal FROM answered a WHERE i.ctid = a.id AND NOT a.ended)
  SELECT array_agg(a.id) INTO v_ended FROM answered a WHERE a.ended;
  PERFORM lease_outbox.end_rows(v_ended);
END
$$;

-- A forwarder's heartbeat if p_kind is ''; otherwise why it cannot send the kind's rows.
CREATE OR REPLACE FUNCTION lease_outbox.report(p_kind text, p_refusal text) RETURNS void
LANGUAGE sql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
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
    UPDATE lease_outbox.item i SET serial = (extract(epoch FROM clock_timestamp()) * 1000000)::bigint, due_at = clock_timestamp(), refusal = NULL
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

-- ---- privileges: those of the gate's roles ----

REVOKE ALL ON ALL FUNCTIONS IN SCHEMA lease_outbox FROM PUBLIC;

DO $$
DECLARE
  v_user text := coalesce(nullif(current_setting('lease_gate.user', true), ''), 'lease_gate_user');
  v_keeper text := coalesce(nullif(current_setting('lease_gate.keeper', true), ''), 'lease_gate_keeper');
BEGIN
  EXECUTE format('GRANT USAGE ON SCHEMA lease_outbox TO %I, %I', v_user, v_keeper);
  EXECUTE format('GRANT SELECT ON lease_outbox.item TO %I, %I', v_user, v_keeper);
  EXECUTE format('GRANT EXECUTE ON FUNCTION lease_outbox.version, lease_outbox.status TO %I, %I', v_user, v_keeper);
  EXECUTE format('GRANT EXECUTE ON FUNCTION lease_outbox.enqueue, lease_outbox.withdraw TO %I', v_user);
  EXECUTE format('GRANT EXECUTE ON FUNCTION lease_outbox.due, lease_outbox.take, lease_outbox.settle, lease_outbox.report, '
                 'lease_outbox.resolve TO %I', v_keeper);
END $$;
