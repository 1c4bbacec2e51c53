-- The SQL gate for MySQL and MariaDB: rejects a stale holder in the transaction of its effect. See docs/basics/gates.md.
--
--   mysql < gate.sql
--
-- It stands alone in the database lease_gate, and loading it again upgrades it. Workers need EXECUTE on lease_gate.*.
-- raise_floor, purge and expire run with the caller's privileges, so keepers also need SELECT, INSERT, UPDATE, DELETE.
--
-- Every read here is a locking read. A plain one would fix the caller's snapshot before the gate has waited for the
-- previous holder, and the caller would then miss that holder's writes.
--
-- The server's databases may have separate coordinators, whose fences and effect keys must not meet. A call from a home
-- takes over the resource's row, unless another home has it: then its fences and effects go under a key of its own.
-- Any other call uses the resource's row, whoever has it, so one database's callers see each other with or without a home.
--
-- A home's effect keys are also in its own table leasehold_effect (effects.sql). That one decides, because a restore
-- takes it back together with the effects.

DELIMITER //

SET NAMES utf8mb4 //
SET @lease_gate_sql_mode = @@sql_mode, sql_mode = 'NO_ENGINE_SUBSTITUTION' //

CREATE DATABASE IF NOT EXISTS lease_gate CHARACTER SET utf8mb4 COLLATE utf8mb4_bin //

CREATE TABLE IF NOT EXISTS lease_gate.version (version int PRIMARY KEY) ENGINE = InnoDB //

DROP PROCEDURE IF EXISTS lease_gate.refuse_downgrade //
CREATE PROCEDURE lease_gate.refuse_downgrade(p_version int) SQL SECURITY INVOKER
BEGIN
  IF EXISTS (SELECT 1 FROM version WHERE version > p_version) THEN
    SIGNAL SQLSTATE 'LE102' SET MESSAGE_TEXT = 'a newer version of lease_gate is installed';
  END IF;
END //
CALL lease_gate.refuse_downgrade(3) //

-- Fence 0: nothing was admitted yet, and there is only a floor.
CREATE TABLE IF NOT EXISTS lease_gate.resource (
  resource  varbinary(1300) PRIMARY KEY,
  fence     bigint NOT NULL DEFAULT 0,
  claim_id  char(36),
  min_fence bigint NOT NULL DEFAULT 0,
  KEY (fence)
) ENGINE = InnoDB ROW_FORMAT = DYNAMIC //

-- The first transaction of a fence inserts its row here, and locks the resource exclusively. Later ones find the row
-- and share the lock, so the partitions of a run write in parallel. An insert tells them apart without a lock upgrade.
CREATE TABLE IF NOT EXISTS lease_gate.passage (
  fence    bigint,
  resource varbinary(1300),
  PRIMARY KEY (fence, resource)
) ENGINE = InnoDB ROW_FORMAT = DYNAMIC //

CREATE TABLE IF NOT EXISTS lease_gate.effect (
  resource    varbinary(1300),
  effect      varbinary(1300),
  fence       bigint NOT NULL,
  claim_id    char(36) NOT NULL,
  admitted_at datetime(6) NOT NULL COMMENT 'UTC',
  PRIMARY KEY (resource, effect),
  KEY (admitted_at)
) ENGINE = InnoDB ROW_FORMAT = DYNAMIC //

-- Fences below fence_floor are stale for every resource, except those in the JSON array live_fences.
CREATE TABLE IF NOT EXISTS lease_gate.fence_floor (
  singleton   boolean PRIMARY KEY,
  fence_floor bigint NOT NULL,
  live_fences longtext NOT NULL
) ENGINE = InnoDB //
INSERT IGNORE INTO lease_gate.fence_floor VALUES (true, 0, '[]') //

-- A database, with a further floor for its own calls. A copy inherits the effects that were admitted before copied_at.
-- The row without a name has the highest of these floors, and spares other calls a lock on every row.
CREATE TABLE IF NOT EXISTS lease_gate.home (
  name        varchar(64) PRIMARY KEY,
  is_marked   boolean NOT NULL COMMENT 'see add_home',
  copied_at   datetime(6) COMMENT 'UTC',
  fence_floor bigint NOT NULL,
  live_fences longtext NOT NULL,
  keys_before datetime(6) COMMENT 'UTC; of the latest expiry',
  replaced_at datetime COMMENT 'UTC; see find_leftover'
) ENGINE = InnoDB //
INSERT IGNORE INTO lease_gate.home VALUES ('', true, NULL, 0, '[]', NULL, NULL) //

