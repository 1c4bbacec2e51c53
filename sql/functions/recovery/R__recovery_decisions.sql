SET LOCAL ROLE lease_owner;

-- What operators have decided must outlast the loss of this database and of the topics. So lease.operator_decision has the
-- last decision on each transfer, period and kind, and each forwarder copies them into its application's database.
-- The journal's lock guards that table.

-- Notes how a transfer or a period stands, or with an empty name the kind. `open` is stored only to replace another decision.
CREATE OR REPLACE FUNCTION lease.note_decision(p_kind text, p_lease text, p_at timestamptz) RETURNS void
LANGUAGE plpgsql AS $$
DECLARE
  l constant lease.lease := (SELECT x FROM lease.lease x WHERE x.lease = p_lease AND x.kind = p_kind);
  v_code constant text := (l.health).code;
  t lease.transfer_payment;
  v_decision text;
BEGIN
  IF p_lease = '' THEN
    SELECT 'paused' INTO v_decision FROM lease.kind k WHERE k.kind = p_kind AND k.is_paused AND k.pause_cause IS NULL;
  ELSIF lease.is_transfer(l) THEN
    t := lease.read_transfer(l);
    v_decision := CASE WHEN t.is_stopped THEN 'stopped' WHEN t.retried_after IS NOT NULL THEN 'retried' END;
  ELSIF l.state = 'cancelled' AND lease.is_closed(v_code) THEN
    v_decision := v_code;
  ELSIF l.state = 'cancelled' AND v_code IS DISTINCT FROM 'starting_over'
        AND ((l.health).job IS NOT NULL OR lease.has_history(p_kind, split_part(p_lease, '/', 1))) THEN
    v_decision := 'cancelled';
  END IF;
  IF v_decision IS NULL AND NOT EXISTS (SELECT FROM lease.operator_decision d WHERE d.lease = p_lease AND d.kind = p_kind) THEN
    RETURN;
  END IF;
  -- The journal's numbers rise with each jump, so a forwarder's position stays valid after a restore.
  INSERT INTO lease.operator_decision AS d
  VALUES (p_kind, p_lease, 1 + greatest((SELECT max(x.number) FROM lease.operator_decision x), (SELECT max(j.number) FROM lease.journal j), 0),
          p_at, coalesce(v_decision, 'open'), t.retried_after)
  ON CONFLICT (lease, kind) DO UPDATE
    SET number = EXCLUDED.number, at = greatest(p_at, d.at + interval '1 us'), decision = EXCLUDED.decision, retried_after = t.retried_after;
END
$$;

-- The phase of lease.apply after the journal's rows, which follow p_number.
CREATE OR REPLACE FUNCTION lease.note_decisions(p_number bigint) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  PERFORM lease.note_decision(j.kind, CASE WHEN j.event IN ('paused', 'resumed') THEN '' ELSE j.subject END, j.at)
     FROM lease.journal j
    WHERE j.number > p_number
      AND (j.event IN ('paused', 'resumed') OR j.event IN ('cancelled', 'dismissed', 'retried') AND j.basis ?| '{transfer,job}'
           OR j.event = 'retried' AND EXISTS (SELECT FROM lease.operator_decision d WHERE d.lease = j.subject AND d.kind = j.kind));
END
$$;

-- The members of the answer to a forwarder that has copied the decisions up to p_number: the next ones of its kind, and of runs.
CREATE OR REPLACE FUNCTION lease.decisions_after(p_kind text, p_number bigint) RETURNS jsonb
LANGUAGE plpgsql STABLE AS $$
DECLARE
  rows_max constant int := 200;
BEGIN
  RETURN (SELECT jsonb_build_object('copied', coalesce(max(q.number), p_number), 'more', nullif(count(*) = rows_max, false), 'decisions',
                   jsonb_agg(jsonb_build_object('kind', q.kind, 'name', q.lease, 'decision', q.decision, 'retried_after', q.retried_after,
                                                'at', (extract(epoch FROM q.at) * 1000000)::bigint)) FILTER (WHERE q.is_wanted))
            FROM (SELECT d.*, d.kind = p_kind OR EXISTS (SELECT FROM lease.kind k WHERE k.kind = d.kind AND k.mode = 'run') AS is_wanted
                    FROM lease.operator_decision d WHERE d.number > p_number ORDER BY d.number LIMIT rows_max) q);
END
$$;

-- Pauses or resumes a kind outside any batch. p_cause is `restore` if a recovery may resume it. The caller holds the journal's lock.
CREATE OR REPLACE FUNCTION lease.set_pause(p_kind text, p_is_paused boolean, p_cause text, p_who text, p_why text) RETURNS void
LANGUAGE plpgsql AS $$
DECLARE
  v_number constant bigint := lease.next_numbers(1, NULL) + 1;
BEGIN
  UPDATE lease.kind k SET is_paused = p_is_paused, pause_cause = p_cause
   WHERE k.kind = p_kind AND (k.is_paused, k.pause_cause) IS DISTINCT FROM (p_is_paused, p_cause);
  IF FOUND THEN
    INSERT INTO lease.journal (number, at, event, kind, subject, command, source, message_id, payload, basis, changes_lease, is_grant)
    VALUES (v_number, clock_timestamp(), CASE WHEN p_is_paused THEN 'paused' ELSE 'resumed' END, p_kind, p_kind,
            CASE WHEN p_is_paused THEN 'pause' ELSE 'resume' END, '/recovery', 'recovery-' || v_number,
            json_build_object('actor', p_who, 'reason', p_why)::text, CASE WHEN p_cause IS NOT NULL THEN jsonb_build_object('cause', p_cause) END,
            false, false);
    PERFORM lease.note_decision(p_kind, '', clock_timestamp());
    PERFORM pg_notify('lease_journal', concat(v_number, ' '));
  END IF;
