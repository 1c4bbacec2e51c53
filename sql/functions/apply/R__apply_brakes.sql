SET LOCAL ROLE lease_owner;

-- What slows a pool down: its rate, its budget, and the brake that acts while everything fails. A kind's row in lease.brake
-- changes only under the journal's lock, so each limit holds across all workers and coordinators.

-- After so many failures in a row; 0 for never. Splitting multiplies the calls of a kind with bundles.
CREATE OR REPLACE FUNCTION lease.brake_after(k lease.kind) RETURNS int
LANGUAGE sql IMMUTABLE AS $$ SELECT coalesce(k.brake_after, CASE WHEN k.bundle_max IS NULL THEN 0 ELSE 10 END) $$;

CREATE OR REPLACE FUNCTION lease.has_brakes(k lease.kind) RETURNS boolean
LANGUAGE sql IMMUTABLE AS $$ SELECT lease.brake_after(k) > 0 OR k.rate IS NOT NULL OR k.budget IS NOT NULL $$;

-- The most items that could ever be granted at once, or NULL.
CREATE OR REPLACE FUNCTION lease.size_max(k lease.kind) RETURNS int
LANGUAGE sql IMMUTABLE AS $$ SELECT least(k.max_held, k.rate, k.budget) $$;

CREATE OR REPLACE FUNCTION lease.next_probe(k lease.kind, p_probes int, p_at timestamptz) RETURNS timestamptz
LANGUAGE plpgsql STABLE AS $$
BEGIN
  RETURN p_at + least(lease.backoff_ms(k, p_probes + 1), 60000) * interval '1 ms';
END
$$;

-- The phase of lease.apply before the matching: counts failures in a row, and lets a resume release the brake and renew the
-- budget. A failure without retry says nothing about the target. A bundle has failed if none of its items has finished, and
-- one may be retried. A new item brings the next probe forward, and is its choice.
CREATE OR REPLACE FUNCTION lease.note_failures(p_batch lease.batch, p_inputs lease.input[], p_results lease.result[]) RETURNS void
LANGUAGE plpgsql AS $$
DECLARE
  k lease.kind;
  b lease.brake;
  v_was lease.brake;
  v_event text;
BEGIN
  FOREACH k IN ARRAY p_batch.kinds LOOP
    CONTINUE WHEN k.kind <> ALL (p_batch.braking);
    SELECT * INTO STRICT v_was FROM lease.brake x WHERE x.kind = k.kind;
    b := v_was;
    FOR v_event IN
      SELECT CASE WHEN (r).outcome = 'finished' AND ((r).count IS NULL OR NOT starts_with((r).payload, '{"finished":[]')) THEN 'success'
                  WHEN (r).outcome = 'finished' AND NOT EXISTS (
                         SELECT FROM json_array_elements((c).payload::json -> 'failed') g WHERE g ->> 'retry' IS DISTINCT FROM 'false')
                    THEN 'permanent'
                  WHEN (c).command = 'request' THEN 'new'
                  WHEN (r).outcome = 'resumed' THEN 'resume' ELSE 'failure' END
        FROM (SELECT unnest(p_inputs) AS c, unnest(p_results) AS r) u
       WHERE (c).kind = k.kind AND ((r).outcome = 'resumed' OR (r).outcome = 'finished' AND (c).command = 'finish'
                                    OR (r).outcome = 'failed' AND (c).retry IS NOT FALSE OR (r).outcome = 'released' AND (c).delay_ms > 0
                                    OR v_was.braked_at IS NOT NULL AND (c).command = 'request' AND coalesce((c).delay_ms, 0) = 0
                                       AND ((r).changes_lease OR (c).bundled > 0))
    LOOP
      IF v_event = 'resume' THEN
        b.budget_from := b.begun;
        b.is_spent := false;
      END IF;
      IF v_event = 'new' AND b.braked_at IS NOT NULL AND b.probe_at > p_batch.at + interval '5 seconds' THEN
        b.probe_at := p_batch.at + interval '5 seconds';
        b.probes := (b.probes + 2) / 3 * 3;
      ELSIF v_event IN ('success', 'resume') THEN
        b.failures := 0;
        b.probes := 0;
        b.braked_at := NULL;
      ELSIF v_event = 'failure' AND lease.brake_after(k) > 0 THEN
        b.failures := b.failures + 1;
        IF b.braked_at IS NULL AND b.failures >= lease.brake_after(k) THEN
          b.braked_at := p_batch.at;
          b.probe_at := lease.next_probe(k, 0, p_batch.at);
        END IF;
      END IF;
    END LOOP;
    IF b IS DISTINCT FROM v_was THEN
      UPDATE lease.brake x SET failures = b.failures, probes = b.probes, braked_at = b.braked_at, probe_at = b.probe_at,
                               budget_from = b.budget_from, is_spent = b.is_spent WHERE x.kind = k.kind;
    END IF;
  END LOOP;
END
$$;

