-- The outbox for MySQL and MariaDB. It works as ../gate/outbox.sql does, which describes the columns and calls.
-- 'leasectl outbox install' loads it, creates the procedures that are missing, and then loads fates.sql and forwarding.sql.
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

CREATE TABLE IF NOT EXISTS leasehold_source (
  kind   varchar(32) CHARACTER SET ascii COLLATE ascii_bin PRIMARY KEY,
  mark   bigint NOT NULL,
  origin varchar(16) CHARACTER SET ascii
) ENGINE = InnoDB //

CREATE TABLE IF NOT EXISTS leasehold_decision (
  kind          varchar(32) CHARACTER SET ascii COLLATE ascii_bin,
  name          varbinary(1200),
  decided_at    bigint NOT NULL,
  decision      varchar(14) CHARACTER SET ascii NOT NULL,
  retried_after bigint,
  PRIMARY KEY (kind, name)
) ENGINE = InnoDB ROW_FORMAT = DYNAMIC //

SET @leasehold_sql = IF(EXISTS (SELECT 1 FROM information_schema.columns WHERE table_schema = DATABASE()
                                   AND table_name = 'leasehold_outbox' AND column_name = 'has_begun'),
                        'DO 0', 'ALTER TABLE leasehold_outbox ADD COLUMN has_begun boolean NOT NULL DEFAULT false') //
PREPARE leasehold_statement FROM @leasehold_sql //
EXECUTE leasehold_statement //
DEALLOCATE PREPARE leasehold_statement //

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

-- Each insert of a key also reads a table, which opens a snapshot for as long as the insert waits. Otherwise the server purges
-- the row that the lock's holder has deleted, gives each waiter a lock on the gap, and two of them deadlock. At REPEATABLE READ
-- that read locks, and the transaction usually has a snapshot already, so MySQL skips it. MariaDB has no name for the isolation
-- level that all of its versions know. It always reads, but a row that nobody changes, so the lock blocks nobody. With
-- innodb_snapshot_isolation, it would then refuse a key that has changed during the wait.
-- p_delay is in seconds.
CREATE PROCEDURE leasehold_enqueue(
  p_kind longtext CHARSET utf8mb4, p_key longtext CHARSET utf8mb4, p_payload longtext CHARSET utf8mb4, p_delay double)
SQL SECURITY INVOKER
BEGIN
  DECLARE v_due datetime(6);
  CALL leasehold_outbox_check(p_kind, p_key, p_payload, p_delay);
  SET v_due = UTC_TIMESTAMP(6) + INTERVAL CAST(COALESCE(p_delay, 0) * 1000000 AS SIGNED) MICROSECOND;
  /*M! SET STATEMENT innodb_snapshot_isolation = OFF FOR */
  INSERT INTO leasehold_outbox (kind, name, payload, due_at) SELECT p_kind, p_key, p_payload, v_due FROM DUAL
   /*!80000 WHERE IF(@@transaction_isolation = 'READ-COMMITTED', (SELECT COUNT(*) FROM leasehold_outbox v WHERE v.kind = ''), 0) >= 0 */
   /*M! WHERE (SELECT COUNT(*) FROM leasehold_forwarder v WHERE v.kind = '') >= 0 */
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
  /*M! SET STATEMENT innodb_snapshot_isolation = OFF FOR */
  INSERT INTO leasehold_outbox (kind, name) SELECT v_kind, v_name FROM DUAL
   /*!80000 WHERE IF(@@transaction_isolation = 'READ-COMMITTED', (SELECT COUNT(*) FROM leasehold_outbox v WHERE v.kind = ''), 0) >= 0 */
   /*M! WHERE (SELECT COUNT(*) FROM leasehold_forwarder v WHERE v.kind = '') >= 0 */
  ON DUPLICATE KEY UPDATE is_sent = is_sent;
  SELECT due_at INTO v_due FROM leasehold_outbox WHERE kind = v_kind AND name = v_name FOR UPDATE;
  DELETE FROM leasehold_outbox WHERE kind = v_kind AND name = v_name AND serial IS NULL;
  SET v_deleted = ROW_COUNT();
  SELECT CASE WHEN v_deleted = 0 THEN 'too_late' WHEN v_due IS NULL THEN 'none' ELSE 'withdrawn' END AS verdict;
END //

