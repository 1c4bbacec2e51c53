SET LOCAL ROLE lease_owner;

-- Takes an input partition for a coordinator that was just assigned it. The epoch rises, so that a batch of whoever had it
-- before is refused whole. Says where to go on, and the fingerprint of the record before that.
-- p_partitions: how many the topic has now; known_partitions: when it was first seen (a difference halts the partition: keys
-- would have moved). idle_takes: assignments in a row without progress; many may mean that a message kills its reader.
-- A partition that is new to us keeps the journal's head: an older topic of that name may have rows up to there, and they are of other messages.
-- Locks: the partition's row; waits for a batch in flight.
CREATE OR REPLACE FUNCTION lease.take_partition(p_topic text, p_partition int, p_partitions int, p_owner text)
RETURNS TABLE (epoch bigint, next_offset bigint, last_offset bigint, last_timestamp bigint, last_checksum bigint, idle_takes int, known_partitions int)
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
#variable_conflict use_column
BEGIN
  PERFORM lease.assert_server();
  INSERT INTO lease.partition AS p (topic, partition, epoch, owner, taken_at, partitions, after_number)
  VALUES (p_topic, p_partition, 1, p_owner, clock_timestamp(), p_partitions, coalesce((SELECT j.number FROM lease.journal j ORDER BY j.number DESC LIMIT 1), 0))
  ON CONFLICT (topic, partition) DO UPDATE SET epoch = p.epoch + 1, owner = EXCLUDED.owner, taken_at = EXCLUDED.taken_at
  RETURNING p.epoch INTO epoch;
  -- What was first seen of the topic: a partition that came later must not pass for a topic that was always this large.
  SELECT min(x.partitions) INTO known_partitions FROM lease.partition x WHERE x.topic = p_topic;
  SELECT c.next_offset, c.last_offset, c.last_timestamp, c.last_checksum
    INTO next_offset, last_offset, last_timestamp, last_checksum
    FROM lease.consumed c WHERE c.topic = p_topic AND c.partition = p_partition ORDER BY c.next_offset DESC LIMIT 1;
  UPDATE lease.partition p
     SET idle_takes = CASE WHEN p.taken_offset IS NOT DISTINCT FROM coalesce(next_offset, -1) THEN p.idle_takes + 1 ELSE 0 END,
         taken_offset = coalesce(next_offset, -1)
   WHERE p.topic = p_topic AND p.partition = p_partition
  RETURNING p.idle_takes INTO idle_takes;
  RETURN NEXT;
END
$$;

-- Releases up to 0.5.0 stored no offset for a partition whose log had only aborted transactions, or began after 0. The first
-- owner of such a partition fixes its start at p_low, where its log begins. True if that offset was stored. Locks: the partition's row.
CREATE OR REPLACE FUNCTION lease.fix_open_start(p_topic text, p_partition int, p_epoch bigint, p_low bigint) RETURNS boolean
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  UPDATE lease.partition p SET has_open_start = false
   WHERE p.topic = p_topic AND p.partition = p_partition AND p.epoch = p_epoch AND p.has_open_start;
  IF NOT FOUND OR p_low = 0 THEN
    RETURN false;
  END IF;
  INSERT INTO lease.consumed (topic, partition, next_offset, last_offset, last_timestamp, last_checksum)
  VALUES (p_topic, p_partition, p_low, -1, 0, 0);
  RETURN true;
END
$$;

-- Claims a batch's offsets: the first statement of every batch's transaction. A partition is claimed if the epoch is the
-- latest and p_expected (-1: nothing consumed yet) is where consumption stands. Returns the partitions that could NOT be
-- claimed, with what the database has; on any row the caller rolls back: it has lost that partition, or its commit is already done.
-- Locks: the partitions' rows, by key. Offsets are appended, not updated.
CREATE OR REPLACE FUNCTION lease.claim_offsets(p_topic text[], p_partition int[], p_epoch bigint[], p_expected bigint[], p_next bigint[],
  p_last_offset bigint[], p_last_timestamp bigint[], p_last_checksum bigint[])
