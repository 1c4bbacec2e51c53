-- liquibase formatted sql
-- changeset leasehold:outbox-f52594c8 endDelimiter:// runInTransaction:false stripComments:false
-- ignoreLines:1
DELIMITER //
SET NAMES utf8mb4
//
SET @lease_guard_sql_mode = @@sql_mode, @lease_guard_lock_wait = @@lock_wait_timeout, @lease_guard_is_safe = @@sql_safe_updates
//
SET sql_mode = 'NO_ENGINE_SUBSTITUTION', sql_safe_updates = 0, lock_wait_timeout = 10
//
SET NAMES utf8mb4
//
SET @lease_gate_sql_mode = @@sql_mode, sql_mode = 'NO_ENGINE_SUBSTITUTION'
//
CREATE DATABASE IF NOT EXISTS lease_gate CHARACTER SET utf8mb4 COLLATE utf8mb4_bin
//
CREATE TABLE IF NOT EXISTS lease_gate.version (version int PRIMARY KEY) ENGINE = InnoDB
//
CREATE PROCEDURE IF NOT EXISTS lease_gate.refuse_downgrade(p_version int) SQL SECURITY INVOKER
BEGIN
  IF EXISTS (SELECT 1 FROM version WHERE version > p_version) THEN
    SIGNAL SQLSTATE 'LE102' SET MESSAGE_TEXT = 'a newer version of lease_gate is installed';
  END IF;
END
//
CALL lease_gate.refuse_downgrade(3)
//
CREATE TABLE IF NOT EXISTS lease_gate.resource (
  resource  varbinary(1300) PRIMARY KEY,
  fence     bigint NOT NULL DEFAULT 0,
  claim_id  char(36),
  min_fence bigint NOT NULL DEFAULT 0,
  KEY (fence)
) ENGINE = InnoDB ROW_FORMAT = DYNAMIC
//
CREATE TABLE IF NOT EXISTS lease_gate.passage (
  fence    bigint,
  resource varbinary(1300),
  PRIMARY KEY (fence, resource)
) ENGINE = InnoDB ROW_FORMAT = DYNAMIC
//
CREATE TABLE IF NOT EXISTS lease_gate.effect (
  resource    varbinary(1300),
  effect      varbinary(1300),
  fence       bigint NOT NULL,
  claim_id    char(36) NOT NULL,
  admitted_at datetime(6) NOT NULL COMMENT 'UTC',
  PRIMARY KEY (resource, effect),
  KEY (admitted_at)
) ENGINE = InnoDB ROW_FORMAT = DYNAMIC
//
CREATE TABLE IF NOT EXISTS lease_gate.fence_floor (
  singleton   boolean PRIMARY KEY,
  fence_floor bigint NOT NULL,
  live_fences longtext NOT NULL
) ENGINE = InnoDB
//
INSERT IGNORE INTO lease_gate.fence_floor VALUES (true, 0, '[]')
//
CREATE TABLE IF NOT EXISTS lease_gate.home (
  name        varchar(64) PRIMARY KEY,
  is_marked   boolean NOT NULL COMMENT 'see add_home',
  copied_at   datetime(6) COMMENT 'UTC',
  fence_floor bigint NOT NULL,
  live_fences longtext NOT NULL,
  keys_before datetime(6) COMMENT 'UTC; of the latest expiry',
  replaced_at datetime COMMENT 'UTC; see find_leftover'
) ENGINE = InnoDB
//
INSERT IGNORE INTO lease_gate.home VALUES ('', true, NULL, 0, '[]', NULL, NULL)
//
CREATE PROCEDURE IF NOT EXISTS lease_gate.add_columns() SQL SECURITY INVOKER
BEGIN
  IF NOT EXISTS (SELECT 1 FROM information_schema.columns
                  WHERE table_schema = 'lease_gate' AND table_name = 'resource' AND column_name = 'home') THEN
    ALTER TABLE lease_gate.resource ADD COLUMN home varchar(64), ADD COLUMN is_contested boolean NOT NULL DEFAULT false;
  END IF;
  IF NOT EXISTS (SELECT 1 FROM information_schema.columns
                  WHERE table_schema = 'lease_gate' AND table_name = 'effect' AND column_name = 'is_kept') THEN
    ALTER TABLE lease_gate.effect ADD COLUMN is_kept boolean NOT NULL DEFAULT false INVISIBLE;
  END IF;
END
//
CALL lease_gate.add_columns()
//
CREATE PROCEDURE IF NOT EXISTS lease_gate.is_in_transaction(OUT o_is_in boolean) SQL SECURITY INVOKER
BEGIN
  DECLARE EXIT HANDLER FOR 1305 SET o_is_in = false;
  SAVEPOINT lease_gate_probe;
  RELEASE SAVEPOINT lease_gate_probe;
  SET o_is_in = true;
END
//
CREATE PROCEDURE IF NOT EXISTS lease_gate.require_array(p_json longtext) SQL SECURITY INVOKER
BEGIN
  IF IF(JSON_VALID(p_json), JSON_TYPE(p_json) = 'ARRAY' AND JSON_LENGTH(p_json) <= 10000, false) IS NOT TRUE THEN
    SIGNAL SQLSTATE '22023' SET MESSAGE_TEXT = 'invalid gate arguments: expected a JSON array of at most 10000 entries';
  END IF;
END
//
CREATE PROCEDURE IF NOT EXISTS lease_gate.remember(p_home varchar(64), p_key varbinary(1300), p_fence bigint, p_claim_id char(36))
SQL SECURITY INVOKER
  INSERT INTO resource (resource, fence, claim_id, home) VALUES (p_key, p_fence, p_claim_id, p_home)
  ON DUPLICATE KEY UPDATE
    claim_id = IF(fence < p_fence AND min_fence <= p_fence AND (home <> p_home) IS NOT TRUE, p_claim_id, claim_id),
    fence = IF(fence < p_fence AND min_fence <= p_fence AND (home <> p_home) IS NOT TRUE, p_fence, fence),
    home = IF(fence = p_fence AND claim_id = p_claim_id, COALESCE(home, p_home), home),
    is_contested = is_contested OR (home <> p_home) IS TRUE
//
CREATE PROCEDURE IF NOT EXISTS lease_gate.enter(p_home varchar(64), p_resource varbinary(1300), p_fence bigint, p_claim_id char(36),
                                  OUT o_key varbinary(1300), OUT o_is_current boolean) SQL SECURITY INVOKER
BEGIN
  DECLARE v_own binary(32) DEFAULT UNHEX(SHA2(CONCAT(p_home, '/', p_resource), 256));
  DECLARE v_is_first, v_is_taken boolean DEFAULT true;
  DECLARE v_min_fence bigint;
  DECLARE CONTINUE HANDLER FOR 1062 SET v_is_first = false;
  INSERT INTO passage VALUES (p_fence, COALESCE(v_own, p_resource));
  IF v_is_first THEN
    CALL remember(p_home, p_resource, p_fence, p_claim_id);
  END IF;
  SELECT MAX(fence = p_fence AND claim_id = p_claim_id), MAX(min_fence), MAX(home <> p_home)
    INTO o_is_current, v_min_fence, v_is_taken FROM resource WHERE resource = p_resource LOCK IN SHARE MODE;
  IF v_is_taken THEN
    IF v_is_first THEN
      CALL remember(p_home, v_own, p_fence, p_claim_id);
    END IF;
    SELECT MAX(fence = p_fence AND claim_id = p_claim_id) INTO o_is_current
      FROM resource WHERE resource = v_own LOCK IN SHARE MODE;
  END IF;
  SET o_key = IF(v_is_taken, v_own, p_resource), o_is_current = (o_is_current AND v_min_fence <= p_fence) IS TRUE;