-- Here and below, p_keys is a JSON array of strings. Debezium 3.1 stops at a JSON_TABLE that is joined directly.
CREATE PROCEDURE leasehold_outbox_check_keys(p_kind longtext CHARSET utf8mb4, p_keys longtext CHARSET utf8mb4)
SQL SECURITY INVOKER
BEGIN
  DECLARE v_key longtext CHARSET utf8mb4;
  IF IF(JSON_VALID(p_keys), JSON_TYPE(p_keys) = 'ARRAY', false) IS NOT TRUE THEN
    SIGNAL SQLSTATE '22023' SET MESSAGE_TEXT = 'invalid outbox arguments: the keys must be a JSON array of strings';
  END IF;
  SELECT IF(COUNT(*) = 0, 'key', MIN(k.name)) INTO v_key
    FROM JSON_TABLE(p_keys, '$[*]' COLUMNS (name text CHARSET utf8mb4 COLLATE utf8mb4_bin PATH '$')) k
   WHERE (LENGTH(k.name) BETWEEN 1 AND 1200 AND k.name NOT REGEXP '^~bundle/|[\\x{00}-\\x{1F}\\x{7F}-\\x{9F}]') IS NOT TRUE;
  CALL leasehold_outbox_check(p_kind, v_key, NULL, NULL);
END //

CREATE PROCEDURE leasehold_enqueue_all(
  p_kind longtext CHARSET utf8mb4, p_keys longtext CHARSET utf8mb4, p_payload longtext CHARSET utf8mb4, p_delay double)
SQL SECURITY INVOKER
BEGIN
  DECLARE v_due datetime(6);
  CALL leasehold_outbox_check(p_kind, 'key', p_payload, p_delay);
  CALL leasehold_outbox_check_keys(p_kind, p_keys);
  SET v_due = UTC_TIMESTAMP(6) + INTERVAL CAST(COALESCE(p_delay, 0) * 1000000 AS SIGNED) MICROSECOND;
  /*M! SET STATEMENT innodb_snapshot_isolation = OFF FOR */
  INSERT INTO leasehold_outbox (kind, name, payload, due_at)
  SELECT p_kind, k.item, p_payload, v_due
    FROM JSON_TABLE(p_keys, '$[*]' COLUMNS (item varchar(1200) CHARSET utf8mb4 COLLATE utf8mb4_bin PATH '$')) k
   /*!80000 WHERE IF(@@transaction_isolation = 'READ-COMMITTED', (SELECT COUNT(*) FROM leasehold_outbox v WHERE v.kind = ''), 0) >= 0 */
   /*M! WHERE (SELECT COUNT(*) FROM leasehold_forwarder v WHERE v.kind = '') >= 0 */
   ORDER BY CAST(k.item AS BINARY)
  ON DUPLICATE KEY UPDATE payload = IF(is_sent, payload, p_payload), due_at = IF(is_sent, due_at, v_due),
                          next_payload = IF(is_sent, p_payload, NULL), next_due_at = IF(is_sent, v_due, NULL);
END //

CREATE PROCEDURE leasehold_reference(p_kind longtext CHARSET utf8mb4, p_key longtext CHARSET utf8mb4)
SQL SECURITY INVOKER
BEGIN
  DECLARE v_kind varchar(32) CHARSET ascii COLLATE ascii_bin;
  DECLARE v_name varbinary(1200);
  DECLARE v_verdict varchar(9);
  CALL leasehold_outbox_check(p_kind, p_key, NULL, NULL);
  SET v_kind = p_kind, v_name = p_key;
  /*M! SET STATEMENT innodb_snapshot_isolation = OFF FOR */
  INSERT INTO leasehold_outbox (kind, name) SELECT v_kind, v_name FROM DUAL
   /*!80000 WHERE IF(@@transaction_isolation = 'READ-COMMITTED', (SELECT COUNT(*) FROM leasehold_outbox v WHERE v.kind = ''), 0) >= 0 */
   /*M! WHERE (SELECT COUNT(*) FROM leasehold_forwarder v WHERE v.kind = '') >= 0 */
  ON DUPLICATE KEY UPDATE is_sent = is_sent;
  SELECT CASE WHEN serial IS NOT NULL THEN IF(has_begun, 'too_late', 'sent') WHEN due_at IS NULL THEN 'none' ELSE 'withdrawn' END
    INTO v_verdict FROM leasehold_outbox WHERE kind = v_kind AND name = v_name FOR UPDATE;
  DELETE FROM leasehold_outbox WHERE kind = v_kind AND name = v_name AND serial IS NULL;
  SELECT v_verdict AS verdict;
END //