RETURNS TABLE (topic text, partition int, epoch bigint, next_offset bigint)
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET plan_cache_mode = force_generic_plan
SET enable_seqscan = off SET enable_hashjoin = off SET enable_mergejoin = off SET jit = off   -- a batch names few partitions
AS $$
#variable_conflict use_column
DECLARE
  is_lost boolean := false; r record;
BEGIN
  PERFORM lease.keep_schema();
  PERFORM 1 FROM lease.partition p JOIN unnest(p_topic, p_partition) u (topic, partition) ON u.topic = p.topic AND u.partition = p.partition
    ORDER BY p.topic, p.partition FOR NO KEY UPDATE OF p;
  FOR r IN
    SELECT u.topic, u.partition, p.epoch, coalesce(c.next_offset, -1) AS next_offset
      FROM unnest(p_topic, p_partition, p_epoch, p_expected) u (topic, partition, epoch, expected)
      LEFT JOIN lease.partition p ON p.topic = u.topic AND p.partition = u.partition
      LEFT JOIN LATERAL (SELECT c.next_offset FROM lease.consumed c WHERE c.topic = u.topic AND c.partition = u.partition
                          ORDER BY c.next_offset DESC LIMIT 1) c ON true
     WHERE p.epoch IS DISTINCT FROM u.epoch OR coalesce(c.next_offset, -1) <> u.expected
  LOOP
    is_lost := true;
    topic := r.topic; partition := r.partition; epoch := r.epoch; next_offset := r.next_offset;
    RETURN NEXT;
  END LOOP;
  IF NOT is_lost THEN
    INSERT INTO lease.consumed (topic, partition, next_offset, last_offset, last_timestamp, last_checksum)
    SELECT * FROM unnest(p_topic, p_partition, p_next, p_last_offset, p_last_timestamp, p_last_checksum);
  END IF;
END
$$;

-- Says that one message is about to be applied alone, and returns how often that was said of it before and it never passed:
-- for a message that may kill its reader. A transaction of its own.
CREATE OR REPLACE FUNCTION lease.attempt_begin(p_topic text, p_partition int, p_offset bigint) RETURNS int
LANGUAGE sql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
  INSERT INTO lease.attempt AS a VALUES (p_topic, p_partition, p_offset, 1)
  ON CONFLICT (topic, partition, offset_) DO UPDATE SET tries = a.tries + 1
  RETURNING tries - 1
$$;

-- It did not pass, but whoever tried it lives: that try is none.
CREATE OR REPLACE FUNCTION lease.attempt_over(p_topic text, p_partition int, p_offset bigint) RETURNS void
LANGUAGE sql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
  UPDATE lease.attempt SET tries = tries - 1 WHERE topic = p_topic AND partition = p_partition AND offset_ = p_offset AND tries > 0
$$;

-- Another log stands where a partition was read, and some of it may have been consumed: takes that back, to the last record that surely was of the old one. So
-- whoever takes the partition finds out, and so does an operator. Nothing happens unless the epoch is the latest. Locks: the partition's row.
CREATE OR REPLACE FUNCTION lease.take_back(p_topic text, p_partition int, p_epoch bigint, p_last_offset bigint, p_last_timestamp bigint, p_last_checksum bigint) RETURNS void
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  PERFORM lease.assert_server();
  PERFORM FROM lease.partition p WHERE p.topic = p_topic AND p.partition = p_partition AND p.epoch = p_epoch FOR NO KEY UPDATE;
  IF FOUND THEN
    DELETE FROM lease.consumed c WHERE c.topic = p_topic AND c.partition = p_partition AND c.next_offset > p_last_offset + 1;
    INSERT INTO lease.consumed (topic, partition, next_offset, last_offset, last_timestamp, last_checksum)
    VALUES (p_topic, p_partition, p_last_offset + 1, p_last_offset, p_last_timestamp, p_last_checksum) ON CONFLICT DO NOTHING;
  END IF;
