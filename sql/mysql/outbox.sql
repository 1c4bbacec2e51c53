-- The outbox for MySQL and MariaDB. It works as ../gate/outbox.sql does, which describes the columns and calls.
-- 'leasectl outbox install' loads it, and creates the procedures that are missing.
--
-- It is in the application's own database, and not beside the gate: the databases of one server must not share an outbox, and
-- a dump must have it. The procedures run with the caller's privileges, so a restore needs no definer.

DELIMITER //

CREATE TABLE IF NOT EXISTS leasehold_outbox (
  kind         varchar(32) CHARACTER SET ascii COLLATE ascii_bin,
  name         varbinary(1200),
  payload      mediumtext,
  due_at       datetime(6) COMMENT 'UTC',
  is_sent      boolean NOT NULL DEFAULT false,
  serial       bigint,
  refusal      text,
  next_payload mediumtext,
  next_due_at  datetime(6),
  PRIMARY KEY (kind, name),
  KEY by_time (kind, is_sent, due_at)
) ENGINE = InnoDB ROW_FORMAT = DYNAMIC CHARACTER SET utf8mb4 COLLATE utf8mb4_bin //

CREATE TABLE IF NOT EXISTS leasehold_forwarder (
  kind    varchar(32) CHARACTER SET ascii COLLATE ascii_bin PRIMARY KEY,
  seen_at datetime(6) NOT NULL COMMENT 'UTC',
  refusal text
) ENGINE = InnoDB CHARACTER SET utf8mb4 COLLATE utf8mb4_bin //
INSERT IGNORE INTO leasehold_forwarder VALUES ('', UTC_TIMESTAMP(6), NULL) //

-- ---- for the application ----

CREATE PROCEDURE leasehold_outbox_check(
  p_kind longtext CHARSET utf8mb4, p_key longtext CHARSET utf8mb4, p_payload longtext CHARSET utf8mb4, p_delay double)
SQL SECURITY INVOKER
BEGIN
  DECLARE v_fault varchar(128) DEFAULT CONCAT('invalid outbox arguments: ', CASE
    WHEN (HEX(p_kind) REGEXP '^(6[1-9A-F]|7[0-9A])(6[1-9A-F]|7[0-9A]|3[0-9]|5F|2D){0,31}$') IS NOT TRUE
      THEN 'the kind must be 1 to 32 lower-case letters, digits, _ or -, and begin with a letter'
    WHEN (LENGTH(p_key) BETWEEN 1 AND 1200 AND p_key NOT REGEXP '[\\x{00}-\\x{1F}\\x{7F}-\\x{9F}]') IS NOT TRUE
      THEN 'the key must have 1 to 1200 bytes and no control characters'
    WHEN CAST(LEFT(p_key, 8) AS BINARY) = '~bundle/' THEN 'keys that begin with ~bundle/ are reserved'
    WHEN LENGTH(p_payload) > 65536 THEN CONCAT('the payload has ', LENGTH(p_payload), ' bytes; the limit is 65536')
    WHEN NOT JSON_VALID(p_payload) THEN 'the payload must be a JSON object'
    WHEN JSON_TYPE(p_payload) <> 'OBJECT' THEN 'the payload must be a JSON object'
    WHEN JSON_DEPTH(p_payload) > 17 THEN 'the payload is nested too deeply; the limit is 16 levels'
    WHEN p_delay NOT BETWEEN 0 AND 365000 * 86400 THEN 'the delay must be between 0 and 1000 years' END);
  IF v_fault IS NOT NULL THEN
    SIGNAL SQLSTATE '22023' SET MESSAGE_TEXT = v_fault;
  END IF;
END //

-- p_delay is in seconds.
CREATE PROCEDURE leasehold_enqueue(
  p_kind longtext CHARSET utf8mb4, p_key longtext CHARSET utf8mb4, p_payload longtext CHARSET utf8mb4, p_delay double)
