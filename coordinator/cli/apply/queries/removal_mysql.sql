DROP PROCEDURE IF EXISTS remove_leasehold;
DELIMITER //
CREATE PROCEDURE remove_leasehold() SQL SECURITY INVOKER
this: BEGIN
  DECLARE v_type, v_table, v_annex, v_statement varchar(1000) CHARSET utf8mb4 COLLATE utf8mb4_bin;
  DECLARE v_has_keys boolean DEFAULT false;
  DECLARE v_recorded_logins text;
  -- A grant with any privilege that `leasectl apply` does not give is the administrator's own. A login that also works in another
  -- database keeps its grants on what the server's databases share. A backup must still read the records.
  DECLARE revocations CURSOR FOR
    WITH granted (grantee, db, object, privileges) AS (
      SELECT grantee, db, object, GROUP_CONCAT(privilege ORDER BY privilege) FROM (
        SELECT grantee, table_schema AS db, '*' AS object, privilege_type AS privilege FROM information_schema.schema_privileges
        UNION SELECT grantee, table_schema, table_name, privilege_type FROM information_schema.table_privileges) each_privilege
       GROUP BY grantee, db, object),
    login AS (
      SELECT grantee, HEX(grantee) = HEX(@leasehold_owner) AS is_owner,
             FIND_IN_SET(HEX(grantee), CONCAT_WS(',', HEX(@leasehold_login), HEX(@leasehold_forwarder), v_recorded_logins)) AS is_named,
             MIN(REPLACE(db, CHAR(92 USING ascii), '') IN (DATABASE(), 'lease_gate', 'lease_guard', 'performance_schema')) AS is_local
        FROM granted GROUP BY grantee),
    revoked AS (
      SELECT grantee, db, object, CASE
        WHEN db IN ('lease_gate', 'lease_guard') AND object = '*' AND is_local THEN CASE
          WHEN privileges = 'EXECUTE,SELECT' AND (is_named OR is_owner) THEN privileges
          WHEN privileges = 'DELETE,EXECUTE,INSERT,SELECT,UPDATE' AND is_named AND db = 'lease_gate' THEN privileges END
        WHEN NOT is_named THEN NULL
        WHEN db = 'performance_schema' AND object = 'metadata_locks' AND is_local AND VERSION() NOT LIKE '%MariaDB%' THEN 'SELECT'
        WHEN db <> DATABASE() THEN NULL
        WHEN privileges = 'EXECUTE' AND (SELECT COUNT(*) FROM information_schema.routines WHERE routine_schema = DATABASE()) = 1 THEN privileges
        WHEN privileges NOT IN ('SELECT', 'DELETE,INSERT,SELECT,UPDATE') THEN NULL
        WHEN object REGEXP '^leasehold_(outbox|fate|forwarder|source|decision)$' THEN privileges
        WHEN NOT FIND_IN_SET(CAST(object AS BINARY), CAST(@leasehold_records AS BINARY)) THEN NULL
        WHEN @leasehold_drops_records THEN privileges
        WHEN privileges <> 'SELECT' THEN 'DELETE,INSERT,UPDATE' END AS privileges
        FROM granted JOIN login USING (grantee))
    SELECT CONCAT('REVOKE ', privileges, ' ON `', REPLACE(db, '`', '``'), '`.', object, ' FROM ', grantee)
      FROM revoked WHERE privileges IS NOT NULL;
  DECLARE CONTINUE HANDLER FOR 1049, 1146 SET v_type = NULL, v_table = NULL;   -- That part was never installed.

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

  DROP TABLE IF EXISTS leasehold_fate, leasehold_forwarder, leasehold_source, leasehold_decision;
  SELECT COUNT(*) > 0 INTO v_has_keys FROM leasehold_effect WHERE resource <> '';
  IF @leasehold_drops_records THEN
    DROP TABLE IF EXISTS leasehold_job, leasehold_due, leasehold_transfer, leasehold_return, leasehold_returned, leasehold_effect;
    DROP TABLE IF EXISTS leasehold_approval, leasehold_account, leasehold_entry, leasehold_statement;
  ELSEIF NOT v_has_keys THEN
    DROP TABLE IF EXISTS leasehold_effect;
  END IF;

  SELECT GROUP_CONCAT(DISTINCT HEX(grantee)) INTO v_recorded_logins FROM lease_gate.granted WHERE home = DATABASE();
  OPEN revocations;
  BEGIN
    DECLARE EXIT HANDLER FOR NOT FOUND CLOSE revocations;
    LOOP
      FETCH revocations INTO v_statement;
      SET @leasehold_sql = v_statement;
      PREPARE leasehold_statement FROM @leasehold_sql;
      EXECUTE leasehold_statement;
    END LOOP;
  END;
  DELETE FROM lease_gate.granted WHERE home = DATABASE();
END //
DELIMITER ;
CALL remove_leasehold();
DROP PROCEDURE remove_leasehold;
SET SESSION TRANSACTION READ WRITE;
