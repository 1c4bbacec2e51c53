SET LOCAL ROLE lease_owner;

-- Becomes the relay, if nobody is: takes a session advisory lock (a dead relay's goes with its connection) and a new epoch.
-- Returns no row while another session is the relay; otherwise the epoch, the journal number up to which everything is
-- published, and the positions up to which the output partitions were read. p_epoch_seen: the highest epoch that the output topics
-- show; a restored database may have forgotten it. Commit this with certainty: an epoch that is forgotten is given out again.
-- lost_after, lost_before: what the topics know under numbers between these was decided in a history that the last jump left behind.
DROP FUNCTION IF EXISTS lease.relay_take(text, bigint);   -- its result has grown
CREATE OR REPLACE FUNCTION lease.relay_take(p_owner text, p_epoch_seen bigint DEFAULT 0)
RETURNS TABLE (epoch bigint, published bigint, topics text[], partitions int[], offsets bigint[], lost_after bigint, lost_before bigint)
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
#variable_conflict use_column
BEGIN
  PERFORM lease.assert_server();
  IF NOT pg_try_advisory_lock(1279611205, 3) THEN
    RETURN;
  END IF;
  INSERT INTO lease.relay (epoch, owner, taken_at)
  SELECT greatest(max(r.epoch), p_epoch_seen, 0) + 1, p_owner, clock_timestamp() FROM lease.relay r
  RETURNING lease.relay.epoch INTO epoch;
  published := 0; topics := '{}'; partitions := '{}'; offsets := '{}';
  SELECT p.published, p.topics, p.partitions, p.offsets INTO published, topics, partitions, offsets
    FROM lease.relay_progress p ORDER BY p.no DESC LIMIT 1;
  published := coalesce(published, 0); topics := coalesce(topics, '{}'); partitions := coalesce(partitions, '{}'); offsets := coalesce(offsets, '{}');
  -- A jump is a relay's epoch too.
  SELECT j.previous_number, j.number INTO lost_after, lost_before
    FROM lease.relay r JOIN lease.journal j ON j.number = r.epoch WHERE j.event = 'jumped' ORDER BY r.epoch DESC LIMIT 1;
  RETURN NEXT;
END
$$;

-- Raises LE005 unless p_epoch is the latest relay's, LE001 if the server is another. The usual case is one statement.
CREATE OR REPLACE FUNCTION lease.assert_relay(p_epoch bigint) RETURNS void
LANGUAGE plpgsql AS $$
DECLARE
  is_ours boolean; is_same_server boolean;
BEGIN
  PERFORM lease.keep_schema();
  SELECT p_epoch = (SELECT r.epoch FROM lease.relay r ORDER BY r.epoch DESC LIMIT 1),
         i.system_identifier = w.system_identifier AND i.timeline = w.timeline
    INTO STRICT is_ours, is_same_server
    FROM lease.identity i, lease.this_server w;
  IF NOT is_same_server THEN
    PERFORM lease.assert_server();
  END IF;
  IF is_ours IS NOT TRUE THEN
    RAISE EXCEPTION 'another relay has taken over' USING ERRCODE = 'LE005';
  END IF;
END
$$;

-- The journal after p_after, in order: at most p_limit rows, and no more once they come to p_bytes (always at least one).
CREATE OR REPLACE FUNCTION lease.relay_read(p_epoch bigint, p_after bigint, p_limit int, p_bytes int)
RETURNS SETOF lease.journal
LANGUAGE plpgsql STABLE SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET plan_cache_mode = force_generic_plan SET enable_seqscan = off SET jit = off AS $$
#variable_conflict use_column
DECLARE
  r lease.journal; envelope lease.journal; v_size int; v_total bigint := 0;
BEGIN
  PERFORM lease.assert_relay(p_epoch);
  FOR r IN SELECT * FROM lease.journal j WHERE j.number > p_after ORDER BY j.number LIMIT p_limit LOOP
    IF r.envelope_ahead IS NOT NULL THEN
      IF envelope.number IS DISTINCT FROM r.number + r.envelope_ahead THEN
        SELECT * INTO STRICT envelope FROM lease.journal j WHERE j.number = r.number + r.envelope_ahead;
      END IF;
      r.source := envelope.source;
      r.message_id := envelope.message_id;
      r.traceparent := envelope.traceparent;
      r.origin_topic := envelope.origin_topic;
      r.holder := envelope.holder;
    END IF;
    -- A claim whose trace is not sampled asks for that of the item's request. Other workers do not pay for the lookup.
    IF r.is_grant AND r.command IS NULL AND r.traceparent LIKE '%-00' THEN
      r.traceparent := coalesce((SELECT t.traceparent FROM lease.timeline t
                                  WHERE t.subject = r.subject AND t.kind = r.kind AND t.event = 'requested' AND t.number < r.number
                                  ORDER BY t.number DESC LIMIT 1), r.traceparent);
    END IF;
    -- Only names, payloads, edits and dead letters can make a row large.
    v_size := 400 + octet_length(concat(r.subject, r.holder, r.source, r.message_id, r.reason)) + coalesce(octet_length(r.payload), 0) + coalesce(pg_column_size(r.basis), 0) + coalesce(octet_length(r.raw_value), 0) + coalesce(octet_length(r.raw_headers), 0);
    EXIT WHEN v_total > 0 AND v_total + v_size > p_bytes;
    v_total := v_total + v_size;
    RETURN NEXT r;
  END LOOP;
END
$$;

-- A small write. Where a synchronous standby is configured, its commit returns only when the standby has everything
-- that was read before it: the relay commits it before it publishes what it read.
CREATE OR REPLACE FUNCTION lease.relay_barrier(p_epoch bigint) RETURNS void
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  PERFORM lease.assert_relay(p_epoch);
  PERFORM lease.commit_durably();
  PERFORM pg_logical_emit_message(true, 'leasehold', 'barrier');
END
$$;

-- Everything up to p_published is acknowledged by the broker; the output partitions were read up to these offsets. Appends.
CREATE OR REPLACE FUNCTION lease.relay_advance(p_epoch bigint, p_published bigint, p_topics text[], p_partitions int[], p_offsets bigint[])
RETURNS void LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET plan_cache_mode = force_generic_plan AS $$
BEGIN
  PERFORM lease.assert_relay(p_epoch);
  -- Progress is only a hint: the next relay reads the topics from the last position that survived.
  PERFORM set_config('synchronous_commit', 'off', true);
  PERFORM lease.record_outage('unpublished', NULL, lease.unpublished_since(), clock_timestamp());
  INSERT INTO lease.relay_progress (epoch, published, topics, partitions, offsets, at)
  VALUES (p_epoch, p_published, p_topics, p_partitions, p_offsets, clock_timestamp());
END
$$;

-- Journals the present state of these leases again, and returns the last journal number. Locks: the journal. A change that
-- is not visible then gets a higher number.
CREATE OR REPLACE FUNCTION lease.journal_states(p_kind text[], p_subject text[], p_reason text) RETURNS bigint
LANGUAGE plpgsql SET enable_hashjoin = off SET enable_mergejoin = off SET jit = off AS $$
#variable_conflict use_column
DECLARE
  v_base bigint; v_count int;
BEGIN
  PERFORM pg_advisory_xact_lock(1279611205, 1);
  v_base := lease.next_numbers(cardinality(p_kind), NULL);
  INSERT INTO lease.journal (number, at, event, reason, kind, subject, holder, claim_id, fence, since, min_fence, state, attempt, step, generation, payload, changes_lease, is_grant)
  SELECT v_base + row_number() OVER (ORDER BY u.no), clock_timestamp(), 'restated', p_reason, u.kind, u.subject, l.holder, l.claim_id, l.fence, l.since,
         CASE WHEN u.is_floor THEN NULL
              WHEN l.state IN ('held', 'finished') AND l.fence IS NOT NULL THEN l.fence
              WHEN n.is_finished THEN n.fence
              ELSE coalesce(l.fence, n.fence, f.last) + 1 END,
         coalesce(l.state, 'absent'), l.attempt, l.step, l.generation, CASE WHEN u.is_floor THEN lease.floor_members() END, true, false
    FROM (SELECT lease.last_fence() AS last) f,
         (SELECT kind, subject, min(no) AS no, (kind, subject) = ('leasehold', '~fence-floor') AS is_floor
            FROM unnest(p_kind, p_subject) WITH ORDINALITY q (kind, subject, no) GROUP BY 1, 2) u
    LEFT JOIN lease.lease l ON l.kind = u.kind AND l.lease = u.subject
    LEFT JOIN lease.purged_name n ON l.state IS NULL AND n.kind = u.kind AND n.lease = u.subject;
  GET DIAGNOSTICS v_count = ROW_COUNT;
  PERFORM pg_notify('lease_journal', (v_base + v_count) || ' ');
  RETURN v_base + v_count;
END
$$;

-- Journals the present state of leases again, so that lease.state gets a record with a new number: compaction could otherwise
-- keep a record that a paused relay left behind it, or one of a history that a failover left behind. Returns the last journal number.
CREATE OR REPLACE FUNCTION lease.restate(p_epoch bigint, p_kind text[], p_subject text[]) RETURNS bigint
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
#variable_conflict use_column
BEGIN
  PERFORM lease.assert_relay(p_epoch);
  PERFORM 1 FROM lease.lease l JOIN unnest(p_kind, p_subject) u (kind, subject) ON l.kind = u.kind AND l.lease = u.subject
    ORDER BY l.kind, l.lease FOR NO KEY UPDATE OF l;
  -- A lease that is gone (purged, or granted in another history only) is restated as absent, so that the straggler does not stay
  -- the last word. Its floor is above every fence drawn so far.
  INSERT INTO lease.purged_name (kind, lease, fence)
  SELECT DISTINCT u.kind, u.subject, (SELECT lease.last_fence()) FROM unnest(p_kind, p_subject) u (kind, subject)
   WHERE u.subject <> '~fence-floor' AND NOT EXISTS (SELECT FROM lease.lease l WHERE l.kind = u.kind AND l.lease = u.subject)
  ON CONFLICT (lease, kind) DO UPDATE SET fence = EXCLUDED.fence, is_finished = NULL;
  RETURN lease.journal_states(p_kind, p_subject, NULL);
END
$$;

GRANT EXECUTE ON FUNCTION lease.relay_take, lease.relay_read, lease.relay_barrier, lease.relay_advance, lease.restate TO lease_coordinator;
RESET ROLE;
