-- MariaDB's XA PREPARE releases a transaction's locks, except on the rows that it has written. So a verified XA transaction
-- writes a term of the year 9999 and deletes it again. An edit after the expiry waits for that row, and endings look for it.

-- Outside a transaction of XA, ending a foreign one fails with 1399; inside, with 1397. 1792: it is read-only.
DROP PROCEDURE IF EXISTS lease_guard.outlast_prepare //
CREATE PROCEDURE lease_guard.outlast_prepare(p_fence bigint) SQL SECURITY INVOKER
BEGIN
  DECLARE v_until datetime(6);
  DECLARE EXIT HANDLER FOR 1399, 1792 BEGIN END;
  DECLARE CONTINUE HANDLER FOR 1397
    SET v_until = TIMESTAMP('9999-01-01') + INTERVAL (UUID_SHORT() % 1000000000000) MICROSECOND;

  /*M! XA END 'lease_guard.none' */ /*!80000 DO 0 */;
  IF v_until IS NOT NULL THEN
    /*M! INSERT INTO term (fence, until) VALUES (p_fence, v_until) */ /*!80000 DO 0 */;
    /*M! DELETE FROM term WHERE fence = p_fence AND until = v_until */ /*!80000 DO 0 */;
  END IF;
END //

-- Locks a verdict if no transaction that has verified or met the pin is open, also a prepared one.
DROP PROCEDURE IF EXISTS lease_guard.try_verdict //
CREATE PROCEDURE lease_guard.try_verdict(p_fence bigint, OUT o_is_locked boolean) SQL SECURITY INVOKER
BEGIN
  DECLARE EXIT HANDLER FOR 1205 SET o_is_locked = false;

  SELECT COUNT(state) INTO o_is_locked FROM verdict WHERE fence = p_fence FOR UPDATE SKIP LOCKED;
  IF o_is_locked THEN
    /*M! SET STATEMENT innodb_lock_wait_timeout = 0 FOR */
    SELECT COUNT(*) >= 0 INTO o_is_locked
      FROM (SELECT until FROM term FORCE INDEX (PRIMARY) WHERE fence = p_fence AND until >= '9999-01-01'
             LIMIT 1 LOCK IN SHARE MODE) t;
  END IF;
END //
