-- The outbox's procedures for forwarders and operators, as in ../gate/forwarding.sql. Those with a DROP are replaced at each
-- installation; a forwarder repeats a call that fails meanwhile. SKIP LOCKED is in dynamic SQL, because Debezium 3.1 stops at
-- it in a procedure.

DELIMITER //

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

DROP PROCEDURE IF EXISTS leasehold_outbox_status //
CREATE PROCEDURE leasehold_outbox_status() SQL SECURITY INVOKER
BEGIN
  DECLARE v_kind varchar(32) CHARSET ascii COLLATE ascii_bin DEFAULT '';
  DECLARE v_waiting_at, v_repeat_at datetime(6);
  SELECT v_kind, TIMESTAMPDIFF(MICROSECOND, seen_at, UTC_TIMESTAMP(6)) DIV 1000, 0, 0, NULL, NULL
    FROM leasehold_forwarder WHERE kind IN ('', '~heartbeat') ORDER BY seen_at DESC LIMIT 1;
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

DROP PROCEDURE IF EXISTS leasehold_outbox_prepare //
DROP PROCEDURE IF EXISTS leasehold_outbox_mark //

CREATE PROCEDURE leasehold_outbox_run(p_sql text CHARSET utf8mb4) SQL SECURITY INVOKER
BEGIN
  SET @leasehold_sql = p_sql;
  PREPARE leasehold_statement FROM @leasehold_sql;
  EXECUTE leasehold_statement;
END //

-- A transaction of its own, as is settle. The rows count only if the call succeeds. A LIMIT makes the server read a derived
-- table first, so the outer statement touches only rows that are locked already.
--
-- Each repeat leaves an old index entry, which a count must pass until the server has purged it. So rows are repeated at most
-- 1,000 times a second. While the window is full, the session counts it only every 5 s, and adds what it takes and settles.
DROP PROCEDURE IF EXISTS leasehold_outbox_take //
CREATE PROCEDURE leasehold_outbox_take(
  p_kind varchar(32) CHARSET ascii COLLATE ascii_bin, p_limit int, p_window int) SQL SECURITY INVOKER