-- A contested row sends another home to its own key, so it is never purged. A kept effect is also in its home's
-- table; the column is invisible because the procedures of version 1 insert without a column list.
DROP PROCEDURE IF EXISTS lease_gate.add_columns //
CREATE PROCEDURE lease_gate.add_columns() SQL SECURITY INVOKER
BEGIN
  IF NOT EXISTS (SELECT 1 FROM information_schema.columns
                  WHERE table_schema = 'lease_gate' AND table_name = 'resource' AND column_name = 'home') THEN
    ALTER TABLE lease_gate.resource ADD COLUMN home varchar(64), ADD COLUMN is_contested boolean NOT NULL DEFAULT false;
  END IF;
  IF NOT EXISTS (SELECT 1 FROM information_schema.columns
                  WHERE table_schema = 'lease_gate' AND table_name = 'effect' AND column_name = 'is_kept') THEN
    ALTER TABLE lease_gate.effect ADD COLUMN is_kept boolean NOT NULL DEFAULT false INVISIBLE;
  END IF;
END //
CALL lease_gate.add_columns() //

-- ---- internal ----

-- A savepoint outlives its statement only in a transaction. MySQL has no variable that tells.
DROP PROCEDURE IF EXISTS lease_gate.is_in_transaction //
CREATE PROCEDURE lease_gate.is_in_transaction(OUT o_is_in boolean) SQL SECURITY INVOKER
BEGIN
  DECLARE EXIT HANDLER FOR 1305 SET o_is_in = false;
  SAVEPOINT lease_gate_probe;
  RELEASE SAVEPOINT lease_gate_probe;
  SET o_is_in = true;
END //

DROP PROCEDURE IF EXISTS lease_gate.require_array //
CREATE PROCEDURE lease_gate.require_array(p_json longtext) SQL SECURITY INVOKER
BEGIN
  IF IF(JSON_VALID(p_json), JSON_TYPE(p_json) = 'ARRAY' AND JSON_LENGTH(p_json) <= 10000, false) IS NOT TRUE THEN
    SIGNAL SQLSTATE '22023' SET MESSAGE_TEXT = 'invalid gate arguments: expected a JSON array of at most 10000 entries';
  END IF;
END //

-- Locks a row, and remembers the fence if it is the highest so far and the row is not another home's.
DROP PROCEDURE IF EXISTS lease_gate.remember //
CREATE PROCEDURE lease_gate.remember(p_home varchar(64), p_key varbinary(1300), p_fence bigint, p_claim_id char(36))
SQL SECURITY INVOKER
  INSERT INTO resource (resource, fence, claim_id, home) VALUES (p_key, p_fence, p_claim_id, p_home)
  ON DUPLICATE KEY UPDATE
    claim_id = IF(fence < p_fence AND min_fence <= p_fence AND (home <> p_home) IS NOT TRUE, p_claim_id, claim_id),
    fence = IF(fence < p_fence AND min_fence <= p_fence AND (home <> p_home) IS NOT TRUE, p_fence, fence),
    home = IF(fence = p_fence AND claim_id = p_claim_id, COALESCE(home, p_home), home),
    is_contested = is_contested OR (home <> p_home) IS TRUE //

