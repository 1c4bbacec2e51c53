-- What a trigger calls besides the procedures of edits.sql, and under the same rules.

-- Meets those of the slot's pins that have the whole table. p_id is that of the guarded row, if the trigger knows it.
DROP PROCEDURE IF EXISTS lease_guard.meet_table //
CREATE PROCEDURE lease_guard.meet_table(p_type varbinary(64), p_fences blob, p_id text) SQL SECURITY INVOKER
BEGIN
  DECLARE v_fence bigint;
  DECLARE v_resource text;

  WHILE p_fences <> '' DO
    SET v_fence = SUBSTRING_INDEX(p_fences, ',', 1), p_fences = SUBSTRING(p_fences, LOCATE(',', p_fences) + 1);
    /*M! SET STATEMENT innodb_snapshot_isolation = OFF FOR */
    SELECT MAX(k.resource) INTO v_resource FROM pinned_key k
     WHERE k.fence = v_fence AND k.hash = UNHEX(LEFT(SHA2(CONCAT(p_type, '/*'), 256), 32)) LOCK IN SHARE MODE;
    IF v_resource IS NOT NULL THEN
      CALL meet_pin(v_fence, CONCAT(TRIM(TRAILING '*' FROM v_resource), COALESCE(p_id, '*')));
    END IF;
  END WHILE;
END //
