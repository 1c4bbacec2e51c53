SET LOCAL ROLE lease_owner;

-- Appends events, results, later events and pool grants, in that order, and wakes the relay. Returns the rows of
-- lease.apply. Each of p_endings goes just before the result of the command at its p_ending_ords.
-- The caller holds the journal's lock.
CREATE OR REPLACE FUNCTION lease.append_journal(p_batch lease.batch, p_events lease.decision[], p_inputs lease.input[],
  p_results lease.result[], p_endings lease.decision[], p_ending_ords int[], p_later lease.decision[],
  p_grants lease.pool_grant[], p_at timestamptz)
RETURNS TABLE (ord int, outcome text, number bigint, fence bigint, claim_id uuid, lease_until timestamptz)
LANGUAGE plpgsql AS $$
#variable_conflict use_column
DECLARE
  v_events constant int := coalesce(cardinality(p_events), 0);
  v_endings constant int := cardinality(p_ending_ords);
  v_later constant int := coalesce(cardinality(p_later), 0);
  v_ahead constant int[] := CASE WHEN p_batch.heads <> '{}' THEN lease.envelopes_ahead(p_batch.heads, p_inputs, p_results) END;
  v_results int;
  v_lowest bigint;          -- of the fences granted to runs
  v_last bigint;
  v_earliest timestamptz;   -- of the new expiry times
  v_wakes_queue boolean;
BEGIN
  SELECT count(r.outcome)::int, min(r.lease_until) FILTER (WHERE r.is_grant OR r.outcome = 'renewed' AND r.claim_id IS NULL),
         bool_or(r.wakes_queue OR p_batch.has_queue AND r.outcome IN ('finished', 'failed', 'released', 'cancelled')),
         min(r.fence) FILTER (WHERE r.is_grant)
    INTO v_results, v_earliest, v_wakes_queue, v_lowest FROM unnest(p_results) r;
  IF v_lowest IS NOT NULL THEN
    PERFORM lease.assert_above_floor(v_lowest);
  END IF;
  IF v_events + v_results + v_later + cardinality(p_grants) = 0 THEN
    RETURN;
  END IF;
  v_last := lease.next_numbers(v_events + v_results + v_endings + v_later + cardinality(p_grants), p_at);

  IF v_events > 0 THEN
    PERFORM lease.append_events(v_last, p_batch.at, p_events);
    RETURN QUERY SELECT -1, (r).outcome, v_last + no, (r).fence, (r).claim_id, NULL::timestamptz
                   FROM unnest(p_events) WITH ORDINALITY u (l, r, no) WHERE (r).outcome IN ('lapsed', 'dead');
    v_last := v_last + v_events;
  END IF;

  FOR i IN 1 .. v_endings LOOP
    PERFORM lease.append_events(v_last + i - 1 + (SELECT count(r.outcome) FROM unnest(p_results[:p_ending_ords[i] - 1]) r),
                                p_batch.at, p_endings[i:i]);
  END LOOP;
  IF v_results > 0 THEN
    INSERT INTO lease.journal (number, at, event, kind, subject, command, envelope_ahead, source, message_id, traceparent,
                               origin_topic, holder, origin_partition, origin_offset, claim_id, fence, since, lease_until,
                               min_fence, state, attempt, step, amount, refresh, reason, field, detail, blocker, original,
                               basis, payload, generation, changes_lease, is_grant, raw_key, raw_value, raw_headers)
    SELECT v_last + row_number() OVER () + width_bucket(c.ordinality::int, p_ending_ords),
           p_batch.at, r.outcome, c.kind, c.subject,
           CASE WHEN c.is_internal IS NOT TRUE THEN c.command END, ahead, lease.unless_packed(ahead, c.source),
           lease.unless_packed(ahead, c.message_id), lease.unless_packed(ahead, c.traceparent),
           lease.unless_packed(ahead, c.origin_topic), lease.unless_packed(ahead, r.holder),
           c.origin_partition, c.origin_offset, r.claim_id, r.fence, r.since, r.lease_until, r.min_fence, r.state,
           r.attempt, r.step, r.count, CASE WHEN c.ticket IS NULL THEN r.refresh ELSE c.refresh END, r.reason, r.field,
           CASE WHEN r.outcome = 'malformed' THEN coalesce(c.detail, r.detail) END, r.blocker,
           CASE WHEN c.original_ord IS NULL THEN c.original
                ELSE lease.original_of(p_results[c.original_ord].outcome, p_results[c.original_ord].fence,
                                       p_results[c.original_ord].claim_id, lease.basis_to_remember(p_results[c.original_ord]),
                                       (p_results[c.original_ord].basis -> 'earlier_commits')::boolean) END,
           r.basis, r.payload, r.generation, r.changes_lease, r.is_grant, c.raw_key, c.raw_value, c.raw_headers
      FROM unnest(p_inputs) WITH ORDINALITY c CROSS JOIN LATERAL coalesce(p_results[c.ordinality]) r
     CROSS JOIN LATERAL (SELECT v_ahead[c.ordinality] AS ahead) packed
     WHERE r.outcome IS NOT NULL;
    RETURN QUERY
    SELECT CASE WHEN p_inputs[q.no].ticket IS NULL THEN q.no ELSE 0 END, q.outcome, q.number, q.fence, q.claim_id, q.until
      FROM (SELECT r.ordinality::int AS no, r.outcome, r.fence, r.claim_id,
                   v_last + row_number() OVER () + width_bucket(r.ordinality::int, p_ending_ords) AS number,
                   CASE WHEN r.outcome <> 'waiting' THEN r.lease_until END AS until
              FROM unnest(p_results) WITH ORDINALITY r WHERE r.outcome IS NOT NULL) q
     WHERE p_inputs[q.no].is_item IS NOT TRUE;
    v_last := v_last + v_results + v_endings;
  END IF;
  IF v_later > 0 THEN
    PERFORM lease.append_events(v_last, p_batch.at, p_later);
    v_last := v_last + v_later;
  END IF;
  IF v_wakes_queue OR p_batch.has_queue AND v_events > 0 THEN
    RETURN QUERY SELECT 0, 'granted', NULL::bigint, NULL::bigint, NULL::uuid, p_batch.at;
  END IF;

  IF cardinality(p_grants) > 0 THEN
    RETURN QUERY
    INSERT INTO lease.journal (number, at, event, kind, subject, envelope_ahead, source, message_id, traceparent, holder,
                               claim_id, fence, since, lease_until, min_fence, state, attempt, step, refresh, payload,
                               generation, amount, changes_lease, is_grant)
    SELECT v_last + g.ordinality, (item).since, 'granted', (item).kind, (item).lease, g.envelope_ahead,
           lease.unless_packed(g.envelope_ahead, g.source), lease.unless_packed(g.envelope_ahead, g.message_id),
           lease.unless_packed(g.envelope_ahead, g.traceparent), lease.unless_packed(g.envelope_ahead, (item).holder),
           (item).claim_id, (item).fence, (item).since, (item).lease_until, (item).fence, 'held',
           (item).attempt, (item).step, g.refresh,
           CASE WHEN lease.is_transfer(item) THEN lease.grant_transfer(item) ELSE (item).payload::text END,
           (item).generation, (item).items, true, true
      FROM unnest(p_grants) WITH ORDINALITY g
    RETURNING 0, event, number, fence, claim_id, lease_until;
    v_last := v_last + cardinality(p_grants);
    v_earliest := least(v_earliest, (SELECT min((g.item).lease_until) FROM unnest(p_grants) g));
  END IF;
  PERFORM pg_notify('lease_journal', concat(v_last, ' ', floor(extract(epoch FROM v_earliest) * 1000)));
