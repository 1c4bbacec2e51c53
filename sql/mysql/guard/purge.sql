-- Upkeep that the calls do on the side, so that no job is needed. A pin is kept for an hour after its end, which
-- lets its holder ask again and keeps lower fences off its rows. After that the floor refuses them.

-- Deletes a final pin, or as many of its keys as the budget allows. Its slots are searched again, because a call that
-- was still running when the pin ended may have entered more.
DROP PROCEDURE IF EXISTS lease_guard.purge_pin //
CREATE PROCEDURE lease_guard.purge_pin(p_fence bigint, INOUT io_budget bigint) SQL SECURITY INVOKER
this: BEGIN
  DECLARE v_is_listed, v_is_locked boolean;

  SELECT COUNT(*) > 0 INTO v_is_listed FROM pinned_type t JOIN slot s ON s.type = CAST(t.type AS BINARY)
   WHERE t.fence = p_fence AND s.fences <> '' AND LOCATE(CONCAT(',', p_fence, ','), CONCAT(',', s.fences)) > 0;
  IF v_is_listed THEN
    UPDATE pinned_type SET is_in_slots = true WHERE fence = p_fence;
    LEAVE this;
  END IF;
  CALL raise_floor(p_fence);
  COMMIT AND CHAIN;
  SELECT COUNT(state) INTO v_is_locked FROM verdict WHERE fence = p_fence FOR UPDATE SKIP LOCKED;
  IF NOT v_is_locked THEN LEAVE this; END IF;

  DELETE FROM pinned_key WHERE fence = p_fence ORDER BY hash LIMIT io_budget;
  SET io_budget = io_budget - ROW_COUNT();
  IF io_budget > 0 THEN
    DELETE FROM part WHERE fence = p_fence;
    DELETE FROM pending_slots WHERE fence = p_fence;
    DELETE FROM witness WHERE fence = p_fence;
    DELETE FROM pinned_type WHERE fence = p_fence;
    DELETE FROM term WHERE fence = p_fence;
    DELETE FROM late_edit WHERE no BETWEEN 64 * p_fence AND 64 * p_fence + 63 ORDER BY no LIMIT 64;
    DELETE FROM verdict WHERE fence = p_fence;
    DELETE FROM pin_home WHERE fence = p_fence;
    DELETE FROM pin WHERE fence = p_fence;
  END IF;
END //

-- Ends the pins that nobody can continue, frees the slots of final pins, and purges old ones.
-- p_budget: how many keys it may delete. It stops at the first lock that it cannot get; a later call continues.
DROP PROCEDURE IF EXISTS lease_guard.tidy //
CREATE PROCEDURE lease_guard.tidy(p_budget bigint) SQL SECURITY INVOKER
BEGIN
  DECLARE v_long_ago datetime(6) DEFAULT UTC_TIMESTAMP(6) - INTERVAL 1 HOUR;
  DECLARE v_fence bigint;
  DECLARE v_type, v_abandoned text;
  DECLARE listed CURSOR FOR
    SELECT t.fence, t.type FROM pinned_type t STRAIGHT_JOIN verdict v ON v.fence = t.fence
     WHERE t.is_in_slots = true AND v.ended_at IS NOT NULL ORDER BY t.fence DESC LIMIT 16;
  DECLARE old CURSOR FOR SELECT fence FROM verdict WHERE ended_at < v_long_ago ORDER BY ended_at LIMIT 4;
  DECLARE EXIT HANDLER FOR 1205, 1213 ROLLBACK;

  BEGIN
    DECLARE EXIT HANDLER FOR SQLSTATE 'LE022' BEGIN END;
    SELECT GROUP_CONCAT(DISTINCT p.fence) INTO v_abandoned
      FROM (SELECT fence, until FROM intact_pins WHERE until < UTC_TIMESTAMP(6) LIMIT 100) p
      STRAIGHT_JOIN JSON_TABLE(CONCAT('[0', REPEAT(',0', 63), ']'), '$[*]' COLUMNS (ord FOR ORDINALITY)) j
      STRAIGHT_JOIN late_edit e ON e.no = 64 * p.fence + j.ord - 1
     WHERE p.until < v_long_ago OR e.detail IS NOT NULL;
    CALL end_pins(v_abandoned, 'lost', 'the pin expired more than an hour ago');
  END;
  COMMIT AND CHAIN;
  BEGIN
    DECLARE EXIT HANDLER FOR NOT FOUND BEGIN END;
    OPEN listed;
    LOOP
      FETCH listed INTO v_fence, v_type;
      CALL leave_slots(v_type, v_fence);
    END LOOP;
  END;
  BEGIN
    DECLARE EXIT HANDLER FOR NOT FOUND BEGIN END;
    OPEN old;
    WHILE p_budget > 0 DO
      FETCH old INTO v_fence;
      CALL purge_pin(v_fence, p_budget);
      COMMIT AND CHAIN;
    END WHILE;
  END;
END //
