-- The outbox for an application's PostgreSQL 14 or later. See docs/files/cleanup.md; 'leasectl outbox install' loads it after the gate,
-- and then fates.sql and forwarding.sql.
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
  IF current_setting('server_encoding') <> 'UTF8' AND to_regclass('lease_outbox.item') IS NULL THEN
    RAISE EXCEPTION 'this database is encoded in %, and the outbox needs UTF8 to keep keys exactly', current_setting('server_encoding')
      USING ERRCODE = 'LE020';
  END IF;
  IF to_regprocedure('lease_outbox.version()') IS NOT NULL THEN
    EXECUTE 'SELECT lease_outbox.version()' INTO v_loaded;
    IF v_loaded > 4 THEN
      RAISE EXCEPTION 'this file is version 4 of the outbox, and version % is loaded', v_loaded USING ERRCODE = 'LE102';
    END IF;
  END IF;
END $$;

CREATE SCHEMA IF NOT EXISTS lease_outbox;

CREATE OR REPLACE FUNCTION lease_outbox.version() RETURNS int LANGUAGE sql IMMUTABLE AS 'SELECT 4';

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

-- What tells this outbox from its copies; see lease_outbox.identify. The kind '' dates the installation.
CREATE TABLE IF NOT EXISTS lease_outbox.source (
  kind   text COLLATE "C" PRIMARY KEY,
  mark   bigint NOT NULL,   -- when a forwarder last worked for the kind, in microseconds
  origin text               -- the place where that was; for the kind '', where the outbox was installed
);

-- The forwarder's copy of what operators have decided, for a new installation. The kind '' says that the copy is complete.
CREATE TABLE IF NOT EXISTS lease_outbox.decision (
  kind          text COLLATE "C",
  name          text COLLATE "C",   -- a transfer or a period; '' for the kind's pause
  decided_at    bigint NOT NULL,    -- in microseconds
  decision      text NOT NULL,
  retried_after bigint,
  PRIMARY KEY (kind, name)
);

-- The wait is bounded, because the application's new transactions queue behind it.
DO $$
DECLARE v_timeout constant text := current_setting('lock_timeout');
BEGIN
  IF NOT EXISTS (SELECT FROM pg_catalog.pg_attribute a WHERE a.attrelid = 'lease_outbox.item'::regclass AND a.attname = 'has_begun') THEN
    PERFORM set_config('lock_timeout', '3s', true);
    ALTER TABLE lease_outbox.item ADD COLUMN has_begun boolean NOT NULL DEFAULT false;   -- as far as this database was told
    PERFORM set_config('lock_timeout', v_timeout, true);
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
  DELETE FROM lease_outbox.item i WHERE i.kind = withdraw.kind AND i.name = key AND (i.serial IS NULL) IS TRUE
     AND (i.due_at IS NULL OR NOT lease_outbox.is_quarantined(i.kind, i.name)) RETURNING i.due_at INTO v_due;
  RETURN CASE WHEN NOT FOUND THEN 'too_late' WHEN v_due IS NULL THEN 'none' ELSE 'withdrawn' END;
END
$$;

-- As enqueue for each key. Locks: the rows, in the order of their keys.
CREATE OR REPLACE FUNCTION lease_outbox.enqueue_all(kind text, keys text[], payload jsonb DEFAULT NULL, delay interval DEFAULT NULL)
RETURNS void LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  v_due constant timestamptz := clock_timestamp() + coalesce(delay, '0');
BEGIN
  payload := nullif(payload, 'null');
  PERFORM lease_outbox.check_arguments(kind, CASE WHEN keys IS NOT NULL THEN 'key' END, payload, delay);
  PERFORM lease_outbox.check_arguments(kind, k, NULL, NULL) FROM unnest(keys) k
    WHERE (octet_length(convert_to(k, 'UTF8')) BETWEEN 1 AND 1200 AND k COLLATE "C" !~ '^~bundle/|[\u0001-\u001F\u007F-\u009F]') IS NOT TRUE;
  INSERT INTO lease_outbox.item AS i (kind, name, payload, due_at)
  SELECT kind, q.name, payload::text, v_due FROM (SELECT DISTINCT k COLLATE "C" AS name FROM unnest(keys) k) q ORDER BY q.name
  ON CONFLICT ON CONSTRAINT item_pkey DO UPDATE SET
    payload = CASE WHEN i.serial IS NULL THEN EXCLUDED.payload ELSE i.payload END,
    due_at = CASE WHEN i.serial IS NULL THEN EXCLUDED.due_at ELSE i.due_at END,
    next_payload = CASE WHEN i.serial IS NOT NULL THEN EXCLUDED.payload END,
    next_due_at = CASE WHEN i.serial IS NOT NULL THEN EXCLUDED.due_at END;
