-- Enters pins into slots and removes them. A transaction here never waits while it holds a slot, so it cannot deadlock
-- with editors. Lists of slots are comma-separated numbers, or NULL for none.

-- Adds the fence to those of the slots that no transaction has locked, or removes it, and commits. Leaves the others
-- in io_slots.
DROP PROCEDURE IF EXISTS lease_guard.update_free_slots //
CREATE PROCEDURE lease_guard.update_free_slots(p_type varbinary(64), p_fence bigint, p_adds boolean,
                                               INOUT io_slots text) SQL SECURITY INVOKER
BEGIN
  DECLARE v_entry varbinary(24) DEFAULT CONCAT(',', p_fence, ',');
  DECLARE v_slots text DEFAULT CONCAT('[', io_slots, ']');

  SELECT CONCAT('[', GROUP_CONCAT(IF((LOCATE(v_entry, CONCAT(',', s.fences)) > 0) <> p_adds, s.no, NULL)), ']'),
         GROUP_CONCAT(IF(s.no IS NULL, j.no, NULL))
    INTO v_slots, io_slots
    FROM JSON_TABLE(v_slots, '$[*]' COLUMNS (no smallint PATH '$')) j
    LEFT JOIN slot s FORCE INDEX (PRIMARY) ON s.type = p_type AND s.no = j.no
     FOR UPDATE /*!80000 OF s */ SKIP LOCKED;
  IF v_slots IS NOT NULL THEN
    UPDATE JSON_TABLE(v_slots, '$[*]' COLUMNS (no smallint PATH '$')) j
      STRAIGHT_JOIN slot s FORCE INDEX (PRIMARY) ON s.type = p_type AND s.no = j.no
       SET s.fences = IF(p_adds, CONCAT(s.fences, p_fence, ','),
                         SUBSTRING(REPLACE(CONCAT(',', s.fences), v_entry, ','), 2));
  END IF;
  COMMIT AND CHAIN;
END //

-- Locks each slot once, after the keys were committed. Earlier edits have then ended, and later ones find the keys.
-- Raises a lock timeout if an edit stays open. Polling delays no editor, but overlapping edits can starve it; with
-- p_queues it waits for a slot instead, and that slot's editors wait behind it for up to a second.
DROP PROCEDURE IF EXISTS lease_guard.enter_slots //
CREATE PROCEDURE lease_guard.enter_slots(p_type varbinary(64), p_fence bigint, p_slots text, p_queues boolean)
SQL SECURITY INVOKER
BEGIN
  DECLARE v_rounds_left int DEFAULT IF(p_queues, 200, 10);
  DECLARE v_no smallint;

  WHILE p_slots IS NOT NULL DO
    CALL update_free_slots(p_type, p_fence, true, p_slots);
    SET v_rounds_left = v_rounds_left - 1, v_no = SUBSTRING_INDEX(p_slots, ',', 1);
    IF p_slots IS NOT NULL AND v_rounds_left = 0 THEN
      SIGNAL SQLSTATE 'LE022' SET MESSAGE_TEXT = 'a transaction that has edited the tables is still open';
    ELSEIF p_slots IS NOT NULL AND p_queues THEN
      SELECT MAX(no) INTO v_no FROM slot WHERE type = p_type AND no = v_no FOR UPDATE;
    ELSEIF p_slots IS NOT NULL THEN
      DO SLEEP(0.01);
    END IF;
  END WHILE;
END //

-- Takes a final pin out of the slots, which returns their edits to the fast path. Locked slots stay for a later call.
DROP PROCEDURE IF EXISTS lease_guard.leave_slots //
CREATE PROCEDURE lease_guard.leave_slots(p_type varchar(64), p_fence bigint) SQL SECURITY INVOKER
BEGIN
  DECLARE v_slots text;

  SELECT GROUP_CONCAT(no) INTO v_slots FROM slot
   WHERE type = CAST(p_type AS BINARY) AND fences <> '' AND LOCATE(CONCAT(',', p_fence, ','), CONCAT(',', fences)) > 0;
  IF v_slots IS NOT NULL THEN
    CALL update_free_slots(p_type, p_fence, false, v_slots);
  END IF;
  IF v_slots IS NULL THEN
    UPDATE pinned_type SET is_in_slots = false WHERE fence = p_fence AND type = p_type;
    COMMIT AND CHAIN;
  END IF;
END //
