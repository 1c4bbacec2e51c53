-- Freezes the rows of a pin: stores their keys, and then locks each key's slot once.
--
-- An editor that misses a key locks its gap, which holds up the pin's further keys. So a large pin stays out of the
-- slots until its seal, which then waits once for the edits that are open. The caller has the pin's named lock.

-- Adds to the slots that the pin must still lock. '*' is all of them.
DROP PROCEDURE IF EXISTS lease_guard.add_pending_slots //
CREATE PROCEDURE lease_guard.add_pending_slots(p_fence bigint, p_type varchar(64), p_slots text) SQL SECURITY INVOKER
BEGIN
  DECLARE v_slots text;

  IF p_slots = '*' THEN
    CALL list_slots(p_type, 'true', v_slots);
  ELSE
    SELECT CONCAT('[', CONCAT_WS(',', MAX(slots), p_slots), ']') INTO v_slots
      FROM pending_slots WHERE fence = p_fence AND type = p_type;
    SELECT GROUP_CONCAT(DISTINCT j.no) INTO v_slots FROM JSON_TABLE(v_slots, '$[*]' COLUMNS (no smallint PATH '$')) j;
  END IF;
  INSERT INTO pending_slots VALUES (p_fence, p_type, v_slots, false) ON DUPLICATE KEY UPDATE slots = v_slots;
END //

-- Stores the keys of a query with the columns (k, id). If any is new, their slots are pending. The caller commits.
-- The key * is the whole table, and ? an edit of an unknown row. Raises LE023 if a gap stays locked.
DROP PROCEDURE IF EXISTS lease_guard.store_keys //
CREATE PROCEDURE lease_guard.store_keys(p_fence bigint, p_type varchar(64), p_keys_sql mediumtext, p_is_root boolean,
                                        INOUT io_stored bigint) SQL SECURITY INVOKER
BEGIN
  DECLARE v_added bigint;
  DECLARE v_annex text;
  DECLARE v_rows_sql mediumtext DEFAULT CONCAT(
    ' SELECT ', p_fence, ', UNHEX(LEFT(SHA2(CONCAT(''', p_type, '/'', s.k), 256), 32)),',
    ' CONCAT(''', SUBSTRING_INDEX(p_type, '@', 1), '/'', s.id), ', p_is_root,
    ' FROM (', p_keys_sql, ') s WHERE s.k IS NOT NULL');
  DECLARE EXIT HANDLER FOR 1205, 1213 SIGNAL SQLSTATE 'LE023';

  CALL read_annex(p_type, v_annex);
  IF p_is_root AND v_annex <> '' THEN   -- for rivals and reports
    CALL run_sql(CONCAT('INSERT IGNORE INTO pinned_key', v_rows_sql));
    SET io_stored = io_stored + COALESCE(JSON_LENGTH(@lease_guard_ids), 0);
  END IF;
  SET @lease_guard_sql = CONCAT('INSERT IGNORE INTO pinned_key', v_annex, v_rows_sql);
  PREPARE lease_guard_statement FROM @lease_guard_sql;
  EXECUTE lease_guard_statement;
  SET v_added = ROW_COUNT();
  DEALLOCATE PREPARE lease_guard_statement;
  IF v_added > 0 THEN
    CALL run_sql(CONCAT(
      'SELECT GROUP_CONCAT(DISTINCT CASE s.k WHEN ''*'' THEN ''*'' WHEN ''?'' THEN 4096 ELSE CRC32(s.k) % 4096 END)',
      ' INTO @lease_guard_result FROM (', p_keys_sql, ') s'));
    CALL add_pending_slots(p_fence, p_type, @lease_guard_result);
    SET io_stored = io_stored + v_added;
  END IF;
END //

