-- MariaDB's XA PREPARE releases a transaction's locks, except on the rows that it has written. So a verified XA transaction
-- writes a term of the year 9999 and deletes it again. An edit after the expiry waits for that row, and endings look for it.

-- Outside a transaction of XA, ending a foreign one fails with 1399; inside, with 1397. 1792: it is read-only.
DROP PROCEDURE IF EXISTS lease_guard.outlast_prepare //
CREATE PROCEDURE lease_guard.outlast_prepare(p_fence bigint) SQL SECURITY INVOKER
BEGIN
  DECLARE v_until datetime(6);
  DECLARE v_annexes, v_none text;
  DECLARE EXIT HANDLER FOR 1399, 1792 BEGIN END;
  DECLARE CONTINUE HANDLER FOR 1397
    SET v_until = TIMESTAMP('9999-01-01') + INTERVAL (UUID_SHORT() % 1000000000000) MICROSECOND;

  /*M! XA END 'lease_guard.none' */ /*!80000 DO 0 */;
  IF v_until IS NOT NULL THEN
    SELECT CONCAT(',', COALESCE(MAX(annexes), '')) INTO v_annexes FROM pin_home WHERE fence = p_fence;
    CALL run_in_annexes(v_annexes, p_fence, CONCAT('INSERT INTO term^ (fence, until) VALUES (?, ''', v_until, ''')'), v_none);
    CALL run_in_annexes(v_annexes, p_fence, CONCAT('DELETE FROM term^ WHERE fence = ? AND until = ''', v_until, ''''), v_none);
  END IF;
END //

-- Locks a verdict and its copies if no transaction that has verified or met the pin is open, also a prepared one.
DROP PROCEDURE IF EXISTS lease_guard.try_verdict //
CREATE PROCEDURE lease_guard.try_verdict(p_fence bigint, OUT o_is_locked boolean) SQL SECURITY INVOKER
BEGIN
  DECLARE v_annexes, v_found text;
  DECLARE EXIT HANDLER FOR 1205 SET o_is_locked = false;

  CALL lock_annexes(p_fence, v_annexes);
  CALL run_in_annexes(CONCAT(',', v_annexes), p_fence,
    'SELECT NULLIF(COUNT(state), 1) INTO @lease_guard_found FROM verdict^ WHERE fence = ? FOR UPDATE SKIP LOCKED', v_found);
  SET o_is_locked = v_found IS NULL;
  IF o_is_locked THEN
    CALL run_in_annexes(CONCAT(',', v_annexes), p_fence, CONCAT(
      '/*M! SET STATEMENT innodb_lock_wait_timeout = 0 FOR */ SELECT COUNT(*) INTO @lease_guard_found',
      ' FROM (SELECT until FROM term^ FORCE INDEX (PRIMARY) WHERE fence = ? AND until >= ''9999-01-01''',
      ' LIMIT 1 LOCK IN SHARE MODE) t'), v_found);
  END IF;
END //
