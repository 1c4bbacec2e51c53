-- Keeps apart the pins of databases with separate coordinators; see the table pin_home. A procedure cannot see its caller's
-- database, so clients name it in @lease_guard_database.

-- NULL unless that database has guards or fenced tables of its own.
DROP PROCEDURE IF EXISTS lease_guard.read_home //
CREATE PROCEDURE lease_guard.read_home(OUT o_home varchar(64)) SQL SECURITY INVOKER
BEGIN
  SET o_home = @lease_guard_database;
  IF NOT EXISTS (SELECT 1 FROM home WHERE table_schema = o_home)
     AND NOT EXISTS (SELECT 1 FROM fenced_table WHERE table_schema = o_home) THEN
    SET o_home = NULL;
  END IF;
END //

-- Replaces a fence with the number of its pin, which a claim id or else a home singles out. Plain reads lock too under
-- SERIALIZABLE, so the usual pin is found without a look at missing rows.
DROP PROCEDURE IF EXISTS lease_guard.find_pin //
CREATE PROCEDURE lease_guard.find_pin(INOUT io_fence bigint, p_claim_id char(36), p_home varchar(64)) SQL SECURITY INVOKER
BEGIN
  DECLARE v_fence bigint DEFAULT io_fence;
  DECLARE v_is_found boolean;

  WHILE v_is_found IS NOT TRUE AND v_fence BETWEEN 1 AND 16 * 9007199254740992 - 1 DO
    /*M! SET STATEMENT innodb_snapshot_isolation = OFF FOR */
    SELECT MAX(COALESCE(p.claim_id = LOWER(p_claim_id), h.home = p_home, v_fence = io_fence)) INTO v_is_found
      FROM pin p LEFT JOIN pin_home h ON h.fence = p.fence WHERE p.fence = v_fence;
    SET io_fence = IF(v_is_found, v_fence, io_fence), v_fence = v_fence + 9007199254740992;
  END WHILE;
END //

-- The number for a new pin, or the cause why its fence is stale. The caller has locked the floor.
DROP PROCEDURE IF EXISTS lease_guard.number_pin //
CREATE PROCEDURE lease_guard.number_pin(p_fence bigint, p_claim_id char(36), p_run varbinary(1300), p_home varchar(64),
                                        OUT o_number bigint, OUT o_cause text) SQL SECURITY INVOKER
BEGIN
  DECLARE v_is_taken boolean;
  DECLARE v_highest, v_floor bigint;

  SELECT MIN(IF(p.fence IS NULL, n.fence, NULL)),
         MAX(p.fence IS NOT NULL AND ((h.home <> p_home) IS NOT TRUE OR p.claim_id = LOWER(p_claim_id)))
    INTO o_number, v_is_taken
    FROM (SELECT p_fence + (j.ord - 1) * 9007199254740992 AS fence
            FROM JSON_TABLE(CONCAT('[0', REPEAT(',0', 15), ']'), '$[*]' COLUMNS (ord FOR ORDINALITY)) j) n
    LEFT JOIN pin p ON p.fence = n.fence LEFT JOIN pin_home h ON h.fence = p.fence;
  SELECT MAX(p.fence % 9007199254740992) INTO v_highest FROM pin p LEFT JOIN pin_home h ON h.fence = p.fence
   WHERE p.run = p_run AND (h.home <> p_home) IS NOT TRUE;
  SET v_floor = IF(p_home IS NULL, (SELECT fence FROM fence_floor WHERE singleton = true),
                   (SELECT fence FROM home_floor WHERE home = p_home));
  SET o_cause = CASE WHEN v_is_taken THEN CONCAT('fence ', p_fence, ' was used before')
                     WHEN o_number IS NULL THEN CONCAT('16 other databases have a pin with fence ', p_fence)
                     WHEN v_highest > p_fence THEN CONCAT('the run has the higher fence ', v_highest)
                     WHEN v_floor >= p_fence THEN CONCAT('pins up to fence ', v_floor, ' were purged') END;
END //

-- The intact pin that an operator in the session's database means. Raises 22023 if that is ambiguous.
DROP PROCEDURE IF EXISTS lease_guard.find_run //
CREATE PROCEDURE lease_guard.find_run(p_run varbinary(1300), OUT o_fence bigint) SQL SECURITY INVOKER
BEGIN
  DECLARE v_home varchar(64);
  DECLARE v_count int;

  CALL read_home(v_home);
  SELECT COALESCE(MAX(IF(h.home = v_home, p.fence, NULL)), MAX(p.fence)), IF(MAX(h.home = v_home), 1, COUNT(*))
    INTO o_fence, v_count
    FROM pin p JOIN verdict v ON v.fence = p.fence LEFT JOIN pin_home h ON h.fence = p.fence
   WHERE p.run = p_run AND v.state = 'intact'
     AND ((h.home <> v_home) IS NOT TRUE
          OR EXISTS (SELECT 1 FROM pinned_type t JOIN home g ON g.type = t.type
                      WHERE t.fence = p.fence AND g.table_schema = v_home));
  IF v_count > 1 THEN
    SIGNAL SQLSTATE '22023'
       SET MESSAGE_TEXT = 'several databases have this run: connect to one, and SET @lease_guard_database = DATABASE()';
  END IF;
END //

DROP PROCEDURE IF EXISTS lease_guard.raise_floor //
CREATE PROCEDURE lease_guard.raise_floor(p_number bigint) SQL SECURITY INVOKER
BEGIN
  DECLARE v_fence bigint DEFAULT p_number % 9007199254740992;
  DECLARE v_home varchar(64) DEFAULT (SELECT home FROM pin_home WHERE fence = p_number);

  UPDATE fence_floor SET fence = GREATEST(fence, IF(v_home IS NULL, v_fence, 0)) WHERE singleton = true;
  IF v_home IS NOT NULL THEN
    INSERT INTO home_floor VALUES (v_home, v_fence) ON DUPLICATE KEY UPDATE fence = GREATEST(fence, v_fence);
  END IF;
END //
