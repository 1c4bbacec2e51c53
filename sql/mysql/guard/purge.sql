-- Upkeep that the calls do on the side, so that no job is needed. A pin is kept for an hour after its end, which
-- lets its holder ask again and keeps lower fences off its rows. After that the floor refuses them.

DROP PROCEDURE IF EXISTS lease_guard.delete_keys //
CREATE PROCEDURE lease_guard.delete_keys(p_fence bigint, p_annexes text, INOUT io_budget bigint) SQL SECURITY INVOKER
BEGIN
  WHILE p_annexes <> '' AND io_budget > 0 DO
    SET @lease_guard_sql = CONCAT('DELETE FROM pinned_key', SUBSTRING_INDEX(p_annexes, ',', 1), ' WHERE fence = ', p_fence,
                                  ' ORDER BY hash LIMIT ', io_budget);
    PREPARE lease_guard_statement FROM @lease_guard_sql;
    EXECUTE lease_guard_statement;
    SET io_budget = io_budget - ROW_COUNT(), p_annexes = SUBSTRING(p_annexes, LOCATE(',', p_annexes) + 1);
    DEALLOCATE PREPARE lease_guard_statement;
  END WHILE;
END //

-- Deletes a final pin, or as many of its keys as the budget allows. Its slots are searched again, because a call that
-- was still running when the pin ended may have entered more.
DROP PROCEDURE IF EXISTS lease_guard.purge_pin //
CREATE PROCEDURE lease_guard.purge_pin(p_fence bigint, INOUT io_budget bigint) SQL SECURITY INVOKER
this: BEGIN
  DECLARE v_is_locked boolean;
  DECLARE v_type, v_slots, v_annexes, v_none text;
  DECLARE types CURSOR FOR SELECT type FROM pinned_type WHERE fence = p_fence;

  BEGIN
    DECLARE EXIT HANDLER FOR NOT FOUND BEGIN END;
    OPEN types;
    WHILE v_slots IS NULL DO
      FETCH types INTO v_type;
      CALL find_slots(v_type, p_fence, v_slots);
    END WHILE;
  END;
  IF v_slots IS NOT NULL THEN
    UPDATE pinned_type SET is_in_slots = true WHERE fence = p_fence;
    LEAVE this;
  END IF;
  CALL raise_floor(p_fence);
  COMMIT AND CHAIN;
  CALL try_verdict(p_fence, v_is_locked);
  IF NOT v_is_locked THEN LEAVE this; END IF;

  CALL lock_annexes(p_fence, v_annexes);
  SET v_annexes = CONCAT(',', v_annexes);
  CALL delete_keys(p_fence, v_annexes, io_budget);
  IF io_budget > 0 THEN
    DELETE FROM part WHERE fence = p_fence;
    DELETE FROM pending_slots WHERE fence = p_fence;
    DELETE FROM witness WHERE fence = p_fence;
    DELETE FROM pinned_type WHERE fence = p_fence;
    CALL run_in_annexes(v_annexes, p_fence, 'DELETE FROM term^ WHERE fence = ?', v_none);
    CALL run_in_annexes(v_annexes, p_fence,
                        'DELETE FROM late_edit^ WHERE no BETWEEN 64 * ? AND 64 * ? + 63 ORDER BY no LIMIT 64', v_none);
    CALL run_in_annexes(v_annexes, p_fence, 'DELETE FROM verdict^ WHERE fence = ?', v_none);
    CALL run_in_annexes(v_annexes, p_fence, 'DELETE FROM pin_home^ WHERE fence = ?', v_none);
    CALL run_in_annexes(v_annexes, p_fence, 'DELETE FROM pin^ WHERE fence = ?', v_none);
  END IF;
END //

-- Ends the pins that nobody can continue, frees the slots of final pins, and purges old ones.
-- Another home's annex may be under LOCK TABLES, so its pins are left to its own calls for a day.
-- p_budget: how many keys it may delete. It stops at the first lock that it cannot get; a later call continues.
DROP PROCEDURE IF EXISTS lease_guard.tidy //
CREATE PROCEDURE lease_guard.tidy(p_budget bigint) SQL SECURITY INVOKER
BEGIN
  DECLARE v_long_ago datetime(6) DEFAULT UTC_TIMESTAMP(6) - INTERVAL 1 HOUR;
  DECLARE v_fence bigint;
  DECLARE v_is_abandoned boolean;
  DECLARE v_home varchar(64);
  DECLARE v_type, v_late_edit text;
  DECLARE expired CURSOR FOR
    SELECT p.fence, p.until < v_long_ago OR EXISTS (SELECT 1 FROM late_edit e WHERE e.detail IS NOT NULL
                                                       AND e.no BETWEEN 64 * p.fence AND 64 * p.fence + 63)
      FROM intact_pins p LEFT JOIN pin_home h ON h.fence = p.fence
     WHERE p.until < IF(h.home <> v_home, v_long_ago - INTERVAL 1 DAY, UTC_TIMESTAMP(6)) ORDER BY p.until LIMIT 100;
  DECLARE listed CURSOR FOR
    SELECT t.fence, t.type FROM pinned_type t STRAIGHT_JOIN verdict v ON v.fence = t.fence
      LEFT JOIN pin_home h ON h.fence = t.fence
     WHERE t.is_in_slots = true AND v.ended_at IS NOT NULL
       AND ((h.home <> v_home) IS NOT TRUE OR v.ended_at < v_long_ago - INTERVAL 1 DAY) ORDER BY t.fence DESC LIMIT 16;
  DECLARE old CURSOR FOR
    SELECT v.fence FROM verdict v LEFT JOIN pin_home h ON h.fence = v.fence
     WHERE v.ended_at < v_long_ago AND ((h.home <> v_home) IS NOT TRUE OR v.ended_at < v_long_ago - INTERVAL 1 DAY)
     ORDER BY v.ended_at LIMIT 4;
  DECLARE EXIT HANDLER FOR 1205, 1213 ROLLBACK;

  CALL read_home(v_home);
  BEGIN
    DECLARE EXIT HANDLER FOR NOT FOUND, SQLSTATE 'LE022' BEGIN END;
    OPEN expired;
    LOOP
      FETCH expired INTO v_fence, v_is_abandoned;
      CALL find_late_edit(v_fence, false, v_late_edit);
      IF v_is_abandoned OR v_late_edit IS NOT NULL THEN
        CALL end_pins(v_fence, 'lost', 'the pin expired more than an hour ago');
      END IF;
    END LOOP;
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
