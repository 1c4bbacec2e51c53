SET LOCAL ROLE lease_owner;

-- Keeps what grows within bounds; a coordinator calls it once a minute. Each part is skipped when another session is at it or
-- something is in the way, and done the next time. True: there are more ended leases to purge than it took; it is called again soon.
-- Locks: an advisory one of its own; the deduplication slot's exclusively for a moment, which waits for running batches;
-- to drop a journal partition, the journal exclusively for a moment (lock_timeout 100 ms).
DO $$ BEGIN
  IF (SELECT p.prorettype = 'void'::regtype FROM pg_proc p WHERE p.oid = to_regprocedure('lease.housekeep()')) THEN
    DROP FUNCTION lease.housekeep();   -- which returned nothing
  END IF;
END $$;
CREATE OR REPLACE FUNCTION lease.housekeep() RETURNS boolean
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
#variable_conflict use_column
DECLARE
  purge_max constant int := 20000;   -- ended leases a call: some 200 ms
  probe_max constant int := 200;   -- resources that a call looks at, unless it finds one to delete
  tombstones_max constant int := 5000;   -- about 50 ms under the journal's lock
  v_now constant timestamptz := clock_timestamp();   -- as a constant it can be looked for in an index
  st lease.setting; has_more boolean; v_number bigint; v_upto bigint; v_old text;
