-- pin_rows: adds one part to a pin's rows. The part's ids are in @lease_guard_ids.

-- Of release 0.3.0.
DROP PROCEDURE IF EXISTS lease_guard.pin_related //
DROP PROCEDURE IF EXISTS lease_guard.enter_slots //

-- The first id that is not the exact spelling of a row's key, as a resource. The coordinator compares names byte for
-- byte, so another spelling would not have excluded other runs.
DROP PROCEDURE IF EXISTS lease_guard.find_unknown //
CREATE PROCEDURE lease_guard.find_unknown(p_type varchar(64), p_id_sql text, OUT o_resource text) SQL SECURITY INVOKER
BEGIN
  DECLARE v_roots text;

  CALL build_roots_sql(p_type, 'LEFT JOIN', v_roots);
  CALL run_sql(CONCAT('SELECT MIN(COALESCE(j.id, ''null'')) INTO @lease_guard_result FROM ', v_roots,
                      ' WHERE (CAST(', p_id_sql, ' AS BINARY) = CAST(j.id AS BINARY)) IS NOT TRUE'));
  SET o_resource = CONCAT(SUBSTRING_INDEX(p_type, '@', 1), '/', @lease_guard_result);
END //

-- Outcomes: not_guarded, absent, found.
DROP PROCEDURE IF EXISTS lease_guard.look_up_row //
CREATE PROCEDURE lease_guard.look_up_row(p_name text, p_id text, OUT o_outcome text) SQL SECURITY INVOKER
BEGIN
  DECLARE v_type, v_cause, v_id_sql, v_unknown text;
  DECLARE EXIT HANDLER FOR 1054, 1146 SET o_outcome = 'not_guarded';   -- the key or the table was renamed

  CALL find_guard(p_name, v_type, v_cause);
  SELECT MAX(id_sql) INTO v_id_sql FROM guard WHERE type = v_type AND definition IS NOT NULL;
  IF v_id_sql IS NOT NULL THEN
    SET @lease_guard_ids = JSON_ARRAY(p_id);
    CALL find_unknown(v_type, v_id_sql, v_unknown);
  END IF;
  SET o_outcome = CASE WHEN v_id_sql IS NULL THEN 'not_guarded' WHEN v_unknown IS NULL THEN 'found' ELSE 'absent' END;
END //