SQL SECURITY INVOKER
BEGIN
  DECLARE v_due datetime(6);
  CALL leasehold_outbox_check(p_kind, p_key, p_payload, p_delay);
  SET v_due = UTC_TIMESTAMP(6) + INTERVAL CAST(COALESCE(p_delay, 0) * 1000000 AS SIGNED) MICROSECOND;
  INSERT INTO leasehold_outbox (kind, name, payload, due_at) VALUES (p_kind, p_key, p_payload, v_due)
  ON DUPLICATE KEY UPDATE payload = IF(is_sent, payload, p_payload), due_at = IF(is_sent, due_at, v_due),
                          next_payload = IF(is_sent, p_payload, NULL), next_due_at = IF(is_sent, v_due, NULL);
END //

-- The insert locks the key alone. Reading a missing row would lock a gap, on which two uploads could deadlock.
CREATE PROCEDURE leasehold_withdraw(p_kind longtext CHARSET utf8mb4, p_key longtext CHARSET utf8mb4)
SQL SECURITY INVOKER
BEGIN
  DECLARE v_kind varchar(32) CHARSET ascii COLLATE ascii_bin;
  DECLARE v_name varbinary(1200);
  DECLARE v_due datetime(6);
  DECLARE v_deleted int;
  CALL leasehold_outbox_check(p_kind, p_key, NULL, NULL);
  SET v_kind = p_kind, v_name = p_key;
  INSERT INTO leasehold_outbox (kind, name) VALUES (v_kind, v_name) ON DUPLICATE KEY UPDATE is_sent = is_sent;
  SELECT due_at INTO v_due FROM leasehold_outbox WHERE kind = v_kind AND name = v_name FOR UPDATE;
  DELETE FROM leasehold_outbox WHERE kind = v_kind AND name = v_name AND serial IS NULL;
  SET v_deleted = ROW_COUNT();
  SELECT CASE WHEN v_deleted = 0 THEN 'too_late' WHEN v_due IS NULL THEN 'none' ELSE 'withdrawn' END AS verdict;
END //

-- ---- for forwarders and operators ----

-- Moves to the next kind that has rows, or to NULL.
CREATE PROCEDURE leasehold_outbox_next_kind(
  INOUT io_kind varchar(32) CHARSET ascii COLLATE ascii_bin, OUT o_waiting_at datetime(6), OUT o_repeat_at datetime(6))
SQL SECURITY INVOKER
BEGIN
  SELECT MIN(kind) INTO io_kind FROM leasehold_outbox WHERE kind > io_kind;
  SELECT MIN(due_at) INTO o_waiting_at FROM leasehold_outbox WHERE kind = io_kind AND is_sent = 0;
  SELECT MIN(due_at) INTO o_repeat_at FROM leasehold_outbox WHERE kind = io_kind AND is_sent = 1;
END //

-- This and the next two return a result set for each row.
CREATE PROCEDURE leasehold_outbox_due() SQL SECURITY INVOKER
BEGIN
  DECLARE v_kind varchar(32) CHARSET ascii COLLATE ascii_bin DEFAULT '';
  DECLARE v_waiting_at, v_repeat_at datetime(6);
  REPEAT
    CALL leasehold_outbox_next_kind(v_kind, v_waiting_at, v_repeat_at);
    IF v_waiting_at <= UTC_TIMESTAMP(6) OR v_repeat_at <= UTC_TIMESTAMP(6) THEN
      SELECT v_kind AS kind;
    END IF;
  UNTIL v_kind IS NULL END REPEAT;
END //

CREATE PROCEDURE leasehold_outbox_status() SQL SECURITY INVOKER
BEGIN
  DECLARE v_kind varchar(32) CHARSET ascii COLLATE ascii_bin DEFAULT '';
  DECLARE v_waiting_at, v_repeat_at datetime(6);
  SELECT kind, TIMESTAMPDIFF(MICROSECOND, seen_at, UTC_TIMESTAMP(6)) DIV 1000, 0, 0, NULL, NULL
    FROM leasehold_forwarder WHERE kind = '';
  CALL leasehold_outbox_next_kind(v_kind, v_waiting_at, v_repeat_at);
  WHILE v_kind IS NOT NULL DO
    SELECT v_kind, GREATEST(COALESCE(TIMESTAMPDIFF(MICROSECOND, v_waiting_at, UTC_TIMESTAMP(6)), 0), 0) DIV 1000,
           COUNT(*), COUNT(refusal), MIN(CONCAT(CONVERT(name USING utf8mb4) COLLATE utf8mb4_bin, ': ', refusal)),
           (SELECT f.refusal FROM leasehold_forwarder f
             WHERE f.kind = v_kind AND f.seen_at > UTC_TIMESTAMP(6) - INTERVAL 30 SECOND)
      FROM leasehold_outbox FORCE INDEX (by_time) WHERE kind = v_kind AND is_sent = 1;
    CALL leasehold_outbox_next_kind(v_kind, v_waiting_at, v_repeat_at);
  END WHILE;