END
$$;

-- lease.accept_topic: an operator's word that an input topic is to be read as it is now, although coordinators have halted it. It has p_partitions partitions.
-- Those in p_other have another log than the one that was read up to p_seen (lease.partitions.next_offset): they go on at p_start, or are gone (NULL).
-- False, and nothing is changed, if consumption of one of them stands elsewhere by now: look again. Coordinators take all partitions of the topic anew, and
-- judge them; batches in flight are refused. Journals the event topic_accepted.
-- Errors: 22023 without an actor or a reason, and for a topic of which nothing was ever consumed. Locks: the topic's partitions, by key; then the journal's.
DROP FUNCTION IF EXISTS lease.accept_topic(text, int, int[], bigint[], text, text);   -- before it had p_start
CREATE OR REPLACE FUNCTION lease.accept_topic(p_topic text, p_partitions int, p_other int[], p_seen bigint[], p_start bigint[], p_actor text, p_why text) RETURNS boolean
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  v_head bigint;
BEGIN
  IF NOT lease.is_line(p_actor) OR NOT lease.is_line(p_why) THEN
    RAISE EXCEPTION 'an actor and a reason are required to accept a topic' USING ERRCODE = 'invalid_parameter_value';
  END IF;
  PERFORM lease.assert_server();
  PERFORM FROM lease.partition p WHERE p.topic = p_topic ORDER BY p.partition FOR NO KEY UPDATE;
  IF NOT FOUND THEN
    RAISE EXCEPTION 'no offsets are stored for topic "%"', p_topic USING ERRCODE = 'invalid_parameter_value', HINT = '"leasectl lag" lists the topics.';
  END IF;
  IF EXISTS (SELECT FROM unnest(p_other, p_seen) u (partition, seen)
              WHERE u.seen IS DISTINCT FROM (SELECT max(c.next_offset) FROM lease.consumed c WHERE c.topic = p_topic AND c.partition = u.partition)) THEN
    RETURN false;
  END IF;

  DELETE FROM lease.consumed c WHERE c.topic = p_topic AND c.partition = ANY (p_other);
  DELETE FROM lease.attempt a WHERE a.topic = p_topic AND a.partition = ANY (p_other);
  INSERT INTO lease.consumed (topic, partition, next_offset, last_offset, last_timestamp, last_checksum)
  SELECT p_topic, u.partition, u.start, -1, 0, 0 FROM unnest(p_other, p_start) u (partition, start) WHERE u.start IS NOT NULL;
  PERFORM pg_advisory_xact_lock(1279611205, 1);
  UPDATE lease.identity SET forgot_at = clock_timestamp() WHERE p_other <> '{}';   -- If this database was restored, nothing tells what it lacks.
  v_head := lease.next_numbers(1, NULL);
  UPDATE lease.partition p
     SET partitions = p_partitions, epoch = p.epoch + 1, idle_takes = 0, taken_offset = NULL,
         after_number = CASE WHEN p.partition = ANY (p_other) THEN v_head ELSE p.after_number END
   WHERE p.topic = p_topic;
  INSERT INTO lease.journal (number, at, event, holder, reason, payload, changes_lease, is_grant)
  VALUES (v_head + 1, clock_timestamp(), 'topic_accepted', p_actor, p_why,
          json_build_object('actor', p_actor, 'reason', p_why, 'topic', p_topic, 'partitions', p_partitions, 'other', p_other, 'start', p_start)::text, false, false);
  PERFORM pg_notify('lease_journal', (v_head + 1) || ' ');
  RETURN true;
END
$$;

GRANT EXECUTE ON FUNCTION lease.take_partition, lease.fix_open_start, lease.claim_offsets, lease.attempt_begin, lease.attempt_over, lease.take_back, lease.accept_topic TO lease_coordinator;
RESET ROLE;
