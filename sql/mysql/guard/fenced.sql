-- Fenced tables: a row may be inserted, or given another fence, only under a live and intact pin.
-- coordinator/cli/guard/mysql_fence.c writes their triggers, around triggers/fence.sql.

CREATE TABLE IF NOT EXISTS lease_guard.fenced_table (
  table_schema varchar(64),
  table_name   varchar(64),
  column_name  varchar(64) NOT NULL,
  triggers     varchar(64) NOT NULL COMMENT 'their name without the event',
  annex        varchar(9) NOT NULL COMMENT 'see annexes.sql',
  PRIMARY KEY (table_schema, table_name)
) ENGINE = InnoDB //

CREATE OR REPLACE VIEW lease_guard.fenced_tables AS
SELECT CONCAT(table_schema, '.', table_name) AS table_name, column_name, true AS needs_pin
  FROM lease_guard.fenced_table //

-- Comes before the triggers, so that runs pin by the time that the table refuses rows. Raises LE020 on an unsafe server.
DROP PROCEDURE IF EXISTS lease_guard.add_fenced_table //
CREATE PROCEDURE lease_guard.add_fenced_table(p_schema varchar(64), p_table varchar(64), p_column varchar(64),
                                              p_triggers varchar(64), p_annex varchar(9)) SQL SECURITY INVOKER
BEGIN
  DECLARE v_cause text;

  CALL find_server_fault(v_cause);
  CALL refuse(v_cause);
  CALL add_annex(p_annex);
  REPLACE INTO fenced_table VALUES (p_schema, p_table, p_column, p_triggers, p_annex);
END //

-- Follows the triggers, which are created only if none has their name.
DROP PROCEDURE IF EXISTS lease_guard.complete_fenced_table //
CREATE PROCEDURE lease_guard.complete_fenced_table(
  p_schema varchar(64) CHARSET utf8mb3 COLLATE utf8mb3_bin, p_table varchar(64) CHARSET utf8mb3 COLLATE utf8mb3_bin,
  p_triggers varchar(64) CHARSET utf8mb3 COLLATE utf8mb3_bin) SQL SECURITY INVOKER
BEGIN
  DECLARE v_triggers int;

  SELECT COUNT(*) INTO v_triggers FROM information_schema.triggers
   WHERE event_object_schema = p_schema AND event_object_table = p_table
     AND LEFT(trigger_name, CHAR_LENGTH(p_triggers)) = p_triggers;
  CALL refuse(IF(v_triggers = 2, NULL, 'a renamed table has kept the triggers: print the script from this database'));
END //

-- Follows the removal of the triggers.
DROP PROCEDURE IF EXISTS lease_guard.forget_fenced_table //
CREATE PROCEDURE lease_guard.forget_fenced_table(p_schema varchar(64), p_table varchar(64)) SQL SECURITY INVOKER
  DELETE FROM fenced_table WHERE table_schema = p_schema AND table_name = p_table //

-- For leasectl: with p_lists the lines of `guard ls`, and otherwise the findings, in the columns of check_guards.
-- It runs as its definer, which can see the triggers.
DROP PROCEDURE IF EXISTS lease_guard.report_fenced_tables //
CREATE PROCEDURE lease_guard.report_fenced_tables(p_schema varchar(64), p_lists boolean)
BEGIN
  DECLARE v_schema, v_table, v_column, v_triggers varchar(64) CHARSET utf8mb3 COLLATE utf8mb3_bin;
  DECLARE v_annex varchar(9);
  DECLARE v_name, v_engine, v_finding text;
  DECLARE v_trigger_count, v_has_column int;
  DECLARE fenced CURSOR FOR
    SELECT table_schema, table_name, column_name, triggers, annex FROM fenced_table
     WHERE p_schema IS NULL OR table_schema = p_schema ORDER BY 1, 2;
  DECLARE EXIT HANDLER FOR NOT FOUND BEGIN END;

  OPEN fenced;
  LOOP
    FETCH fenced INTO v_schema, v_table, v_column, v_triggers, v_annex;
    SELECT MAX(engine) INTO v_engine FROM information_schema.tables WHERE table_schema = v_schema AND table_name = v_table;
    SELECT COUNT(*) INTO v_trigger_count FROM information_schema.triggers
     WHERE event_object_schema = v_schema AND event_object_table = v_table
       AND LEFT(trigger_name, CHAR_LENGTH(v_triggers)) = v_triggers;
    SELECT COUNT(*) INTO v_has_column FROM information_schema.columns
     WHERE table_schema = v_schema AND table_name = v_table AND HEX(column_name) = HEX(v_column);
    SET v_name = CONCAT(v_schema, '.', v_table), v_finding = CASE
      WHEN v_engine IS NULL THEN 'the fenced table is gone or was renamed'
      WHEN v_trigger_count < 2 THEN 'stale fences are not refused: a trigger is missing, or the table was replaced'
      WHEN NOT v_has_column THEN CONCAT('writes fail, because column ', v_column, ' was renamed or dropped')
      WHEN v_engine <> 'InnoDB' THEN 'a refused row stays, because the table does not use InnoDB' END;
    IF p_lists THEN
      SELECT NULL, v_name, IF(v_finding IS NULL, 'true', 'false'),
             COALESCE(v_finding, CONCAT('INSERT, UPDATE of ', v_column, ', except under a live run (fenced table)'));
    ELSEIF v_engine IS NULL THEN
      SELECT NULL, v_name, 'fence_table_dropped', 'false', v_finding,
             'run ''leasectl guard remove --fenced'' with this name; after a rename, also fence the new name';
    ELSEIF v_finding IS NULL AND EXISTS (SELECT 1 FROM home WHERE table_schema = v_schema AND annex <> v_annex) THEN
      SELECT NULL, v_name, 'fence_apart', 'false',
             'it was fenced from another database than a guard, whose edits after an expiry do not wait for its open rows',
             'between runs, repeat each ''leasectl guard add'' and ''fence'' of this database with --take-over';
    ELSEIF v_finding IS NOT NULL THEN
      SELECT NULL, v_name, 'fence_not_checked', 'false', v_finding,
             IF(v_engine = 'InnoDB', 'run ''leasectl guard fence'' again, with the present names',
                CONCAT('ALTER TABLE ', v_name, ' ENGINE = InnoDB'));
    END IF;
  END LOOP;
END //
