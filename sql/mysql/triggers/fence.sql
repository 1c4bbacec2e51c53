-- What a fenced table's trigger does with the row's fence, v_fence. ^ stands for the annex.
--
-- It is verify for a trigger, which may neither set a savepoint, roll back nor use the shared tables. It raises the same
-- errors and takes the same locks; see find_pin, read_server, read_verdict and outlast_prepare. The expiry is judged by the
-- real time, because a statement's clock stands still and a session can set it. Each SELECT has a LIMIT, because a session's
-- sql_select_limit applies. A replica would run the trigger again for a logged statement, refuse the row and stop.
DECLARE v_pin, v_next bigint DEFAULT IF(v_fence < 9007199254740992, v_fence, 0);
DECLARE v_state, v_detail, v_server varchar(1500) CHARSET utf8mb4;
DECLARE v_until datetime(6);
DECLARE CONTINUE HANDLER FOR NOT FOUND BEGIN END;
IF @@log_bin AND @@sql_log_bin AND @@binlog_format = 'STATEMENT' THEN
  SIGNAL SQLSTATE 'LE020' SET MESSAGE_TEXT = 'binlog_format is STATEMENT in this session; a fenced table needs ROW or MIXED';
END IF;
WHILE v_next BETWEEN 1 AND 16 * 9007199254740992 - 1 DO
  /*M! SET STATEMENT innodb_snapshot_isolation = OFF FOR */
  SELECT IF(MAX(COALESCE(h.home = CONVERT(DATABASE() USING utf8mb4) COLLATE utf8mb4_bin, v_next = v_fence)), v_next, NULL)
    INTO v_state FROM lease_guard.pin^ p LEFT JOIN lease_guard.pin_home^ h ON h.fence = p.fence WHERE p.fence = v_next LIMIT 1;
  SET v_pin = COALESCE(CAST(v_state AS SIGNED), v_pin), v_next = IF(v_state IS NULL, v_next + 9007199254740992, 0);
END WHILE;
SET v_server = CONCAT_WS('/', @@global.server_id /*!80000 , @@server_uuid */);
SET v_state = 'lost', v_detail = IF(v_fence IS NULL, 'a row of a fenced table has no fence',
                                    'its run has ended, or the client does not name this database');
/*M! SET STATEMENT innodb_snapshot_isolation = OFF FOR */
SELECT CASE WHEN CAST(p.server AS BINARY) NOT IN (v_server, CONCAT(v_server, '@', UUID_SHORT() >> 24)) THEN 'lost'
            WHEN v.state <> 'intact' THEN v.state
            ELSE COALESCE(p.ending, IF(v.digest IS NULL, 'incomplete', 'intact')) END, v.detail
  INTO v_state, v_detail FROM lease_guard.pin^ p JOIN lease_guard.verdict^ v ON v.fence = p.fence WHERE p.fence = v_pin LIMIT 1;
IF v_state = 'intact' THEN
  SET v_state = 'lost';
  /*M! SET STATEMENT innodb_snapshot_isolation = OFF FOR */
  SELECT held.state, held.detail INTO v_state, v_detail FROM lease_guard.verdict^ held
   WHERE held.fence = v_pin LIMIT 1 LOCK IN SHARE MODE;
  SET v_server = @@time_zone;
  SET time_zone = '+00:00';
  SET v_until = SYSDATE(6);
  SET time_zone = v_server;
  /*M! SET STATEMENT innodb_snapshot_isolation = OFF FOR */
  SELECT MAX(first_term.until) INTO v_until
    FROM (SELECT t.until FROM lease_guard.term^ t FORCE INDEX (PRIMARY)
           WHERE t.fence = v_pin AND t.until > v_until LIMIT 1 LOCK IN SHARE MODE) first_term LIMIT 1;
  IF v_state = 'intact' AND (v_until < '9999-01-01') IS NOT TRUE THEN
    -- An ending that this transaction has held up is newer than its snapshot, and is why the renewals stopped.
    /*M! SET STATEMENT innodb_snapshot_isolation = OFF FOR */
    SELECT COALESCE(latest.ending, 'expired'), IF(latest.ending IS NULL, 'the pin was not extended in time', NULL)
      INTO v_state, v_detail FROM lease_guard.pin^ latest WHERE latest.fence = v_pin LIMIT 1 LOCK IN SHARE MODE;
  ELSEIF v_state = 'intact' THEN
    /*M! SET STATEMENT innodb_snapshot_isolation = OFF FOR */
    SELECT IF(MAX(e.detail) IS NULL, 'intact', 'changed'), MAX(e.detail) INTO v_state, v_detail
      FROM (SELECT l.detail FROM lease_guard.late_edit^ l WHERE l.no > 64 * v_pin ORDER BY l.no LIMIT 63 LOCK IN SHARE MODE) e LIMIT 1;
  END IF;
END IF;
IF v_state <> 'intact' THEN
  /*M! SET STATEMENT innodb_snapshot_isolation = OFF FOR */
  SELECT IF(MAX(e.detail) IS NULL, v_state, 'changed'), COALESCE(MAX(e.detail), v_detail) INTO v_state, v_detail
    FROM (SELECT seen.detail FROM lease_guard.late_edit^ seen WHERE seen.no > 64 * v_pin AND v_state <> 'lost'
           ORDER BY seen.no LIMIT 63) e LIMIT 1;
  SET v_detail = LEFT(CONCAT(v_state, ': ', CONCAT_WS(', ', CONCAT('fence ', v_fence),
                      IF(v_state = 'incomplete', 'the pin was not sealed when this transaction began', v_detail))), 128);
  SIGNAL SQLSTATE 'LE101' SET MESSAGE_TEXT = v_detail;
END IF;
SET v_until = NULL;
BEGIN
  DECLARE EXIT HANDLER FOR 1399 BEGIN END;
  DECLARE EXIT HANDLER FOR 1397
    SET v_until = TIMESTAMP('9999-01-01') + INTERVAL (UUID_SHORT() % 1000000000000) MICROSECOND;
  /*M! XA END 'lease_guard.none' */ /*!80000 DO 0 */;
END;
IF v_until IS NOT NULL THEN
  /*M! INSERT INTO lease_guard.term^ (fence, until) VALUES (v_pin, v_until) */ /*!80000 DO 0 */;
  /*M! DELETE FROM lease_guard.term^ WHERE fence = v_pin AND until = v_until */ /*!80000 DO 0 */;
END IF;
