-- What a trigger of 0.3.0 calls when its slot lists a pin. Later ones contain triggers/meet.sql instead.
-- These procedures run in the editor's transaction.
--
-- Under a trigger, an alias gets the strongest lock that any statement asks of it, so reads and writes use different
-- aliases. MariaDB's innodb_snapshot_isolation would fail each locking read of a row that is newer than the snapshot;
-- under SERIALIZABLE or MIXED logging, plain reads lock too.

-- Raises LE010. MySQL allows 128 characters, which leaves 84 for the three names; the longest are cut.
DROP PROCEDURE IF EXISTS lease_guard.reject_edit //
CREATE PROCEDURE lease_guard.reject_edit(p_resource text, p_run text, p_holder text, p_until datetime(6))
SQL SECURITY INVOKER
BEGIN
  DECLARE v_most int DEFAULT 84;
  DECLARE v_message varchar(128);

  WHILE LEAST(CHAR_LENGTH(p_resource), v_most) + LEAST(CHAR_LENGTH(p_run), v_most)
        + LEAST(CHAR_LENGTH(p_holder), v_most) > 84 DO
    SET v_most = v_most - 1;
  END WHILE;
  SET v_message = CONCAT(
    IF(CHAR_LENGTH(p_resource) > v_most, CONCAT(LEFT(p_resource, v_most - 3), '...'), p_resource), ' is in use by ',
    IF(CHAR_LENGTH(p_run) > v_most, CONCAT(LEFT(p_run, v_most - 3), '...'), p_run), ' (',
    IF(CHAR_LENGTH(p_holder) > v_most, CONCAT(LEFT(p_holder, v_most - 3), '...'), p_holder), ') until ',
    DATE_FORMAT(p_until, '%Y-%m-%dT%H:%i:%sZ'));
  SIGNAL SQLSTATE 'LE010' SET MESSAGE_TEXT = v_message;
END //

-- Makes an expired pin `changed`, unless it has ended. Locks: the verdict (shared), the connection's row of late_edit.
DROP PROCEDURE IF EXISTS lease_guard.admit_edit //
CREATE PROCEDURE lease_guard.admit_edit(p_fence bigint, p_resource text) SQL SECURITY INVOKER
BEGIN
  DECLARE v_no bigint DEFAULT 64 * p_fence + 1 + CONNECTION_ID() % 63;
  DECLARE v_is_news boolean;

  /*M! SET STATEMENT innodb_snapshot_isolation = OFF FOR */
  SELECT MAX(v.state = 'intact' AND e.detail IS NULL) INTO v_is_news FROM verdict v STRAIGHT_JOIN late_edit e
   WHERE v.fence = p_fence AND e.no = v_no LOCK IN SHARE MODE;
  IF v_is_news THEN
    /*M! SET STATEMENT innodb_snapshot_isolation = OFF FOR */
    UPDATE late_edit written
       SET written.detail = CONCAT(p_resource, ' was edited by ', USER(), ' after the pin expired')
     WHERE written.no = v_no;
  END IF;
END //

-- An edit has met a pin's key. A final pin lets it pass, a live one rejects it, and an expired one becomes `changed`.
-- A rejection locks the first unexpired term and not the verdict, so it blocks neither renewal nor close.
DROP PROCEDURE IF EXISTS lease_guard.meet_pin //
CREATE PROCEDURE lease_guard.meet_pin(p_fence bigint, p_resource text) SQL SECURITY INVOKER
BEGIN
  DECLARE v_state varchar(10);
  DECLARE v_run, v_holder varchar(100);
  DECLARE v_until, v_latest datetime(6);
  DECLARE CONTINUE HANDLER FOR NOT FOUND BEGIN END;

  -- The plain read may be outdated or, under READ UNCOMMITTED, never commit. admit_edit reads again, with a lock.
  /*M! SET STATEMENT innodb_snapshot_isolation = OFF FOR */
  SELECT v.state INTO v_state FROM verdict v WHERE v.fence = p_fence;
  IF v_state IS NULL OR v_state = 'intact' THEN
    /*M! SET STATEMENT innodb_snapshot_isolation = OFF FOR */
    SELECT t.until, t.run, t.holder INTO v_until, v_run, v_holder FROM term t FORCE INDEX (PRIMARY)
     WHERE t.fence = p_fence AND t.until > UTC_TIMESTAMP(6) LIMIT 1 LOCK IN SHARE MODE;
    IF v_until < '9999-01-01' THEN
      /*M! SET STATEMENT innodb_snapshot_isolation = OFF FOR */
      SELECT t.latest INTO v_latest FROM term t WHERE t.fence = p_fence AND t.until = '1000-01-01';
      CALL reject_edit(p_resource, v_run, v_holder, GREATEST(v_until, COALESCE(v_latest, v_until)));
    END IF;
  END IF;
  CALL admit_edit(p_fence, p_resource);
END //

-- Meets those of the slot's pins that have the key. p_key NULL: the trigger is damaged, so any row may be meant.
DROP PROCEDURE IF EXISTS lease_guard.meet //
CREATE PROCEDURE lease_guard.meet(p_type varbinary(64), p_fences blob, p_key mediumblob, p_is_owned boolean)
SQL SECURITY INVOKER
BEGIN
  DECLARE v_hash binary(16) DEFAULT UNHEX(LEFT(SHA2(CONCAT(p_type, '/', COALESCE(p_key, '?')), 256), 32));
  DECLARE v_fence bigint;
  DECLARE v_resource text;

  WHILE p_fences <> '' DO
    SET v_fence = SUBSTRING_INDEX(p_fences, ',', 1), p_fences = SUBSTRING(p_fences, LOCATE(',', p_fences) + 1);
    /*M! SET STATEMENT innodb_snapshot_isolation = OFF FOR */
    SELECT MAX(k.resource) INTO v_resource FROM pinned_key k
     WHERE k.fence = v_fence AND k.hash = v_hash LOCK IN SHARE MODE;
    IF v_resource IS NULL AND p_is_owned THEN
      /*M! SET STATEMENT innodb_snapshot_isolation = OFF FOR */
      SELECT MAX(k.resource) INTO v_resource FROM pinned_key k
       WHERE k.fence = v_fence AND k.hash = UNHEX(LEFT(SHA2(CONCAT(p_type, '/*'), 256), 32)) LOCK IN SHARE MODE;
    END IF;
    IF v_resource IS NOT NULL THEN
      CALL meet_pin(v_fence, v_resource);
    END IF;
  END WHILE;
END //
