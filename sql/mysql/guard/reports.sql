-- What leasectl tells operators from this database. sql/standalone/reports.sql has the same calls.

-- No server tells every login whose lock a row has. But a transaction that has verified a pin locks more than 63 rows, so it
-- is among those that do.
DROP PROCEDURE IF EXISTS lease_guard.name_verifier //
CREATE PROCEDURE lease_guard.name_verifier(OUT o_session text, OUT o_remedy text) SQL SECURITY INVOKER
BEGIN
  DECLARE v_count int;
  DECLARE v_ids text;
  DECLARE EXIT HANDLER FOR 1227
    SET o_session = 'a connection that the guard''s owner cannot see without the privilege PROCESS';

  SET o_remedy = 'SELECT * FROM information_schema.innodb_trx ORDER BY trx_started';
  SELECT COUNT(*), GROUP_CONCAT(trx_mysql_thread_id ORDER BY trx_started SEPARATOR ', ') INTO v_count, v_ids
    FROM information_schema.innodb_trx WHERE trx_rows_locked > 63 AND trx_mysql_thread_id <> CONNECTION_ID();
  SET o_session = CASE v_count WHEN 0 THEN 'a connection that is not listed yet' WHEN 1 THEN CONCAT('connection ', v_ids)
                               ELSE CONCAT('one of the connections ', v_ids) END;
END //

-- Returns a row for each expired pin whose verified transaction blocks edits of a row, or with the id '*' of any row of the
-- type; with NULL, of any type. Such a transaction share-locks all of the pin's rows in late_edit, one of which an edit needs.
DROP PROCEDURE IF EXISTS lease_guard.find_open_results //
CREATE PROCEDURE lease_guard.find_open_results(p_type text, p_id text)
BEGIN
  DECLARE v_fence bigint DEFAULT 0;
  DECLARE v_type text DEFAULT SUBSTRING_INDEX(p_type, '@', 1);
  DECLARE v_key, v_cause, v_annexes, v_locked, v_session, v_remedy text;
  DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN ROLLBACK; RESIGNAL; END;

  pins: LOOP
    SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
    START TRANSACTION;
    CALL find_guard(p_type, v_key, v_cause);
    SELECT MIN(p.fence) INTO v_fence FROM intact_pins p
     WHERE p.fence > v_fence AND p.until <= UTC_TIMESTAMP(6)
       AND (p_type IS NULL
            OR EXISTS (SELECT 1 FROM pinned_type t WHERE t.fence = p.fence AND t.type = v_key)
               AND (p_id = '*' OR EXISTS (SELECT 1 FROM pinned_key k WHERE k.fence = p.fence AND k.is_root
                                             AND k.resource IN (CONCAT(v_type, '/', p_id), CONCAT(v_type, '/*')))));
    SELECT CONCAT(',', COALESCE(MAX(annexes), '')) INTO v_annexes FROM pin_home WHERE fence = v_fence;
    CALL run_in_annexes(IF(v_fence IS NULL, '', v_annexes), v_fence, CONCAT(
      'SELECT NULLIF(COUNT(*), 1) INTO @lease_guard_found FROM (SELECT no FROM late_edit^',
      ' WHERE no BETWEEN 64 * ? + 1 AND 64 * ? + 63 LIMIT 1 FOR UPDATE SKIP LOCKED) e'), v_locked);
    COMMIT;
    IF v_fence IS NULL THEN
      LEAVE pins;
    ELSEIF v_locked IS NOT NULL THEN
      CALL name_verifier(v_session, v_remedy);
      SELECT p.run, p.holder, p.fence % 9007199254740992 AS fence, v_session, v_remedy FROM intact_pins p WHERE p.fence = v_fence;
    END IF;
  END LOOP;
END //

-- The first edits that were admitted after a pin of the run had expired, and the changes that ended its pins.
DROP PROCEDURE IF EXISTS lease_guard.find_late_edits //
CREATE PROCEDURE lease_guard.find_late_edits(p_run varbinary(1300))
BEGIN
  DECLARE v_home varchar(64);
  DECLARE v_fence bigint;
  DECLARE v_annexes text;
  DECLARE v_sql mediumtext;
  DECLARE own CURSOR FOR
    SELECT p.fence, CONCAT(',', COALESCE(h.annexes, '')) FROM pin p LEFT JOIN pin_home h ON h.fence = p.fence
     WHERE p.run = p_run AND (h.home <> v_home) IS NOT TRUE ORDER BY p.fence DESC LIMIT 20;
  DECLARE EXIT HANDLER FOR NOT FOUND CALL run_sql(COALESCE(CONCAT(v_sql, ' LIMIT 20'), 'DO 0'));

  CALL read_home(v_home);
  OPEN own;
  LOOP
    FETCH own INTO v_fence, v_annexes;
    WHILE v_annexes <> '' DO
      SET v_sql = CONCAT_WS(' UNION ', v_sql, CONCAT(
            'SELECT detail FROM late_edit', SUBSTRING_INDEX(v_annexes, ',', 1), ' WHERE detail IS NOT NULL',
            ' AND no BETWEEN ', 64 * v_fence, ' AND ', 64 * v_fence + 63)),
          v_annexes = SUBSTRING(v_annexes, LOCATE(',', v_annexes) + 1);
    END WHILE;
    SET v_sql = CONCAT(v_sql, ' UNION SELECT detail FROM verdict WHERE state = ''changed'' AND detail IS NOT NULL',
                       ' AND fence = ', v_fence);
  END LOOP;
END //