END //

-- Prepares leasehold_lock, which locks a row that meets the condition, unless the application holds it, and reads it into
-- user variables. Its first parameter is the key. The SQL is dynamic because Debezium 3.1 stops at SKIP LOCKED in a procedure.
CREATE PROCEDURE leasehold_outbox_prepare(p_kind varchar(32) CHARSET ascii, p_condition text CHARSET ascii)
SQL SECURITY INVOKER
BEGIN
  SET @leasehold_sql = CONCAT(
    'SELECT COUNT(*), MAX(serial), MAX(payload), COUNT(refusal)',
    ' INTO @leasehold_found, @leasehold_serial, @leasehold_payload, @leasehold_refused',
    ' FROM leasehold_outbox FORCE INDEX (PRIMARY) WHERE kind = ', QUOTE(p_kind), ' AND name = ? AND ', p_condition,
    ' FOR UPDATE SKIP LOCKED');
  PREPARE leasehold_lock FROM @leasehold_sql;
END //

-- The candidates are read without a lock, and locked by their keys, in the order in which the application locks a row
-- and its index entry. Rows that it holds are passed over, up to p_limit of them.
CREATE PROCEDURE leasehold_outbox_mark(
  p_kind varchar(32) CHARSET ascii COLLATE ascii_bin, p_is_sent boolean, p_limit int, p_wanted int) SQL SECURITY INVOKER
