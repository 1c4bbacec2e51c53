-- What became of each file, and the outbox's functions that depend on it. It follows outbox.sql.

CREATE TABLE IF NOT EXISTS lease_outbox.fate (
  kind       text COLLATE "C",
  name       text COLLATE "C",
  fate       text NOT NULL CHECK (fate IN ('kept', 'quarantined', 'restored', 'deleted')),
  decided_at timestamptz NOT NULL,
  reason     text,   -- such as the column that kept it
  PRIMARY KEY (kind, name)
);

DO $$ BEGIN
  IF to_regclass('lease_outbox.fate_by_time') IS NULL THEN
    CREATE INDEX fate_by_time ON lease_outbox.fate (decided_at) WHERE fate <> 'quarantined';
  END IF;
END $$;

CREATE OR REPLACE FUNCTION lease_outbox.is_quarantined(p_kind text, p_key text) RETURNS boolean LANGUAGE sql AS $$
  SELECT EXISTS (SELECT FROM lease_outbox.fate f WHERE f.kind = p_kind AND f.name = p_key AND f.fate = 'quarantined')
$$;

-- Replaces the keys' fates. A restored file loses its waiting row. Locks: those rows, then the fates in the order of their keys.
CREATE OR REPLACE FUNCTION lease_outbox.remember(p_kind text, p_keys text[], p_fate text, p_reason text) RETURNS void
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET enable_seqscan = off SET jit = off AS $$
BEGIN
  DELETE FROM lease_outbox.item i WHERE p_fate = 'restored' AND i.kind = p_kind AND i.name = ANY (p_keys) AND (i.serial IS NULL) IS TRUE;
  INSERT INTO lease_outbox.fate
  SELECT p_kind, q.name, p_fate, clock_timestamp(), p_reason FROM (SELECT DISTINCT k COLLATE "C" AS name FROM unnest(p_keys) k) q ORDER BY q.name
  ON CONFLICT (kind, name) DO UPDATE SET fate = EXCLUDED.fate, decided_at = EXCLUDED.decided_at, reason = EXCLUDED.reason;
END
$$;

-- The last statement of a transaction that added references p_seconds ago, when the keys had no row. It stands for `reference`, but
-- holds the locks only for the commit, so that transactions which assign the same key do not queue. It withdraws nothing, because
-- the transaction itself may have enqueued a key since. Returns the keys for which it is too late. Locks: the keys, in order.
CREATE OR REPLACE FUNCTION lease_outbox.confirm(p_kind text, p_keys text[], p_seconds float8) RETURNS SETOF text
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET enable_seqscan = off SET jit = off AS $$
DECLARE
  v_since constant timestamptz := statement_timestamp() - p_seconds * interval '1 s';
BEGIN
  INSERT INTO lease_outbox.item AS i (kind, name)
  SELECT p_kind, q.name FROM (SELECT DISTINCT k COLLATE "C" AS name FROM unnest(p_keys) k) q ORDER BY q.name
  ON CONFLICT ON CONSTRAINT item_pkey DO UPDATE SET has_begun = i.has_begun;
  DELETE FROM lease_outbox.item i WHERE i.kind = p_kind AND i.name = ANY (p_keys) AND i.due_at IS NULL;
  UPDATE lease_outbox.item i SET payload = NULL, due_at = clock_timestamp()
   WHERE i.kind = p_kind AND i.name = ANY (p_keys) AND (i.serial IS NULL) IS TRUE AND lease_outbox.is_quarantined(i.kind, i.name);
  RETURN QUERY
  SELECT i.name FROM lease_outbox.item i WHERE i.kind = p_kind AND i.name = ANY (p_keys) AND i.has_begun
  UNION
  SELECT f.name FROM lease_outbox.fate f WHERE f.kind = p_kind AND f.name = ANY (p_keys) AND f.fate = 'deleted' AND (f.decided_at >= v_since) IS TRUE;
END
$$;

-- A fate is kept for a year and a month, so that a yearly audit finds it. Locks: the old ones, with SKIP LOCKED.
CREATE OR REPLACE FUNCTION lease_outbox.forget_fates() RETURNS void LANGUAGE plpgsql SET enable_seqscan = off AS $$
BEGIN
  DELETE FROM lease_outbox.fate f WHERE f.ctid = ANY (ARRAY(
    SELECT x.ctid FROM lease_outbox.fate x WHERE x.fate <> 'quarantined' AND x.decided_at < now() - interval '400 days'
     LIMIT 1000 FOR UPDATE SKIP LOCKED));
END
$$;
