-- The steps around the triggers when a guard is added or removed. DDL commits by itself, so the type cannot be pinned
-- from the first step to the last, and an interrupted script can be run again.

DROP PROCEDURE IF EXISTS lease_guard.refuse //
CREATE PROCEDURE lease_guard.refuse(p_cause text) SQL SECURITY INVOKER
BEGIN
  DECLARE v_message varchar(128) DEFAULT LEFT(p_cause, 128);

  IF p_cause IS NOT NULL THEN
    SIGNAL SQLSTATE 'LE020' SET MESSAGE_TEXT = v_message;
  END IF;
END //

-- Stops pins of a database's guard, if it has one. Raises LE021 while one is live; an expired one becomes `changed`,
-- because edits could now go unseen. Locks: the guard's row, then the verdicts.
DROP PROCEDURE IF EXISTS lease_guard.suspend_guard //
CREATE PROCEDURE lease_guard.suspend_guard(p_type varchar(64), p_schema varchar(64)) SQL SECURITY INVOKER
BEGIN
  DECLARE v_key varchar(64);
  DECLARE v_message varchar(128);
  DECLARE v_expired, v_cause text;
  DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN ROLLBACK; RESIGNAL; END;

  COMMIT;
  SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
  START TRANSACTION;
  CALL find_guard(CONCAT(p_type, '@', p_schema), v_key, v_cause);
  UPDATE guard SET definition = NULL WHERE type = v_key;
  SELECT MAX(IF(p.until > UTC_TIMESTAMP(6), LEFT(CONCAT(p_type, ' is in use by ', p.run), 128), NULL))
    INTO v_message FROM intact_pins p JOIN pinned_type t ON t.fence = p.fence AND t.type = v_key;
  IF v_message IS NOT NULL THEN
    SIGNAL SQLSTATE 'LE021' SET MESSAGE_TEXT = v_message;
  END IF;
  REPEAT
    SELECT MAX(p.fence) INTO v_expired FROM intact_pins p JOIN pinned_type t ON t.fence = p.fence AND t.type = v_key;
    CALL end_pins(v_expired, 'changed', CONCAT('the guard of ', p_type, ' was replaced or removed'));
  UNTIL v_expired IS NULL END REPEAT;
  DELETE FROM node WHERE type = v_key;
  DELETE FROM node_rule WHERE type = v_key;
  COMMIT;
END //

DROP PROCEDURE IF EXISTS lease_guard.delete_slots //
CREATE PROCEDURE lease_guard.delete_slots(p_key varchar(64)) SQL SECURITY INVOKER
BEGIN
  DECLARE v_annex text;

  CALL read_annex(p_key, v_annex);
  CALL run_sql(CONCAT('DELETE FROM slot', v_annex, ' WHERE type = ', QUOTE(p_key)));
END //

-- Comes before the triggers. The type stays listed throughout, so that no run begins without its guard.
DROP PROCEDURE IF EXISTS lease_guard.begin_guard //
CREATE PROCEDURE lease_guard.begin_guard(p_key varchar(64), p_schema varchar(64), p_table varchar(64), p_annex varchar(9))
SQL SECURITY INVOKER
BEGIN
  DECLARE v_type varchar(64) DEFAULT SUBSTRING_INDEX(p_key, '@', 1);
  DECLARE v_cause text;

  CALL find_server_fault(v_cause);
  CALL refuse(v_cause);
  CALL refuse(IF(p_schema IS NULL, 'no database is selected', NULL));
  CALL add_annex(p_annex);
  CALL suspend_guard(v_type, p_schema);
  START TRANSACTION;
  IF EXISTS (SELECT 1 FROM home WHERE type = p_key AND annex <> p_annex) THEN
    CALL delete_slots(p_key);
  END IF;
  INSERT IGNORE INTO guard (type) VALUES (p_key);
  REPLACE INTO home VALUES (p_key, p_schema, p_table, CURRENT_USER(), p_annex);
  CALL forget_guard(v_type, p_schema, p_key);
END //

