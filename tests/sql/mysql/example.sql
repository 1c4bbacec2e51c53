-- Generated, to read: the trigger on UPDATE, in the database shop, of
--   leasectl guard add contract --type contract --columns rate --print-sql
CREATE TRIGGER `lease_guard_contract_c564f9d1_0_update` AFTER update ON `contract` FOR EACH ROW
BEGIN IF (@`lease_guard_open_contract` = CAST(CONCAT(@@timestamp, '/', CONVERT(DATABASE() USING utf8mb4)) AS BINARY)
    AND TIMESTAMPDIFF(MICROSECOND, @`lease_guard_read_contract`, SYSDATE(6)) BETWEEN 0 AND 500)
    IS NOT TRUE THEN BEGIN
  DECLARE v_type varbinary(64) DEFAULT CONCAT('contract@', LEFT(SHA2(CONVERT(DATABASE() USING utf8mb4), 256), 16));
  DECLARE v_old, v_new, v_fences, v_met mediumblob;
  DECLARE v_no, v_is_same int;
  BEGIN DECLARE CONTINUE HANDLER FOR 1049, 1054, 1142, 1146, NOT FOUND BEGIN END;
  SET v_is_same = true
    AND OLD.`id` <=> NEW.`id` AND CAST(OLD.`id` AS BINARY) <=> CAST(NEW.`id` AS BINARY)
    AND OLD.`rate` <=> NEW.`rate` AND CAST(OLD.`rate` AS BINARY) <=> CAST(NEW.`rate` AS BINARY);
  IF v_is_same IS NOT TRUE THEN
  SET v_old = COALESCE(CONCAT('0:', CAST(OLD.`id` AS DECIMAL(65, 0))), '');
  SET v_no = IF(v_old = '', 0, COALESCE(CRC32(v_old) % 4096, 4096));
  /*M! SET STATEMENT innodb_snapshot_isolation = OFF FOR */
  SELECT fences INTO v_fences FROM lease_guard.slot_8d9001d3
   WHERE type = v_type AND no = v_no LIMIT 1 LOCK IN SHARE MODE;
  IF v_fences <> '' THEN
    SET v_met = CONCAT_WS('', v_met, v_fences, '|', LEFT(SHA2(CONCAT(v_type, '/', COALESCE(v_old, '?')), 256), 32), '|'),
        v_fences = '*';
    SET v_fences = NULLIF(CAST(CONCAT(CAST(OLD.`id` AS DECIMAL(65, 0))) AS BINARY), '');
    SET v_met = CONCAT(v_met, HEX(COALESCE(v_fences, '*')), ';'), v_fences = NULL;
  END IF;
  SET v_new = COALESCE(CONCAT('0:', CAST(NEW.`id` AS DECIMAL(65, 0))), '');
  IF v_new <> v_old THEN
  SET v_no = IF(v_new = '', 0, COALESCE(CRC32(v_new) % 4096, 4096));
  /*M! SET STATEMENT innodb_snapshot_isolation = OFF FOR */
  SELECT fences INTO v_fences FROM lease_guard.slot_8d9001d3
   WHERE type = v_type AND no = v_no LIMIT 1 LOCK IN SHARE MODE;
  IF v_fences <> '' THEN
    SET v_met = CONCAT_WS('', v_met, v_fences, '|', LEFT(SHA2(CONCAT(v_type, '/', COALESCE(v_new, '?')), 256), 32), '|'),
        v_fences = '*';
    SET v_fences = NULLIF(CAST(CONCAT(CAST(NEW.`id` AS DECIMAL(65, 0))) AS BINARY), '');
    SET v_met = CONCAT(v_met, HEX(COALESCE(v_fences, '*')), ';'), v_fences = NULL;
  END IF;
  END IF;
  IF NOT @`lease_guard_start_contract` <=> @@timestamp THEN
    SET @`lease_guard_start_contract` = @@timestamp, @`lease_guard_rows_contract` = 1;
  ELSE
    SET @`lease_guard_rows_contract` = @`lease_guard_rows_contract` + 1;
    IF @`lease_guard_rows_contract` = 500 AND @@timestamp <> FLOOR(@@timestamp) THEN
      SET @`lease_guard_read_contract` = SYSDATE(6);
      /*M! SET STATEMENT innodb_snapshot_isolation = OFF FOR */
      SELECT IF(MAX(LENGTH(fences)) = 0, CAST(CONCAT(@@timestamp, '/', CONVERT(DATABASE() USING utf8mb4)) AS BINARY), NULL) INTO @`lease_guard_open_contract`
        FROM lease_guard.slot_8d9001d3 WHERE type = v_type AND no = 4096 LIMIT 1 LOCK IN SHARE MODE;
      SET @`lease_guard_rows_contract` = 500 - (@`lease_guard_open_contract` IS NOT NULL);
    END IF;
  END IF;
  END IF;
