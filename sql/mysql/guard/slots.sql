-- Enters pins into slots and removes them. A transaction here never waits while it holds a slot, so it cannot deadlock
-- with editors. Lists of slots are comma-separated numbers, or NULL for none.

-- The slots of a guard that meet a condition.
DROP PROCEDURE IF EXISTS lease_guard.list_slots //
CREATE PROCEDURE lease_guard.list_slots(p_type varchar(64), p_condition text, OUT o_slots text) SQL SECURITY INVOKER
BEGIN
  DECLARE v_annex text;

  CALL read_annex(p_type, v_annex);
  CALL run_sql(CONCAT('SELECT GROUP_CONCAT(no) INTO @lease_guard_found FROM slot', v_annex, ' WHERE type = ', QUOTE(p_type),
                      ' AND ', p_condition));
  SET o_slots = @lease_guard_found;
END //

-- Adds the fence to those of the slots that no transaction has locked, or removes it, and commits. Leaves the others
-- in io_slots.
DROP PROCEDURE IF EXISTS lease_guard.update_free_slots //
CREATE PROCEDURE lease_guard.update_free_slots(p_type varchar(64), p_fence bigint, p_adds boolean,
                                               INOUT io_slots text) SQL SECURITY INVOKER
BEGIN
  DECLARE v_entry text DEFAULT CONCAT(''',', p_fence, ',''');
  DECLARE v_annex, v_join text;

  CALL read_annex(p_type, v_annex);
  SET @lease_guard_slots = CONCAT('[', io_slots, ']'),
      v_join = CONCAT('JOIN slot', v_annex, ' s FORCE INDEX (PRIMARY) ON s.type = ', QUOTE(p_type), ' AND s.no = j.no');
  CALL run_sql(CONCAT(
    'SELECT CONCAT(''['', GROUP_CONCAT(IF((LOCATE(', v_entry, ', CONCAT('','', s.fences)) > 0) <> ', p_adds,
    ', s.no, NULL)), '']''), GROUP_CONCAT(IF(s.no IS NULL, j.no, NULL)) INTO @lease_guard_high, @lease_guard_low',
    ' FROM JSON_TABLE(@lease_guard_slots, ''$[*]'' COLUMNS (no smallint PATH ''$'')) j LEFT ', v_join,
    ' FOR UPDATE /*!80000 OF s */ SKIP LOCKED'));
  SET @lease_guard_slots = CONVERT(@lease_guard_high USING utf8mb4), io_slots = @lease_guard_low;
  IF @lease_guard_slots IS NOT NULL THEN
    CALL run_sql(CONCAT(
      'UPDATE JSON_TABLE(@lease_guard_slots, ''$[*]'' COLUMNS (no smallint PATH ''$'')) j STRAIGHT_', v_join,
      ' SET s.fences = ', IF(p_adds, CONCAT('CONCAT(s.fences, ''', p_fence, ','')'),
                             CONCAT('SUBSTRING(REPLACE(CONCAT('','', s.fences), ', v_entry, ', '',''), 2)'))));
  END IF;
  COMMIT AND CHAIN;
END //

-- Locks each slot once, after the keys were committed. Earlier edits have then ended, and later ones find the keys.
-- Leaves in io_slots those that edits keep locked for about a second. Polling delays no editor, but overlapping edits
-- can starve it; with p_queues it waits for a slot instead, and that slot's editors wait behind it.
DROP PROCEDURE IF EXISTS lease_guard.lock_slots //
CREATE PROCEDURE lease_guard.lock_slots(p_type varchar(64), p_fence bigint, INOUT io_slots text, p_queues boolean)
SQL SECURITY INVOKER
BEGIN
  DECLARE v_rounds_left int DEFAULT IF(p_queues, 200, 10);
  DECLARE v_until datetime(6) DEFAULT UTC_TIMESTAMP(6) + INTERVAL 1 SECOND;
  DECLARE v_no text;
  DECLARE EXIT HANDLER FOR 1205, 1213 ROLLBACK AND CHAIN;

  CALL update_free_slots(p_type, p_fence, true, io_slots);
  WHILE io_slots IS NOT NULL AND v_rounds_left > 1 AND UTC_TIMESTAMP(6) < v_until DO
    SET v_rounds_left = v_rounds_left - 1, v_no = SUBSTRING_INDEX(io_slots, ',', 1);
    IF p_queues THEN
      CALL list_slots(p_type, CONCAT('no = ', v_no, ' FOR UPDATE'), v_no);
    ELSE
      DO SLEEP(0.01);
    END IF;
    CALL update_free_slots(p_type, p_fence, true, io_slots);
  END WHILE;
END //

DROP PROCEDURE IF EXISTS lease_guard.find_slots //
CREATE PROCEDURE lease_guard.find_slots(p_type varchar(64), p_fence bigint, OUT o_slots text) SQL SECURITY INVOKER
  CALL list_slots(p_type, CONCAT('fences <> '''' AND LOCATE('',', p_fence, ','', CONCAT('','', fences)) > 0'), o_slots) //

-- Takes a pin out of the slots, which returns their edits to the fast path. Locked slots stay for a later call.
DROP PROCEDURE IF EXISTS lease_guard.leave_slots //
CREATE PROCEDURE lease_guard.leave_slots(p_type varchar(64), p_fence bigint) SQL SECURITY INVOKER
BEGIN
  DECLARE v_slots text;

  CALL find_slots(p_type, p_fence, v_slots);
  IF v_slots IS NOT NULL THEN
    CALL update_free_slots(p_type, p_fence, false, v_slots);
  END IF;
  IF v_slots IS NULL THEN
    UPDATE pinned_type SET is_in_slots = false WHERE fence = p_fence AND type = p_type;
    COMMIT AND CHAIN;
  END IF;
END //