BEGIN
  PERFORM lease.assert_server();
  IF NOT pg_try_advisory_xact_lock(1279611205, 5) THEN
    RETURN false;
  END IF;
  SELECT * INTO STRICT st FROM lease.setting;
  INSERT INTO lease.fence_sample SELECT f, clock_timestamp() FROM lease.last_fence() f WHERE f > 0 ON CONFLICT DO NOTHING;
  -- Transfers are counted before any is purged. That has a call of its own, because a decision on a release holds the
  -- journal's lock while it waits for the release's row, and the parts below wait for that lock.
  IF lease.count_arrivals(purge_max, v_now) THEN
    RETURN true;
  END IF;
  has_more := lease.purge_leases(purge_max, v_now);
  IF lease.sweep_resources(probe_max) THEN
    has_more := lease.sweep_resources(purge_max) OR has_more;
  END IF;
  PERFORM lease.refresh_totals(v_now);
  has_more := lease.forget_recovery(purge_max, v_now) OR has_more;
  PERFORM set_config('lock_timeout', '100ms', true);

  -- Offsets: the newest row of each partition is what counts; a few before it are kept for people who look.
  DELETE FROM lease.consumed c USING (SELECT topic, partition, max(next_offset) AS top FROM lease.consumed GROUP BY 1, 2) m
   WHERE c.topic = m.topic AND c.partition = m.partition
     AND c.next_offset < (SELECT min(k.next_offset) FROM (SELECT x.next_offset FROM lease.consumed x WHERE x.topic = m.topic AND x.partition = m.partition
                                                           ORDER BY x.next_offset DESC LIMIT 10) k);
  DELETE FROM lease.attempt a USING (SELECT topic, partition, max(next_offset) AS top FROM lease.consumed GROUP BY 1, 2) m
   WHERE a.topic = m.topic AND a.partition = m.partition AND a.offset_ < m.top;
  DELETE FROM lease.relay_progress p WHERE p.no < (SELECT max(x.no) FROM lease.relay_progress x) - 10;
  -- An outage matters for two TTLs, and a TTL is at most a day.
  DELETE FROM lease.outage o WHERE o.until < v_now - interval '3 days';
  DELETE FROM lease.spending s USING lease.kind k
   WHERE s.kind = k.kind AND s.at < v_now - interval '1 minute' - CASE WHEN k.budget IS NULL THEN 0 ELSE k.budget_ms END * interval '1 ms';
  DELETE FROM lease.recent_stop s WHERE s.ctid = ANY (ARRAY(
    SELECT x.ctid FROM lease.recent_stop x WHERE x.at < v_now - lease.stop_notice() FOR UPDATE SKIP LOCKED));
  -- An act on a dead letter goes with the letter.
  DELETE FROM lease.letter_act a WHERE a.is_noted AND a.number < (SELECT min(p.from_number) FROM lease.journal_partition p);
  -- What is in other hands now is dealt with the next time.
  DELETE FROM lease.waiter w WHERE w.ticket IN (SELECT x.ticket FROM lease.waiter x WHERE x.open_until < v_now - interval '1 minute' FOR UPDATE SKIP LOCKED);
  UPDATE lease.demand d SET is_over = true FROM (
    SELECT x.kind, x.worker FROM lease.demand x WHERE x.credit_total > x.granted_total AND NOT x.is_over AND x.open_until < v_now FOR UPDATE SKIP LOCKED) AS old
   WHERE d.kind = old.kind AND d.worker = old.worker;
  DELETE FROM lease.demand d USING (
    SELECT x.kind, x.worker FROM lease.demand x WHERE x.asked_at < v_now - st.demand_keep AND x.open_until < v_now FOR UPDATE SKIP LOCKED) AS old
   WHERE d.kind = old.kind AND d.worker = old.worker;
  -- Searches start over, and so also find leases that were written by hand.
  DELETE FROM lease.scan_start;
  -- Edits are kept while their generation can finish and report them.
  PERFORM lease.trim_bases();
  DELETE FROM lease.admitted_edit e WHERE e.fence IN (
    SELECT u.fence FROM (SELECT DISTINCT x.fence FROM (SELECT fence FROM lease.admitted_edit a WHERE NOT EXISTS (SELECT FROM lease.basis_grant b WHERE b.fence = a.fence) LIMIT purge_max) x) u
     WHERE NOT EXISTS (SELECT FROM lease.lease l WHERE l.fence = u.fence AND l.ended_at IS NULL));

  -- Deduplication: a slot holds half a window, so two full slots and the current one always cover it.
  IF st.dedup_switched_at < clock_timestamp() - st.dedup_window / 2 THEN
    BEGIN
      PERFORM pg_advisory_xact_lock(1279611205, 2);
      EXECUTE format('TRUNCATE lease.%I', 'dedup_' || (st.dedup_slot + 1) % 3);
      UPDATE lease.setting SET dedup_slot = (st.dedup_slot + 1) % 3, dedup_switched_at = clock_timestamp();
    EXCEPTION WHEN lock_not_available THEN NULL;
    END;
  END IF;

  -- The journal: room ahead, and old partitions dropped whole: published, past their time, and never the last one with rows,
  -- for the numbers go on from it.
  SELECT j.number INTO v_number FROM lease.journal j ORDER BY j.number DESC LIMIT 1;
  SELECT max(upto_number) INTO v_upto FROM lease.journal_partition;
  BEGIN
    IF v_number + st.journal_rows / 2 >= v_upto AND pg_try_advisory_xact_lock(1279611205, 1) THEN
      PERFORM lease.add_journal_partition(v_upto);
    END IF;
    -- Not a FOR loop: its open query would still be using the partition that is to be dropped.
    SELECT jp.name INTO v_old FROM lease.journal_partition jp
     WHERE jp.upto_number <= v_number
       AND jp.upto_number - 1 <= (SELECT p.published FROM lease.relay_progress p ORDER BY p.no DESC LIMIT 1)
       AND coalesce((SELECT j.at FROM lease.journal j WHERE j.number >= jp.from_number AND j.number < jp.upto_number ORDER BY j.number DESC LIMIT 1)
                    < clock_timestamp() - st.journal_keep, true)
     ORDER BY jp.from_number LIMIT 1;
    IF v_old IS NOT NULL THEN
      EXECUTE format('DROP TABLE lease.%I', v_old);
      DELETE FROM lease.journal_partition WHERE name = v_old;
    END IF;
  EXCEPTION WHEN lock_not_available THEN v_old := NULL;
  END;

  -- Last, because they hold the journal's lock. A dropped partition stays locked, and would keep its holder from finishing.
  IF v_old IS NULL THEN
    PERFORM set_config('lock_timeout', '0', true);
    has_more := lease.expire_state_records(tombstones_max, v_now) OR has_more;
    PERFORM lease.raise_fence_floor(clock_timestamp());
  END IF;
  RETURN has_more;
END
$$;

GRANT EXECUTE ON FUNCTION lease.housekeep TO lease_coordinator;
RESET ROLE;