END;
WHILE v_met <> '' DO BEGIN
  DECLARE v_fence bigint DEFAULT SUBSTRING_INDEX(v_met, ',', 1);
  DECLARE v_resource, v_state, v_run, v_holder varchar(1400) CHARSET utf8mb4;
  DECLARE v_now, v_until datetime(6);
  DECLARE CONTINUE HANDLER FOR NOT FOUND BEGIN END;
  SET v_old = SUBSTRING_INDEX(v_met, ';', 1), v_new = UNHEX(SUBSTRING_INDEX(v_old, '|', -1)),
      v_met = SUBSTRING(v_met, LOCATE(',', v_met) + 1),
      v_met = IF(LEFT(v_met, 1) = '|', SUBSTRING(v_met, LOCATE(';', v_met) + 1), v_met);
  /*M! SET STATEMENT innodb_snapshot_isolation = OFF FOR */
  SELECT MAX(k.resource) INTO v_resource FROM lease_guard.pinned_key_8d9001d3 k
   WHERE k.fence = v_fence AND k.hash = UNHEX(SUBSTRING(v_old, LOCATE('|', v_old) + 1, 32)) LIMIT 1 LOCK IN SHARE MODE;
  IF v_resource IS NULL AND v_new <> '' THEN
    /*M! SET STATEMENT innodb_snapshot_isolation = OFF FOR */
    SELECT CONCAT(TRIM(TRAILING '*' FROM MAX(k.resource)), CONVERT(v_new USING utf8mb4)) INTO v_resource
      FROM lease_guard.pinned_key_8d9001d3 k
     WHERE k.fence = v_fence AND k.hash = UNHEX(LEFT(SHA2(CONCAT(v_type, '/*'), 256), 32)) LIMIT 1 LOCK IN SHARE MODE;
  END IF;
  IF v_resource IS NOT NULL THEN
    /*M! SET STATEMENT innodb_snapshot_isolation = OFF FOR */
    SELECT v.state INTO v_state FROM lease_guard.verdict_8d9001d3 v WHERE v.fence = v_fence LIMIT 1;
    IF v_state IS NULL OR v_state = 'intact' THEN
      SET v_state = @@time_zone;
      SET time_zone = '+00:00';
      SET v_now = SYSDATE(6);
      SET time_zone = v_state;
      /*M! SET STATEMENT innodb_snapshot_isolation = OFF FOR */
      SELECT t.until, t.run, t.holder INTO v_until, v_run, v_holder FROM lease_guard.term_8d9001d3 t FORCE INDEX (PRIMARY)
       WHERE t.fence = v_fence AND t.until > v_now LIMIT 1 LOCK IN SHARE MODE;
      IF v_until < '9999-01-01' THEN
        /*M! SET STATEMENT innodb_snapshot_isolation = OFF FOR */
        SELECT GREATEST(v_until, COALESCE(t.latest, v_until)) INTO v_until FROM lease_guard.term_8d9001d3 t
         WHERE t.fence = v_fence AND t.until = '1000-01-01' LIMIT 1;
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
      FROM lease_guard.verdict_8d9001d3 v STRAIGHT_JOIN lease_guard.late_edit_8d9001d3 e
     WHERE v.fence = v_fence AND e.no = 64 * v_fence + v_no LIMIT 1 LOCK IN SHARE MODE;
    IF v_state = 'intact' THEN
      /*M! SET STATEMENT innodb_snapshot_isolation = OFF FOR */
      UPDATE lease_guard.late_edit_8d9001d3 written
         SET written.detail = CONCAT(v_resource, ' was edited by ', USER(), ' after the pin expired')
       WHERE written.no = 64 * v_fence + v_no;
    END IF;
  END IF;
END; END WHILE;
END; END IF; END
