DROP PROCEDURE IF EXISTS remove_leasehold;
DELIMITER //
CREATE PROCEDURE remove_leasehold() SQL SECURITY INVOKER
this: BEGIN
  DECLARE v_type, v_table, v_annex, v_statement varchar(1000) CHARSET utf8mb4 COLLATE utf8mb4_bin;
  DECLARE v_is_shared, v_has_keys boolean DEFAULT false;
  -- An application that has only jobs needs neither of the server's two databases, but reads the server's locks.
  DECLARE v_has_other_jobs boolean DEFAULT EXISTS (SELECT 1 FROM information_schema.tables WHERE table_name = 'leasehold_job' AND table_schema <> DATABASE());
  -- A login that also works in another database keeps its grants on what the server's databases share.
  DECLARE revocations CURSOR FOR
    WITH granted (grantee, db, object, privilege) AS (
      SELECT grantee, table_schema, '*', privilege_type FROM information_schema.schema_privileges
      UNION SELECT grantee, table_schema, table_name, privilege_type FROM information_schema.table_privileges),
    login AS (
      SELECT grantee, HEX(grantee) IN (HEX(@leasehold_login), HEX(@leasehold_forwarder)) AS is_named,
             MAX(db = DATABASE() AND privilege = 'CREATE ROUTINE') AS creates_routines,
             MAX(DATABASE() LIKE db) AND MIN(REPLACE(db, CHAR(92 USING ascii), '') IN (DATABASE(), 'lease_gate', 'lease_guard', 'performance_schema')) AS is_local
        FROM granted GROUP BY grantee)
    SELECT CONCAT('REVOKE ', GROUP_CONCAT(privilege), ' ON `', REPLACE(db, '`', '``'), '`.', object, ' FROM ', grantee)
      FROM granted JOIN login USING (grantee)
     WHERE db IN ('lease_gate', 'lease_guard') AND NOT v_is_shared
        OR db IN ('lease_gate', 'lease_guard') AND is_local AND (is_named OR privilege IN ('SELECT', 'EXECUTE'))
           AND HEX(REPLACE(grantee, '''', '')) NOT IN (SELECT HEX(definer) FROM information_schema.routines WHERE routine_schema IN ('lease_gate', 'lease_guard'))
        OR db = 'performance_schema' AND object = 'metadata_locks' AND is_named AND (is_local OR NOT (v_is_shared OR v_has_other_jobs))
        OR db = DATABASE() AND object REGEXP '^leasehold_(outbox|fate|forwarder|source)$'
        OR db = DATABASE() AND object REGEXP '^leasehold_(job|due|transfer|return|returned|approval|account|entry|statement)$'
           AND (is_named OR @leasehold_drops_records)
        OR db = DATABASE() AND privilege = 'EXECUTE' AND is_named AND NOT creates_routines
           AND (SELECT COUNT(*) FROM information_schema.routines WHERE routine_schema = DATABASE()) = 1
     GROUP BY grantee, db, object;
  DECLARE CONTINUE HANDLER FOR 1049, 1146 SET v_type = NULL, v_table = NULL;   -- That part was never installed.
  DECLARE EXIT HANDLER FOR NOT FOUND BEGIN END;

  IF NOT LENGTH(@leasehold_refusal) <=> 0 THEN
    LEAVE this;
  END IF;
  SELECT MAX(annex) INTO v_annex FROM (SELECT annex FROM lease_guard.home WHERE table_schema = DATABASE()
                                       UNION SELECT annex FROM lease_guard.fenced_table WHERE table_schema = DATABASE()) own;
  REPEAT
    SELECT MAX(type) INTO v_type FROM lease_guard.guards WHERE table_schema = DATABASE();
    IF v_type IS NOT NULL THEN
      CALL lease_guard.suspend_guard(v_type, DATABASE());
      CALL lease_guard.forget_guard(v_type, DATABASE(), NULL);
    END IF;
  UNTIL v_type IS NULL END REPEAT;
  REPEAT
    SELECT MAX(table_name) INTO v_table FROM lease_guard.fenced_table WHERE table_schema = DATABASE();
    IF v_table IS NOT NULL THEN
      CALL lease_guard.forget_fenced_table(DATABASE(), v_table);
    END IF;
  UNTIL v_table IS NULL END REPEAT;
  DELETE FROM lease_gate.granted WHERE home = DATABASE();
  DELETE FROM lease_gate.home WHERE name = DATABASE();
  IF v_annex <> '' THEN
    IF NOT EXISTS (SELECT 1 FROM lease_guard.home WHERE annex = v_annex UNION SELECT 1 FROM lease_guard.fenced_table WHERE annex = v_annex
                   UNION SELECT 1 FROM information_schema.triggers WHERE INSTR(action_statement, v_annex)) THEN
      UPDATE lease_guard.pin_home SET annexes = REPLACE(annexes, CONCAT(v_annex, ','), '') WHERE INSTR(annexes, v_annex);
      CALL lease_guard.run_sql(REPLACE('DROP TABLE IF EXISTS pin^, pin_home^, verdict^, late_edit^, term^, pinned_key^, slot^', '^', v_annex));
    END IF;
  END IF;

  -- Other code may pay from now on. A job that finds this row beside its calendar's asks where it must go on.
  INSERT IGNORE INTO leasehold_job (run, part, fence, commits, state)
  SELECT run, 'removed', 0, 0, 'done' FROM leasehold_job WHERE state = 'calendar';

  DROP TABLE IF EXISTS leasehold_outbox, leasehold_fate, leasehold_forwarder, leasehold_source, leasehold_decision;
  SELECT COUNT(*) > 0 INTO v_has_keys FROM leasehold_effect WHERE resource <> '';
  IF @leasehold_drops_records THEN
    DROP TABLE IF EXISTS leasehold_job, leasehold_due, leasehold_transfer, leasehold_return, leasehold_returned, leasehold_effect;
    DROP TABLE IF EXISTS leasehold_approval, leasehold_account, leasehold_entry, leasehold_statement;
  ELSEIF NOT v_has_keys THEN
    DROP TABLE IF EXISTS leasehold_effect;
  END IF;

  -- The server's two databases go with their last user.
  SET v_is_shared = EXISTS (SELECT 1 FROM information_schema.triggers WHERE LEFT(trigger_name, 12) = 'lease_guard_')
                 OR EXISTS (SELECT 1 FROM information_schema.tables WHERE table_name = 'leasehold_outbox')
                 OR EXISTS (SELECT 1 FROM (SELECT grantee, table_schema FROM information_schema.schema_privileges
                                           UNION SELECT grantee, table_schema FROM information_schema.table_privileges) g
                             GROUP BY grantee HAVING MAX('lease_gate' LIKE table_schema) AND NOT MAX(DATABASE() LIKE table_schema));
  SELECT v_is_shared OR COUNT(*) > 0 INTO v_is_shared FROM lease_gate.home WHERE name <> '';
  SELECT v_is_shared OR COUNT(*) > 0 INTO v_is_shared FROM lease_guard.guard;
  IF NOT v_is_shared THEN
    DROP DATABASE IF EXISTS lease_guard;
    DROP DATABASE IF EXISTS lease_gate;
  END IF;
  OPEN revocations;
  LOOP
    FETCH revocations INTO v_statement;
    SET @leasehold_sql = v_statement;
    PREPARE leasehold_statement FROM @leasehold_sql;
    EXECUTE leasehold_statement;
  END LOOP;
END //
DELIMITER ;
CALL remove_leasehold();
DROP PROCEDURE remove_leasehold;
SET SESSION TRANSACTION READ WRITE;