-- It takes the locks before its first plain read, so the caller's snapshot begins after the wait.
CREATE PROCEDURE leasehold_lock_sent(p_kind longtext CHARSET utf8mb4, p_keys longtext CHARSET utf8mb4)
SQL SECURITY INVOKER
BEGIN
  DECLARE v_kind varchar(32) CHARSET ascii COLLATE ascii_bin;
  DECLARE v_place varchar(16) CHARSET ascii;
  DECLARE v_locked, v_is_held bigint;
  CALL leasehold_outbox_check_keys(p_kind, p_keys);
  SET v_kind = p_kind;
  SELECT COUNT(o.serial) INTO v_locked
    FROM (SELECT DISTINCT CAST(j.item AS BINARY) AS item
            FROM JSON_TABLE(p_keys, '$[*]' COLUMNS (item varchar(1200) CHARSET utf8mb4 COLLATE utf8mb4_bin PATH '$')) j
           ORDER BY 1 LIMIT 1000000) k
    STRAIGHT_JOIN leasehold_outbox o FORCE INDEX (PRIMARY) ON o.kind = v_kind AND o.name = k.item FOR UPDATE;
  CALL leasehold_outbox_place(v_place);
  SELECT (SELECT origin FROM leasehold_source WHERE kind IN ('', v_kind) AND origin IS NOT NULL ORDER BY kind DESC LIMIT 1) <> v_place
         OR EXISTS (SELECT 1 FROM leasehold_forwarder WHERE kind = v_kind AND refusal LIKE 'this outbox is held%'
                       AND seen_at > UTC_TIMESTAMP(6) - INTERVAL 30 SECOND) INTO v_is_held;
  IF v_is_held THEN
    SIGNAL SQLSTATE '55000' SET MESSAGE_TEXT = 'this outbox is held as a copy or a restore: stop this worker, and see leasectl stuck';
  END IF;
  SELECT o.name
    FROM (SELECT DISTINCT CAST(j.item AS BINARY) AS item
            FROM JSON_TABLE(p_keys, '$[*]' COLUMNS (item varchar(1200) CHARSET utf8mb4 COLLATE utf8mb4_bin PATH '$')) j) k
    STRAIGHT_JOIN leasehold_outbox o FORCE INDEX (PRIMARY) ON o.kind = v_kind AND o.name = k.item
   WHERE o.serial IS NOT NULL;
END //

-- As leasehold_lock_sent for one key, at a fraction of its cost. It leaves an outbox that may be held to that procedure.
CREATE PROCEDURE leasehold_lock_one(p_kind varchar(32) CHARSET ascii COLLATE ascii_bin, p_key varchar(1200) CHARSET utf8mb4)
SQL SECURITY INVOKER
BEGIN
  DECLARE v_name varbinary(1200) DEFAULT p_key;
  DECLARE v_locked, v_is_plain bigint;
  SELECT COUNT(serial) INTO v_locked FROM leasehold_outbox WHERE kind = p_kind AND name = v_name FOR UPDATE;
  SELECT COUNT(*) INTO v_is_plain
    FROM leasehold_source s JOIN lease_gate.resource r ON r.resource = '~outbox/server'
    LEFT JOIN leasehold_forwarder f ON f.kind = p_kind
   WHERE s.kind = p_kind AND HEX(s.origin) = HEX(LEFT(SHA2(CONCAT(r.claim_id, HEX(DATABASE())), 256), 16)) AND f.refusal IS NULL;
  IF v_locked AND v_is_plain THEN
    SELECT v_name AS name;
  ELSE
    CALL leasehold_lock_sent(p_kind, JSON_ARRAY(p_key));
  END IF;
END //

CREATE PROCEDURE leasehold_begin_work(p_kind longtext CHARSET utf8mb4, p_keys longtext CHARSET utf8mb4)
SQL SECURITY INVOKER
BEGIN
  DECLARE v_kind varchar(32) CHARSET ascii COLLATE ascii_bin;
  CALL leasehold_outbox_check_keys(p_kind, p_keys);
  SET v_kind = p_kind;
  UPDATE (SELECT DISTINCT CAST(j.item AS BINARY) AS item
            FROM JSON_TABLE(p_keys, '$[*]' COLUMNS (item varchar(1200) CHARSET utf8mb4 COLLATE utf8mb4_bin PATH '$')) j) k
  STRAIGHT_JOIN leasehold_outbox o FORCE INDEX (PRIMARY) ON o.kind = v_kind AND o.name = k.item
     SET o.has_begun = true WHERE o.serial IS NOT NULL AND (o.next_due_at > UTC_TIMESTAMP(6)) IS NOT TRUE;
  SELECT o.name
    FROM (SELECT DISTINCT CAST(j.item AS BINARY) AS item
            FROM JSON_TABLE(p_keys, '$[*]' COLUMNS (item varchar(1200) CHARSET utf8mb4 COLLATE utf8mb4_bin PATH '$')) j) k
    STRAIGHT_JOIN leasehold_outbox o FORCE INDEX (PRIMARY) ON o.kind = v_kind AND o.name = k.item
   WHERE o.serial IS NOT NULL AND o.has_begun;
END //

DELIMITER ;