END
//
CREATE PROCEDURE IF NOT EXISTS lease_gate.refuse_ambiguous(p_fence bigint) SQL SECURITY INVOKER
BEGIN
  DECLARE v_is_expired boolean;
  SELECT MAX(p_fence < fence_floor) INTO v_is_expired FROM home WHERE name = '' LOCK IN SHARE MODE;
  IF v_is_expired THEN
    SELECT MAX(p_fence < fence_floor AND NOT JSON_CONTAINS(live_fences, CONCAT(p_fence))) INTO v_is_expired
      FROM home WHERE name > '' LOCK IN SHARE MODE;
  END IF;
  IF v_is_expired THEN
    SIGNAL SQLSTATE '22023' SET MESSAGE_TEXT =
      'invalid gate arguments: a database has expired this fence; SET @lease_gate_database = DATABASE(), and load effects.sql once';
  END IF;
END
//
CREATE PROCEDURE IF NOT EXISTS lease_gate.on_keys(p_home varchar(64), p_sql text, p_runs boolean) SQL SECURITY INVOKER
BEGIN
  SET @lease_gate_sql = REPLACE(p_sql, '^', CONCAT('`', REPLACE(p_home, '`', '``'), '`.leasehold_effect'));
  PREPARE lease_gate_statement FROM @lease_gate_sql;
  IF p_runs THEN
    EXECUTE lease_gate_statement;
  END IF;
  DEALLOCATE PREPARE lease_gate_statement;
END
//
CREATE PROCEDURE IF NOT EXISTS lease_gate.find_keys(p_home varchar(64), OUT o_has_keys boolean)
BEGIN
  DECLARE EXIT HANDLER FOR 1044, 1049, 1142, 1146 SET o_has_keys = false;
  SET o_has_keys = (p_home > '') IS TRUE;
  IF o_has_keys THEN
    CALL on_keys(p_home, 'REPLACE INTO ^ SELECT * FROM ^ k', false);
  END IF;
END
//
CREATE PROCEDURE IF NOT EXISTS lease_gate.refuse_unknown(p_message varchar(128)) SQL SECURITY INVOKER
BEGIN
  ROLLBACK;
  START TRANSACTION READ ONLY;
  SIGNAL SQLSTATE '55000' SET MESSAGE_TEXT = p_message;
END
//
CREATE PROCEDURE IF NOT EXISTS lease_gate.keep(p_home varchar(64), p_resource varbinary(1300), p_effect varbinary(1300), p_fence bigint,
                                 p_now datetime(6), p_replaced_at datetime(6), p_is_known boolean,
                                 OUT o_is_new boolean) SQL SECURITY INVOKER