-- The coordinator knows no conflict between <type>/* and <type>/<id> of a table that it cannot see, so both runs may be
-- valid. A live pin makes the other wait (held), whatever their fences, and an expired one is superseded.
DROP PROCEDURE IF EXISTS lease_guard.meet_other_scope //
CREATE PROCEDURE lease_guard.meet_other_scope(p_fence bigint, p_type varchar(64), p_is_whole boolean,
                                              OUT o_holder text) SQL SECURITY INVOKER
BEGIN
  DECLARE v_expired text;

  SELECT MAX(IF(p.until > UTC_TIMESTAMP(6), CONCAT(p.run, ' (', p.holder, ')'), NULL)), GROUP_CONCAT(p.fence)
    INTO o_holder, v_expired
    FROM intact_pins p STRAIGHT_JOIN pinned_type t ON t.fence = p.fence AND t.type = p_type
   WHERE p.fence <> p_fence AND t.is_whole <> p_is_whole;
  IF o_holder IS NULL THEN
    CALL end_pins(v_expired, 'superseded', CONCAT('by fence ', p_fence % 9007199254740992));
  END IF;
END //

-- Among pins of the same resource the highest fence wins: returns a higher one, or supersedes the lower ones.
DROP PROCEDURE IF EXISTS lease_guard.meet_rivals //
CREATE PROCEDURE lease_guard.meet_rivals(p_fence bigint, p_type varchar(64), p_keys_sql mediumtext,
                                         OUT o_higher bigint) SQL SECURITY INVOKER
BEGIN
  DECLARE v_granted bigint DEFAULT p_fence % 9007199254740992;
  DECLARE v_candidates mediumtext;

  SELECT GROUP_CONCAT(c.fence) INTO v_candidates
    FROM (SELECT fence FROM pinned_type WHERE type = p_type AND fence > v_granted AND fence % 9007199254740992 > v_granted
          UNION ALL
          SELECT v.fence FROM verdict v STRAIGHT_JOIN pinned_type t ON t.fence = v.fence AND t.type = p_type
           WHERE v.ended_at IS NULL AND v.fence % 9007199254740992 < v_granted) c;
  IF v_candidates IS NOT NULL THEN
    CALL run_sql(CONCAT(
      'SELECT MAX(k.fence % 9007199254740992), GROUP_CONCAT(DISTINCT k.fence) INTO @lease_guard_high, @lease_guard_result',
      ' FROM (SELECT UNHEX(LEFT(SHA2(CONCAT(''', p_type, '/'', s.k), 256), 32)) AS hash FROM (', p_keys_sql, ') s',
      ' LIMIT 10000) h STRAIGHT_JOIN JSON_TABLE(''[', v_candidates, ']'',',
      ' ''$[*]'' COLUMNS (fence bigint PATH ''$'')) c',
      ' STRAIGHT_JOIN pinned_key k ON k.fence = c.fence AND k.hash = h.hash'));
    IF @lease_guard_high > v_granted THEN
      SET o_higher = @lease_guard_high;
    ELSE
      CALL end_pins(@lease_guard_result, 'superseded', CONCAT('by fence ', v_granted));
    END IF;
  END IF;
END //

-- Outcomes in order: a final state, not_guarded, unknown, held, stale, pinned. After `busy`, some rows may be frozen
-- already; a repeated call continues. A large pin's rows are frozen only by its seal.
-- Locks: the guard's row and the rivals' verdicts, then the slots.
DROP PROCEDURE IF EXISTS lease_guard.pin_part //
CREATE PROCEDURE lease_guard.pin_part(p_fence bigint, p_claim_id text, p_name text, p_ids longtext,
                                      OUT o_outcome text, OUT o_detail text, INOUT io_stored bigint)
SQL SECURITY INVOKER
this: BEGIN
  DECLARE v_hash binary(32) DEFAULT UNHEX(SHA2(CONCAT(p_name, '/', COALESCE(p_ids, '*')), 256));
  DECLARE v_is_whole boolean DEFAULT p_ids IS NULL;
  DECLARE v_is_done, v_is_begun, v_defers boolean;
  DECLARE v_higher bigint;
  DECLARE v_type, v_digest, v_id_sql, v_table, v_code, v_annex text;
  DECLARE v_keys_sql, v_digest_sql mediumtext;

  CALL read_verdict(p_fence, p_claim_id, o_outcome, o_detail, v_digest);
  SELECT COUNT(digest_sql) > 0, COUNT(*) > 0 INTO v_is_done, v_is_begun FROM part WHERE fence = p_fence AND hash = v_hash;
  IF o_outcome <> 'intact' OR v_is_done THEN
    SET o_outcome = IF(o_outcome = 'intact', 'pinned', o_outcome);
    LEAVE this;
  ELSEIF v_digest IS NOT NULL THEN
    SIGNAL SQLSTATE '22023' SET MESSAGE_TEXT = 'the pin is sealed and takes no more rows';
  END IF;

  SET o_outcome = 'not_guarded';
  CALL find_guard(p_name, v_type, o_detail);
  IF v_type IS NULL THEN LEAVE this; END IF;
  -- A part of 1,000 ids is seldom the last, and a whole table can have any number of related keys.
  SELECT COALESCE(JSON_LENGTH(p_ids) >= 1000, EXISTS (SELECT 1 FROM part WHERE fence = p_fence AND hash <> v_hash))
         OR EXISTS (SELECT 1 FROM pending_slots WHERE fence = p_fence AND is_deferred) INTO v_defers;
  IF v_defers THEN
    CALL defer_freezing(p_fence);
  END IF;
  SELECT MAX(id_sql) INTO v_id_sql FROM guard WHERE type = v_type FOR UPDATE;
  CALL find_damage(v_type, v_table, v_code, o_detail);
  SET o_detail = CONCAT_WS(': ', v_table, o_detail);
  IF v_code IS NOT NULL THEN LEAVE this; END IF;

  SET o_outcome = 'unknown', o_detail = NULL, @lease_guard_ids = COALESCE(p_ids, '[]');
  CALL find_unknown(v_type, v_id_sql, o_detail);
  IF o_detail IS NOT NULL THEN LEAVE this; END IF;

  SET o_outcome = 'held';
  CALL meet_other_scope(p_fence, v_type, v_is_whole, o_detail);
  IF o_detail IS NOT NULL THEN LEAVE this; END IF;

  SELECT IF(v_is_whole, 'SELECT ''*'' AS k, ''*'' AS id', CONCAT(
           'SELECT ', key_sql, ' AS k, j.id',
           ' FROM JSON_TABLE(@lease_guard_ids, ''$[*]'' COLUMNS (id text CHARSET utf8mb4 PATH ''$'')) j'))
    INTO v_keys_sql FROM node WHERE type = v_type AND no = 0;
  CALL meet_rivals(p_fence, v_type, v_keys_sql, v_higher);
  SET o_outcome = 'stale', o_detail = CONCAT('fence ', v_higher, ' has pinned one of the rows');
  IF v_higher IS NOT NULL THEN
    ROLLBACK AND CHAIN;
    LEAVE this;
  END IF;

  CALL read_annex(v_type, v_annex);
  CALL enter_annex(p_fence, v_annex);
  INSERT INTO pinned_type VALUES (p_fence, v_type, v_is_whole, false)
  ON DUPLICATE KEY UPDATE is_whole = is_whole OR v_is_whole;
  INSERT IGNORE INTO part VALUES (p_fence, v_hash, v_type, p_ids, UTC_TIMESTAMP(6), NULL);
  IF NOT EXISTS (SELECT 1 FROM pending_slots WHERE fence = p_fence AND type = v_type) THEN
    CALL add_pending_slots(p_fence, v_type, IF(v_is_begun, '*', NULL));   -- begun before an upgrade
  END IF;
  UPDATE pending_slots SET is_deferred = v_defers WHERE fence = p_fence AND type = v_type;
  CALL store_keys(p_fence, v_type, 'SELECT ''?'' AS k, ''*'' AS id', false, io_stored);
  CALL store_keys(p_fence, v_type, v_keys_sql, true, io_stored);
  COMMIT AND CHAIN;
  IF NOT v_defers THEN
    SET o_outcome = 'unknown';
    CALL freeze_parts(p_fence, v_hash, o_detail, io_stored);
    IF o_detail IS NOT NULL THEN LEAVE this; END IF;
  END IF;
  CALL build_digest_sql(v_type, v_is_whole, v_digest_sql);
  UPDATE part SET digest_sql = v_digest_sql WHERE fence = p_fence AND hash = v_hash;
  CALL read_verdict(p_fence, p_claim_id, o_outcome, o_detail, v_digest);
  SET o_outcome = IF(o_outcome = 'intact', 'pinned', o_outcome);
END //
