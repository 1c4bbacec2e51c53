SET LOCAL ROLE lease_owner;

-- Decides a batch of commands in order, each seeing what the earlier ones did. The phases are in apply/ and the
-- commands in commands/; only their owner may call them, under the search_path pinned here.
--
-- p_commands is an array of objects with the fields of lease.input. Unknown fields are ignored. It is read once, so jsonb
-- would only double the cost of parsing. p_at moves time in tests. With p_hands_over, the queued starts that wait for a
-- run which the batch ends are decided after the commands.
--
-- Returns a row for each result, where ord is the command's position; a row with ord -1 for each expiry; and a row with
-- ord 0 for each grant out of open demand and each answer to a queued start. A row with ord 0 and no number asks the
-- reaper to serve the queue now.
--
-- Locks, in order: the deduplication slot (shared); bundles; runs with a cap; named leases, by key; other leases (SKIP LOCKED); resources and
-- guarded rows (short lock_timeout); demand, by key; the journal, until the commit; demand and ready items (SKIP LOCKED).
--
-- A command's content never raises. LE001: these fences belong to another server. LE003: the clock went back. LE007: an
-- invariant is broken. 40001: another lane inserted the same lease or message id, so run the transaction again.
--
-- PostgreSQL prepares each expression again in each transaction, so a phase with nothing to do is not called.
DROP FUNCTION IF EXISTS lease.apply(json, timestamptz);
CREATE OR REPLACE FUNCTION lease.apply(p_commands json, p_at timestamptz DEFAULT NULL, p_hands_over boolean DEFAULT false)
RETURNS TABLE (ord int, outcome text, number bigint, fence bigint, claim_id uuid, lease_until timestamptz)
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp
-- One plan, by key: planning costs more than a small batch, and a plan made for empty tables must not scan them later.
SET plan_cache_mode = force_generic_plan SET enable_seqscan = off SET enable_mergejoin = off SET jit = off
AS $$
DECLARE
  v_batch lease.batch;
  v_inputs lease.input[];
  v_keys uuid[];
  v_slots int[];   -- for each input, the position of its lease in v_stored and v_leases
  v_stored lease.lease[];
  v_leases lease.lease[];
  v_events lease.decision[];   -- changes that no command asked for, before the commands
  v_later lease.decision[];    -- and after them
  v_results lease.result[];
  v_grants lease.pool_grant[] := '{}'::lease.pool_grant[];
  v_matched text[];
  v_periods_after bigint;   -- the journal's last number, if the batch concerns a job
  v_decisions_after bigint;   -- the same, if it has an operator's command
  done record;
  routed record;
  decided record;
BEGIN
  PERFORM lease.discard_outgrown_plans();
  done := lease.validate(p_commands, p_hands_over, p_at);
  v_batch := done.batch;
  done := lease.deduplicate(done.inputs);
  v_inputs := done.inputs;
  v_keys := done.keys;
  IF v_batch.has_bulk THEN
    v_inputs := lease.sort_serials(v_batch, v_inputs, p_at);
  END IF;
  IF v_batch.has_bulk OR v_batch.bundling IS NOT NULL THEN
    routed := lease.route_items(v_batch, v_inputs, v_keys, p_at);
    v_batch := routed.batch;
    v_inputs := routed.inputs;
    v_keys := routed.keys;
    v_events := routed.events;
  END IF;
  IF v_batch.has_recovered THEN
    v_inputs := lease.mark_replays(v_inputs);
  END IF;
  IF v_batch.capped_runs IS NOT NULL THEN
    PERFORM lease.lock_capped_runs();
  END IF;

  done := lease.lock_leases(v_batch, v_inputs, p_at);
  v_batch := done.batch;
  v_stored := done.leases;
  v_slots := done.slots;
  v_batch.at := coalesce(p_at, clock_timestamp());   -- no lock wait stands between the clock and the decisions

  done := lease.expire_due(v_batch, v_stored);
  v_events := v_events || done.expiries;
  decided := lease.decide_all(v_batch, v_inputs, v_slots, done.leases);
  v_leases := decided.leases;
  v_results := decided.results;
  IF v_batch.bundling IS NOT NULL THEN
    v_later := lease.settle_bundles(v_batch, v_inputs, v_slots, v_leases, v_results);
  END IF;
  IF v_batch.has_bulk THEN
    PERFORM lease.note_begun(v_inputs, v_results);
  END IF;
  IF v_batch.heads <> '{}' THEN
    v_results := lease.summarize_items(v_batch, v_inputs, v_results);
  END IF;

  PERFORM lease.write_leases(v_stored, v_leases);
  PERFORM lease.remember(v_batch, v_keys, v_inputs, v_results);
  IF v_batch.claimed_kinds IS NOT NULL THEN
    PERFORM lease.record_demand(v_batch, v_inputs);
  END IF;
  IF v_batch.bundling IS NOT NULL THEN
    v_later := v_later || lease.split_expired(v_batch);
  END IF;
  v_matched := lease.kinds_to_match(v_batch, v_inputs, v_leases);
  IF v_batch.has_reruns THEN
    v_later := v_later || lease.begin_reruns(v_batch, v_leases);
    v_matched := v_matched || ARRAY(SELECT DISTINCT (e.lease).kind FROM unnest(v_later) e);
  END IF;

  PERFORM pg_advisory_xact_lock(1279611205, 1);   -- the journal: one transaction at a time from here
  PERFORM lease.rewind_scans(v_leases, v_events || v_later);
  IF v_batch.braking IS NOT NULL THEN
    PERFORM lease.note_failures(v_batch, v_inputs, v_results);
  END IF;
  IF v_matched <> '{}' THEN
    v_grants := lease.match_demand(v_batch, v_matched, p_at);
    v_results := lease.answer_claims(v_batch, v_inputs, v_results, v_grants);
  END IF;
  IF v_batch.has_runs THEN
    SELECT coalesce((SELECT j.number FROM lease.journal j ORDER BY j.number DESC LIMIT 1), 0) INTO v_periods_after
     WHERE 'retire' = ANY (v_batch.commands) OR EXISTS (SELECT FROM unnest(v_leases) l WHERE (l.health).job IS NOT NULL);
  END IF;
  IF v_batch.commands && '{cancel,dismiss,retry,pause,resume}' THEN
    v_decisions_after := coalesce((SELECT j.number FROM lease.journal j ORDER BY j.number DESC LIMIT 1), 0);
  END IF;
  RETURN QUERY SELECT * FROM lease.append_journal(v_batch, v_events, v_inputs, v_results, decided.endings,
                                                  decided.ending_ords, v_later, v_grants, p_at);
  IF v_periods_after IS NOT NULL THEN
    PERFORM lease.note_periods(v_periods_after);
  END IF;
  IF v_decisions_after IS NOT NULL THEN
    PERFORM lease.note_decisions(v_decisions_after);
  END IF;
  IF v_batch.has_budgets AND v_matched <> '{}' THEN
    PERFORM lease.pause_spent(p_at);
  END IF;

  -- Triggers or types of a user's table may have run. The rest of the transaction is read-only.
  IF v_batch.guards IS NOT NULL OR v_batch.commands && '{edit,unpark}' THEN
    PERFORM lease.distrust_commit();
  END IF;
END
$$;

GRANT EXECUTE ON FUNCTION lease.apply TO lease_coordinator;
RESET ROLE;
