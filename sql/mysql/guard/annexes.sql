-- LOCK TABLES also locks every table that a trigger may use. So each database has an annex: its own copy of those tables,
-- whose names end with _ and a hash. Its triggers use nothing else. The triggers of 0.3.0 use the shared tables, which
-- count as the annex ''.
--
-- Slots and the keys of related rows are only in their guard's annex, and a late edit only where it was made. A pin's other
-- rows are in the shared tables, and each transaction that changes them also changes the copies in the pin's annexes.
-- In the statements that these procedures take, ^ stands for an annex and ? for the fence.

-- Runs a statement for each annex of a list such as ',_1a,', and returns the first value that it has put into
-- @lease_guard_found.
DROP PROCEDURE IF EXISTS lease_guard.run_in_annexes //
CREATE PROCEDURE lease_guard.run_in_annexes(p_annexes text, p_fence bigint, p_sql text, OUT o_found text)
SQL SECURITY INVOKER
BEGIN
  WHILE p_annexes <> '' DO
    SET @lease_guard_found = NULL;
    CALL run_sql(REPLACE(REPLACE(p_sql, '^', SUBSTRING_INDEX(p_annexes, ',', 1)), '?', p_fence));
    SET o_found = COALESCE(o_found, @lease_guard_found), p_annexes = SUBSTRING(p_annexes, LOCATE(',', p_annexes) + 1);
  END WHILE;
END //

-- Creates what is missing of an annex.
DROP PROCEDURE IF EXISTS lease_guard.add_annex //
CREATE PROCEDURE lease_guard.add_annex(p_annex varchar(9)) SQL SECURITY INVOKER
BEGIN
  DECLARE v_tables text DEFAULT 'pin,pin_home,verdict,late_edit,term,pinned_key,slot,';
  DECLARE v_table text;

  CALL require_argument(p_annex REGEXP '^(_[0-9a-f]{8})?$', 'an annex is _ and 8 hexadecimal digits');
  WHILE p_annex <> '' AND v_tables <> '' DO
    SET v_table = SUBSTRING_INDEX(v_tables, ',', 1), v_tables = SUBSTRING(v_tables, LOCATE(',', v_tables) + 1);
    CALL run_sql(CONCAT('CREATE TABLE IF NOT EXISTS lease_guard.', v_table, p_annex, ' LIKE lease_guard.', v_table));
  END WHILE;
END //

DROP PROCEDURE IF EXISTS lease_guard.read_annex //
CREATE PROCEDURE lease_guard.read_annex(p_type varchar(64), OUT o_annex varchar(9)) SQL SECURITY INVOKER
  SELECT COALESCE(MAX(annex), '') INTO o_annex FROM home WHERE type = p_type //

-- A pin's annexes besides '', for a change of their copies. Until the caller commits, the pin enters no other.
DROP PROCEDURE IF EXISTS lease_guard.lock_annexes //
CREATE PROCEDURE lease_guard.lock_annexes(p_fence bigint, OUT o_annexes text) SQL SECURITY INVOKER
  SELECT COALESCE(MAX(annexes), '') INTO o_annexes FROM pin_home WHERE fence = p_fence LOCK IN SHARE MODE //

-- Runs a statement for each of a pin's annexes besides ''. It enters none after its seal.
DROP PROCEDURE IF EXISTS lease_guard.ask_annexes //
CREATE PROCEDURE lease_guard.ask_annexes(p_fence bigint, p_sql text, OUT o_found text) SQL SECURITY INVOKER
BEGIN
  DECLARE v_annexes text;

  /*M! SET STATEMENT innodb_snapshot_isolation = OFF FOR */
  SELECT MAX(annexes) INTO v_annexes FROM pin_home WHERE fence = p_fence;
  CALL run_in_annexes(v_annexes, p_fence, p_sql, o_found);
END //

