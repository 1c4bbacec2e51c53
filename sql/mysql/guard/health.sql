-- Finds what makes a guard unsafe. Names are declared as utf8mb3, so that the catalog's indexes apply.

-- Row locks exclude only transactions on the same server.
DROP PROCEDURE IF EXISTS lease_guard.find_server_fault //
CREATE PROCEDURE lease_guard.find_server_fault(OUT o_finding text) SQL SECURITY INVOKER
BEGIN
  DECLARE CONTINUE HANDLER FOR 1193 BEGIN END;   -- unknown variable: the server lacks that feature

  SET @lease_guard_fault = IF(@@log_bin AND 'STATEMENT' IN (@@binlog_format, @@global.binlog_format),
                              'binlog_format is STATEMENT; the guard needs ROW or MIXED', NULL);
  CALL run_sql('SET @lease_guard_fault = IF(@@global.wsrep_on,
    ''this is a Galera cluster, whose row locks do not hold on the other nodes'', @lease_guard_fault)');
  CALL run_sql('SET @lease_guard_fault = IF(
    @@group_replication_group_name <> '''' AND NOT @@group_replication_single_primary_mode,
    ''this is a multi-primary group, whose row locks do not hold on the other members'', @lease_guard_fault)');
  SET o_finding = @lease_guard_fault, @lease_guard_fault = NULL;
END //

DROP PROCEDURE IF EXISTS lease_guard.find_table_damage //
CREATE PROCEDURE lease_guard.find_table_damage(
  p_schema varchar(64) CHARSET utf8mb3 COLLATE utf8mb3_bin, p_table varchar(64) CHARSET utf8mb3 COLLATE utf8mb3_bin,
  p_triggers varchar(64) CHARSET utf8mb3 COLLATE utf8mb3_bin, p_column_names text, p_column_kinds text,
  p_trigger_count int, p_definer text, OUT o_code text, OUT o_finding text) SQL SECURITY INVOKER
BEGIN
  DECLARE v_engine, v_column, v_kind, v_kinds text;
  DECLARE v_triggers, v_foreign, v_index int DEFAULT 0;

  SELECT MAX(engine) INTO v_engine FROM information_schema.tables
   WHERE table_schema = p_schema AND table_name = p_table;
  SELECT COUNT(*), MAX(HEX(definer) <> HEX(p_definer)) INTO v_triggers, v_foreign FROM information_schema.triggers
   WHERE event_object_schema = p_schema AND event_object_table = p_table
     AND LEFT(trigger_name, CHAR_LENGTH(p_triggers)) = p_triggers;
  IF v_engine IS NULL THEN
    SET o_code = 'table_missing', o_finding = 'the table is missing, or the guard''s definer cannot see it';
  ELSEIF v_engine <> 'InnoDB' THEN
    SET o_code = 'not_innodb', o_finding = CONCAT('the table uses ', v_engine, ', not InnoDB');
  ELSEIF v_triggers < p_trigger_count THEN
    SET o_code = 'trigger_missing', o_finding = 'a trigger is missing, or the guard''s definer cannot see it';
  ELSEIF v_foreign THEN
    -- Such a trigger may lack the privileges to look for pins, and then admits every edit.
    SET o_code = 'trigger_replaced', o_finding = 'another login has created a trigger again, as in a restore';
  END IF;

  IF o_code IS NULL THEN
    BEGIN
      DECLARE EXIT HANDLER FOR 1142
        SET o_code = 'definer_denied', o_finding = CONCAT(CURRENT_USER(), ', which the guard runs as, cannot read the table');
      DECLARE EXIT HANDLER FOR 1146, 1205 BEGIN END;
      CALL run_sql(CONCAT('SELECT COUNT(*) INTO @lease_guard_found FROM `', REPLACE(p_schema, '`', '``'), '`.`',
                          REPLACE(p_table, '`', '``'), '` WHERE false'));
    END;
  END IF;

  -- The same kinds as in queries/columns.sql.
  SELECT JSON_OBJECTAGG(HEX(column_name), CASE
           WHEN collation_name IS NOT NULL THEN CONCAT('text ', collation_name)
           WHEN data_type IN ('tinyint', 'smallint', 'mediumint', 'int', 'bigint', 'decimal')
             THEN CONCAT('number ', numeric_scale)
           WHEN data_type IN ('binary', 'varbinary') THEN IF(column_type = 'binary(16)', 'binary(16)', 'binary')
           ELSE CONVERT(data_type USING utf8mb3) END)
    INTO v_kinds FROM information_schema.columns WHERE table_schema = p_schema AND table_name = p_table;
  WHILE o_code IS NULL AND v_index < JSON_LENGTH(p_column_names) DO
    SET v_column = JSON_UNQUOTE(JSON_EXTRACT(p_column_names, CONCAT('$[', v_index, ']')));
    SET v_kind = JSON_UNQUOTE(JSON_EXTRACT(v_kinds, CONCAT('$."', HEX(v_column), '"')));
    IF v_kind IS NULL THEN
      SET o_code = 'column_missing', o_finding = CONCAT('column ', v_column, ' was renamed or dropped');
    ELSEIF v_kind <> JSON_UNQUOTE(JSON_EXTRACT(p_column_kinds, CONCAT('$[', v_index, ']'))) THEN
      SET o_code = 'key_changed', o_finding = CONCAT('key column ', v_column, ' has another type or collation');
    END IF;
    SET v_index = v_index + 1;
  END WHILE;
END //

-- The first damage of a guard, or NULLs. It runs as its definer, because that is what pins can see.
DROP PROCEDURE IF EXISTS lease_guard.find_damage //
CREATE PROCEDURE lease_guard.find_damage(p_type varchar(64), OUT o_table text, OUT o_code text, OUT o_finding text)
BEGIN
  DECLARE v_schema, v_table, v_triggers, v_names, v_kinds, v_probe, v_last_slot text;
  DECLARE v_trigger_count int;
  DECLARE v_definer text DEFAULT (SELECT definer FROM home WHERE type = p_type);
  DECLARE nodes CURSOR FOR
    SELECT n.table_schema, n.table_name, n.triggers, n.column_names, n.column_kinds, COALESCE(r.trigger_count, 3)
      FROM node n LEFT JOIN node_rule r ON r.type = n.type AND r.no = n.no WHERE n.type = p_type ORDER BY n.no;
  DECLARE EXIT HANDLER FOR NOT FOUND SET o_table = NULL;

  CALL find_server_fault(o_finding);
  IF EXISTS (SELECT 1 FROM guard WHERE type = p_type AND definition IS NOT NULL) THEN
    BEGIN
      DECLARE EXIT HANDLER FOR 1146 BEGIN END;
      CALL list_slots(p_type, 'no = 4096', v_last_slot);
    END;
  END IF;
  IF o_finding IS NOT NULL THEN
    SET o_code = 'unsafe_server';
  ELSEIF v_last_slot IS NULL THEN
    SET o_code = 'incomplete', o_finding = 'adding or removing the guard was not completed';
  ELSE
    BEGIN
      DECLARE EXIT HANDLER FOR 1045, 1142, 1143, 1146, 1356, 1449
        SET o_code = 'definer_denied',
            o_finding = CONCAT(v_definer, ', which the triggers run as, is gone or cannot read lease_guard');
      CALL build_probe_sql(p_type, v_probe);
      CALL run_sql(CONCAT('SELECT ', COALESCE(v_probe, 'true'), ' INTO @lease_guard_result'));
    END;
  END IF;
  OPEN nodes;
  WHILE o_code IS NULL DO
    FETCH nodes INTO v_schema, v_table, v_triggers, v_names, v_kinds, v_trigger_count;
    SET o_table = CONCAT(v_schema, '.', v_table);
    CALL find_table_damage(v_schema, v_table, v_triggers, v_names, v_kinds, v_trigger_count, v_definer, o_code,
                           o_finding);
  END WHILE;
END //

-- For `leasectl guard check`, of the guards with a table in that database or, for NULL, of all: a result set
-- (type, table, code, stops_starts, finding, remedy) for each finding.
DROP PROCEDURE IF EXISTS lease_guard.check_guards //
CREATE PROCEDURE lease_guard.check_guards(p_schema varchar(64))
BEGIN
  DECLARE v_key, v_type, v_table, v_code, v_finding text;
  DECLARE types CURSOR FOR
    SELECT g.guard_key, g.type FROM guards g
     WHERE (g.table_schema <> p_schema) IS NOT TRUE
        OR EXISTS (SELECT 1 FROM node n WHERE n.type = g.guard_key AND n.table_schema = p_schema)
     ORDER BY g.type, g.name;
  DECLARE EXIT HANDLER FOR NOT FOUND BEGIN END;

  OPEN types;
  LOOP
    FETCH types INTO v_key, v_type;
    CALL find_damage(v_key, v_table, v_code, v_finding);
    IF v_code IS NOT NULL THEN
      SELECT v_type, v_table, v_code, 'true', v_finding,
             CASE v_code WHEN 'unsafe_server' THEN 'use a single primary with row-based logging'
                         WHEN 'not_innodb' THEN CONCAT('ALTER TABLE ', v_table, ' ENGINE = InnoDB')
                         WHEN 'definer_denied' THEN
                           'grant it SELECT on the tables and ALL on lease_guard.*, or run ''leasectl guard add'' with --take-over'
                         ELSE 'run ''leasectl guard add'' again, with the present names' END;
    ELSE
      CALL find_bypass(v_key, v_table, v_finding);
      IF v_finding IS NOT NULL THEN
        SELECT v_type, v_table, 'cascade_not_guarded', 'false',
               CONCAT('a cascade through ', v_finding, ' is only detected, so each commit reads all covered rows'),
               'run ''leasectl guard add'' again between runs, as a login that can see the table that it starts from';
      END IF;
      SELECT DISTINCT v_type, CONCAT(n.table_schema, '.', n.table_name), 'link_not_indexed', 'false',
             'the link has no index, so a pin reads the table for each row',
             CONCAT('add an index on ', JSON_UNQUOTE(JSON_EXTRACT(n.column_names, '$[0]')))
        FROM node n
       WHERE n.type = v_key AND n.no > 0 AND n.foreign_key = '' AND n.role <> 'cascade'
         AND NOT EXISTS (SELECT 1 FROM information_schema.statistics s
                          WHERE s.table_schema = n.table_schema AND s.table_name = n.table_name
                            AND s.seq_in_index <= n.key_size
                            AND HEX(s.column_name) = HEX(JSON_UNQUOTE(JSON_EXTRACT(n.column_names, '$[0]'))));
    END IF;
  END LOOP;
END //