-- How many leases and items may be granted now, NULL for any number, and from which ready_at on. Items that always fail must not
-- keep the brake on for the others. So a probe is of a lease with the fewest attempts: in turn the last, the first and the middle
-- one in the queue. `probe` names it, unless it has expired before.
DROP FUNCTION IF EXISTS lease.brake_room(lease.kind, timestamptz, timestamptz);
CREATE FUNCTION lease.brake_room(k lease.kind, INOUT first timestamptz, p_at timestamptz, OUT leases int, OUT items int, OUT probe text)
LANGUAGE plpgsql AS $$
DECLARE
  look_max constant int := 5000;   -- at each end; some milliseconds, once for each probe
  v_from constant timestamptz := first;
  b lease.brake;
BEGIN
  SELECT * INTO STRICT b FROM lease.brake x WHERE x.kind = k.kind;
  IF b.is_spent OR b.braked_at IS NOT NULL AND b.probe_at > p_at THEN
    leases := 0;
  ELSIF b.braked_at IS NOT NULL THEN
    leases := 1;
    WITH ready AS NOT MATERIALIZED (
           SELECT l.ready_at, l.lease, l.attempt, l.claim_id FROM lease.lease l
            WHERE l.kind = k.kind AND l.state = 'ready' AND l.ready_at BETWEEN v_from AND p_at
              AND (l.must_split OR l.items > lease.size_max(k)) IS NOT TRUE),
         ends AS ((SELECT * FROM ready ORDER BY ready_at, lease LIMIT look_max)
                  UNION (SELECT * FROM ready ORDER BY ready_at DESC, lease DESC LIMIT look_max))
    SELECT q.ready_at, CASE WHEN q.claim_id IS NULL THEN q.lease END INTO first, probe
      FROM (SELECT e.*, row_number() OVER (ORDER BY e.ready_at, e.lease) AS no, count(*) OVER () AS count
              FROM ends e WHERE e.attempt = (SELECT min(x.attempt) FROM ends x)) q
     WHERE q.no = CASE b.probes % 3 WHEN 0 THEN q.count WHEN 1 THEN 1 ELSE (q.count + 1) / 2 END;
    first := coalesce(first, v_from);
  END IF;
  IF k.rate IS NOT NULL THEN
    items := greatest(k.rate - b.granted + coalesce((lease.spent_before(k.kind, p_at - interval '1 second')).granted, b.granted), 0);
    IF k.rate_per_minute IS NOT NULL THEN
      items := least(items, greatest(
        k.rate_per_minute - b.granted + coalesce((lease.spent_before(k.kind, p_at - interval '1 minute')).granted, b.granted), 0));
    END IF;
  END IF;
END
$$;

CREATE OR REPLACE FUNCTION lease.lock_probe(k lease.kind, p_name text, p_limit int) RETURNS text[]
LANGUAGE plpgsql AS $$
BEGIN
  RETURN ARRAY(SELECT l.lease FROM lease.lease l WHERE l.kind = k.kind AND l.lease = p_name AND (l.state = 'ready') IS TRUE
                LIMIT p_limit FOR NO KEY UPDATE SKIP LOCKED);
END
$$;

-- The kind's totals at that time. NULL if it has granted nothing since.
CREATE OR REPLACE FUNCTION lease.spent_before(p_kind text, p_at timestamptz) RETURNS lease.spending
LANGUAGE sql AS $$ SELECT * FROM lease.spending s WHERE s.kind = p_kind AND s.at > p_at ORDER BY s.at, s.granted LIMIT 1 $$;

-- Counts the grant of these leases, and returns the first of them that fit the budget. Only an item's first grant uses that.
CREATE OR REPLACE FUNCTION lease.spend(k lease.kind, p_names text[], p_at timestamptz) RETURNS text[]
LANGUAGE plpgsql AS $$
DECLARE
  b lease.brake;
  v_room bigint;
  fitting record;
BEGIN
  UPDATE lease.brake x SET probes = x.probes + 1, probe_at = lease.next_probe(k, x.probes + 1, p_at)
   WHERE x.kind = k.kind AND x.braked_at IS NOT NULL;
  IF k.rate IS NULL AND k.budget IS NULL THEN
    RETURN p_names;
  END IF;
  SELECT * INTO STRICT b FROM lease.brake x WHERE x.kind = k.kind;
  v_room := k.budget - b.begun
          + greatest(b.budget_from, coalesce((lease.spent_before(k.kind, p_at - k.budget_ms * interval '1 ms')).begun, b.begun));
  SELECT coalesce(array_agg(q.name ORDER BY q.no), '{}') AS names, coalesce(max(q.granted), 0) AS granted, coalesce(max(q.begun), 0) AS begun
    INTO fitting
    FROM (SELECT u.name, u.no, sum(l.items) OVER w AS granted, sum(l.items * l.is_new::int) OVER w AS begun
            FROM unnest(p_names) WITH ORDINALITY u (name, no),
                 LATERAL (SELECT coalesce(x.items, 1) AS items, x.since IS NULL AS is_new FROM lease.lease x
                           WHERE x.lease = u.name AND x.kind = k.kind LIMIT 1) l
          WINDOW w AS (ORDER BY u.no)) q
   WHERE k.budget IS NULL OR q.begun <= greatest(v_room, 0);
  INSERT INTO lease.spending SELECT k.kind, p_at, b.granted, b.begun WHERE fitting.granted > 0;
  UPDATE lease.brake x SET granted = x.granted + fitting.granted, begun = x.begun + fitting.begun,
                           is_spent = cardinality(fitting.names) < cardinality(p_names)
   WHERE x.kind = k.kind;
  RETURN fitting.names;