-- The keys of a part's related rows, as they are linked now. Its ids are in @lease_guard_ids. Under a pin of the whole table
-- a key names a guarded row too, if the joins begin at those.
DROP PROCEDURE IF EXISTS lease_guard.store_related_keys //
CREATE PROCEDURE lease_guard.store_related_keys(p_fence bigint, p_type varchar(64), p_is_whole boolean,
                                                INOUT io_stored bigint) SQL SECURITY INVOKER
BEGIN
  DECLARE v_parent int;
  DECLARE v_id_sql text DEFAULT (SELECT id_sql FROM guard WHERE type = p_type);
  DECLARE v_key_sql, v_roots_sql, v_rows_sql mediumtext;
  DECLARE nodes CURSOR FOR
    SELECT n.parent, n.key_sql FROM node n
     WHERE n.type = p_type AND n.no > 0 AND n.key_sql IS NOT NULL AND NOT (p_is_whole AND n.is_owned) ORDER BY n.no;
  DECLARE EXIT HANDLER FOR NOT FOUND BEGIN END;

  CALL build_rows_sql(p_type, 0, p_is_whole, v_roots_sql);
  OPEN nodes;
  LOOP
    FETCH nodes INTO v_parent, v_key_sql;
    CALL build_rows_sql(p_type, v_parent, p_is_whole, v_rows_sql);
    CALL store_keys(p_fence, p_type, CONCAT(
      'SELECT ', v_key_sql, ' AS k, ',
      CASE WHEN NOT p_is_whole THEN 'j.id' WHEN LOCATE(v_roots_sql, v_rows_sql) = 1 THEN v_id_sql ELSE '''*''' END,
      ' AS id FROM ', v_rows_sql), false, io_stored);
    COMMIT AND CHAIN;
  END LOOP;
END //

-- Leaves the freezing of all the pin's rows to its seal, and takes it out of the slots until then.
DROP PROCEDURE IF EXISTS lease_guard.defer_freezing //
CREATE PROCEDURE lease_guard.defer_freezing(p_fence bigint) SQL SECURITY INVOKER
BEGIN
  DECLARE v_type, v_slots text;
  DECLARE types CURSOR FOR SELECT type FROM pinned_type WHERE fence = p_fence AND is_in_slots;
  DECLARE EXIT HANDLER FOR NOT FOUND BEGIN END;

  OPEN types;
  LOOP
    FETCH types INTO v_type;
    CALL find_slots(v_type, p_fence, v_slots);
    CALL add_pending_slots(p_fence, v_type, v_slots);
    UPDATE pending_slots SET is_deferred = true WHERE fence = p_fence AND type = v_type;
    COMMIT AND CHAIN;
    CALL leave_slots(v_type, p_fence);
  END LOOP;
END //

-- Raises LE022 if an edit stays open. The slots that were locked meanwhile are not pending in the next call.
DROP PROCEDURE IF EXISTS lease_guard.enter_pending_slots //
CREATE PROCEDURE lease_guard.enter_pending_slots(p_fence bigint, p_queues boolean) SQL SECURITY INVOKER
BEGIN
  DECLARE v_type, v_slots text;
  DECLARE pending CURSOR FOR SELECT type, slots FROM pending_slots WHERE fence = p_fence AND slots IS NOT NULL;
  DECLARE EXIT HANDLER FOR NOT FOUND BEGIN END;

  OPEN pending;
  LOOP
    FETCH pending INTO v_type, v_slots;
    UPDATE pinned_type SET is_in_slots = true WHERE fence = p_fence AND type = v_type;
    COMMIT AND CHAIN;
    CALL lock_slots(v_type, p_fence, v_slots, p_queues);
    UPDATE pending_slots SET slots = v_slots WHERE fence = p_fence AND type = v_type;
    COMMIT AND CHAIN;
    IF v_slots IS NOT NULL THEN
      SIGNAL SQLSTATE 'LE022' SET MESSAGE_TEXT = 'a transaction that has edited the tables is still open';
    END IF;
  END LOOP;
END //