END
$$;

-- For the transaction that adds a reference to the key. As withdraw, except that a row which was sent is 'sent' until
-- begin_work: a worker that calls lock_sent will see the reference. The update makes that worker's older snapshot fail.
-- The purge of a quarantined file becomes a check that is due now, so that a worker brings the file back.
CREATE OR REPLACE FUNCTION lease_outbox.reference(kind text, key text) RETURNS text
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  v_row lease_outbox.item;
BEGIN
  PERFORM lease_outbox.check_arguments(kind, key, NULL, NULL);
  INSERT INTO lease_outbox.item AS i (kind, name) VALUES (kind, key)
  ON CONFLICT ON CONSTRAINT item_pkey DO UPDATE SET has_begun = i.has_begun RETURNING i.* INTO v_row;
  IF v_row.serial IS NOT NULL THEN
    RETURN CASE WHEN v_row.has_begun THEN 'too_late' ELSE 'sent' END;
  ELSIF v_row.due_at IS NOT NULL AND lease_outbox.is_quarantined(kind, key) THEN
    UPDATE lease_outbox.item i SET payload = NULL, due_at = clock_timestamp() WHERE i.kind = reference.kind AND i.name = key;
    RETURN 'sent';
  END IF;
  DELETE FROM lease_outbox.item i WHERE i.kind = reference.kind AND i.name = key;
  RETURN CASE WHEN v_row.due_at IS NULL THEN 'none' ELSE 'withdrawn' END;
END
$$;

-- A worker's first statement, before it looks for references: those of the keys that were sent from this database.
-- Locks: their rows, in the order of their keys. A worker on a copy would finish the original's items in another store, so it
-- gets 55000.
CREATE OR REPLACE FUNCTION lease_outbox.lock_sent(kind text, keys text[]) RETURNS SETOF text
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET enable_seqscan = off SET jit = off AS $$
BEGIN
  IF (SELECT s.origin FROM lease_outbox.source s WHERE s.kind IN ('', lock_sent.kind) AND s.origin IS NOT NULL
       ORDER BY s.kind DESC LIMIT 1) <> lease_outbox.place()
     OR EXISTS (SELECT FROM lease_outbox.forwarder f WHERE f.kind = lock_sent.kind AND starts_with(f.refusal, 'this outbox is held')
                   AND f.seen_at > clock_timestamp() - interval '30 seconds') THEN
    RAISE EXCEPTION 'this outbox is held as a copy or a restore: stop this worker, and see leasectl stuck' USING ERRCODE = '55000';
  END IF;
  RETURN QUERY SELECT i.name FROM lease_outbox.item i
                WHERE i.kind = lock_sent.kind AND i.name = ANY (keys) AND (i.serial IS NOT NULL) IS TRUE ORDER BY i.name FOR UPDATE;
END
$$;

-- From the worker's commit on, a new reference to one of the keys is too late. Returns those that may be deleted: one that was
-- enqueued again with a delay is left to that later work.
CREATE OR REPLACE FUNCTION lease_outbox.begin_work(kind text, keys text[]) RETURNS SETOF text
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET enable_seqscan = off SET jit = off AS $$
BEGIN
  PERFORM lease_outbox.commit_durably();
  RETURN QUERY
  UPDATE lease_outbox.item i SET has_begun = true
   WHERE i.kind = begin_work.kind AND i.name = ANY (keys) AND (i.serial IS NOT NULL) IS TRUE
     AND (i.has_begun OR i.next_due_at > clock_timestamp() IS NOT TRUE)
  RETURNING i.name;
END
$$;

-- Otherwise a crash could undo a commit on which a deletion relied.
CREATE OR REPLACE FUNCTION lease_outbox.commit_durably() RETURNS void LANGUAGE plpgsql AS $$
BEGIN
  IF current_setting('synchronous_commit') = 'off' THEN
    PERFORM set_config('synchronous_commit', 'on', true);
  END IF;
END
$$;