BEGIN
  DECLARE v_now datetime(6) DEFAULT UTC_TIMESTAMP(6);
  DECLARE v_now_us bigint DEFAULT TIMESTAMPDIFF(MICROSECOND, '1970-01-01', v_now);
  DECLARE v_room, v_sent, v_rest_us int;
  DECLARE v_due text DEFAULT CONCAT(' FROM leasehold_outbox FORCE INDEX (by_time) WHERE kind = ', QUOTE(p_kind),
                                    ' AND due_at <= ''', v_now, ''' AND is_sent = ');
  DECLARE v_join text DEFAULT CONCAT(' FOR UPDATE SKIP LOCKED) d STRAIGHT_JOIN leasehold_outbox o FORCE INDEX (PRIMARY)',
                                     ' ON o.kind = ', QUOTE(p_kind), ' AND o.name = d.name SET ');
  DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN ROLLBACK; RESIGNAL; END;
  SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
  START TRANSACTION;
  IF @leasehold_full_kind = CAST(p_kind AS BINARY) AND v_now_us - @leasehold_full_at BETWEEN 0 AND 5000000 THEN
    SET v_sent = GREATEST(@leasehold_full_sent, 0);
  ELSE
    SELECT COUNT(*) INTO v_sent FROM leasehold_outbox FORCE INDEX (by_time) WHERE kind = p_kind AND is_sent = 1;
    IF v_sent >= GREATEST(p_window - 2 * p_limit, 2000) THEN
      SET @leasehold_full_kind = CAST(p_kind AS BINARY), @leasehold_full_at = v_now_us, @leasehold_full_sent = v_sent;
    END IF;
  END IF;
  SET v_room = GREATEST(LEAST(p_limit, p_window - v_sent), 0), v_rest_us = GREATEST(LEAST(v_sent, 20000) * 1000, 1000000);
  CALL leasehold_outbox_run(CONCAT(
    'SELECT name, serial, payload, refusal IS NOT NULL AS refused', v_due, '1 ORDER BY due_at LIMIT ', p_limit,
    ' FOR UPDATE SKIP LOCKED'));
  CALL leasehold_outbox_run(CONCAT(
    'UPDATE (SELECT name', v_due, '1 ORDER BY due_at LIMIT ', p_limit, v_join, 'o.due_at = TIMESTAMP ''', v_now,
    ''' + INTERVAL LEAST(GREATEST((', v_now_us, ' - o.serial) DIV 4, ', v_rest_us, '), 60000000) MICROSECOND'));
  CALL leasehold_outbox_run(CONCAT(
    'UPDATE (SELECT name', v_due, '0 ORDER BY due_at LIMIT ', v_room, v_join, 'o.is_sent = true, o.serial = ', v_now_us,
    ', o.due_at = ''', v_now + INTERVAL v_rest_us MICROSECOND, ''''));
  SET @leasehold_full_sent = @leasehold_full_sent + IF(@leasehold_full_kind = CAST(p_kind AS BINARY), ROW_COUNT(), 0);
  SELECT name, serial, payload, 0 AS refused FROM leasehold_outbox FORCE INDEX (by_time)
   WHERE kind = p_kind AND is_sent = 1 AND due_at = v_now + INTERVAL v_rest_us MICROSECOND AND serial = v_now_us;
  COMMIT;
END //

DROP PROCEDURE IF EXISTS leasehold_outbox_end_row //
CREATE PROCEDURE leasehold_outbox_end_row(
  p_kind varchar(32) CHARSET ascii COLLATE ascii_bin, p_name varbinary(1200)) SQL SECURITY INVOKER
BEGIN
  DELETE FROM leasehold_outbox WHERE kind = p_kind AND name = p_name AND next_due_at IS NULL;
  IF ROW_COUNT() = 0 THEN
    UPDATE leasehold_outbox SET payload = next_payload, due_at = next_due_at, is_sent = false, serial = NULL,
                                refusal = NULL, next_payload = NULL, next_due_at = NULL, has_begun = false
     WHERE kind = p_kind AND name = p_name;
  END IF;
END //

-- The first statement removes what has ended, which is usually all. The second finds its new values in the derived table,
-- because a join assigns them in any order. A waiting purge gets the serial 0; see fates.sql.
DROP PROCEDURE IF EXISTS leasehold_outbox_settle //
CREATE PROCEDURE leasehold_outbox_settle(
  p_kind varchar(32) CHARSET ascii COLLATE ascii_bin, p_answers longtext CHARSET utf8mb4) SQL SECURITY INVOKER
BEGIN
  DECLARE v_answered text DEFAULT CONCAT(
    ' FROM JSON_TABLE(@leasehold_answers, ''$[*]'' COLUMNS (name varchar(1200) CHARSET utf8mb4 PATH ''$.name'',',
    ' serial bigint PATH ''$.serial'', ended varchar(5) PATH ''$.ended'', not_begun varchar(5) PATH ''$.not_begun'',',
    ' refusal text CHARSET utf8mb4 PATH ''$.refusal'')) a STRAIGHT_JOIN leasehold_outbox x FORCE INDEX (PRIMARY)',
    ' ON x.kind = ', QUOTE(p_kind), ' AND x.name = CAST(a.name AS BINARY) WHERE x.serial = a.serial');
  DECLARE v_join text DEFAULT CONCAT(
    ' LIMIT 1000000 FOR UPDATE /*!80000 OF x */ SKIP LOCKED) d STRAIGHT_JOIN leasehold_outbox o FORCE INDEX (PRIMARY)',
    ' ON o.kind = ', QUOTE(p_kind), ' AND o.name = d.name');
  DECLARE v_settled int;
  DECLARE v_is_done text DEFAULT
    '(a.ended = ''true'' AND x.next_due_at IS NULL AND (x.has_begun OR NOT a.not_begun <=> ''true''))';
  DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN ROLLBACK; RESIGNAL; END;
  SET @leasehold_answers = p_answers;
  SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
  START TRANSACTION;
  CALL leasehold_outbox_run(CONCAT('DELETE o FROM (SELECT x.name', v_answered, ' AND ', v_is_done, v_join));
  SET v_settled = ROW_COUNT();
  IF v_settled < JSON_LENGTH(p_answers) THEN
    CALL leasehold_outbox_run(CONCAT(
      'UPDATE (SELECT x.name, a.ended = ''true'' AS ended, a.refusal, IF(x.next_due_at IS NULL, x.payload, x.next_payload) AS payload,',
      ' COALESCE(x.next_due_at, UTC_TIMESTAMP(6) + INTERVAL 1826250 DAY) AS due_at', v_answered, ' AND NOT ', v_is_done, v_join,
      ' SET o.refusal = IF(d.ended, NULL, d.refusal), o.payload = IF(d.ended, d.payload, o.payload),',
      ' o.due_at = IF(d.ended, d.due_at, o.due_at), o.is_sent = NOT d.ended,',
      ' o.serial = IF(d.ended, IF(INSTR(d.payload, ''"leasehold.purge"''), 0, NULL), o.serial),',
      ' o.has_begun = o.has_begun AND NOT d.ended, o.next_payload = IF(d.ended, NULL, o.next_payload),',
      ' o.next_due_at = IF(d.ended, NULL, o.next_due_at)'));
    SET v_settled = v_settled + ROW_COUNT();
  END IF;
  SET @leasehold_full_sent = @leasehold_full_sent - IF(@leasehold_full_kind = CAST(p_kind AS BINARY), v_settled, 0);
  COMMIT;
END //

-- An empty p_kind is a heartbeat. It has a row of its own, because on MariaDB each transaction that enqueues holds a shared
-- lock on the row of the empty kind.
DROP PROCEDURE IF EXISTS leasehold_outbox_report //
CREATE PROCEDURE leasehold_outbox_report(p_kind varchar(32) CHARSET ascii, p_refusal text CHARSET utf8mb4)
SQL SECURITY INVOKER
BEGIN
  INSERT INTO leasehold_forwarder VALUES (IF(p_kind = '', '~heartbeat', p_kind), UTC_TIMESTAMP(6), p_refusal)
  ON DUPLICATE KEY UPDATE seen_at = UTC_TIMESTAMP(6), refusal = p_refusal;
  IF p_kind = '' THEN
    CALL leasehold_outbox_forget_fates();
  END IF;
END //

DROP PROCEDURE IF EXISTS leasehold_outbox_resolve //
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
       SET serial = TIMESTAMPDIFF(MICROSECOND, '1970-01-01', UTC_TIMESTAMP(6)), due_at = UTC_TIMESTAMP(6), refusal = NULL,
           has_begun = true
     WHERE kind = p_kind AND name = v_name;
  END IF;
  COMMIT;
  SELECT v_found AS resolved;
END //

-- The server's part of the place is a row in the gate: replicas have it, and a dump of the application's database does not.
-- A contested row is never purged.
CREATE PROCEDURE leasehold_outbox_place(OUT o_place varchar(16) CHARSET ascii) SQL SECURITY INVOKER
BEGIN
  DECLARE v_found int;
  SELECT COUNT(*) INTO v_found FROM lease_gate.resource WHERE resource = '~outbox/server';
  IF v_found = 0 THEN
    INSERT IGNORE INTO lease_gate.resource (resource, claim_id, is_contested) VALUES ('~outbox/server', UUID(), true);
  END IF;
  SELECT LEFT(SHA2(CONCAT(claim_id, HEX(DATABASE())), 256), 16) INTO o_place
    FROM lease_gate.resource WHERE resource = '~outbox/server';
END //
CALL leasehold_outbox_place(@leasehold_place) //
INSERT IGNORE INTO leasehold_source VALUES ('', TIMESTAMPDIFF(MICROSECOND, '1970-01-01', UTC_TIMESTAMP(6)), @leasehold_place) //

CREATE PROCEDURE leasehold_outbox_identify(p_kind varchar(32) CHARSET ascii COLLATE ascii_bin, p_known bigint)
SQL SECURITY INVOKER
BEGIN
  DECLARE v_place, v_origin varchar(16) CHARSET ascii;
  DECLARE v_installed bigint;
  DECLARE v_now_us bigint DEFAULT TIMESTAMPDIFF(MICROSECOND, '1970-01-01', UTC_TIMESTAMP(6));
  CALL leasehold_outbox_place(v_place);
  SELECT origin, mark INTO v_origin, v_installed FROM leasehold_source WHERE kind = '';
  IF p_known IS NOT NULL THEN
    INSERT INTO leasehold_source (kind, mark) VALUES (p_kind, v_installed) ON DUPLICATE KEY UPDATE mark = mark;
    UPDATE leasehold_source SET mark = GREATEST(mark + 1, v_now_us), origin = v_place WHERE kind = p_kind AND mark >= p_known;
  END IF;
  SELECT v_place AS place, v_origin AS origin, LEFT(SHA2(CONCAT_WS('/', @@hostname, @@port, @@server_id, @@datadir), 256), 16) AS server,
         CONCAT(DATABASE(), ' at ', @@hostname, ':', @@port) AS name,
         COALESCE((SELECT mark FROM leasehold_source WHERE kind = p_kind), v_installed) AS mark;
END //

-- The time is assigned last, because a later assignment sees the new values.
CREATE PROCEDURE leasehold_outbox_keep_decisions(p_answer longtext CHARSET utf8mb4) SQL SECURITY INVOKER
BEGIN
  INSERT INTO leasehold_decision (kind, name, decided_at, decision, retried_after)
  SELECT j.its_kind, j.its_name, j.its_time, j.its_decision, j.its_retry
    FROM JSON_TABLE(p_answer, '$.decisions[*]' COLUMNS (
           its_kind varchar(32) CHARSET utf8mb4 PATH '$.kind', its_name varchar(1200) CHARSET utf8mb4 PATH '$.name', its_time bigint PATH '$.at',
           its_decision varchar(14) CHARSET utf8mb4 PATH '$.decision', its_retry bigint PATH '$.retried_after')) j
  ON DUPLICATE KEY UPDATE decision = IF(decided_at < VALUES(decided_at), VALUES(decision), decision),
                          retried_after = IF(decided_at < VALUES(decided_at), VALUES(retried_after), retried_after),
                          decided_at = GREATEST(decided_at, VALUES(decided_at));
END //

CREATE PROCEDURE leasehold_outbox_forwarded() SQL SECURITY INVOKER
  SELECT kind FROM leasehold_source WHERE kind <> '' //

-- ---- for leasectl outbox withdraw, restored and allow ----

CREATE PROCEDURE leasehold_outbox_shift(
  p_kind varchar(32) CHARSET ascii COLLATE ascii_bin, p_action varchar(8) CHARSET ascii, p_limit int) SQL SECURITY INVOKER
BEGIN
  DECLARE v_count int DEFAULT 0;
  DECLARE v_side text DEFAULT IF(p_action = 'withdraw', ' < ''5000-01-01''', ' > ''5000-01-01''');
  DECLARE v_by text DEFAULT CONCAT(' + INTERVAL ', CASE p_action WHEN 'withdraw' THEN 1826250 WHEN 'requeue' THEN -1826250 ELSE 'NULL' END, ' DAY');
  DECLARE v_rows text DEFAULT CONCAT('(SELECT name FROM leasehold_outbox FORCE INDEX (by_time) WHERE kind = ', QUOTE(p_kind), ' AND ');
  DECLARE v_join text DEFAULT CONCAT(' LIMIT ', p_limit, ' FOR UPDATE SKIP LOCKED) d STRAIGHT_JOIN leasehold_outbox o FORCE INDEX (PRIMARY)',
                                     ' ON o.kind = ', QUOTE(p_kind), ' AND o.name = d.name');
  DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN ROLLBACK; RESIGNAL; END;
  SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
  START TRANSACTION;
  IF p_action = 'repeat' THEN
    CALL leasehold_outbox_run(CONCAT(
      'UPDATE ', v_rows, 'is_sent = 1 AND due_at > UTC_TIMESTAMP(6)', v_join, ' SET o.due_at = UTC_TIMESTAMP(6)'));
  ELSE
    CALL leasehold_outbox_run(CONCAT(IF(p_action = 'discard', 'DELETE o FROM ', 'UPDATE '), v_rows, 'is_sent = 0 AND due_at', v_side,
                                     v_join, IF(p_action = 'discard', '', CONCAT(' SET o.due_at = o.due_at', v_by))));
    SET v_count = ROW_COUNT();
    CALL leasehold_outbox_run(CONCAT(
      'UPDATE ', v_rows, 'is_sent = 1 AND next_due_at', v_side, v_join, ' SET o.next_due_at = o.next_due_at', v_by));
  END IF;
  SET v_count = v_count + ROW_COUNT();
  COMMIT;
  SELECT v_count AS count;
