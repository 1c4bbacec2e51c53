-- Fenced tables: a row may be inserted, or given another fence, only under a live and intact pin.
-- coordinator/cli/guard/mysql/mysql_fence.c writes their triggers, around triggers/fence.sql.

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

-- The name of a view that runs as the definer of the table's triggers, and so fails when they do for want of that account.
DROP PROCEDURE IF EXISTS lease_guard.name_fence_probe //
CREATE PROCEDURE lease_guard.name_fence_probe(p_schema varchar(64), p_table varchar(64), OUT o_view text)
SQL SECURITY INVOKER
  SET o_view = CONCAT('lease_guard.probe_', LEFT(SHA2(CONCAT(p_schema, '/', p_table), 256), 16)) //

DROP PROCEDURE IF EXISTS lease_guard.probe_fenced_table //
CREATE PROCEDURE lease_guard.probe_fenced_table(p_schema varchar(64), p_table varchar(64), OUT o_is_broken boolean)
SQL SECURITY INVOKER
BEGIN
  DECLARE v_view text;
  DECLARE EXIT HANDLER FOR 1146 BEGIN END;
  DECLARE EXIT HANDLER FOR 1045, 1142, 1143, 1356, 1449 SET o_is_broken = true;

  SET o_is_broken = false;
  CALL name_fence_probe(p_schema, p_table, v_view);
  CALL run_sql(CONCAT('SELECT COUNT(*) INTO @lease_guard_result FROM ', v_view));
END //

-- Follows the triggers, which are created only if none has their name. A script of 0.4.0 has two, and a later one three.
DROP PROCEDURE IF EXISTS lease_guard.complete_fenced_table //
CREATE PROCEDURE lease_guard.complete_fenced_table(
  p_schema varchar(64) CHARSET utf8mb3 COLLATE utf8mb3_bin, p_table varchar(64) CHARSET utf8mb3 COLLATE utf8mb3_bin,
  p_triggers varchar(64) CHARSET utf8mb3 COLLATE utf8mb3_bin) SQL SECURITY INVOKER
BEGIN
  DECLARE v_triggers int;
  DECLARE v_are_mine boolean;
  DECLARE v_view text;

  SELECT COUNT(*), MIN(HEX(definer) = HEX(CURRENT_USER())) INTO v_triggers, v_are_mine FROM information_schema.triggers
   WHERE event_object_schema = p_schema AND event_object_table = p_table
     AND LEFT(trigger_name, CHAR_LENGTH(p_triggers)) = p_triggers;
  CALL refuse(IF(v_triggers >= 2, NULL, 'a renamed table has kept the triggers: print the script from this database'));
  IF v_are_mine THEN
    CALL name_fence_probe(p_schema, p_table, v_view);
    CALL run_sql(CONCAT('CREATE OR REPLACE DEFINER = CURRENT_USER SQL SECURITY DEFINER VIEW ', v_view,
                        ' AS SELECT version FROM lease_guard.version'));
  END IF;
END //

-- Follows the removal of the triggers.
DROP PROCEDURE IF EXISTS lease_guard.forget_fenced_table //
CREATE PROCEDURE lease_guard.forget_fenced_table(p_schema varchar(64), p_table varchar(64)) SQL SECURITY INVOKER
BEGIN
  DECLARE v_view text;

  CALL name_fence_probe(p_schema, p_table, v_view);
  CALL run_sql(CONCAT('DROP VIEW IF EXISTS ', v_view));
  DELETE FROM fenced_table WHERE table_schema = p_schema AND table_name = p_table;
END //

-- For leasectl: with p_lists the lines of `guard ls`, and otherwise the findings, in the columns of check_guards.
-- It runs as its definer, which can see the triggers.
DROP PROCEDURE IF EXISTS lease_guard.report_fenced_tables //
CREATE PROCEDURE lease_guard.report_fenced_tables(p_schema varchar(64), p_lists boolean)
BEGIN
  DECLARE v_schema, v_table, v_column, v_triggers varchar(64) CHARSET utf8mb3 COLLATE utf8mb3_bin;
  DECLARE v_annex varchar(9);
  DECLARE v_name, v_engine, v_finding text;
  DECLARE v_trigger_count, v_has_column int;
  DECLARE v_is_broken boolean;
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
    CALL probe_fenced_table(v_schema, v_table, v_is_broken);
    SET v_name = CONCAT(v_schema, '.', v_table), v_finding = CASE
      WHEN v_engine IS NULL THEN 'the fenced table is gone or was renamed'
      WHEN v_trigger_count < 2 THEN 'stale fences are not refused: a trigger is missing, or the table was replaced'
      WHEN NOT v_has_column THEN CONCAT('writes fail, because column ', v_column, ' was renamed or dropped')
      WHEN v_engine <> 'InnoDB' THEN 'a refused row stays, because the table does not use InnoDB'
      WHEN v_trigger_count < 3 THEN 'stale upserts are not refused: a trigger is missing, or 0.4.0 fenced the table' END;
    IF p_lists THEN
      SELECT NULL, v_name, IF(v_finding IS NULL, 'true', 'false'),
             COALESCE(v_finding, CONCAT('INSERT, UPDATE of ', v_column, ', except under a live run (fenced table)'));
    ELSEIF v_engine IS NULL THEN
      SELECT NULL, v_name, 'fence_table_dropped', 'false', v_finding,
             'run ''leasectl guard remove --fenced'' with this name; after a rename, also fence the new name';
    ELSEIF v_finding IS NULL AND v_is_broken THEN
      SELECT NULL, v_name, 'definer_missing', 'false',
             'writes fail, because the account that its triggers run as is gone or cannot read lease_guard',
             'run ''leasectl guard fence'' again';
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