END
$$;

-- Pauses the kinds that send transfers, for `leasectl recover` to resume. p_kinds, a JSON array, names those of one application.
-- Locks: those kinds, then the journal's.
CREATE OR REPLACE FUNCTION lease.pause_transfers(p_kinds json, p_who text, p_why text) RETURNS SETOF text
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  v_kinds constant text[] := ARRAY(
    SELECT k.kind FROM lease.kind k
     WHERE NOT k.is_paused AND k.mode = 'pool'
       AND CASE WHEN p_kinds IS NOT NULL THEN k.kind IN (SELECT json_array_elements_text(p_kinds))
                ELSE EXISTS (SELECT FROM lease.release_prefixes p WHERE p.sends = k.kind)
                     OR EXISTS (SELECT FROM lease.transfer_payment t WHERE t.kind = k.kind) END
     ORDER BY k.kind FOR NO KEY UPDATE);
BEGIN
  PERFORM lease.assert_server();
  PERFORM pg_advisory_xact_lock(1279611205, 1);
  PERFORM lease.set_pause(kind, true, 'restore', p_who, p_why) FROM unnest(v_kinds) kind;
  RETURN QUERY SELECT unnest(v_kinds);
END
$$;

-- A period that another installation has sealed and not released may still need a dismissal of its doubts.
CREATE OR REPLACE FUNCTION lease.load_period(p_kind text, p_lease text, p_told json, p_decision text, p_at timestamptz) RETURNS boolean
LANGUAGE plpgsql AS $$
DECLARE
  l constant lease.lease := (SELECT x FROM lease.lease x WHERE x.lease = p_lease AND x.kind = p_kind FOR UPDATE);
BEGIN
  IF p_told -> 'result' IS NOT NULL THEN
    INSERT INTO lease.period_history (kind, lease, job, state, changed_at, result)
    VALUES (p_kind, p_lease, split_part(p_lease, '/', 1), 'finished', p_at, lease.period_result(p_told ->> 'result')) ON CONFLICT DO NOTHING;
  ELSE
    INSERT INTO lease.lost_record (number, kind, lease, generation, state, fence, is_result, code)
    SELECT 0, p_kind, p_lease, coalesce(l.generation, 1), 'cancelled', l.fence, false, nullif(p_decision, 'cancelled')
     WHERE (p_decision = 'cancelled' OR lease.is_closed(p_decision)) AND coalesce(l.state, '') NOT IN ('finished', 'held')
    ON CONFLICT DO NOTHING;
  END IF;
  RETURN FOUND;
END
$$;

-- Takes what an application's database has and this one lacks. p_rows is a JSON array of objects with `kind`, `name`, and for a
-- decision `decision` and `at`. It never resumes a kind or reopens a period. Returns how many rows have changed something.
-- Locks: the journal's, and then kinds and leases, so it may have to be repeated after a deadlock.
CREATE OR REPLACE FUNCTION lease.load_from_application(p_rows json, p_who text, p_why text) RETURNS int
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  v_at constant timestamptz := clock_timestamp();
  v_count int := 0;
  r record;
BEGIN
  PERFORM lease.assert_server();
  PERFORM pg_advisory_xact_lock(1279611205, 1);
  FOR r IN SELECT k.kind, k.mode, e ->> 'name' AS name, e AS told,
                  CASE WHEN NOT EXISTS (SELECT FROM lease.operator_decision d WHERE d.lease = e ->> 'name' AND d.kind = k.kind
                                           AND extract(epoch FROM d.at) * 1000000 >= (e ->> 'at')::bigint) THEN e ->> 'decision' END AS decision
             FROM json_array_elements(p_rows) e JOIN lease.kind k ON k.kind = e ->> 'kind' LOOP
    IF r.name = '' AND r.decision = 'paused' THEN
      PERFORM lease.set_pause(r.kind, true, NULL, p_who, 'it was paused before this recovery: ' || p_why);
      v_count := v_count + 1;
    ELSIF r.name <> '' AND r.mode = 'run' THEN
      v_count := v_count + lease.load_period(r.kind, r.name, r.told, r.decision, v_at)::int;
    ELSIF r.name <> '' AND lease.load_transfer(r.kind, r.name, r.told, r.decision, v_at) THEN
      PERFORM lease.note_decision(r.kind, r.name, 'epoch'::timestamptz + (r.told ->> 'at')::bigint * interval '1 us') WHERE r.decision IS NOT NULL;
      v_count := v_count + 1;
    END IF;
  END LOOP;
  PERFORM lease.recover(v_at);
  IF v_count > 0 THEN
    DELETE FROM lease.scan_start;
    PERFORM pg_notify('lease_journal', concat((SELECT max(j.number) FROM lease.journal j), ' '));
  END IF;
  RETURN v_count;
END
$$;

-- An operator's word that this database and the topics are from a backup, so that what was decided since then is unknown.
CREATE OR REPLACE FUNCTION lease.note_forgetting() RETURNS void
LANGUAGE sql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
  UPDATE lease.identity SET forgot_at = clock_timestamp()
$$;

GRANT EXECUTE ON FUNCTION lease.pause_transfers, lease.load_from_application, lease.note_forgetting TO lease_coordinator;
RESET ROLE;