-- Follows the triggers, once for each node. The parameters are columns of the table node.
DROP PROCEDURE IF EXISTS lease_guard.add_node //
CREATE PROCEDURE lease_guard.add_node(
  p_type text, p_no int, p_parent int, p_role text, p_schema text, p_table text, p_foreign_key text, p_protects text,
  p_triggers text, p_is_owned boolean, p_column_names text, p_column_kinds text, p_key_size int, p_key_sql text,
  p_on_sql text) SQL SECURITY INVOKER
  INSERT INTO node (type, no, parent, role, table_schema, table_name, foreign_key, protects, triggers, is_owned,
                    column_names, column_kinds, key_size, key_sql, on_sql)
  VALUES (p_type, p_no, p_parent, p_role, p_schema, p_table, p_foreign_key, p_protects, p_triggers, p_is_owned,
          p_column_names, p_column_kinds, p_key_size, p_key_sql, p_on_sql) //

DROP PROCEDURE IF EXISTS lease_guard.add_node_rule //
CREATE PROCEDURE lease_guard.add_node_rule(p_type text, p_no int, p_trigger_count int, p_digested text, p_cascades text)
SQL SECURITY INVOKER
  INSERT INTO node_rule VALUES (p_type, p_no, p_trigger_count, p_digested, p_cascades) //

-- Follows the triggers and the nodes. Raises LE020 if the tables are not those that the script was written for.
DROP PROCEDURE IF EXISTS lease_guard.complete_guard //
CREATE PROCEDURE lease_guard.complete_guard(p_type varchar(64), p_definition char(8), p_id_sql text)
SQL SECURITY INVOKER
BEGIN
  DECLARE v_no int DEFAULT 0;
  DECLARE v_table, v_code, v_finding, v_annex, v_last_slot text;

  UPDATE node SET joins_sql = '' WHERE type = p_type AND no = 0;
  REPEAT
    SET v_no = v_no + 1;
    UPDATE node n JOIN node p ON p.type = n.type AND p.no = n.parent
       SET n.joins_sql = CONCAT(p.joins_sql, ' STRAIGHT_JOIN `', REPLACE(n.table_schema, '`', '``'), '`.`',
                                REPLACE(n.table_name, '`', '``'), '` t', n.no, ' ON ', n.on_sql)
     WHERE n.type = p_type AND n.no = v_no;
  UNTIL ROW_COUNT() = 0 END REPEAT;
  CALL read_annex(p_type, v_annex);
  CALL list_slots(p_type, 'no = 4096', v_last_slot);
  IF v_last_slot IS NULL THEN
    CALL run_sql(CONCAT('INSERT IGNORE INTO slot', v_annex, ' SELECT ', QUOTE(p_type), ', j.ord - 1, '''' FROM JSON_TABLE(',
                        'CONCAT(''[0'', REPEAT('',0'', 4096), '']''), ''$[*]'' COLUMNS (ord FOR ORDINALITY)) j'));
  END IF;
  CALL run_sql(CONCAT('CREATE OR REPLACE DEFINER = CURRENT_USER SQL SECURITY DEFINER VIEW lease_guard.probe_',
                      LEFT(SHA2(p_type, 256), 16), ' AS SELECT no FROM lease_guard.slot', v_annex));
  UPDATE guard SET definition = p_definition, id_sql = p_id_sql WHERE type = p_type;
  COMMIT;
  CALL find_damage(p_type, v_table, v_code, v_finding);
  COMMIT;
  CALL refuse(IF(v_code IS NULL, NULL, CONCAT_WS(': ', v_table, v_finding)));
END //

-- Follows suspend_guard and the removal of the triggers. p_kept is the key of its successor, or NULL.
DROP PROCEDURE IF EXISTS lease_guard.forget_guard //
CREATE PROCEDURE lease_guard.forget_guard(p_type varchar(64), p_schema varchar(64), p_kept varchar(64))
SQL SECURITY INVOKER
BEGIN
  DECLARE v_key varchar(64);

  REPEAT
    SELECT MAX(guard_key) INTO v_key FROM guards
     WHERE type = p_type AND COALESCE(table_schema, p_schema) = p_schema AND NOT guard_key <=> p_kept;
    CALL run_sql(COALESCE(CONCAT('DROP VIEW IF EXISTS lease_guard.probe_', LEFT(SHA2(v_key, 256), 16)), 'DO 0'));
    CALL delete_slots(v_key);
    DELETE FROM guard WHERE type = v_key;
    DELETE FROM home WHERE type = v_key;
  UNTIL v_key IS NULL END REPEAT;
  DELETE FROM ignored_table WHERE home = p_schema AND type = p_type AND (p_kept IS NULL OR unread_key <> '');
  COMMIT;
END //

INSERT IGNORE INTO lease_guard.version VALUES (3) //