-- Copies a pin into an annex, unless it is there. The caller commits.
DROP PROCEDURE IF EXISTS lease_guard.enter_annex //
CREATE PROCEDURE lease_guard.enter_annex(p_fence bigint, p_annex varchar(9)) SQL SECURITY INVOKER
BEGIN
  DECLARE v_one text DEFAULT CONCAT(p_annex, ',');
  DECLARE v_none text;

  IF p_annex <> '' AND NOT EXISTS (SELECT 1 FROM pin_home WHERE fence = p_fence AND LOCATE(v_one, annexes) > 0) THEN
    INSERT INTO pin_home VALUES (p_fence, NULL, v_one) ON DUPLICATE KEY UPDATE annexes = CONCAT(annexes, v_one);
    CALL run_in_annexes(v_one, p_fence, 'INSERT INTO pin^ SELECT * FROM pin WHERE fence = ?', v_none);
    CALL run_in_annexes(v_one, p_fence, 'INSERT INTO pin_home^ SELECT * FROM pin_home WHERE fence = ?', v_none);
    CALL run_in_annexes(v_one, p_fence, 'INSERT INTO verdict^ SELECT * FROM verdict WHERE fence = ?', v_none);
    CALL run_in_annexes(v_one, p_fence, 'INSERT INTO term^ SELECT * FROM term WHERE fence = ?', v_none);
    CALL run_in_annexes(v_one, p_fence,
      'INSERT INTO late_edit^ SELECT * FROM late_edit WHERE no BETWEEN 64 * ? AND 64 * ? + 63', v_none);
    CALL run_in_annexes(v_one, p_fence,
      'INSERT INTO pinned_key^ VALUES (?, REPEAT(0x00, 16), NULL, false), (?, REPEAT(0xFF, 16), NULL, false)', v_none);
  END IF;
END //

-- For the fenced tables that a new pin's holder may write: those of its home, those that share an annex with its home's
-- guards, and without a home all.
DROP PROCEDURE IF EXISTS lease_guard.enter_fenced_annexes //
CREATE PROCEDURE lease_guard.enter_fenced_annexes(p_fence bigint, p_home varchar(64)) SQL SECURITY INVOKER
BEGIN
  DECLARE v_annex varchar(9);
  DECLARE fenced CURSOR FOR
    SELECT DISTINCT annex FROM fenced_table
     WHERE (table_schema <> p_home) IS NOT TRUE OR annex IN (SELECT annex FROM home WHERE table_schema = p_home);
  DECLARE EXIT HANDLER FOR NOT FOUND BEGIN END;

  OPEN fenced;
  LOOP
    FETCH fenced INTO v_annex;
    CALL enter_annex(p_fence, v_annex);
  END LOOP;
END //

-- Whether LOCK TABLES holds one of the annexes for longer than a lock wait. No pin has the fence 0.
DROP PROCEDURE IF EXISTS lease_guard.find_table_lock //
CREATE PROCEDURE lease_guard.find_table_lock(p_annexes text, OUT o_is_locked boolean) SQL SECURITY INVOKER
BEGIN
  DECLARE v_none text;
  DECLARE EXIT HANDLER FOR 1205 SET o_is_locked = true;

  CALL run_in_annexes(p_annexes, 0,
    'SELECT COUNT(*) INTO @lease_guard_found FROM term^ WHERE fence = 0 AND until = ''1000-01-01'' FOR UPDATE', v_none);
  SET o_is_locked = false;
END //

-- Follows each change of a verdict.
DROP PROCEDURE IF EXISTS lease_guard.copy_verdict //
CREATE PROCEDURE lease_guard.copy_verdict(p_fence bigint) SQL SECURITY INVOKER
BEGIN
  DECLARE v_annexes, v_none text;

  CALL lock_annexes(p_fence, v_annexes);
  CALL run_in_annexes(v_annexes, p_fence, CONCAT(
    'UPDATE verdict v STRAIGHT_JOIN verdict^ c ON c.fence = v.fence',
    ' SET c.state = v.state, c.detail = v.detail, c.digest = v.digest, c.ended_at = v.ended_at WHERE v.fence = ?'), v_none);
END //

-- The first late edit in a pin's annexes besides ''. With p_locks, further ones wait until the caller commits.
-- With LIMIT and no upper bound, a locking read (also a plain one under SERIALIZABLE) leaves the gap before the next pin free.
DROP PROCEDURE IF EXISTS lease_guard.find_late_edit //
CREATE PROCEDURE lease_guard.find_late_edit(p_fence bigint, p_locks boolean, OUT o_detail text) SQL SECURITY INVOKER
  CALL ask_annexes(p_fence, CONCAT(
    '/*M! SET STATEMENT innodb_snapshot_isolation = OFF FOR */ SELECT MAX(e.detail) INTO @lease_guard_found',
    ' FROM (SELECT detail FROM late_edit^ WHERE no > 64 * ? ORDER BY no LIMIT 63',
    IF(p_locks, ' LOCK IN SHARE MODE', ''), ') e'), o_detail) //