-- Freezes a part whose guarded rows' keys are stored, or with p_hash NULL all parts. Links can change until their rows
-- are frozen, so it ends only when it has read them again and found no new key. Each round freezes another level.
-- o_unknown is a resource that an edit has deleted meanwhile.
DROP PROCEDURE IF EXISTS lease_guard.freeze_parts //
CREATE PROCEDURE lease_guard.freeze_parts(p_fence bigint, p_hash binary(32), OUT o_unknown text, INOUT io_stored bigint)
SQL SECURITY INVOKER
BEGIN
  DECLARE v_hash binary(32);
  DECLARE v_type, v_id_sql text;
  DECLARE v_is_whole, v_queues boolean;
  DECLARE v_has_entered, v_is_frozen boolean DEFAULT false;
  DECLARE parts CURSOR FOR
    SELECT p.hash, p.type, g.id_sql FROM part p STRAIGHT_JOIN guard g ON g.type = p.type
     WHERE p.fence = p_fence AND (p.hash = p_hash OR p_hash IS NULL AND p.digest_sql IS NOT NULL);

  SELECT MAX(begun_at) < UTC_TIMESTAMP(6) - INTERVAL 1 SECOND INTO v_queues FROM part WHERE fence = p_fence;
  WHILE NOT v_is_frozen AND o_unknown IS NULL DO
    BEGIN
      DECLARE EXIT HANDLER FOR NOT FOUND BEGIN END;
      OPEN parts;
      WHILE o_unknown IS NULL DO
        FETCH parts INTO v_hash, v_type, v_id_sql;
        SELECT COALESCE(ids, '[]'), ids IS NULL INTO @lease_guard_ids, v_is_whole
          FROM part WHERE fence = p_fence AND hash = v_hash;
        CALL store_related_keys(p_fence, v_type, v_is_whole, io_stored);
        IF v_has_entered THEN
          CALL find_unknown(v_type, v_id_sql, o_unknown);
        END IF;
      END WHILE;
    END;
    CLOSE parts;
    SELECT v_has_entered AND COUNT(slots) = 0 INTO v_is_frozen FROM pending_slots WHERE fence = p_fence;
    CALL enter_pending_slots(p_fence, v_queues);
    SET v_has_entered = true;
  END WHILE;
END //

-- pin_rows and seal_pin, which take turns with an earlier call that the holder has given up on. If editors' gap locks
-- keep a key out, the next call finds the pin out of their way.
DROP PROCEDURE IF EXISTS lease_guard.build_pin //
CREATE PROCEDURE lease_guard.build_pin(p_fence bigint, p_claim_id text, p_name text, p_ids longtext, p_parts bigint,
                                       OUT o_outcome text, OUT o_detail text, INOUT io_stored bigint)
SQL SECURITY INVOKER
BEGIN
  DECLARE v_turn varchar(64) DEFAULT CONCAT('lease_guard.', LOWER(p_claim_id));
  DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN DO RELEASE_LOCK(v_turn); RESIGNAL; END;

  IF GET_LOCK(v_turn, 1) IS NOT TRUE THEN
    SIGNAL SQLSTATE 'LE022' SET MESSAGE_TEXT = 'an earlier call for this pin is still running';
  END IF;
  BEGIN
    DECLARE EXIT HANDLER FOR SQLSTATE 'LE023'
    BEGIN
      ROLLBACK AND CHAIN;
      CALL defer_freezing(p_fence);
      SET o_outcome = 'busy', o_detail = 'a transaction that has edited the tables is still open';
    END;
    IF p_parts IS NULL THEN
      CALL pin_part(p_fence, p_claim_id, p_name, p_ids, o_outcome, o_detail, io_stored);
    ELSE
      CALL seal(p_fence, p_claim_id, p_parts, o_outcome, o_detail, io_stored);
    END IF;
  END;
  DO RELEASE_LOCK(v_turn);
END //
