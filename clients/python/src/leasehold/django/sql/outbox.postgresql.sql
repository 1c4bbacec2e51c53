-- A login that cannot create the gate's roles keeps their privileges for itself.
DO $$
BEGIN
  PERFORM set_config(w.setting, current_user, false)
     FROM (VALUES ('lease_gate.user', 'lease_gate_user'), ('lease_gate.keeper', 'lease_gate_keeper')) w (setting, role)
    WHERE coalesce(current_setting(w.setting, true), '') = '' AND to_regrole(w.role) IS NULL
      AND NOT (SELECT r.rolsuper OR r.rolcreaterole FROM pg_roles r WHERE r.rolname = current_user);
END
$$;

-- The SQL gate: turns a stale worker away where its effect lands.
--
-- One file for any PostgreSQL 14 or later that receives effects. It stands alone: schema lease_gate, nothing of the coordinator's
-- database. This comment is the manual.
--
--   psql -1 -v ON_ERROR_STOP=1 -f gate.sql 'host=… dbname=… user=<the database''s owner>'
--
-- Load it again to upgrade; what the gate remembers stays. An older file refuses to replace a newer one. Two roles get the
-- rights, made here if the loader may do so: lease_gate_user (the effects) and lease_gate_keeper (floors, purge). To have others
-- instead: SET "lease_gate.user" = 'app'; SET "lease_gate.keeper" = 'ops' in the session that loads.
--
-- WHAT IT IS FOR
--
-- A worker got a lease: a fence (a number that grows with every grant, over all leases and kinds) and a claim id (the grant's identity).
-- It was paused, its lease lapsed, somebody else was granted a higher fence, and now it wakes up and writes. Nothing on the
-- worker's side can be sure to stop it; the place where it writes can, because it has seen the higher fence. So: in the
-- transaction of the effect, before the effect,
--
--   BEGIN;
--   SELECT lease_gate.require('file/f1', 41, '0b7e…', 'settle');    -- raises LE101 if stale: the transaction dies
--   UPDATE account …;                                               -- unless it said 'duplicate'
--   COMMIT;
--
-- THE RULE, per resource (a name of your choice: what the effect is about, the same for all who contend for it)
--
--   stale       the fence is below the resource's floor, below the highest fence admitted before, or equal to that one with another
--               claim id. Nothing is remembered. It will never be admitted: stop.
--   duplicate   not stale, and this effect was admitted before, under whatever fence. It is done: leave it out, go on.
--   admit       anything else. The fence and its claim id are now the highest; the effect, if named, is remembered.
--
-- They are judged in this order. An effect is named by a key of your own (`settle`, a message's id): once admitted for a resource
-- it is a duplicate there for every later fence too, so that a successor finds what its predecessor has done. Memory and effect are one
-- transaction: rolled back (also to a savepoint), neither happened. Without an effect key nothing is ever a duplicate.
--
-- CALLS, one round trip each
--
--   admit(resource text, fence bigint, claim_id uuid, effect text = NULL) → text             the verdict: stale | duplicate | admit
--   require(resource, fence, claim_id, effect = NULL) → text                                  duplicate | admit; raises LE101 if stale
--   require_shared(resource, fence, claim_id, effect = NULL) → text                           as require; one grant's calls do not wait for each other
--   admit_each(resources text[], fences bigint[], claim_ids uuid[], effects text[] = NULL)    a row per entry, in their order:
--                                                → (ord int, resource text, verdict text)
--   admit_each(resources text[], fence bigint, claim_id uuid, effect text = NULL)             one grant over many resources
--   require_each(…) as both admit_each                                                        raises LE101 if any is stale; none is remembered
--   raise_floor(resources text[], min_fences bigint[]) → int                                  how many rose. For keepers
--   purge(below bigint, effects_before timestamptz = NULL, at_most int = 10000)               see FORGETTING. For keepers
--                                                → (resources int, effects int)
--   expire(fence_floor bigint, live_fences bigint[], effects_before = NULL, at_most = 10000)  likewise
--   version() → int
--
-- A resource may come several times in one call; entries count in their order. An array of one entry is no faster than the plain
-- call: use admit for one, admit_each for many.
--
-- ERRORS
--
--   LE101  stale (require, require_each). DETAIL is JSON: resource, fence, claim_id, highest, highest_claim_id, min_fence. A worker
--          that gets it stops; to do it again is useless.
--   22023  an argument that cannot be: null, an empty or over-long name, a fence outside of 1 … 2^53 - 1, arrays of different length.
--   40001  two transactions met under REPEATABLE READ or SERIALIZABLE, or a purge met this call. Do the whole transaction again.
--   40P01  a deadlock with locks of your own. Likewise.
--   55P03  lock_timeout, see below. Likewise.
--   LE102  the file is older than what is loaded.
--
-- LOCKS
--
-- A call that admits holds its resource until its transaction ends, against other calls about the same resource and nobody else: two
-- effects on one resource come one after the other, and a lower fence that waited behind a higher one is refused. The set-based
-- forms take them in the order of the names (COLLATE "C"); who makes several plain calls in one transaction does well to keep that
-- order. Who is stale by what is committed is told so without waiting and holds nothing; who finds out only after it waited for
-- the other holds the resource until its transaction ends, so end it.
-- require_shared is for the parallel parts of one run. Once a transaction of the grant has committed, later ones hold the resource
-- together, against every other grant. Use it for one resource in a transaction, and do not mix it with the other calls.
-- Nothing here waits without end only if you say so. In the effect's transaction: SET LOCAL lock_timeout = '2s', and
-- idle_in_transaction_session_timeout for the session, so that a worker paused in its transaction does not keep its successor out for ever.
--
-- FLOORS
--
-- lease.state (or a result) says in `min_fence` which fences are stale for good, from the moment that the lease lapsed or was given up,
-- before a successor comes. (A finish shuts out those before it, not itself: its own effects may still be under way.) raise_floor
-- takes that in: as often, as late and in whatever order you like, a floor never goes down. After it has committed, no lower fence
-- gets in, and none is in the middle of its transaction. Floors close the gate earlier; it is safe without.
--
-- FORGETTING
--
-- A row per resource is kept until purge(below) is told that no fence lower than `below` need ever be admitted again, for any resource.
-- (Right now that is the lowest fence of all leases that are held: SELECT min(fence) FROM lease.leases WHERE state = 'held'; a lower
-- one where effects of leases that have finished may still be on their way, as on a topic. Too high a number turns live workers away;
-- none lets a stale one in.) From then on the gate refuses every fence below, known resource or not, and so may forget a resource whose
-- highest fence is below and whose floor is not above: what it remembered could only refuse what is refused anyway. Effects are
-- forgotten only if they were admitted before `effects_before` too and their fence is below: forget those that no later grant will ask
-- for, because their lease has reached a final state. NULL keeps all. Call it until it returns zeros.
--
-- expire does the same with the row of the coordinator's view lease.fence_floor. It goes on admitting live_fences, so one long-lived
-- lease does not keep everything after it.
--
-- WHAT IT TRUSTS
--
-- Who may call it: the fence that it is given is believed. It protects from who is late, not from who lies (a caller who names the
-- highest fence there is shuts everybody else out). Nobody can write its tables but through these functions; users may read them.

DO $$ BEGIN PERFORM pg_advisory_xact_lock(1279611205, 100); END $$;    -- one loader at a time, where the file is one transaction

DO $$
DECLARE v_loaded int;
BEGIN
  -- What stands in a schema of somebody else's may be a trap.
  IF EXISTS (SELECT 1 FROM pg_catalog.pg_namespace n JOIN pg_catalog.pg_roles r ON r.oid = n.nspowner
              WHERE n.nspname = 'lease_gate' AND r.rolname <> current_user) THEN
    RAISE EXCEPTION 'schema lease_gate is owned by another role' USING ERRCODE = '42501', HINT = 'Load the file as the owner of the schema.';
  END IF;
  IF to_regprocedure('lease_gate.version()') IS NOT NULL THEN
    EXECUTE 'SELECT lease_gate.version()' INTO v_loaded;
    IF v_loaded > 3 THEN
      RAISE EXCEPTION 'this file is version 3 of the gate, and version % is loaded', v_loaded USING ERRCODE = 'LE102';
    END IF;
  END IF;
END $$;

CREATE SCHEMA IF NOT EXISTS lease_gate;

CREATE OR REPLACE FUNCTION lease_gate.version() RETURNS int LANGUAGE sql IMMUTABLE AS 'SELECT 3';

-- What is remembered of a resource. Fence 0: nobody was admitted yet, there is only a floor. No CHECK constraints: two of them took as
-- long as the rest of a call, and nobody but the functions below writes here.
CREATE TABLE IF NOT EXISTS lease_gate.resource (
  resource  text COLLATE "C" PRIMARY KEY,
  fence     bigint NOT NULL DEFAULT 0,
  claim_id  uuid,
  min_fence bigint NOT NULL DEFAULT 0
) WITH (fillfactor = 70);                                               -- room for the next fence in the same page

-- Effects that were admitted, and under whose fence.
CREATE TABLE IF NOT EXISTS lease_gate.effect (
  resource    text COLLATE "C",
  effect      text COLLATE "C",
  fence       bigint NOT NULL,
  claim_id    uuid NOT NULL,
  admitted_at timestamptz NOT NULL DEFAULT clock_timestamp(),
  PRIMARY KEY (resource, effect)
);

-- With these, forgetting reads what it deletes instead of everything that is kept.
CREATE INDEX IF NOT EXISTS resource_by_fence ON lease_gate.resource (greatest(fence, min_fence - 1));
CREATE INDEX IF NOT EXISTS effect_by_fence ON lease_gate.effect (fence);
CREATE INDEX IF NOT EXISTS effect_by_time ON lease_gate.effect (admitted_at);

-- Fences below this number are refused for every resource. A sequence, because its value is the same for every snapshot: a
-- transaction that began before a purge, and so does not see that a row has gone, sees that the base has risen.
CREATE SEQUENCE IF NOT EXISTS lease_gate.base MINVALUE 0 START 0;

-- Fences below fence_floor are refused for every resource, except live_fences.
CREATE TABLE IF NOT EXISTS lease_gate.fence_floor (
  singleton   boolean PRIMARY KEY DEFAULT true CHECK (singleton),
  fence_floor bigint NOT NULL DEFAULT 0,
  live_fences bigint[] NOT NULL DEFAULT '{}'
);
INSERT INTO lease_gate.fence_floor DEFAULT VALUES ON CONFLICT DO NOTHING;
-- The highest floor that expire was called with, visible to every snapshot. Only lower fences need the table.
CREATE SEQUENCE IF NOT EXISTS lease_gate.expiring MINVALUE 0 START 0;

-- The lock waits for a running expire, and raises 40001 in a snapshot from before one.
CREATE OR REPLACE FUNCTION lease_gate.is_expired(p_fence bigint) RETURNS boolean
LANGUAGE plpgsql AS $$
BEGIN
  IF p_fence >= coalesce(pg_sequence_last_value('lease_gate.expiring'), 0) THEN
    RETURN false;
  END IF;
  RETURN (SELECT p_fence < f.fence_floor AND p_fence <> ALL (f.live_fences) FROM lease_gate.fence_floor f FOR SHARE);
END
$$;

-- Raises 22023 for what is no name, fence or claim id. Part of the functions below.
CREATE OR REPLACE FUNCTION lease_gate.refuse_argument(p_resource text, p_fence bigint, p_claim_id uuid, p_effect text) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  RAISE EXCEPTION 'invalid gate arguments: resource %, fence %, claim id %, effect %', coalesce(quote_literal(left(p_resource, 100)), 'null'),
    coalesce(p_fence::text, 'null'), coalesce(p_claim_id::text, 'null'), coalesce(quote_literal(left(p_effect, 100)), 'none')
    USING ERRCODE = '22023', HINT = 'Names have 1 to 1300 bytes, fences are 1 to 2^53 - 1, and only the effect may be null.';
END
$$;

-- Raises LE101. Part of the functions below.
CREATE OR REPLACE FUNCTION lease_gate.refuse_stale(p_resource text, p_fence bigint, p_claim_id uuid) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  v_row lease_gate.resource; v_floor bigint;
BEGIN
  SELECT * INTO v_row FROM lease_gate.resource r WHERE r.resource = p_resource;
  v_floor := greatest(v_row.min_fence, (SELECT b.last_value FROM lease_gate.base b),
                      (SELECT f.fence_floor FROM lease_gate.fence_floor f WHERE p_fence <> ALL (f.live_fences)));
  RAISE EXCEPTION 'stale: fence % of % is outdated', p_fence, p_resource
    USING ERRCODE = 'LE101',
          DETAIL = json_build_object('resource', p_resource, 'fence', p_fence, 'claim_id', p_claim_id, 'highest', coalesce(v_row.fence, 0),
                                     'highest_claim_id', v_row.claim_id, 'min_fence', v_floor)::text,
          HINT = 'The lease has ended or was granted to another holder. Stop; do not apply this effect.';
END
$$;

-- The verdict on one effect. Outcomes in order: stale, duplicate, admit (see THE RULE). Locks: the resource's row.
CREATE OR REPLACE FUNCTION lease_gate.admit(p_resource text, p_fence bigint, p_claim_id uuid, p_effect text DEFAULT NULL) RETURNS text
LANGUAGE plpgsql VOLATILE SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  v_fence bigint; v_claim uuid; v_floor bigint; v_base bigint;
BEGIN
  IF (p_fence BETWEEN 1 AND 9007199254740991 AND p_claim_id IS NOT NULL AND octet_length(p_resource) BETWEEN 1 AND 1300
      AND (p_effect IS NULL OR octet_length(p_effect) BETWEEN 1 AND 1300)) IS NOT TRUE THEN
    PERFORM lease_gate.refuse_argument(p_resource, p_fence, p_claim_id, p_effect);
  END IF;

  -- Fences only rise: who is stale by an old view is stale for good, and needs no lock.
  SELECT r.fence, r.claim_id, r.min_fence, b.last_value INTO v_fence, v_claim, v_floor, v_base
    FROM lease_gate.base b LEFT JOIN lease_gate.resource r ON r.resource = p_resource;
  IF p_fence < v_base OR p_fence < v_floor OR p_fence < v_fence OR (p_fence = v_fence AND p_claim_id <> v_claim) OR lease_gate.is_expired(p_fence) THEN
    RETURN 'stale';
  END IF;

  -- Locks the row in any case, and judges it as it is then.
  INSERT INTO lease_gate.resource AS r (resource, fence, claim_id) VALUES (p_resource, p_fence, p_claim_id)
  ON CONFLICT (resource) DO UPDATE SET fence = EXCLUDED.fence, claim_id = EXCLUDED.claim_id
   WHERE r.fence < EXCLUDED.fence AND r.min_fence <= EXCLUDED.fence;
  IF NOT FOUND THEN
    SELECT r.fence, r.claim_id, r.min_fence INTO v_fence, v_claim, v_floor FROM lease_gate.resource r WHERE r.resource = p_resource;
    IF (p_fence = v_fence AND p_claim_id = v_claim AND p_fence >= v_floor) IS NOT TRUE THEN
      RETURN 'stale';
    END IF;
  END IF;
  -- The row may be a new one only because a purge has just taken the old one away: then the base was raised before.
  IF p_fence < (SELECT b.last_value FROM lease_gate.base b) OR lease_gate.is_expired(p_fence) THEN
    RAISE EXCEPTION 'the gate was purged concurrently' USING ERRCODE = '40001';
  END IF;

  IF p_effect IS NOT NULL THEN
    INSERT INTO lease_gate.effect (resource, effect, fence, claim_id) VALUES (p_resource, p_effect, p_fence, p_claim_id)
    ON CONFLICT DO NOTHING;
    IF NOT FOUND THEN
      RETURN 'duplicate';
    END IF;
  END IF;
  RETURN 'admit';
END
$$;

-- The same, but LE101 instead of stale.
CREATE OR REPLACE FUNCTION lease_gate.require(p_resource text, p_fence bigint, p_claim_id uuid, p_effect text DEFAULT NULL) RETURNS text
LANGUAGE plpgsql VOLATILE SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  v_verdict text := lease_gate.admit(p_resource, p_fence, p_claim_id, p_effect);
BEGIN
  IF v_verdict = 'stale' THEN
    PERFORM lease_gate.refuse_stale(p_resource, p_fence, p_claim_id);
  END IF;
  RETURN v_verdict;
END
$$;

-- Whether this grant is the resource's highest and not stale. If so, share-locks the row. Part of require_shared.
CREATE OR REPLACE FUNCTION lease_gate.share(p_resource text, p_fence bigint, p_claim_id uuid) RETURNS boolean
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  PERFORM FROM lease_gate.resource s
    WHERE s.resource = p_resource AND s.fence = p_fence AND s.claim_id = p_claim_id AND s.min_fence <= p_fence FOR SHARE;
  RETURN FOUND AND p_fence >= (SELECT last_value FROM lease_gate.base) AND NOT lease_gate.is_expired(p_fence);
END
$$;

-- As require. Locks: the resource's row, shared unless this is the grant's first transaction. The others wait for that one on an advisory
-- lock, because a wait for the row would leave each of them with an exclusive lock in turn.
CREATE OR REPLACE FUNCTION lease_gate.require_shared(p_resource text, p_fence bigint, p_claim_id uuid, p_effect text DEFAULT NULL)
RETURNS text LANGUAGE plpgsql VOLATILE SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  v_first bigint := hashtextextended('lease_gate ' || p_resource, p_fence);
  v_is_shared boolean := lease_gate.share(p_resource, p_fence, p_claim_id);
BEGIN
  IF NOT v_is_shared AND NOT pg_try_advisory_xact_lock(v_first) THEN
    PERFORM pg_advisory_xact_lock_shared(v_first);
    v_is_shared := lease_gate.share(p_resource, p_fence, p_claim_id);
  END IF;
  IF NOT v_is_shared OR octet_length(p_effect) NOT BETWEEN 1 AND 1300 THEN
    RETURN lease_gate.require(p_resource, p_fence, p_claim_id, p_effect);
  END IF;
  INSERT INTO lease_gate.effect SELECT p_resource, p_effect, p_fence, p_claim_id WHERE p_effect IS NOT NULL ON CONFLICT DO NOTHING;
  RETURN CASE WHEN FOUND OR p_effect IS NULL THEN 'admit' ELSE 'duplicate' END;
END
$$;

-- The verdicts on many effects, as if admit were called for each in turn. Outcomes as there. Locks: the rows of all resources, in the
-- order of their names, also of those that turn out to be stale.
CREATE OR REPLACE FUNCTION lease_gate.admit_each(p_resources text[], p_fences bigint[], p_claim_ids uuid[], p_effects text[] DEFAULT NULL)
RETURNS TABLE (ord int, resource text, verdict text)
LANGUAGE plpgsql VOLATILE SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
#variable_conflict use_column
DECLARE
  v_count int := coalesce(cardinality(p_resources), 0);
  v_base bigint; v_bad int; v_verdict text[]; v_created text[];
BEGIN
  IF v_count <> coalesce(cardinality(p_fences), 0) OR v_count <> coalesce(cardinality(p_claim_ids), 0)
     OR (p_effects IS NOT NULL AND v_count <> cardinality(p_effects)) THEN
    RAISE EXCEPTION 'the gate needs a fence, a claim id and, if any, an effect for each resource' USING ERRCODE = '22023';
  END IF;
  SELECT u.ord INTO v_bad
    FROM unnest(p_resources, p_fences, p_claim_ids, p_effects) WITH ORDINALITY u (resource, fence, claim, effect, ord)
   WHERE (u.fence BETWEEN 1 AND 9007199254740991 AND u.claim IS NOT NULL AND octet_length(u.resource) BETWEEN 1 AND 1300
          AND (u.effect IS NULL OR octet_length(u.effect) BETWEEN 1 AND 1300)) IS NOT TRUE
   ORDER BY u.ord LIMIT 1;
  IF FOUND THEN
    PERFORM lease_gate.refuse_argument(p_resources[v_bad], p_fences[v_bad], p_claim_ids[v_bad], p_effects[v_bad]);
  END IF;

  -- Locks all rows in order, in one pass; those that are not there yet come in as a resource that nobody was admitted to.
  WITH seen AS (
    INSERT INTO lease_gate.resource AS r (resource)
    SELECT DISTINCT u.resource COLLATE "C" FROM unnest(p_resources) u (resource) ORDER BY 1
    ON CONFLICT (resource) DO UPDATE SET fence = r.fence WHERE false
    RETURNING r.resource)
  SELECT array_agg(seen.resource) INTO v_created FROM seen;
  SELECT b.last_value INTO v_base FROM lease_gate.base b;

  -- Before an entry the highest is what stands in the table, or what came in before it. An entry that is refused raises nothing:
  -- its fence is below the floor, or not above the highest.
  WITH asked AS MATERIALIZED (
         SELECT u.ord, u.resource COLLATE "C" AS resource, u.fence, u.claim, u.effect COLLATE "C" AS effect, r.fence AS stored, r.claim_id AS stored_claim,
                u.fence >= greatest(r.min_fence, v_base) AND NOT lease_gate.is_expired(u.fence) AS is_above_floor
           FROM unnest(p_resources, p_fences, p_claim_ids, p_effects) WITH ORDINALITY u (resource, fence, claim, effect, ord)
           JOIN lease_gate.resource r ON r.resource = u.resource),
       compared AS (
         SELECT a.*,
                greatest(a.stored, max(a.fence) FILTER (WHERE a.is_above_floor)
                  OVER (PARTITION BY a.resource ORDER BY a.ord ROWS BETWEEN UNBOUNDED PRECEDING AND 1 PRECEDING)) AS highest,
                CASE WHEN a.fence = a.stored THEN a.stored_claim
                     ELSE first_value(a.claim) OVER (PARTITION BY a.resource, a.fence ORDER BY a.ord) END AS claim_of_fence
           FROM asked a),
       judged AS MATERIALIZED (
         SELECT c.*, NOT c.is_above_floor OR c.fence < c.highest OR c.claim <> c.claim_of_fence AS is_stale FROM compared c),
       risen AS (
         UPDATE lease_gate.resource r SET fence = j.fence, claim_id = j.claim
           FROM (SELECT DISTINCT ON (resource) resource, fence, claim FROM judged WHERE NOT is_stale ORDER BY resource, fence DESC, ord) j
          WHERE r.resource = j.resource AND r.fence < j.fence),
       done AS (
         INSERT INTO lease_gate.effect AS e (resource, effect, fence, claim_id)
         SELECT DISTINCT ON (resource, effect) resource, effect, fence, claim FROM judged WHERE NOT is_stale AND effect IS NOT NULL
          ORDER BY resource, effect, ord
         ON CONFLICT DO NOTHING RETURNING e.resource, e.effect)
  SELECT array_agg(CASE WHEN j.is_stale THEN 'stale'
                        WHEN j.effect IS NULL OR (d.effect IS NOT NULL AND j.turn = 1) THEN 'admit'
                        ELSE 'duplicate' END ORDER BY j.ord) INTO v_verdict
    FROM (SELECT judged.*, row_number() OVER (PARTITION BY judged.resource, judged.effect, judged.is_stale ORDER BY judged.ord) AS turn FROM judged) j
    LEFT JOIN done d ON d.resource = j.resource AND d.effect = j.effect;
  IF cardinality(v_verdict) <> v_count THEN   -- an old view has both the row that a purge took away and the new one
    RAISE EXCEPTION 'the gate was purged concurrently' USING ERRCODE = '40001';
  END IF;

  -- Whom nobody was admitted to leaves no trace; a purge that took an old row away at this moment raised the base before.
  IF v_created IS NOT NULL THEN
    DELETE FROM lease_gate.resource r WHERE r.resource = ANY (v_created) AND r.fence = 0;
  END IF;

  RETURN QUERY SELECT u.ord::int, u.resource, u.verdict FROM unnest(p_resources, v_verdict) WITH ORDINALITY u (resource, verdict, ord) ORDER BY u.ord;
END
$$;

-- One grant over many resources.
CREATE OR REPLACE FUNCTION lease_gate.admit_each(p_resources text[], p_fence bigint, p_claim_id uuid, p_effect text DEFAULT NULL)
RETURNS TABLE (ord int, resource text, verdict text)
LANGUAGE sql VOLATILE SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
  SELECT e.ord, e.resource, e.verdict
    FROM lease_gate.admit_each(p_resources, array_fill(p_fence, ARRAY[cardinality(p_resources)]),
                               array_fill(p_claim_id, ARRAY[cardinality(p_resources)]), array_fill(p_effect, ARRAY[cardinality(p_resources)])) e
   ORDER BY e.ord
$$;

-- The same, but LE101 if any is stale; it names the first.
CREATE OR REPLACE FUNCTION lease_gate.require_each(p_resources text[], p_fences bigint[], p_claim_ids uuid[], p_effects text[] DEFAULT NULL)
RETURNS TABLE (ord int, resource text, verdict text)
LANGUAGE plpgsql VOLATILE SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
#variable_conflict use_column
BEGIN
  FOR ord, resource, verdict IN SELECT e.ord, e.resource, e.verdict FROM lease_gate.admit_each(p_resources, p_fences, p_claim_ids, p_effects) e ORDER BY e.ord LOOP
    IF verdict = 'stale' THEN
      PERFORM lease_gate.refuse_stale(p_resources[ord], p_fences[ord], p_claim_ids[ord]);
    END IF;
    RETURN NEXT;
  END LOOP;
END
$$;

CREATE OR REPLACE FUNCTION lease_gate.require_each(p_resources text[], p_fence bigint, p_claim_id uuid, p_effect text DEFAULT NULL)
RETURNS TABLE (ord int, resource text, verdict text)
LANGUAGE sql VOLATILE SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
  SELECT e.ord, e.resource, e.verdict
    FROM lease_gate.require_each(p_resources, array_fill(p_fence, ARRAY[cardinality(p_resources)]),
                                 array_fill(p_claim_id, ARRAY[cardinality(p_resources)]), array_fill(p_effect, ARRAY[cardinality(p_resources)])) e
   ORDER BY e.ord
$$;

-- Raises the floors of resources; null, and what is not above the present floor, changes nothing. Returns how many rose. Locks: the
-- resources' rows, in the order of their names. It waits for effects that are in hand: behind its commit, none with a lower fence is.
CREATE OR REPLACE FUNCTION lease_gate.raise_floor(p_resources text[], p_min_fences bigint[]) RETURNS int
LANGUAGE plpgsql VOLATILE SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  v_raised int;
BEGIN
  IF coalesce(cardinality(p_resources), 0) <> coalesce(cardinality(p_min_fences), 0)
     OR EXISTS (SELECT 1 FROM unnest(p_resources, p_min_fences) u (resource, floor)
                 WHERE (octet_length(u.resource) BETWEEN 1 AND 1300 AND coalesce(u.floor, 1) BETWEEN 0 AND 9007199254740992) IS NOT TRUE) THEN
    RAISE EXCEPTION 'the gate needs a floor of 0 to 2^53 or null for each resource, whose name has 1 to 1300 bytes' USING ERRCODE = '22023';
  END IF;
  INSERT INTO lease_gate.resource AS r (resource, min_fence)
  SELECT u.resource COLLATE "C", max(u.floor) FROM unnest(p_resources, p_min_fences) u (resource, floor) WHERE u.floor > 0 GROUP BY 1 ORDER BY 1
  ON CONFLICT (resource) DO UPDATE SET min_fence = EXCLUDED.min_fence WHERE r.min_fence < EXCLUDED.min_fence;
  GET DIAGNOSTICS v_raised = ROW_COUNT;
  RETURN v_raised;
END
$$;

-- Refuses every fence below p_below from now on (also if this transaction is rolled back), and forgets what that makes needless,
-- p_at_most resources and as many effects. Locks: rows that nobody has in hand; the others stay for the next call. Waits for nobody.
CREATE OR REPLACE FUNCTION lease_gate.purge(p_below bigint, p_effects_before timestamptz DEFAULT NULL, p_at_most int DEFAULT 10000)
RETURNS TABLE (resources int, effects int)
LANGUAGE plpgsql VOLATILE SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  IF (p_below BETWEEN 1 AND 9007199254740991 AND p_at_most > 0) IS NOT TRUE THEN
    RAISE EXCEPTION 'purge needs a fence of 1 to 2^53 - 1 and a number of rows' USING ERRCODE = '22023';
  END IF;
  -- First the base, then the rows: an effect that does not find its row any more finds the base.
  PERFORM pg_advisory_xact_lock(1279611205, 101);                       -- two purges would set the base in any order
  IF p_below > (SELECT b.last_value FROM lease_gate.base b) THEN
    PERFORM setval('lease_gate.base', p_below);
  END IF;
  RETURN QUERY SELECT * FROM lease_gate.forget(p_below, '{}', p_effects_before, p_at_most);
END
$$;

-- Takes the published fence floor, in any order, and forgets as purge does. Locks: the floor, for which it waits while an effect of a
-- lower fence is in progress.
CREATE OR REPLACE FUNCTION lease_gate.expire(p_fence_floor bigint, p_live_fences bigint[], p_effects_before timestamptz DEFAULT NULL,
                                             p_at_most int DEFAULT 10000)
RETURNS TABLE (resources int, effects int)
LANGUAGE plpgsql VOLATILE SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  v_floor lease_gate.fence_floor;
BEGIN
  IF (p_fence_floor BETWEEN 0 AND 9007199254740991 AND p_fence_floor > ALL (p_live_fences) AND p_at_most > 0) IS NOT TRUE THEN
    RAISE EXCEPTION 'expire needs a floor of 0 to 2^53 - 1, an array of lower fences and a positive number of rows' USING ERRCODE = '22023';
  END IF;
  -- A fence stays live only if both floors admit it.
  UPDATE lease_gate.fence_floor f
     SET fence_floor = greatest(f.fence_floor, p_fence_floor),
         live_fences = ARRAY(SELECT DISTINCT u FROM unnest(f.live_fences || p_live_fences) u
                              WHERE (u >= f.fence_floor OR u = ANY (f.live_fences)) AND (u >= p_fence_floor OR u = ANY (p_live_fences)))
  RETURNING * INTO v_floor;
  PERFORM setval('lease_gate.expiring', v_floor.fence_floor);
  RETURN QUERY SELECT * FROM lease_gate.forget(v_floor.fence_floor, v_floor.live_fences, p_effects_before, p_at_most);
END
$$;

-- Deletes what only concerns refused fences. Part of purge and expire.
CREATE OR REPLACE FUNCTION lease_gate.forget(p_below bigint, p_live bigint[], p_effects_before timestamptz, p_at_most int)
RETURNS TABLE (resources int, effects int) LANGUAGE plpgsql
SET plan_cache_mode = force_custom_plan SET enable_seqscan = off SET enable_bitmapscan = off SET jit = off AS $$
BEGIN
  DELETE FROM lease_gate.resource r
   WHERE r.resource = ANY (ARRAY(SELECT o.resource FROM lease_gate.resource o
                                  WHERE greatest(o.fence, o.min_fence - 1) < p_below AND o.fence <> ALL (p_live) LIMIT p_at_most FOR UPDATE SKIP LOCKED));
  GET DIAGNOSTICS resources = ROW_COUNT;
  DELETE FROM lease_gate.effect e
   WHERE e.ctid = ANY (ARRAY(SELECT o.ctid FROM lease_gate.effect o
                              WHERE o.fence < p_below AND o.fence <> ALL (p_live) AND o.admitted_at < p_effects_before LIMIT p_at_most FOR UPDATE SKIP LOCKED));
  GET DIAGNOSTICS effects = ROW_COUNT;
  RETURN NEXT;
END
$$;

-- ---- rights ----

REVOKE ALL ON ALL FUNCTIONS IN SCHEMA lease_gate FROM PUBLIC;
REVOKE ALL ON ALL TABLES IN SCHEMA lease_gate FROM PUBLIC;
REVOKE ALL ON ALL SEQUENCES IN SCHEMA lease_gate FROM PUBLIC;

DO $$
DECLARE
  v_user text := coalesce(nullif(current_setting('lease_gate.user', true), ''), 'lease_gate_user');
  v_keeper text := coalesce(nullif(current_setting('lease_gate.keeper', true), ''), 'lease_gate_keeper');
  v_role text;
BEGIN
  FOREACH v_role IN ARRAY ARRAY[v_user, v_keeper] LOOP
    IF NOT EXISTS (SELECT 1 FROM pg_catalog.pg_roles r WHERE r.rolname = v_role) THEN
      BEGIN
        EXECUTE format('CREATE ROLE %I NOLOGIN', v_role);
      EXCEPTION WHEN duplicate_object OR unique_violation THEN NULL;   -- somebody who loads it into another database was faster
      END;
    END IF;
    EXECUTE format('GRANT USAGE ON SCHEMA lease_gate TO %I', v_role);
    EXECUTE format('GRANT SELECT ON lease_gate.resource, lease_gate.effect, lease_gate.base, lease_gate.fence_floor TO %I', v_role);
    EXECUTE format('GRANT EXECUTE ON FUNCTION lease_gate.version() TO %I', v_role);
  END LOOP;
  EXECUTE format('GRANT EXECUTE ON FUNCTION lease_gate.admit(text, bigint, uuid, text), lease_gate.require(text, bigint, uuid, text), '
                 'lease_gate.require_shared(text, bigint, uuid, text), '
                 'lease_gate.admit_each(text[], bigint[], uuid[], text[]), lease_gate.admit_each(text[], bigint, uuid, text), '
                 'lease_gate.require_each(text[], bigint[], uuid[], text[]), lease_gate.require_each(text[], bigint, uuid, text) TO %I', v_user);
  EXECUTE format('GRANT EXECUTE ON FUNCTION lease_gate.raise_floor(text[], bigint[]), lease_gate.purge(bigint, timestamptz, int), '
                 'lease_gate.expire(bigint, bigint[], timestamptz, int) TO %I', v_keeper);
END $$;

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
    IF v_loaded > 3 THEN
      RAISE EXCEPTION 'this file is version 3 of the outbox, and version % is loaded', v_loaded USING ERRCODE = 'LE102';
    END IF;
  END IF;
END $$;

CREATE SCHEMA IF NOT EXISTS lease_outbox;

CREATE OR REPLACE FUNCTION lease_outbox.version() RETURNS int LANGUAGE sql IMMUTABLE AS 'SELECT 3';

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
  PERFORM lease_outbox.commit_durably();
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
                 'lease_outbox.rerun, lease_outbox.raise_mark, lease_outbox.adopt TO %I', v_keeper);
END $$;