-- Locks the resource, and yields the key of the caller's fences and effects. The clients compute v_own too.
DROP PROCEDURE IF EXISTS lease_gate.enter //
CREATE PROCEDURE lease_gate.enter(p_home varchar(64), p_resource varbinary(1300), p_fence bigint, p_claim_id char(36),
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
END //

-- A call without a home may come from one that has expired its fence, and deleted the rows that would refuse it.
DROP PROCEDURE IF EXISTS lease_gate.refuse_ambiguous //
CREATE PROCEDURE lease_gate.refuse_ambiguous(p_fence bigint) SQL SECURITY INVOKER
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
END //

-- Prepares a statement on a database's table of keys, for which ^ stands, and may run it.
DROP PROCEDURE IF EXISTS lease_gate.on_keys //
CREATE PROCEDURE lease_gate.on_keys(p_home varchar(64), p_sql text, p_runs boolean) SQL SECURITY INVOKER
BEGIN
  SET @lease_gate_sql = REPLACE(p_sql, '^', CONCAT('`', REPLACE(p_home, '`', '``'), '`.leasehold_effect'));
  PREPARE lease_gate_statement FROM @lease_gate_sql;
  IF p_runs THEN
    EXECUTE lease_gate_statement;
  END IF;
  DEALLOCATE PREPARE lease_gate_statement;
END //

-- Whether the database has that table, and the gate's definer may read, insert and delete there.
DROP PROCEDURE IF EXISTS lease_gate.find_keys //
CREATE PROCEDURE lease_gate.find_keys(p_home varchar(64), OUT o_has_keys boolean)
BEGIN
  DECLARE EXIT HANDLER FOR 1044, 1049, 1142, 1146 SET o_has_keys = false;
  SET o_has_keys = (p_home > '') IS TRUE;
  IF o_has_keys THEN
    CALL on_keys(p_home, 'REPLACE INTO ^ SELECT * FROM ^ k', false);
  END IF;
END //

-- Ends the transaction, whose keys must not commit without their effects.
DROP PROCEDURE IF EXISTS lease_gate.refuse_unknown //
CREATE PROCEDURE lease_gate.refuse_unknown(p_message varchar(128)) SQL SECURITY INVOKER
BEGIN
  ROLLBACK;
  START TRANSACTION READ ONLY;
  SIGNAL SQLSTATE '55000' SET MESSAGE_TEXT = p_message;
END //

-- Adds a key to the home's table. UUID() makes a mixed binary log record rows, which a filtered replica applies.
--
-- A key that is there, but unknown to `effect`, came with a dump, unless its passage shows that this gate admitted it.
-- Then an operator has deleted it from `effect` to redo the work, as release 0.3.0 advised, and `duplicate` would skip
-- that work. Admitting it would be wrong too, because the deletion may have been meant for another home.
DROP PROCEDURE IF EXISTS lease_gate.keep //
CREATE PROCEDURE lease_gate.keep(p_home varchar(64), p_resource varbinary(1300), p_effect varbinary(1300), p_fence bigint,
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
END //

-- Records an effect key, unless it is there. A kept key that the home's table lacks was undone by a restore, provided
-- that the table already existed when the key was admitted.
DROP PROCEDURE IF EXISTS lease_gate.record //
CREATE PROCEDURE lease_gate.record(p_home varchar(64), p_copied_at datetime(6), p_replaced_at datetime(6),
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
END //

-- The verdict on one effect: stale, duplicate or admit, in this order. Locks: floors, passage, resource, effect, key.
DROP PROCEDURE IF EXISTS lease_gate.judge //
CREATE PROCEDURE lease_gate.judge(p_home varchar(64), p_resource longblob, p_fence bigint, p_claim_id text,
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
    -- MAX(name) would scan the index, and lock the gaps in which other homes are added.
    SELECT COUNT(*) > 0, MAX(copied_at), MAX(replaced_at),
           COALESCE(MAX(p_fence >= fence_floor OR JSON_CONTAINS(live_fences, CONCAT(p_fence))), true)
      INTO v_is_home, v_copied_at, v_replaced_at, v_is_current FROM home WHERE name = p_home LOCK IN SHARE MODE;
    IF NOT v_is_home THEN
      -- A copy that nobody has set up yet.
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
END //

DROP PROCEDURE IF EXISTS lease_gate.refuse_stale //
CREATE PROCEDURE lease_gate.refuse_stale(p_resource longtext, p_fence bigint) SQL SECURITY INVOKER
BEGIN
  DECLARE v_message varchar(128) DEFAULT CONCAT('stale: fence ', p_fence, ' of ', LEFT(p_resource, 80), ' is outdated');
  SIGNAL SQLSTATE 'LE101' SET MESSAGE_TEXT = v_message;
END //

-- Judges the resources in the order of their names, which prevents deadlocks, and returns them in the caller's order.
DROP PROCEDURE IF EXISTS lease_gate.judge_each //
CREATE PROCEDURE lease_gate.judge_each(p_home varchar(64), p_resources longtext, p_fence bigint, p_claim_id text,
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
END //

-- Runs in the caller's transaction, or else in its own. An error does not end a MySQL transaction, so with p_raises
-- the handler does, and begins a read-only one: a caller that ignores the error still cannot write.
-- A procedure cannot see its caller's database, so that is in @lease_gate_database. It counts for one call, because a
-- pool may give the connection to another database.
DROP PROCEDURE IF EXISTS lease_gate.pass //
CREATE PROCEDURE lease_gate.pass(p_resources longtext, p_fence bigint, p_claim_id text, p_effect longtext,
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
END //

-- Deletes up to p_at_most rows of a table that are below the floor, and meet a condition on `t`. Rows that an effect has
-- locked stay for the next call. The SQL is dynamic because Debezium 3.1 stops at SKIP LOCKED in a procedure.
DROP PROCEDURE IF EXISTS lease_gate.delete_rows //
CREATE PROCEDURE lease_gate.delete_rows(p_table text, p_key text, p_condition text, p_floor bigint, p_live longtext,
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
END //

-- Deletes expired keys from the table of one home, or with NULL of each. It runs as the definer, so that keepers need no
-- privileges there. Workers can call it too, so it reads its limits from the tables.
DROP PROCEDURE IF EXISTS lease_gate.forget_keys //
CREATE PROCEDURE lease_gate.forget_keys(p_home varchar(64), p_at_most int, INOUT io_most int)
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
END //

-- Deletes what concerns only refused fences: of one home, or with NULL of all. A home's row stays while it has effects,
-- because it tells whose they are. No verdict needs a passage, so any home's may go. EXISTS could become a scan,
-- which would wait for other homes' open effects.
DROP PROCEDURE IF EXISTS lease_gate.forget //
CREATE PROCEDURE lease_gate.forget(p_home varchar(64), p_floor bigint, p_live longtext, p_effects_before datetime(6),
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
END //

-- ---- for workers ----

DROP PROCEDURE IF EXISTS lease_gate.admit //
CREATE PROCEDURE lease_gate.admit(p_resource longtext, p_fence bigint, p_claim_id text, p_effect longtext)
  CALL pass(p_resource, p_fence, p_claim_id, p_effect, false, false) //

DROP PROCEDURE IF EXISTS lease_gate.require //
CREATE PROCEDURE lease_gate.require(p_resource longtext, p_fence bigint, p_claim_id text, p_effect longtext)
  CALL pass(p_resource, p_fence, p_claim_id, p_effect, false, true) //

DROP PROCEDURE IF EXISTS lease_gate.admit_each //
CREATE PROCEDURE lease_gate.admit_each(p_resources longtext, p_fence bigint, p_claim_id text, p_effect longtext)
  CALL pass(p_resources, p_fence, p_claim_id, p_effect, true, false) //

DROP PROCEDURE IF EXISTS lease_gate.require_each //
CREATE PROCEDURE lease_gate.require_each(p_resources longtext, p_fence bigint, p_claim_id text, p_effect longtext)
  CALL pass(p_resources, p_fence, p_claim_id, p_effect, true, true) //

-- ---- for keepers ----

-- A new home that already has Leasehold's triggers or tables is a copy, or was in use before there were homes. While
-- some home has neither, its copy cannot be recognized, so any new one counts as a copy. Repeat it after those change.
DROP PROCEDURE IF EXISTS lease_gate.add_home //
CREATE PROCEDURE lease_gate.add_home(p_database varchar(64)) SQL SECURITY INVOKER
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
END //

-- Leaves in @lease_gate_sql the statement that creates a database's table of keys, or one that does nothing if the table
-- exists or the caller may not create it.
DROP PROCEDURE IF EXISTS lease_gate.plan_keys //
CREATE PROCEDURE lease_gate.plan_keys(p_database varchar(64)) SQL SECURITY INVOKER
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
END //

-- A dump that is older than the table of keys replaces every table but that one. This notes when, if it left keys behind.
-- An effect's own transaction cannot look, because on MySQL reading the catalog would fix its snapshot.
DROP PROCEDURE IF EXISTS lease_gate.find_leftover //
CREATE PROCEDURE lease_gate.find_leftover(p_database varchar(64)) SQL SECURITY INVOKER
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
END //

-- Dates the table of keys, or warns that the gate cannot use it.
DROP PROCEDURE IF EXISTS lease_gate.begin_keys //
CREATE PROCEDURE lease_gate.begin_keys(p_database varchar(64))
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
END //

-- Returns how many floors rose. Locks: the resources, in the order of their names, so it waits for open effects.
DROP PROCEDURE IF EXISTS lease_gate.raise_floor //
CREATE PROCEDURE lease_gate.raise_floor(p_resources longtext, p_min_fences longtext) SQL SECURITY INVOKER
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
END //

-- Raises the floor of a home, or with NULL of the whole gate, and forgets what that makes needless. A fence stays live
-- only if both the old and the new floor admit it. A transaction of its own. Raising the floor waits for open effects
-- while new ones wait behind it, so it gives up after a second with error 1205.
DROP PROCEDURE IF EXISTS lease_gate.expire_in //
CREATE PROCEDURE lease_gate.expire_in(p_database varchar(64), p_fence_floor bigint, p_live_fences longtext,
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
END //

DROP PROCEDURE IF EXISTS lease_gate.expire //
CREATE PROCEDURE lease_gate.expire(p_fence_floor bigint, p_live_fences longtext, p_effects_before datetime(6),
                                   p_at_most int) SQL SECURITY INVOKER
  CALL expire_in(NULL, p_fence_floor, p_live_fences, p_effects_before, p_at_most) //

DROP PROCEDURE IF EXISTS lease_gate.purge //
CREATE PROCEDURE lease_gate.purge(p_below bigint, p_effects_before datetime(6), p_at_most int) SQL SECURITY INVOKER
  CALL expire(p_below, '[]', p_effects_before, p_at_most) //

-- A printed script may have left the procedures of an older version in place. Their parameters tell which.
INSERT IGNORE INTO lease_gate.version
SELECT CASE WHEN NOT MAX(specific_name = 'forget' AND parameter_name = 'p_home') THEN 1
            WHEN NOT MAX(specific_name = 'keep' AND parameter_name = 'p_is_known') THEN 2 ELSE 3 END
  FROM information_schema.parameters WHERE specific_schema = 'lease_gate' //
SET sql_mode = @lease_gate_sql_mode //

DELIMITER ;