BEGIN
  DECLARE v_resource text DEFAULT CONCAT('X''', HEX(p_resource), '''');
  DECLARE v_effect text DEFAULT CONCAT('X''', HEX(p_effect), '''');
  DECLARE v_own binary(32) DEFAULT UNHEX(SHA2(CONCAT(p_home, '/', p_resource), 256));
  DECLARE v_fence bigint;
  DECLARE v_was_deleted boolean;
  DECLARE CONTINUE HANDLER FOR 1062 SET o_is_new = false;
  SET o_is_new = true;
  CALL on_keys(p_home, CONCAT('INSERT INTO ^ VALUES (', v_resource, ', ', v_effect, ', IF(UUID() IS NULL, 0, ', p_fence,
                              '), ', QUOTE(p_now), ')'), true);
  IF NOT o_is_new AND (p_replaced_at IS NOT NULL OR NOT p_is_known) THEN
    CALL on_keys(p_home, CONCAT('SELECT fence, admitted_at INTO @lease_gate_fence, @lease_gate_at FROM ^ WHERE resource = ',
                                v_resource, ' AND effect = ', v_effect, ' LOCK IN SHARE MODE'), true);
    IF @lease_gate_at < p_replaced_at THEN
      CALL refuse_unknown(
        'all other tables are newer than this key. After a restore, start the run over; else rebuild leasehold_effect and set up again');
    ELSEIF NOT p_is_known THEN
      SET v_fence = @lease_gate_fence;
      SELECT COUNT(*) > 0 INTO v_was_deleted FROM passage WHERE fence = v_fence AND resource = v_own LOCK IN SHARE MODE;
    END IF;
  END IF;
  IF v_was_deleted THEN
    SELECT COUNT(*) = 2 AND MAX(@lease_gate_at < copied_at OR @lease_gate_at < keys_before) IS NOT TRUE
      INTO v_was_deleted FROM home WHERE name IN ('', p_home) LOCK IN SHARE MODE;
  END IF;
  IF v_was_deleted THEN
    CALL refuse_unknown(
      'this key was deleted only from lease_gate.effect. If its output is gone, delete it from leasehold_effect too; or start over');
  END IF;
END
//
CREATE PROCEDURE IF NOT EXISTS lease_gate.record(p_home varchar(64), p_copied_at datetime(6), p_replaced_at datetime(6),
                                   p_key varbinary(1300), p_resource varbinary(1300), p_effect varbinary(1300),
                                   p_fence bigint, p_claim_id char(36), OUT o_is_new boolean) SQL SECURITY INVOKER
recording: BEGIN
  DECLARE v_now datetime(6) DEFAULT UTC_TIMESTAMP(6);
  DECLARE v_known_at datetime(6);
  DECLARE v_has_keys, v_is_kept boolean;
  SET o_is_new = false;
  IF p_key <> p_resource AND p_copied_at IS NOT NULL THEN
    SELECT MAX(IF(admitted_at < p_copied_at, admitted_at, NULL)), MAX(is_kept) INTO v_known_at, v_is_kept
      FROM effect WHERE resource = p_resource AND effect = p_effect LOCK IN SHARE MODE;
  END IF;
  CALL find_keys(p_home, v_has_keys);
  IF v_known_at IS NULL OR v_is_kept THEN
    BEGIN
      DECLARE EXIT HANDLER FOR 1062
        SELECT admitted_at, is_kept INTO v_known_at, v_is_kept
          FROM effect WHERE resource = p_key AND effect = p_effect LOCK IN SHARE MODE;
      INSERT INTO effect (resource, effect, fence, claim_id, admitted_at, is_kept)
      VALUES (p_key, p_effect, p_fence, p_claim_id, v_now, v_has_keys);
    END;
  END IF;
  IF v_known_at IS NOT NULL AND (p_home IS NULL OR NOT v_is_kept) THEN
    LEAVE recording;
  END IF;
  SET o_is_new = true;
  IF v_has_keys THEN
    CALL keep(p_home, p_resource, p_effect, p_fence, v_now, p_replaced_at, v_known_at IS NOT NULL, o_is_new);
  END IF;
  IF o_is_new AND v_known_at IS NOT NULL THEN
    IF v_has_keys THEN
      CALL on_keys(p_home, 'SELECT MAX(admitted_at) INTO @lease_gate_at FROM ^ WHERE resource = '''' AND effect = '''' LOCK IN SHARE MODE', true);
    END IF;
    IF (v_has_keys AND @lease_gate_at <= v_known_at) IS NOT TRUE THEN
      CALL refuse_unknown(
        'the table leasehold_effect that had this key is gone or closed to the gate. Bring it back, or start the run over');
    END IF;
    UPDATE effect SET fence = p_fence, claim_id = p_claim_id, admitted_at = v_now
     WHERE resource = p_key AND effect = p_effect;
  END IF;
END
//
CREATE PROCEDURE IF NOT EXISTS lease_gate.judge(p_home varchar(64), p_resource longblob, p_fence bigint, p_claim_id text,
                                  p_effect longblob, OUT o_verdict varchar(9)) SQL SECURITY INVOKER
BEGIN
  DECLARE v_is_current, v_is_home boolean;
  DECLARE v_is_new boolean DEFAULT true;
  DECLARE v_key varbinary(1300);
  DECLARE v_copied_at, v_replaced_at datetime(6);
  IF (LENGTH(p_resource) BETWEEN 1 AND 1300 AND COALESCE(LENGTH(p_effect), 1) BETWEEN 1 AND 1300) IS NOT TRUE THEN
    SIGNAL SQLSTATE '22023' SET MESSAGE_TEXT = 'invalid gate arguments: a resource or effect has 1 to 1300 bytes';
  END IF;
  SET p_claim_id = LOWER(p_claim_id);
  IF (p_fence BETWEEN 1 AND 9007199254740991
      AND p_claim_id REGEXP '^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$') IS NOT TRUE THEN
    SIGNAL SQLSTATE '22023' SET MESSAGE_TEXT = 'invalid gate arguments: a fence is 1 to 2^53 - 1, a claim id is a UUID';
  END IF;
  SELECT p_fence >= fence_floor OR JSON_CONTAINS(live_fences, CONCAT(p_fence)) INTO v_is_current
    FROM fence_floor WHERE singleton = true LOCK IN SHARE MODE;
  IF v_is_current IS NULL THEN
    SIGNAL SQLSTATE '55000' SET MESSAGE_TEXT = 'lease_gate.fence_floor is empty: load gate.sql again';
  ELSEIF v_is_current AND p_home IS NOT NULL THEN
    SELECT COUNT(*) > 0, MAX(copied_at), MAX(replaced_at),
           COALESCE(MAX(p_fence >= fence_floor OR JSON_CONTAINS(live_fences, CONCAT(p_fence))), true)
      INTO v_is_home, v_copied_at, v_replaced_at, v_is_current FROM home WHERE name = p_home LOCK IN SHARE MODE;
    IF NOT v_is_home THEN
      CALL find_keys(p_home, v_is_home);
      SET p_home = IF(v_is_home, p_home, NULL), v_copied_at = '9999-01-01';
    END IF;
  END IF;
  IF v_is_current AND p_home IS NULL THEN
    CALL refuse_ambiguous(p_fence);
  END IF;
  IF v_is_current THEN
    CALL enter(p_home, p_resource, p_fence, p_claim_id, v_key, v_is_current);
  END IF;
  IF v_is_current AND p_effect IS NOT NULL THEN
    CALL record(p_home, v_copied_at, v_replaced_at, v_key, p_resource, p_effect, p_fence, p_claim_id, v_is_new);
  END IF;
  SET o_verdict = CASE WHEN NOT v_is_current THEN 'stale' WHEN v_is_new THEN 'admit' ELSE 'duplicate' END;
END
//
CREATE PROCEDURE IF NOT EXISTS lease_gate.refuse_stale(p_resource longtext, p_fence bigint) SQL SECURITY INVOKER
BEGIN
  DECLARE v_message varchar(128) DEFAULT CONCAT('stale: fence ', p_fence, ' of ', LEFT(p_resource, 80), ' is outdated');
  SIGNAL SQLSTATE 'LE101' SET MESSAGE_TEXT = v_message;
END
//
CREATE PROCEDURE IF NOT EXISTS lease_gate.judge_each(p_home varchar(64), p_resources longtext, p_fence bigint, p_claim_id text,
                                       p_effect longtext, p_raises boolean) SQL SECURITY INVOKER
BEGIN
  DECLARE v_ord int;
  DECLARE v_resource text;
  DECLARE v_verdict varchar(9);
  DECLARE v_initials blob DEFAULT REPEAT(' ', JSON_LENGTH(p_resources));
  DECLARE entries CURSOR FOR
    SELECT j.ord, j.name
      FROM JSON_TABLE(p_resources, '$[*]' COLUMNS (ord FOR ORDINALITY, name text CHARSET utf8mb4 PATH '$')) j
     ORDER BY CAST(j.name AS BINARY), j.ord;
  OPEN entries;
  WHILE LOCATE(' ', v_initials) > 0 DO
    FETCH entries INTO v_ord, v_resource;
    CALL judge(p_home, v_resource, p_fence, p_claim_id, p_effect, v_verdict);
    IF p_raises AND v_verdict = 'stale' THEN
      CALL refuse_stale(v_resource, p_fence);
    END IF;
    SET v_initials = INSERT(v_initials, v_ord, 1, LEFT(v_verdict, 1));
  END WHILE;
  SELECT j.ord, j.name AS resource,
         CASE SUBSTRING(v_initials, j.ord, 1) WHEN 'a' THEN 'admit' WHEN 'd' THEN 'duplicate' ELSE 'stale' END
         AS verdict
    FROM JSON_TABLE(p_resources, '$[*]' COLUMNS (ord FOR ORDINALITY, name text CHARSET utf8mb4 PATH '$')) j
   ORDER BY j.ord;
END
//
CREATE PROCEDURE IF NOT EXISTS lease_gate.pass(p_resources longtext, p_fence bigint, p_claim_id text, p_effect longtext,
                                 p_is_array boolean, p_raises boolean) SQL SECURITY INVOKER
BEGIN
  DECLARE v_home varchar(64) DEFAULT @lease_gate_database;
  DECLARE v_is_callers boolean;
  DECLARE v_verdict varchar(9);
  DECLARE EXIT HANDLER FOR SQLEXCEPTION
  BEGIN
    IF NOT v_is_callers THEN
      ROLLBACK;
    ELSEIF p_raises THEN
      ROLLBACK;
      START TRANSACTION READ ONLY;
    END IF;
    RESIGNAL;
  END;
  SET @lease_gate_database = NULL;
  CALL is_in_transaction(v_is_callers);
  IF NOT v_is_callers THEN
    START TRANSACTION;
  END IF;
  IF p_is_array THEN
    CALL require_array(p_resources);
    CALL judge_each(v_home, p_resources, p_fence, p_claim_id, p_effect, p_raises);
  ELSE
    CALL judge(v_home, p_resources, p_fence, p_claim_id, p_effect, v_verdict);
    IF p_raises AND v_verdict = 'stale' THEN
      CALL refuse_stale(p_resources, p_fence);
    END IF;
    SELECT v_verdict AS verdict;
  END IF;
  IF NOT v_is_callers THEN
    COMMIT;
  END IF;
END
//
CREATE PROCEDURE IF NOT EXISTS lease_gate.delete_rows(p_table text, p_key text, p_condition text, p_floor bigint, p_live longtext,
                                        p_at_most int, OUT o_deleted int) SQL SECURITY INVOKER
BEGIN
  SET @lease_gate_sql = CONCAT(
    'DELETE ', p_table, ' FROM (SELECT ', p_key, ' FROM ', p_table, ' t WHERE fence < ', p_floor,
    ' AND NOT JSON_CONTAINS(', QUOTE(p_live), ', CONCAT(fence)) AND ', p_condition, ' LIMIT ', p_at_most,
    ' FOR UPDATE SKIP LOCKED) old STRAIGHT_JOIN ', p_table, ' FORCE INDEX (PRIMARY) USING (', p_key, ')');
  PREPARE lease_gate_statement FROM @lease_gate_sql;
  EXECUTE lease_gate_statement;
  SET o_deleted = ROW_COUNT();
  DEALLOCATE PREPARE lease_gate_statement;
END
//
CREATE PROCEDURE IF NOT EXISTS lease_gate.forget_keys(p_home varchar(64), p_at_most int, INOUT io_most int)
BEGIN
  DECLARE v_home varchar(64);
  DECLARE v_floor bigint;
  DECLARE v_live longtext;
  DECLARE v_before datetime(6);
  DECLARE v_has_keys boolean;
  DECLARE v_deleted int;
  DECLARE homes CURSOR FOR
    SELECT h.name, IF(p_home IS NULL, f.fence_floor, h.fence_floor), IF(p_home IS NULL, f.live_fences, h.live_fences),
           e.keys_before
      FROM home h, home e, fence_floor f
     WHERE h.name = COALESCE(p_home, h.name) AND e.name = COALESCE(p_home, '') AND e.keys_before IS NOT NULL;
  DECLARE EXIT HANDLER FOR NOT FOUND BEGIN END;
  OPEN homes;
  LOOP
    FETCH homes INTO v_home, v_floor, v_live, v_before;
    CALL find_keys(v_home, v_has_keys);
    IF v_has_keys THEN
      CALL delete_rows(CONCAT('`', REPLACE(v_home, '`', '``'), '`.leasehold_effect'), 'resource, effect',
                       CONCAT('fence > 0 AND admitted_at < ', QUOTE(v_before)), v_floor, v_live, p_at_most, v_deleted);
      SET io_most = GREATEST(io_most, v_deleted);
    END IF;
  END LOOP;
END
//
CREATE PROCEDURE IF NOT EXISTS lease_gate.forget(p_home varchar(64), p_floor bigint, p_live longtext, p_effects_before datetime(6),
                                   p_at_most int) SQL SECURITY INVOKER
BEGIN
  DECLARE v_resources, v_passages, v_effects int;
  DECLARE v_is_own text DEFAULT COALESCE(CONCAT(
    '(SELECT HEX(r.home) FROM resource r WHERE r.resource = t.resource FOR UPDATE SKIP LOCKED) = ''', HEX(p_home), ''''),
    'true');
  CALL delete_rows('effect', 'resource, effect', CONCAT('admitted_at < ', QUOTE(p_effects_before), ' AND ', v_is_own),
                   p_floor, p_live, p_at_most, v_effects);
  CALL delete_rows('passage', 'fence, resource', 'true', p_floor, p_live, p_at_most, v_passages);
  CALL delete_rows('resource', 'resource', CONCAT(
    'min_fence <= ', p_floor, ' AND NOT is_contested AND ', v_is_own,
    ' AND (home IS NULL OR (SELECT 1 FROM effect e WHERE e.resource = t.resource LIMIT 1) IS NULL)'),
    p_floor, p_live, p_at_most, v_resources);
  COMMIT AND CHAIN;
  CALL forget_keys(p_home, p_at_most, v_effects);
  COMMIT;
  SELECT GREATEST(v_resources, v_passages) AS resources, v_effects AS effects;
END
//
CREATE PROCEDURE IF NOT EXISTS lease_gate.admit(p_resource longtext, p_fence bigint, p_claim_id text, p_effect longtext)
  CALL pass(p_resource, p_fence, p_claim_id, p_effect, false, false)
//
CREATE PROCEDURE IF NOT EXISTS lease_gate.require(p_resource longtext, p_fence bigint, p_claim_id text, p_effect longtext)
  CALL pass(p_resource, p_fence, p_claim_id, p_effect, false, true)
//
CREATE PROCEDURE IF NOT EXISTS lease_gate.admit_each(p_resources longtext, p_fence bigint, p_claim_id text, p_effect longtext)
  CALL pass(p_resources, p_fence, p_claim_id, p_effect, true, false)
//
CREATE PROCEDURE IF NOT EXISTS lease_gate.require_each(p_resources longtext, p_fence bigint, p_claim_id text, p_effect longtext)
  CALL pass(p_resources, p_fence, p_claim_id, p_effect, true, true)
//
CREATE PROCEDURE IF NOT EXISTS lease_gate.add_home(p_database varchar(64)) SQL SECURITY INVOKER
BEGIN
  DECLARE v_is_marked, v_was_marked, v_is_copy boolean;
  SET v_is_marked = EXISTS (SELECT 1 FROM information_schema.triggers
                             WHERE HEX(trigger_schema) = HEX(p_database) AND LEFT(trigger_name, 6) = 'lease_')
                 OR EXISTS (SELECT 1 FROM information_schema.tables
                             WHERE HEX(table_schema) = HEX(p_database) AND LEFT(table_name, 10) = 'leasehold_');
  SELECT MAX(IF(name = p_database, is_marked, NULL)), v_is_marked OR NOT MIN(is_marked) INTO v_was_marked, v_is_copy FROM home;
  IF p_database IS NOT NULL AND NOT v_was_marked <=> v_is_marked THEN
    INSERT INTO home VALUES (p_database, v_is_marked, IF(v_is_copy, UTC_TIMESTAMP(6), NULL), 0, '[]', NULL, NULL)
    ON DUPLICATE KEY UPDATE is_marked = v_is_marked;
  END IF;
END
//
CREATE PROCEDURE IF NOT EXISTS lease_gate.plan_keys(p_database varchar(64)) SQL SECURITY INVOKER
BEGIN
  DECLARE v_has_keys boolean;
  DECLARE EXIT HANDLER FOR 1044, 1142 SET @lease_gate_sql = 'DO 0';
  CALL find_keys(p_database, v_has_keys);
  SET @lease_gate_sql = 'DO 0';
  IF p_database IS NOT NULL AND NOT v_has_keys THEN
    CALL on_keys(p_database, CONCAT(
      'CREATE TABLE IF NOT EXISTS ^ (resource varbinary(1300), effect varbinary(1300), fence bigint NOT NULL, ',
      'admitted_at datetime(6) NOT NULL, PRIMARY KEY (resource, effect), KEY (admitted_at)) ',
      'ENGINE = InnoDB ROW_FORMAT = DYNAMIC'), false);
  END IF;
END
//
CREATE PROCEDURE IF NOT EXISTS lease_gate.find_leftover(p_database varchar(64)) SQL SECURITY INVOKER
BEGIN
  DECLARE v_own, v_oldest datetime;
  SELECT '1970-01-01' + INTERVAL MAX(IF(table_name = 'leasehold_effect', UNIX_TIMESTAMP(create_time), NULL)) SECOND,
         '1970-01-01' + INTERVAL MIN(IF(LEFT(table_name, 10) = 'leasehold_', NULL, UNIX_TIMESTAMP(create_time))) SECOND
    INTO v_own, v_oldest FROM information_schema.tables WHERE table_schema = p_database AND table_type = 'BASE TABLE';
  CALL on_keys(p_database, CONCAT('SELECT MAX(fence) INTO @lease_gate_fence FROM ^ WHERE admitted_at >= ', QUOTE(v_own),
                                  ' AND admitted_at < ', QUOTE(v_oldest)), true);
  SET v_oldest = IF(@lease_gate_fence > 0, v_oldest, NULL);
  IF EXISTS (SELECT 1 FROM home WHERE name = p_database AND NOT replaced_at <=> v_oldest) THEN
    UPDATE home SET replaced_at = v_oldest WHERE name = p_database;
  END IF;
END
//
CREATE PROCEDURE IF NOT EXISTS lease_gate.begin_keys(p_database varchar(64))
BEGIN
  DECLARE v_has_keys boolean;
  CALL find_keys(p_database, v_has_keys);
  SET @lease_gate_lacks_keys = p_database IS NOT NULL AND NOT v_has_keys;
  IF v_has_keys THEN
    CALL on_keys(p_database, 'INSERT IGNORE INTO ^ VALUES ('''', '''', UUID() IS NULL, UTC_TIMESTAMP(6))', true);
    CALL find_leftover(p_database);
  ELSEIF p_database IS NOT NULL THEN
    SIGNAL SQLSTATE '01000' SET MESSAGE_TEXT =
      'dumps will lack the effect keys: this login and the definer of lease_gate need ALL on the table leasehold_effect';
  END IF;
END
//
CREATE PROCEDURE IF NOT EXISTS lease_gate.raise_floor(p_resources longtext, p_min_fences longtext) SQL SECURITY INVOKER
BEGIN
  DECLARE v_resource blob;
  DECLARE v_floor bigint;
  DECLARE v_invalid, v_raised int DEFAULT 0;
  DECLARE floors CURSOR FOR
    SELECT MAX(e.name), MAX(e.min_fence)
      FROM (SELECT r.ord, CAST(r.name AS BINARY) AS name, NULL AS min_fence
              FROM JSON_TABLE(p_resources, '$[*]' COLUMNS (ord FOR ORDINALITY, name text CHARSET utf8mb4 PATH '$')) r
            UNION ALL
            SELECT f.ord, NULL, f.min_fence
              FROM JSON_TABLE(p_min_fences, '$[*]' COLUMNS (ord FOR ORDINALITY, min_fence bigint PATH '$')) f) e
     GROUP BY e.ord HAVING MAX(e.min_fence) > 0 ORDER BY 1, 2 DESC;
  DECLARE EXIT HANDLER FOR NOT FOUND SELECT v_raised AS raised;
  CALL require_array(p_resources);
  CALL require_array(p_min_fences);
  SELECT (SELECT COUNT(*) FROM JSON_TABLE(p_resources, '$[*]' COLUMNS (name text CHARSET utf8mb4 PATH '$')) r
           WHERE COALESCE(LENGTH(r.name), 0) NOT BETWEEN 1 AND 1300)
       + (SELECT COUNT(*) FROM JSON_TABLE(p_min_fences, '$[*]' COLUMNS (min_fence text PATH '$')) f
           WHERE f.min_fence NOT REGEXP '^[0-9]{1,16}$' OR CAST(f.min_fence AS DECIMAL(20)) > 9007199254740992)
    INTO v_invalid;
  IF v_invalid > 0 OR JSON_LENGTH(p_resources) <> JSON_LENGTH(p_min_fences) THEN
    SIGNAL SQLSTATE '22023'
       SET MESSAGE_TEXT = 'invalid gate arguments: each resource has 1 to 1300 bytes, and a floor of 0 to 2^53 or null';
  END IF;
  OPEN floors;
  LOOP
    FETCH floors INTO v_resource, v_floor;
    INSERT INTO resource (resource) VALUES (v_resource) ON DUPLICATE KEY UPDATE fence = fence;
    UPDATE resource SET min_fence = v_floor WHERE resource = v_resource AND min_fence < v_floor;
    SET v_raised = v_raised + ROW_COUNT();
  END LOOP;
END
//
CREATE PROCEDURE IF NOT EXISTS lease_gate.expire_in(p_database varchar(64), p_fence_floor bigint, p_live_fences longtext,
                                      p_effects_before datetime(6), p_at_most int) SQL SECURITY INVOKER
BEGIN
  DECLARE v_timeout int DEFAULT @@innodb_lock_wait_timeout;
  DECLARE v_is_safe boolean DEFAULT @@sql_safe_updates;
  DECLARE v_floor, v_invalid bigint;
  DECLARE v_live, v_kept longtext;
  CALL require_array(p_live_fences);
  SELECT COUNT(*) INTO v_invalid FROM JSON_TABLE(p_live_fences, '$[*]' COLUMNS (fence bigint PATH '$')) j
   WHERE (j.fence BETWEEN 1 AND p_fence_floor - 1) IS NOT TRUE;
  IF (p_fence_floor BETWEEN 0 AND 9007199254740991 AND v_invalid = 0 AND p_at_most > 0) IS NOT TRUE THEN
    SIGNAL SQLSTATE '22023' SET MESSAGE_TEXT =
      'invalid gate arguments: expected a floor of 0 to 2^53 - 1, lower live fences and a positive number of rows';
  END IF;
  SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
  BEGIN
    DECLARE EXIT HANDLER FOR SQLEXCEPTION
    BEGIN
      ROLLBACK;
      SET innodb_lock_wait_timeout = v_timeout, sql_safe_updates = v_is_safe;
      RESIGNAL;
    END;
    SET innodb_lock_wait_timeout = 1, sql_safe_updates = 0;
    START TRANSACTION;
    IF p_database IS NULL THEN
      SELECT fence_floor, live_fences INTO v_floor, v_live FROM fence_floor FOR UPDATE;
    ELSEIF EXISTS (SELECT 1 FROM home WHERE name = p_database AND name > '') THEN
      UPDATE home SET fence_floor = GREATEST(fence_floor, p_fence_floor) WHERE name = '';
      SELECT fence_floor, live_fences INTO v_floor, v_live FROM home WHERE name = p_database FOR UPDATE;
    ELSE
      SIGNAL SQLSTATE '22023' SET MESSAGE_TEXT = 'invalid gate arguments: the database is not in lease_gate.home; load effects.sql';
    END IF;
    SELECT JSON_ARRAYAGG(u.fence) INTO v_kept
      FROM (SELECT j.fence, SUM(j.is_old) > 0 AS is_old, SUM(NOT j.is_old) > 0 AS is_new
              FROM (SELECT o.fence, true AS is_old FROM JSON_TABLE(v_live, '$[*]' COLUMNS (fence bigint PATH '$')) o
                    UNION ALL
                    SELECT n.fence, false FROM JSON_TABLE(p_live_fences, '$[*]' COLUMNS (fence bigint PATH '$')) n) j
             GROUP BY j.fence) u
     WHERE (u.is_old OR u.fence >= v_floor) AND (u.is_new OR u.fence >= p_fence_floor);
    SET v_floor = GREATEST(v_floor, p_fence_floor), v_live = COALESCE(v_kept, '[]');
    UPDATE fence_floor SET fence_floor = v_floor, live_fences = v_live WHERE p_database IS NULL;
    UPDATE home SET fence_floor = v_floor, live_fences = v_live WHERE name = p_database;
    UPDATE home SET keys_before = p_effects_before WHERE name = COALESCE(p_database, '');
    COMMIT AND CHAIN;
    CALL forget(p_database, v_floor, v_live, p_effects_before, p_at_most);
  END;
  SET innodb_lock_wait_timeout = v_timeout, sql_safe_updates = v_is_safe;
END
//
CREATE PROCEDURE IF NOT EXISTS lease_gate.expire(p_fence_floor bigint, p_live_fences longtext, p_effects_before datetime(6),
                                   p_at_most int) SQL SECURITY INVOKER
  CALL expire_in(NULL, p_fence_floor, p_live_fences, p_effects_before, p_at_most)
//
CREATE PROCEDURE IF NOT EXISTS lease_gate.purge(p_below bigint, p_effects_before datetime(6), p_at_most int) SQL SECURITY INVOKER
  CALL expire(p_below, '[]', p_effects_before, p_at_most)
//
INSERT IGNORE INTO lease_gate.version
SELECT CASE WHEN NOT MAX(specific_name = 'forget' AND parameter_name = 'p_home') THEN 1
            WHEN NOT MAX(specific_name = 'keep' AND parameter_name = 'p_is_known') THEN 2 ELSE 3 END
  FROM information_schema.parameters WHERE specific_schema = 'lease_gate'
//
SET sql_mode = @lease_gate_sql_mode
//
CALL lease_gate.add_home(DATABASE())
//
CALL lease_gate.plan_keys(DATABASE())
//
PREPARE lease_gate_statement FROM @lease_gate_sql
//
EXECUTE lease_gate_statement
//
DEALLOCATE PREPARE lease_gate_statement
//
CALL lease_gate.add_home(DATABASE())
//
CALL lease_gate.begin_keys(DATABASE())
//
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
) ENGINE = InnoDB ROW_FORMAT = DYNAMIC CHARACTER SET utf8mb4 COLLATE utf8mb4_bin
//
CREATE TABLE IF NOT EXISTS leasehold_forwarder (
  kind    varchar(32) CHARACTER SET ascii COLLATE ascii_bin PRIMARY KEY,
  seen_at datetime(6) NOT NULL COMMENT 'UTC',
  refusal text
) ENGINE = InnoDB CHARACTER SET utf8mb4 COLLATE utf8mb4_bin
//
INSERT IGNORE INTO leasehold_forwarder VALUES ('', UTC_TIMESTAMP(6), NULL)
//
CREATE TABLE IF NOT EXISTS leasehold_source (
  kind   varchar(32) CHARACTER SET ascii COLLATE ascii_bin PRIMARY KEY,
  mark   bigint NOT NULL,
  origin varchar(16) CHARACTER SET ascii
) ENGINE = InnoDB
//
SET @leasehold_sql = IF(EXISTS (SELECT 1 FROM information_schema.columns WHERE table_schema = DATABASE()
                                   AND table_name = 'leasehold_outbox' AND column_name = 'has_begun'),
                        'DO 0', 'ALTER TABLE leasehold_outbox ADD COLUMN has_begun boolean NOT NULL DEFAULT false')
//
PREPARE leasehold_statement FROM @leasehold_sql
//
EXECUTE leasehold_statement
//
DEALLOCATE PREPARE leasehold_statement
//
CREATE PROCEDURE IF NOT EXISTS leasehold_outbox_check(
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
END
//
CREATE PROCEDURE IF NOT EXISTS leasehold_enqueue(
  p_kind longtext CHARSET utf8mb4, p_key longtext CHARSET utf8mb4, p_payload longtext CHARSET utf8mb4, p_delay double)
SQL SECURITY INVOKER
BEGIN
  DECLARE v_due datetime(6);
  CALL leasehold_outbox_check(p_kind, p_key, p_payload, p_delay);
  SET v_due = UTC_TIMESTAMP(6) + INTERVAL CAST(COALESCE(p_delay, 0) * 1000000 AS SIGNED) MICROSECOND;
  INSERT INTO leasehold_outbox (kind, name, payload, due_at) VALUES (p_kind, p_key, p_payload, v_due)
  ON DUPLICATE KEY UPDATE payload = IF(is_sent, payload, p_payload), due_at = IF(is_sent, due_at, v_due),
                          next_payload = IF(is_sent, p_payload, NULL), next_due_at = IF(is_sent, v_due, NULL);
END
//
CREATE PROCEDURE IF NOT EXISTS leasehold_withdraw(p_kind longtext CHARSET utf8mb4, p_key longtext CHARSET utf8mb4)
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
END
//
CREATE PROCEDURE IF NOT EXISTS leasehold_outbox_check_keys(p_kind longtext CHARSET utf8mb4, p_keys longtext CHARSET utf8mb4)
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
END
//
CREATE PROCEDURE IF NOT EXISTS leasehold_enqueue_all(
  p_kind longtext CHARSET utf8mb4, p_keys longtext CHARSET utf8mb4, p_payload longtext CHARSET utf8mb4, p_delay double)
SQL SECURITY INVOKER
BEGIN
  DECLARE v_due datetime(6);
  CALL leasehold_outbox_check(p_kind, 'key', p_payload, p_delay);
  CALL leasehold_outbox_check_keys(p_kind, p_keys);
  SET v_due = UTC_TIMESTAMP(6) + INTERVAL CAST(COALESCE(p_delay, 0) * 1000000 AS SIGNED) MICROSECOND;
  INSERT INTO leasehold_outbox (kind, name, payload, due_at)
  SELECT p_kind, k.item, p_payload, v_due
    FROM JSON_TABLE(p_keys, '$[*]' COLUMNS (item varchar(1200) CHARSET utf8mb4 COLLATE utf8mb4_bin PATH '$')) k
   ORDER BY CAST(k.item AS BINARY)
  ON DUPLICATE KEY UPDATE payload = IF(is_sent, payload, p_payload), due_at = IF(is_sent, due_at, v_due),
                          next_payload = IF(is_sent, p_payload, NULL), next_due_at = IF(is_sent, v_due, NULL);
END
//
CREATE PROCEDURE IF NOT EXISTS leasehold_reference(p_kind longtext CHARSET utf8mb4, p_key longtext CHARSET utf8mb4)
SQL SECURITY INVOKER
BEGIN
  DECLARE v_kind varchar(32) CHARSET ascii COLLATE ascii_bin;
  DECLARE v_name varbinary(1200);
  DECLARE v_verdict varchar(9);
  CALL leasehold_outbox_check(p_kind, p_key, NULL, NULL);
  SET v_kind = p_kind, v_name = p_key;
  INSERT INTO leasehold_outbox (kind, name) VALUES (v_kind, v_name) ON DUPLICATE KEY UPDATE is_sent = is_sent;
  SELECT CASE WHEN serial IS NOT NULL THEN IF(has_begun, 'too_late', 'sent') WHEN due_at IS NULL THEN 'none' ELSE 'withdrawn' END
    INTO v_verdict FROM leasehold_outbox WHERE kind = v_kind AND name = v_name FOR UPDATE;
  DELETE FROM leasehold_outbox WHERE kind = v_kind AND name = v_name AND serial IS NULL;
  SELECT v_verdict AS verdict;
END
//
CREATE PROCEDURE IF NOT EXISTS leasehold_lock_sent(p_kind longtext CHARSET utf8mb4, p_keys longtext CHARSET utf8mb4)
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
END
//
CREATE PROCEDURE IF NOT EXISTS leasehold_begin_work(p_kind longtext CHARSET utf8mb4, p_keys longtext CHARSET utf8mb4)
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
END
//
CREATE TABLE IF NOT EXISTS leasehold_fate (
  kind       varchar(32) CHARACTER SET ascii COLLATE ascii_bin,
  name       varbinary(1200),
  fate       varchar(11) CHARACTER SET ascii NOT NULL,
  decided_at datetime(6) NOT NULL COMMENT 'UTC',
  reason     text,
  PRIMARY KEY (kind, name),
  KEY by_time (fate, decided_at)
) ENGINE = InnoDB ROW_FORMAT = DYNAMIC CHARACTER SET utf8mb4 COLLATE utf8mb4_bin
//
CREATE PROCEDURE IF NOT EXISTS leasehold_outbox_lock_keys(p_kind varchar(32) CHARSET ascii COLLATE ascii_bin, p_keys longtext CHARSET utf8mb4)
SQL SECURITY INVOKER
BEGIN
  CALL leasehold_outbox_check_keys(p_kind, p_keys);
  INSERT INTO leasehold_outbox (kind, name)
  SELECT p_kind, k.item
    FROM JSON_TABLE(p_keys, '$[*]' COLUMNS (item varchar(1200) CHARSET utf8mb4 COLLATE utf8mb4_bin PATH '$')) k
   ORDER BY CAST(k.item AS BINARY)
  ON DUPLICATE KEY UPDATE payload = IF(serial <=> 0, NULL, payload), due_at = IF(serial <=> 0, UTC_TIMESTAMP(6), due_at);
END
//
CREATE PROCEDURE IF NOT EXISTS leasehold_reference_all(p_kind varchar(32) CHARSET ascii COLLATE ascii_bin, p_keys longtext CHARSET utf8mb4)
SQL SECURITY INVOKER
BEGIN
  CALL leasehold_outbox_lock_keys(p_kind, p_keys);
  SELECT o.name,
         CASE WHEN o.serial IS NOT NULL THEN IF(o.has_begun, 'too_late', 'sent') WHEN o.due_at IS NULL THEN 'none' ELSE 'withdrawn' END AS verdict
    FROM (SELECT DISTINCT CAST(j.item AS BINARY) AS item
            FROM JSON_TABLE(p_keys, '$[*]' COLUMNS (item varchar(1200) CHARSET utf8mb4 COLLATE utf8mb4_bin PATH '$')) j) k
    STRAIGHT_JOIN leasehold_outbox o FORCE INDEX (PRIMARY) ON o.kind = p_kind AND o.name = k.item FOR UPDATE;
  DELETE o FROM (SELECT DISTINCT CAST(j.item AS BINARY) AS item
            FROM JSON_TABLE(p_keys, '$[*]' COLUMNS (item varchar(1200) CHARSET utf8mb4 COLLATE utf8mb4_bin PATH '$')) j) k
    STRAIGHT_JOIN leasehold_outbox o FORCE INDEX (PRIMARY) ON o.kind = p_kind AND o.name = k.item
   WHERE o.serial IS NULL;
END
//
CREATE PROCEDURE IF NOT EXISTS leasehold_queued(p_kind varchar(32) CHARSET ascii COLLATE ascii_bin, p_keys longtext CHARSET utf8mb4)
SQL SECURITY INVOKER
  SELECT o.name
    FROM (SELECT DISTINCT CAST(j.item AS BINARY) AS item
            FROM JSON_TABLE(p_keys, '$[*]' COLUMNS (item varchar(1200) CHARSET utf8mb4 COLLATE utf8mb4_bin PATH '$')) j) k
    STRAIGHT_JOIN leasehold_outbox o FORCE INDEX (PRIMARY) ON o.kind = p_kind AND o.name = k.item
//
CREATE PROCEDURE IF NOT EXISTS leasehold_confirm(p_kind varchar(32) CHARSET ascii COLLATE ascii_bin, p_keys longtext CHARSET utf8mb4, p_seconds double)
SQL SECURITY INVOKER
BEGIN
  DECLARE v_since datetime(6) DEFAULT UTC_TIMESTAMP(6) - INTERVAL CAST(p_seconds * 1000000 AS SIGNED) MICROSECOND;
  CALL leasehold_outbox_lock_keys(p_kind, p_keys);
  SELECT o.name
    FROM (SELECT DISTINCT CAST(j.item AS BINARY) AS item
            FROM JSON_TABLE(p_keys, '$[*]' COLUMNS (item varchar(1200) CHARSET utf8mb4 COLLATE utf8mb4_bin PATH '$')) j) k
    STRAIGHT_JOIN leasehold_outbox o FORCE INDEX (PRIMARY) ON o.kind = p_kind AND o.name = k.item
    LEFT JOIN leasehold_fate f FORCE INDEX (PRIMARY) ON f.kind = p_kind AND f.name = o.name
   WHERE o.has_begun OR f.fate = 'deleted' AND f.decided_at >= v_since LOCK IN SHARE MODE;
  DELETE o FROM (SELECT DISTINCT CAST(j.item AS BINARY) AS item
            FROM JSON_TABLE(p_keys, '$[*]' COLUMNS (item varchar(1200) CHARSET utf8mb4 COLLATE utf8mb4_bin PATH '$')) j) k
    STRAIGHT_JOIN leasehold_outbox o FORCE INDEX (PRIMARY) ON o.kind = p_kind AND o.name = k.item
   WHERE o.due_at IS NULL;
END
//
CREATE PROCEDURE IF NOT EXISTS leasehold_remember(
  p_kind varchar(32) CHARSET ascii COLLATE ascii_bin, p_keys longtext CHARSET utf8mb4, p_fate varchar(11) CHARSET ascii,
  p_reason text CHARSET utf8mb4) SQL SECURITY INVOKER
BEGIN
  IF p_fate = 'restored' THEN
    CALL leasehold_outbox_lock_keys(p_kind, p_keys);
    DELETE o FROM (SELECT DISTINCT CAST(j.item AS BINARY) AS item
            FROM JSON_TABLE(p_keys, '$[*]' COLUMNS (item varchar(1200) CHARSET utf8mb4 COLLATE utf8mb4_bin PATH '$')) j) k
      STRAIGHT_JOIN leasehold_outbox o FORCE INDEX (PRIMARY) ON o.kind = p_kind AND o.name = k.item
     WHERE NOT o.is_sent;
  END IF;
  INSERT INTO leasehold_fate (kind, name, fate, decided_at, reason)
  SELECT p_kind, k.item, p_fate, UTC_TIMESTAMP(6), p_reason
    FROM JSON_TABLE(p_keys, '$[*]' COLUMNS (item varchar(1200) CHARSET utf8mb4 COLLATE utf8mb4_bin PATH '$')) k
   ORDER BY CAST(k.item AS BINARY)
  ON DUPLICATE KEY UPDATE fate = p_fate, decided_at = UTC_TIMESTAMP(6), reason = p_reason;
END
//
CREATE PROCEDURE IF NOT EXISTS leasehold_outbox_forget_fates() SQL SECURITY INVOKER
BEGIN
  DECLARE v_before datetime(6) DEFAULT UTC_TIMESTAMP(6) - INTERVAL 400 DAY;
  DECLARE v_old int;
  SELECT COUNT(*) INTO v_old
    FROM (SELECT 1 FROM leasehold_fate WHERE fate IN ('kept', 'restored', 'deleted') AND decided_at < v_before LIMIT 1000) q;
  IF v_old > 0 THEN
    DELETE FROM leasehold_fate WHERE fate IN ('kept', 'restored', 'deleted') AND decided_at < v_before
     ORDER BY fate, decided_at, kind, name LIMIT v_old;
  END IF;
END
//
CREATE PROCEDURE IF NOT EXISTS leasehold_outbox_next_kind(
  INOUT io_kind varchar(32) CHARSET ascii COLLATE ascii_bin, OUT o_waiting_at datetime(6), OUT o_repeat_at datetime(6))
SQL SECURITY INVOKER
BEGIN
  SELECT MIN(kind) INTO io_kind FROM leasehold_outbox WHERE kind > io_kind;
  SELECT MIN(due_at) INTO o_waiting_at FROM leasehold_outbox WHERE kind = io_kind AND is_sent = 0;
  SELECT MIN(due_at) INTO o_repeat_at FROM leasehold_outbox WHERE kind = io_kind AND is_sent = 1;
END
//
CREATE PROCEDURE IF NOT EXISTS leasehold_outbox_due() SQL SECURITY INVOKER
BEGIN
  DECLARE v_kind varchar(32) CHARSET ascii COLLATE ascii_bin DEFAULT '';
  DECLARE v_waiting_at, v_repeat_at datetime(6);
  REPEAT
    CALL leasehold_outbox_next_kind(v_kind, v_waiting_at, v_repeat_at);
    IF v_waiting_at <= UTC_TIMESTAMP(6) OR v_repeat_at <= UTC_TIMESTAMP(6) THEN
      SELECT v_kind AS kind;
    END IF;
  UNTIL v_kind IS NULL END REPEAT;
END
//
CREATE PROCEDURE IF NOT EXISTS leasehold_outbox_status() SQL SECURITY INVOKER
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
END
//
DROP PROCEDURE IF EXISTS leasehold_outbox_prepare
//
DROP PROCEDURE IF EXISTS leasehold_outbox_mark
//
CREATE PROCEDURE IF NOT EXISTS leasehold_outbox_run(p_sql text CHARSET utf8mb4) SQL SECURITY INVOKER
BEGIN
  SET @leasehold_sql = p_sql;
  PREPARE leasehold_statement FROM @leasehold_sql;
  EXECUTE leasehold_statement;
END
//
DROP PROCEDURE IF EXISTS leasehold_outbox_take
//
CREATE PROCEDURE IF NOT EXISTS leasehold_outbox_take(
  p_kind varchar(32) CHARSET ascii COLLATE ascii_bin, p_limit int, p_window int) SQL SECURITY INVOKER
BEGIN
  DECLARE v_now datetime(6) DEFAULT UTC_TIMESTAMP(6);
  DECLARE v_now_us bigint DEFAULT TIMESTAMPDIFF(MICROSECOND, '1970-01-01', v_now);
  DECLARE v_room int;
  DECLARE v_due text DEFAULT CONCAT(' FROM leasehold_outbox FORCE INDEX (by_time) WHERE kind = ', QUOTE(p_kind),
                                    ' AND due_at <= ''', v_now, ''' AND is_sent = ');
  DECLARE v_join text DEFAULT CONCAT(' FOR UPDATE SKIP LOCKED) d STRAIGHT_JOIN leasehold_outbox o FORCE INDEX (PRIMARY)',
                                     ' ON o.kind = ', QUOTE(p_kind), ' AND o.name = d.name SET ');
  DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN ROLLBACK; RESIGNAL; END;
  SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
  START TRANSACTION;
  SELECT GREATEST(LEAST(p_limit, p_window - COUNT(*)), 0) INTO v_room
    FROM leasehold_outbox FORCE INDEX (by_time) WHERE kind = p_kind AND is_sent = 1;
  CALL leasehold_outbox_run(CONCAT(
    'SELECT name, serial, payload, refusal IS NOT NULL AS refused', v_due, '1 ORDER BY due_at LIMIT ', p_limit,
    ' FOR UPDATE SKIP LOCKED'));
  CALL leasehold_outbox_run(CONCAT(
    'UPDATE (SELECT name', v_due, '1 ORDER BY due_at LIMIT ', p_limit, v_join, 'o.due_at = TIMESTAMP ''', v_now,
    ''' + INTERVAL LEAST(GREATEST((', v_now_us, ' - o.serial) DIV 4, 1000000), 60000000) MICROSECOND'));
  CALL leasehold_outbox_run(CONCAT(
    'UPDATE (SELECT name', v_due, '0 ORDER BY due_at LIMIT ', v_room, v_join, 'o.is_sent = true, o.serial = ', v_now_us,
    ', o.due_at = ''', v_now + INTERVAL 1 SECOND, ''''));
  SELECT name, serial, payload, 0 AS refused FROM leasehold_outbox FORCE INDEX (by_time)
   WHERE kind = p_kind AND is_sent = 1 AND due_at = v_now + INTERVAL 1 SECOND AND serial = v_now_us;
  COMMIT;
END
//
DROP PROCEDURE IF EXISTS leasehold_outbox_end_row
//
CREATE PROCEDURE IF NOT EXISTS leasehold_outbox_end_row(
  p_kind varchar(32) CHARSET ascii COLLATE ascii_bin, p_name varbinary(1200)) SQL SECURITY INVOKER
BEGIN
  DELETE FROM leasehold_outbox WHERE kind = p_kind AND name = p_name AND next_due_at IS NULL;
  IF ROW_COUNT() = 0 THEN
    UPDATE leasehold_outbox SET payload = next_payload, due_at = next_due_at, is_sent = false, serial = NULL,
                                refusal = NULL, next_payload = NULL, next_due_at = NULL, has_begun = false
     WHERE kind = p_kind AND name = p_name;
  END IF;
END
//
DROP PROCEDURE IF EXISTS leasehold_outbox_settle
//
CREATE PROCEDURE IF NOT EXISTS leasehold_outbox_settle(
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
  DECLARE v_is_done text DEFAULT
    '(a.ended = ''true'' AND x.next_due_at IS NULL AND (x.has_begun OR NOT a.not_begun <=> ''true''))';
  DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN ROLLBACK; RESIGNAL; END;
  SET @leasehold_answers = p_answers;
  SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
  START TRANSACTION;
  CALL leasehold_outbox_run(CONCAT('DELETE o FROM (SELECT x.name', v_answered, ' AND ', v_is_done, v_join));
  IF ROW_COUNT() < JSON_LENGTH(p_answers) THEN
    CALL leasehold_outbox_run(CONCAT(
      'UPDATE (SELECT x.name, a.ended = ''true'' AS ended, a.refusal, IF(x.next_due_at IS NULL, x.payload, x.next_payload) AS payload,',
      ' COALESCE(x.next_due_at, UTC_TIMESTAMP(6) + INTERVAL 1826250 DAY) AS due_at', v_answered, ' AND NOT ', v_is_done, v_join,
      ' SET o.refusal = IF(d.ended, NULL, d.refusal), o.payload = IF(d.ended, d.payload, o.payload),',
      ' o.due_at = IF(d.ended, d.due_at, o.due_at), o.is_sent = NOT d.ended,',
      ' o.serial = IF(d.ended, IF(INSTR(d.payload, ''"leasehold.purge"''), 0, NULL), o.serial),',
      ' o.has_begun = o.has_begun AND NOT d.ended, o.next_payload = IF(d.ended, NULL, o.next_payload),',
      ' o.next_due_at = IF(d.ended, NULL, o.next_due_at)'));
  END IF;
  COMMIT;
END
//
DROP PROCEDURE IF EXISTS leasehold_outbox_report
//
CREATE PROCEDURE IF NOT EXISTS leasehold_outbox_report(p_kind varchar(32) CHARSET ascii, p_refusal text CHARSET utf8mb4)
SQL SECURITY INVOKER
BEGIN
  INSERT INTO leasehold_forwarder VALUES (p_kind, UTC_TIMESTAMP(6), p_refusal)
  ON DUPLICATE KEY UPDATE seen_at = UTC_TIMESTAMP(6), refusal = p_refusal;
  IF p_kind = '' THEN
    CALL leasehold_outbox_forget_fates();
  END IF;
END
//
DROP PROCEDURE IF EXISTS leasehold_outbox_resolve
//
CREATE PROCEDURE IF NOT EXISTS leasehold_outbox_resolve(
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
END
//
CREATE PROCEDURE IF NOT EXISTS leasehold_outbox_place(OUT o_place varchar(16) CHARSET ascii) SQL SECURITY INVOKER
BEGIN
  DECLARE v_found int;
  SELECT COUNT(*) INTO v_found FROM lease_gate.resource WHERE resource = '~outbox/server';
  IF v_found = 0 THEN
    INSERT IGNORE INTO lease_gate.resource (resource, claim_id, is_contested) VALUES ('~outbox/server', UUID(), true);
  END IF;
  SELECT LEFT(SHA2(CONCAT(claim_id, HEX(DATABASE())), 256), 16) INTO o_place
    FROM lease_gate.resource WHERE resource = '~outbox/server';
END
//
CALL leasehold_outbox_place(@leasehold_place)
//
INSERT IGNORE INTO leasehold_source VALUES ('', TIMESTAMPDIFF(MICROSECOND, '1970-01-01', UTC_TIMESTAMP(6)), @leasehold_place)
//
CREATE PROCEDURE IF NOT EXISTS leasehold_outbox_identify(p_kind varchar(32) CHARSET ascii COLLATE ascii_bin, p_known bigint)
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
END
//
CREATE PROCEDURE IF NOT EXISTS leasehold_outbox_forwarded() SQL SECURITY INVOKER
  SELECT kind FROM leasehold_source WHERE kind <> ''
//
CREATE PROCEDURE IF NOT EXISTS leasehold_outbox_shift(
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
END
//
CREATE PROCEDURE IF NOT EXISTS leasehold_outbox_rerun(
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
END
//
CREATE PROCEDURE IF NOT EXISTS leasehold_outbox_raise_mark(p_kind varchar(32) CHARSET ascii COLLATE ascii_bin, p_mark bigint)
SQL SECURITY INVOKER
BEGIN
  DECLARE v_mark bigint DEFAULT GREATEST(p_mark, TIMESTAMPDIFF(MICROSECOND, '1970-01-01', UTC_TIMESTAMP(6)));
  INSERT INTO leasehold_source (kind, mark) VALUES (p_kind, v_mark) ON DUPLICATE KEY UPDATE mark = GREATEST(mark, v_mark);
END
//
CREATE PROCEDURE IF NOT EXISTS leasehold_outbox_adopt() SQL SECURITY INVOKER
BEGIN
  DECLARE v_place varchar(16) CHARSET ascii;
  CALL leasehold_outbox_place(v_place);
  UPDATE leasehold_source SET origin = v_place WHERE kind = '';
END
//
CALL lease_gate.add_home(DATABASE())
//
COMMIT
//
SET sql_mode = @lease_guard_sql_mode, lock_wait_timeout = @lease_guard_lock_wait, sql_safe_updates = @lease_guard_is_safe
//
-- ignoreLines:1
DELIMITER ;