END //

CREATE PROCEDURE leasehold_outbox_rerun(
  p_kind varchar(32) CHARSET ascii COLLATE ascii_bin, p_keys longtext CHARSET utf8mb4, p_is_dry boolean) SQL SECURITY INVOKER
BEGIN
  DECLARE v_now datetime(6) DEFAULT UTC_TIMESTAMP(6);
  IF NOT p_is_dry THEN
    UPDATE (SELECT DISTINCT CAST(j.item AS BINARY) AS item
              FROM JSON_TABLE(p_keys, '$[*]' COLUMNS (item varchar(1200) CHARSET utf8mb4 COLLATE utf8mb4_bin PATH '$')) j) k
    STRAIGHT_JOIN leasehold_outbox o FORCE INDEX (PRIMARY) ON o.kind = p_kind AND o.name = k.item
       SET o.is_sent = true, o.serial = TIMESTAMPDIFF(MICROSECOND, '1970-01-01', v_now), o.due_at = v_now, o.refusal = NULL,
           o.has_begun = true;
  END IF;
  SELECT o.name
    FROM (SELECT DISTINCT CAST(j.item AS BINARY) AS item
            FROM JSON_TABLE(p_keys, '$[*]' COLUMNS (item varchar(1200) CHARSET utf8mb4 COLLATE utf8mb4_bin PATH '$')) j) k
    STRAIGHT_JOIN leasehold_outbox o FORCE INDEX (PRIMARY) ON o.kind = p_kind AND o.name = k.item;
END //

CREATE PROCEDURE leasehold_outbox_raise_mark(p_kind varchar(32) CHARSET ascii COLLATE ascii_bin, p_mark bigint)
SQL SECURITY INVOKER
BEGIN
  DECLARE v_mark bigint DEFAULT GREATEST(p_mark, TIMESTAMPDIFF(MICROSECOND, '1970-01-01', UTC_TIMESTAMP(6)));
  INSERT INTO leasehold_source (kind, mark) VALUES (p_kind, v_mark) ON DUPLICATE KEY UPDATE mark = GREATEST(mark, v_mark);
END //

CREATE PROCEDURE leasehold_outbox_adopt() SQL SECURITY INVOKER
BEGIN
  DECLARE v_place varchar(16) CHARSET ascii;
  CALL leasehold_outbox_place(v_place);
  UPDATE leasehold_source SET origin = v_place WHERE kind = '';
END //

DELIMITER ;