BEGIN
  DECLARE v_now datetime(6) DEFAULT UTC_TIMESTAMP(6);
  DECLARE v_now_us bigint DEFAULT TIMESTAMPDIFF(MICROSECOND, '1970-01-01', v_now);
  DECLARE v_look int DEFAULT p_wanted + p_limit;
  DECLARE v_name varbinary(1200);
  DECLARE v_serial bigint;
  DECLARE candidates CURSOR FOR
    SELECT name FROM leasehold_outbox FORCE INDEX (by_time)
     WHERE kind = p_kind AND is_sent = p_is_sent AND due_at <= v_now ORDER BY due_at LIMIT v_look;
  DECLARE EXIT HANDLER FOR NOT FOUND BEGIN END;
  CALL leasehold_outbox_prepare(p_kind, CONCAT('due_at <= ''', v_now, ''''));
  OPEN candidates;
  WHILE p_wanted > 0 DO
    FETCH candidates INTO v_name;
    SET @leasehold_name = v_name;
    EXECUTE leasehold_lock USING @leasehold_name;
    IF @leasehold_found = 1 THEN
      SET v_serial = COALESCE(@leasehold_serial, v_now_us);
      UPDATE leasehold_outbox
         SET is_sent = true, serial = v_serial,
             due_at = v_now + INTERVAL LEAST(GREATEST((v_now_us - v_serial) DIV 4, 1000000), 60000000) MICROSECOND
       WHERE kind = p_kind AND name = v_name;
      SELECT v_name AS name, v_serial AS serial, @leasehold_payload AS payload, @leasehold_refused AS refused;
      SET p_wanted = p_wanted - 1;
    END IF;
  END WHILE;
END //

-- A transaction of its own, as is settle. The rows count only if the call succeeds.
CREATE PROCEDURE leasehold_outbox_take(
  p_kind varchar(32) CHARSET ascii COLLATE ascii_bin, p_limit int, p_window int) SQL SECURITY INVOKER
BEGIN
  DECLARE v_room int;
  DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN ROLLBACK; RESIGNAL; END;
  SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
  START TRANSACTION;
  SELECT p_window - COUNT(*) INTO v_room FROM leasehold_outbox FORCE INDEX (by_time) WHERE kind = p_kind AND is_sent = 1;
  CALL leasehold_outbox_mark(p_kind, true, p_limit, p_limit);
  CALL leasehold_outbox_mark(p_kind, false, p_limit, GREATEST(LEAST(p_limit, v_room), 0));
  COMMIT;
END //

CREATE PROCEDURE leasehold_outbox_end_row(
  p_kind varchar(32) CHARSET ascii COLLATE ascii_bin, p_name varbinary(1200)) SQL SECURITY INVOKER
BEGIN
  DELETE FROM leasehold_outbox WHERE kind = p_kind AND name = p_name AND next_due_at IS NULL;
  IF ROW_COUNT() = 0 THEN
    UPDATE leasehold_outbox SET payload = next_payload, due_at = next_due_at, is_sent = false, serial = NULL,
                                refusal = NULL, next_payload = NULL, next_due_at = NULL
     WHERE kind = p_kind AND name = p_name;
  END IF;
END //

CREATE PROCEDURE leasehold_outbox_settle(
  p_kind varchar(32) CHARSET ascii COLLATE ascii_bin, p_answers longtext CHARSET utf8mb4) SQL SECURITY INVOKER
BEGIN
  DECLARE v_name varbinary(1200);
  DECLARE v_serial bigint;
  DECLARE v_has_ended boolean;
  DECLARE v_refusal text CHARSET utf8mb4;
  DECLARE answers CURSOR FOR
    SELECT a.name, a.serial, a.ended = 'true', a.refusal FROM JSON_TABLE(p_answers, '$[*]' COLUMNS (
      name text CHARSET utf8mb4 PATH '$.name', serial bigint PATH '$.serial', ended varchar(5) PATH '$.ended',
      refusal text CHARSET utf8mb4 PATH '$.refusal')) a;
  DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN ROLLBACK; RESIGNAL; END;
  DECLARE EXIT HANDLER FOR NOT FOUND COMMIT;
  SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
  START TRANSACTION;
  CALL leasehold_outbox_prepare(p_kind, 'true');
  OPEN answers;
  LOOP
    FETCH answers INTO v_name, v_serial, v_has_ended, v_refusal;
    SET @leasehold_name = v_name;
    EXECUTE leasehold_lock USING @leasehold_name;
    IF @leasehold_serial = v_serial AND v_has_ended THEN
      CALL leasehold_outbox_end_row(p_kind, v_name);
    ELSEIF @leasehold_serial = v_serial THEN
      UPDATE leasehold_outbox SET refusal = v_refusal WHERE kind = p_kind AND name = v_name;
    END IF;
  END LOOP;
END //

CREATE PROCEDURE leasehold_outbox_report(p_kind varchar(32) CHARSET ascii, p_refusal text CHARSET utf8mb4)
SQL SECURITY INVOKER
  INSERT INTO leasehold_forwarder VALUES (p_kind, UTC_TIMESTAMP(6), p_refusal)
  ON DUPLICATE KEY UPDATE seen_at = UTC_TIMESTAMP(6), refusal = p_refusal //

CREATE PROCEDURE leasehold_outbox_resolve(
  p_kind varchar(32) CHARSET ascii COLLATE ascii_bin, p_key longtext CHARSET utf8mb4, p_action text) SQL SECURITY INVOKER
BEGIN
  DECLARE v_name blob DEFAULT p_key;
  DECLARE v_found int;
  DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN ROLLBACK; RESIGNAL; END;
  IF (p_action IN ('resend', 'discard')) IS NOT TRUE THEN
    SIGNAL SQLSTATE '22023' SET MESSAGE_TEXT = 'invalid outbox arguments: the action must be resend or discard';
  END IF;
  START TRANSACTION;
  SELECT COUNT(*) INTO v_found FROM leasehold_outbox WHERE kind = p_kind AND name = v_name AND refusal IS NOT NULL FOR UPDATE;
  IF v_found = 1 AND p_action = 'discard' THEN
    CALL leasehold_outbox_end_row(p_kind, v_name);
  ELSEIF v_found = 1 THEN
    UPDATE leasehold_outbox
       SET serial = TIMESTAMPDIFF(MICROSECOND, '1970-01-01', UTC_TIMESTAMP(6)), due_at = UTC_TIMESTAMP(6), refusal = NULL
     WHERE kind = p_kind AND name = v_name;
  END IF;
  COMMIT;
  SELECT v_found AS resolved;
END //

DELIMITER ;
