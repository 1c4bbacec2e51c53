-- The end of a guard's trigger, for an edit whose slots list pins. ^ stands for the annex. Each entry of v_met is
-- 'fences,|hash of the key|name;'. The name, in hex, is the row's under a pin of the whole table, and is empty unless
-- such a pin covers every row.
--
-- A final pin lets the edit pass, a live one rejects it, and an expired one becomes `changed`. A rejection locks the first
-- unexpired term and not the verdict, so it blocks neither renewal nor close.
--
-- Under a trigger, an alias gets the strongest lock that any statement asks of it, so reads and writes use different
-- aliases. MariaDB's innodb_snapshot_isolation would fail each locking read of a row that is newer than the snapshot;
-- under SERIALIZABLE or MIXED logging, plain reads lock too.
--
-- The editor's settings must not matter. So the expiry is judged by the real time, and each SELECT has a LIMIT, because
-- sql_select_limit applies in a trigger.
WHILE v_met <> '' DO BEGIN
  DECLARE v_fence bigint DEFAULT SUBSTRING_INDEX(v_met, ',', 1);
  DECLARE v_resource, v_state, v_run, v_holder varchar(1400) CHARSET utf8mb4;
  DECLARE v_now, v_until datetime(6);
  DECLARE CONTINUE HANDLER FOR NOT FOUND BEGIN END;
  SET v_old = SUBSTRING_INDEX(v_met, ';', 1), v_new = UNHEX(SUBSTRING_INDEX(v_old, '|', -1)),
      v_met = SUBSTRING(v_met, LOCATE(',', v_met) + 1),
      v_met = IF(LEFT(v_met, 1) = '|', SUBSTRING(v_met, LOCATE(';', v_met) + 1), v_met);
  /*M! SET STATEMENT innodb_snapshot_isolation = OFF FOR */
  SELECT MAX(k.resource) INTO v_resource FROM lease_guard.pinned_key^ k
   WHERE k.fence = v_fence AND k.hash = UNHEX(SUBSTRING(v_old, LOCATE('|', v_old) + 1, 32)) LIMIT 1 LOCK IN SHARE MODE;
  IF v_resource IS NULL AND v_new <> '' THEN
    /*M! SET STATEMENT innodb_snapshot_isolation = OFF FOR */
    SELECT CONCAT(TRIM(TRAILING '*' FROM MAX(k.resource)), CONVERT(v_new USING utf8mb4)) INTO v_resource
      FROM lease_guard.pinned_key^ k
     WHERE k.fence = v_fence AND k.hash = UNHEX(LEFT(SHA2(CONCAT(v_type, '/*'), 256), 32)) LIMIT 1 LOCK IN SHARE MODE;
  END IF;
  IF v_resource IS NOT NULL THEN
    -- This read may be outdated or, under READ UNCOMMITTED, never commit. The one below has a lock.
    /*M! SET STATEMENT innodb_snapshot_isolation = OFF FOR */
    SELECT v.state INTO v_state FROM lease_guard.verdict^ v WHERE v.fence = v_fence LIMIT 1;
    IF v_state IS NULL OR v_state = 'intact' THEN
      SET v_state = @@time_zone;
      SET time_zone = '+00:00';
      SET v_now = SYSDATE(6);
      SET time_zone = v_state;
      /*M! SET STATEMENT innodb_snapshot_isolation = OFF FOR */
      SELECT t.until, t.run, t.holder INTO v_until, v_run, v_holder FROM lease_guard.term^ t FORCE INDEX (PRIMARY)
       WHERE t.fence = v_fence AND t.until > v_now LIMIT 1 LOCK IN SHARE MODE;
      IF v_until < '9999-01-01' THEN
        /*M! SET STATEMENT innodb_snapshot_isolation = OFF FOR */
        SELECT GREATEST(v_until, COALESCE(t.latest, v_until)) INTO v_until FROM lease_guard.term^ t
         WHERE t.fence = v_fence AND t.until = '1000-01-01' LIMIT 1;
        -- A message has 128 characters, which leaves 84 for the three names; the longest are cut.
        SET v_no = 84;
        WHILE LEAST(CHAR_LENGTH(v_resource), v_no) + LEAST(CHAR_LENGTH(v_run), v_no)
              + LEAST(CHAR_LENGTH(v_holder), v_no) > 84 DO
          SET v_no = v_no - 1;
        END WHILE;
        SET v_state = CONCAT(
          IF(CHAR_LENGTH(v_resource) > v_no, CONCAT(LEFT(v_resource, v_no - 3), '...'), v_resource), ' is in use by ',
          IF(CHAR_LENGTH(v_run) > v_no, CONCAT(LEFT(v_run, v_no - 3), '...'), v_run), ' (',
          IF(CHAR_LENGTH(v_holder) > v_no, CONCAT(LEFT(v_holder, v_no - 3), '...'), v_holder), ') until ',
          DATE_FORMAT(v_until, '%Y-%m-%dT%H:%i:%sZ'));
        SIGNAL SQLSTATE 'LE010' SET MESSAGE_TEXT = v_state;
      END IF;
    END IF;
    SET v_no = 1 + CONNECTION_ID() % 63;
    /*M! SET STATEMENT innodb_snapshot_isolation = OFF FOR */
    SELECT MAX(IF(e.detail IS NULL, v.state, NULL)) INTO v_state
      FROM lease_guard.verdict^ v STRAIGHT_JOIN lease_guard.late_edit^ e
     WHERE v.fence = v_fence AND e.no = 64 * v_fence + v_no LIMIT 1 LOCK IN SHARE MODE;
    IF v_state = 'intact' THEN
      /*M! SET STATEMENT innodb_snapshot_isolation = OFF FOR */
      UPDATE lease_guard.late_edit^ written
         SET written.detail = CONCAT(v_resource, ' was edited by ', USER(), ' after the pin expired')
       WHERE written.no = 64 * v_fence + v_no;
    END IF;
  END IF;
END; END WHILE;