END
$$;

-- Appends, after p_last, changes that no command asked for: expiries, and what happens to bundles and their items.
CREATE OR REPLACE FUNCTION lease.append_events(p_last bigint, p_at timestamptz, p_events lease.decision[]) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  INSERT INTO lease.journal (number, at, event, kind, subject, traceparent, holder, claim_id, fence, since, lease_until,
                             min_fence, state, attempt, step, reason, generation, changes_lease, is_grant)
  SELECT p_last + no, p_at, (r).outcome, (l).kind, (l).lease,
         (SELECT j.traceparent FROM lease.timeline j WHERE j.subject = (l).lease AND j.kind = (l).kind AND j.event <> 'restated'
           ORDER BY j.number DESC LIMIT 1),
         (r).holder, (r).claim_id, (r).fence, (r).since, (r).lease_until, (r).min_fence, (r).state, (r).attempt, (r).step,
         (r).reason, (r).generation, true, false
    FROM unnest(p_events) WITH ORDINALITY u (l, r, no);
END
$$;

-- The number before the next p_count of the journal. The caller holds the journal's lock, so nobody else draws now.
-- Also makes room: a partition is added here only if housekeeping has not kept up.
-- LE003: the database's clock is further behind the last decision than lease.setting allows.
CREATE OR REPLACE FUNCTION lease.next_numbers(p_count int, p_at timestamptz)
RETURNS bigint LANGUAGE plpgsql AS $$
#variable_conflict use_column
DECLARE
  v_number bigint; v_at timestamptz; v_upto bigint; v_back interval;
BEGIN
  PERFORM lease.commit_durably();
  SELECT j.number, j.at INTO v_number, v_at FROM lease.journal j ORDER BY j.number DESC LIMIT 1;
  v_number := coalesce(v_number, 0);
  IF p_at IS NULL AND v_at > clock_timestamp() THEN
    SELECT clock_back_max INTO v_back FROM lease.setting;
    IF v_at - clock_timestamp() > v_back THEN
      RAISE EXCEPTION 'the clock of the database is % behind its last decision', v_at - clock_timestamp()
        USING ERRCODE = 'LE003', HINT = 'Correct the server''s clock; lease expiry depends on it.';
    END IF;
  END IF;
  SELECT max(upto_number) INTO v_upto FROM lease.journal_partition;
  IF v_number + p_count >= v_upto THEN
    PERFORM lease.add_journal_partition(v_number + p_count);
  END IF;
  RETURN v_number;
END
$$;

-- Appends journal partitions until p_number has room. Attaching takes no lock that stops writers or readers.
CREATE OR REPLACE FUNCTION lease.add_journal_partition(p_number bigint)
RETURNS void LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
#variable_conflict use_column
DECLARE
  v_from bigint; v_upto bigint; v_rows bigint; v_name text;
BEGIN
  SELECT max(upto_number) INTO v_from FROM lease.journal_partition;
  SELECT journal_rows INTO v_rows FROM lease.setting;
  IF p_number < v_from THEN
    RETURN;
  END IF;
  -- After a jump the numbers between stay without a partition: no row will ever have them.
  v_upto := p_number + v_rows;
  v_name := 'journal_' || v_from;
  EXECUTE format('CREATE TABLE lease.%I (LIKE lease.journal INCLUDING DEFAULTS INCLUDING CONSTRAINTS INCLUDING INDEXES)', v_name);
  EXECUTE format('ALTER TABLE lease.journal ATTACH PARTITION lease.%I FOR VALUES FROM (%s) TO (%s)', v_name, v_from, v_upto);
  INSERT INTO lease.journal_partition VALUES (v_name, v_from, v_upto);
END
$$;

RESET ROLE;