END
$$;

-- The last phase of lease.apply: pauses the kinds whose budget is spent, as an operator would. Locks: those kinds, with
-- SKIP LOCKED; nothing is granted until a later call has paused them.
CREATE OR REPLACE FUNCTION lease.pause_spent(p_at timestamptz) RETURNS void
LANGUAGE plpgsql AS $$
DECLARE
  k lease.kind;
  v_number bigint;
BEGIN
  FOR k IN SELECT * FROM lease.kind x WHERE NOT x.is_paused AND x.kind IN (SELECT b.kind FROM lease.brake b WHERE b.is_spent)
              FOR NO KEY UPDATE SKIP LOCKED LOOP
    UPDATE lease.kind x SET is_paused = true WHERE x.kind = k.kind;
    v_number := lease.next_numbers(1, p_at) + 1;
    INSERT INTO lease.journal (number, at, event, kind, subject, command, source, message_id, payload, changes_lease, is_grant)
    VALUES (v_number, coalesce(p_at, clock_timestamp()), 'paused', k.kind, k.kind, 'pause', '/budget', 'budget-' || v_number,
            json_build_object('actor', 'budget', 'reason', format('more than %s new items in %s s; check that they are meant',
                              k.budget, trim_scale(k.budget_ms / 1000.0)))::text, false, false);
    PERFORM lease.note_decision(k.kind, '', coalesce(p_at, clock_timestamp()));
    PERFORM pg_notify('lease_journal', concat(v_number, ' '));
  END LOOP;
END
$$;

-- Gives each kind its row. Turning the brake or the budget off releases it. Locks: as lease.note_cap, which has waited for all batches.
CREATE OR REPLACE FUNCTION lease.reset_brake() RETURNS trigger
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  IF TG_OP = 'INSERT' THEN
    INSERT INTO lease.brake (kind) VALUES (NEW.kind) ON CONFLICT DO NOTHING;
  ELSIF NEW.brake_after IS DISTINCT FROM OLD.brake_after OR NEW.budget IS DISTINCT FROM OLD.budget THEN
    UPDATE lease.brake b SET failures = 0, probes = 0, braked_at = NULL, is_spent = b.is_spent AND NEW.budget IS NOT NULL WHERE b.kind = NEW.kind;
  END IF;
  RETURN NULL;
END
$$;
CREATE OR REPLACE TRIGGER reset_brake AFTER INSERT OR UPDATE ON lease.kind FOR EACH ROW EXECUTE FUNCTION lease.reset_brake();

-- Items that expire again and again may kill their workers. From this attempt on, a worker gets one of them at a time, so the
-- others do not use their last attempts beside it. Kinds with bundles have lease.ready_for_batch_worker instead.
CREATE OR REPLACE FUNCTION lease.suspect_from(k lease.kind) RETURNS int
LANGUAGE sql IMMUTABLE AS $$ SELECT greatest(least(k.attempts_max - 2, 3), 1) $$;

-- The first ready suspects, or the first other ready items, except p_seen. Locks: those, with SKIP LOCKED.
CREATE OR REPLACE FUNCTION lease.ready_items(k lease.kind, p_suspects boolean, p_limit int, p_first timestamptz, p_at timestamptz,
  p_seen text[] DEFAULT '{}')
RETURNS text[] LANGUAGE plpgsql AS $$
BEGIN
  IF p_suspects THEN
    RETURN ARRAY(SELECT l.lease FROM lease.lease l
                  WHERE l.kind = k.kind AND l.state = 'ready' AND l.claim_id IS NOT NULL AND l.attempt >= lease.suspect_from(k)
                    AND l.ready_at BETWEEN p_first AND p_at AND l.lease <> ALL (p_seen)
                  ORDER BY l.ready_at, l.lease LIMIT p_limit FOR NO KEY UPDATE SKIP LOCKED);
  END IF;
  RETURN ARRAY(SELECT l.lease FROM lease.lease l
                WHERE l.kind = k.kind AND l.state = 'ready' AND (l.claim_id IS NULL OR l.attempt < lease.suspect_from(k))
                  AND l.ready_at BETWEEN p_first AND p_at AND l.lease <> ALL (p_seen)
                ORDER BY l.ready_at, l.lease LIMIT p_limit FOR NO KEY UPDATE SKIP LOCKED);
END
$$;

RESET ROLE;
