-- What verify compares instead of the digest, at a cost that does not depend on the number of rows.
--
-- Covered rows can change without a trigger in four ways. A cascade meets a trigger on the table that it starts from.
-- TRUNCATE removes a witness: a covered row of each table, which no insert can bring back. DDL shows in the catalog.
-- A definer that may no longer read the slots fails the guard's probe. In any doubt, the digest decides.
--
-- The catalog is slow, and hides an exchanged partition. But MySQL prepares a statement again after any DDL on its tables.
-- So a session keeps the witnesses' query prepared, and needs neither catalog nor digest until that happens.

-- A hash of when the pin's tables were last altered, and one of their triggers. The former has only whole seconds, so it
-- includes the columns and foreign keys of a table that was altered about p_since or later. MySQL records when an
-- ALTER TABLE began, so one that outlasts a seal can have the time of the one before; there, every table's are included.
DROP PROCEDURE IF EXISTS lease_guard.read_catalog //
CREATE PROCEDURE lease_guard.read_catalog(p_fence bigint, p_since bigint, OUT o_tables char(64), OUT o_triggers char(64))
SQL SECURITY INVOKER
BEGIN
  DECLARE v_schema, v_table varchar(64) CHARSET utf8mb3 COLLATE utf8mb3_bin;
  DECLARE v_altered, v_columns, v_keys bigint;
  DECLARE v_triggers text;
  DECLARE guarded CURSOR FOR
    SELECT DISTINCT n.table_schema, n.table_name FROM pinned_type t STRAIGHT_JOIN node n ON n.type = t.type
     WHERE t.fence = p_fence ORDER BY 1, 2;
  DECLARE EXIT HANDLER FOR NOT FOUND BEGIN END;

  SET o_tables = '', o_triggers = '';
  OPEN guarded;
  LOOP
    FETCH guarded INTO v_schema, v_table;
    SELECT MAX(UNIX_TIMESTAMP(create_time)), NULL, NULL INTO v_altered, v_columns, v_keys
      FROM information_schema.tables WHERE table_schema = v_schema AND table_name = v_table;
    IF (v_altered < p_since - 1) IS NOT TRUE /*!80000 OR true */ THEN
      SELECT SUM(CRC32(CONCAT_WS(',', ordinal_position, HEX(column_name), HEX(column_type), HEX(collation_name),
                                 HEX(is_nullable), HEX(generation_expression))))
        INTO v_columns FROM information_schema.columns WHERE table_schema = v_schema AND table_name = v_table;
      SELECT SUM(CRC32(CONCAT_WS(',', HEX(constraint_name), HEX(delete_rule), HEX(update_rule)))) INTO v_keys
        FROM information_schema.referential_constraints WHERE constraint_schema = v_schema AND table_name = v_table;
    END IF;
    SELECT SUM(CRC32(CONCAT_WS(',', HEX(trigger_name), HEX(definer), UNIX_TIMESTAMP(created)))) INTO v_triggers
      FROM information_schema.triggers
     WHERE event_object_schema = v_schema AND event_object_table = v_table AND LEFT(trigger_name, 12) = 'lease_guard_';
    SET o_tables = SHA2(CONCAT_WS(',', o_tables, v_altered, v_columns, v_keys), 256),
        o_triggers = SHA2(CONCAT_WS(',', o_triggers, v_triggers), 256);
  END LOOP;
END //

-- The condition that reads a guard's probe: a view of the slots that runs as the definer of its triggers. These admit
-- every edit if that account may not read the slots, so that a restored copy takes writes. Those of 0.3.0 fail instead.
DROP PROCEDURE IF EXISTS lease_guard.build_probe_sql //
CREATE PROCEDURE lease_guard.build_probe_sql(p_type varchar(64), OUT o_sql text) SQL SECURITY INVOKER
  SET o_sql = IF(p_type LIKE '%@%', CONCAT('EXISTS (SELECT 1 FROM probe_', LEFT(SHA2(p_type, 256), 16), ')'), NULL) //

-- A table whose covered rows can change unseen by triggers, witnesses and the catalog. o_key is a cascading foreign key
-- that the guard does not know, or NULL for a table with partitions, which can be exchanged.
DROP PROCEDURE IF EXISTS lease_guard.find_bypass //
CREATE PROCEDURE lease_guard.find_bypass(p_type varchar(64), OUT o_table text, OUT o_key text) SQL SECURITY INVOKER
BEGIN
  DECLARE v_schema, v_table varchar(64) CHARSET utf8mb3 COLLATE utf8mb3_bin;
  DECLARE v_known, v_followed text;
  DECLARE nodes CURSOR FOR
    SELECT n.table_schema, n.table_name, COALESCE(r.cascades, '[]'),
           (SELECT GROUP_CONCAT(HEX(f.foreign_key)) FROM node f
             WHERE f.type = n.type AND r.no IS NULL
               AND (f.no = n.no AND f.role = 'child' OR f.parent = n.no AND f.role = 'reference'))
      FROM node n LEFT JOIN node_rule r ON r.type = n.type AND r.no = n.no WHERE n.type = p_type ORDER BY n.no;
  DECLARE EXIT HANDLER FOR NOT FOUND BEGIN END;

  OPEN nodes;
  WHILE o_key IS NULL DO
    FETCH nodes INTO v_schema, v_table, v_known, v_followed;
    -- The same form as in coordinator/cli/guard/mysql/mysql_cascades.c.
    SELECT MAX(CONVERT(c.constraint_name USING utf8mb4)) INTO o_key
      FROM information_schema.referential_constraints c
      JOIN (SELECT HEX(constraint_name) AS name, GROUP_CONCAT(column_name ORDER BY ordinal_position) AS column_names
              FROM information_schema.key_column_usage
             WHERE table_schema = v_schema AND table_name = v_table AND referenced_table_name IS NOT NULL GROUP BY 1) k
        ON k.name = HEX(c.constraint_name)
     WHERE c.constraint_schema = v_schema AND c.table_name = v_table
       AND (c.delete_rule IN ('CASCADE', 'SET NULL') OR c.update_rule IN ('CASCADE', 'SET NULL'))
       AND NOT FIND_IN_SET(k.name, CONVERT(COALESCE(v_followed, '') USING ascii))
       AND NOT JSON_CONTAINS(v_known, JSON_QUOTE(CONCAT_WS('/',
             CONVERT(k.column_names USING utf8mb4), CONVERT(c.referenced_table_name USING utf8mb4),
             CONVERT(c.delete_rule USING utf8mb4), CONVERT(c.update_rule USING utf8mb4))));
    IF o_key IS NOT NULL OR EXISTS (SELECT 1 FROM information_schema.partitions
                                     WHERE table_schema = v_schema AND table_name = v_table
                                       AND partition_name IS NOT NULL) THEN
      SET o_table = CONCAT(v_schema, '.', v_table);
    END IF;
  END WHILE;
END //

-- Whether rows of the pin can change in a way that neither the witnesses nor the catalog show, and whether even without DDL.
DROP PROCEDURE IF EXISTS lease_guard.needs_digest //
CREATE PROCEDURE lease_guard.needs_digest(p_fence bigint, OUT o_is_needed boolean, OUT o_is_always boolean)
SQL SECURITY INVOKER
BEGIN
  DECLARE v_type, v_table, v_key text;
  DECLARE types CURSOR FOR SELECT type FROM pinned_type WHERE fence = p_fence;
  DECLARE EXIT HANDLER FOR NOT FOUND BEGIN END;

  SET o_is_needed = false, o_is_always = false;
  OPEN types;
  WHILE NOT o_is_always DO
    FETCH types INTO v_type;
    CALL find_bypass(v_type, v_table, v_key);
    SET o_is_needed = o_is_needed OR v_table IS NOT NULL, o_is_always = v_key IS NOT NULL;
  END WHILE;
END //

-- A condition that holds while a node has a certain one of the pin's rows, or NULL if the pin covers none there.
DROP PROCEDURE IF EXISTS lease_guard.choose_witness //
CREATE PROCEDURE lease_guard.choose_witness(p_fence bigint, p_type varchar(64), p_no int, OUT o_sql mediumtext)
SQL SECURITY INVOKER
BEGIN
  DECLARE v_hash binary(32);
  DECLARE v_is_whole, v_is_owned boolean;
  DECLARE v_table, v_match_sql, v_rows_sql mediumtext;
  DECLARE parts CURSOR FOR SELECT hash FROM part WHERE fence = p_fence AND type = p_type AND digest_sql IS NOT NULL;
  DECLARE EXIT HANDLER FOR NOT FOUND BEGIN END;

  -- v_match_sql yields a row's key as a condition with literals.
  SELECT MAX(CONCAT('`', REPLACE(table_schema, '`', '``'), '`.`', REPLACE(table_name, '`', '``'), '`')), MAX(is_owned),
         CONCAT('CONCAT_WS('' AND '', ', GROUP_CONCAT(CONCAT(
           'CONCAT(', QUOTE(CONCAT(name, ' = ')), ', ',
           CASE WHEN kind LIKE 'number%' THEN CONCAT('t', p_no, '.', name)
                WHEN kind LIKE 'binary%' THEN CONCAT('''X'''''', HEX(t', p_no, '.', name, '), ''''''''')
                ELSE CONCAT('''_utf8mb4 X'''''', HEX(CONVERT(t', p_no, '.', name, ' USING utf8mb4)), ''''''''') END,
           ')')), ')')
    INTO v_table, v_is_owned, v_match_sql
    FROM (SELECT n.table_schema, n.table_name, n.is_owned, CONCAT('`', REPLACE(j.name, '`', '``'), '`') AS name,
                 JSON_UNQUOTE(JSON_EXTRACT(n.column_kinds, CONCAT('$[', j.ord - 1, ']'))) AS kind
            FROM node n, JSON_TABLE(n.column_names, '$[*]' COLUMNS (
                           ord FOR ORDINALITY, name varchar(64) CHARSET utf8mb4 COLLATE utf8mb4_bin PATH '$')) j
           WHERE n.type = p_type AND n.no = p_no AND j.ord <= n.key_size) k;
  OPEN parts;
  WHILE o_sql IS NULL DO
    FETCH parts INTO v_hash;
    SELECT ids, ids IS NULL INTO @lease_guard_ids, v_is_whole FROM part WHERE fence = p_fence AND hash = v_hash;
    CALL build_rows_sql(p_type, p_no, v_is_whole, v_rows_sql);
    CALL run_sql(CONCAT('SELECT (SELECT ', IF(v_is_whole AND v_is_owned, '''true''', v_match_sql), ' FROM ', v_rows_sql,
                        ' LIMIT 1) INTO @lease_guard_result'));
    SET o_sql = CONCAT('EXISTS (SELECT 1 FROM ', v_table, ' WHERE ', CONVERT(@lease_guard_result USING utf8mb4), ')');
  END WHILE;
END //

-- Comes before the digest, so that a change in between causes doubt. The caller commits.
DROP PROCEDURE IF EXISTS lease_guard.record_witnesses //
CREATE PROCEDURE lease_guard.record_witnesses(p_fence bigint) SQL SECURITY INVOKER
BEGIN
  DECLARE v_since bigint DEFAULT UNIX_TIMESTAMP();
  DECLARE v_no int;
  DECLARE v_type, v_probe, v_tables, v_triggers text;
  DECLARE v_name, v_one, v_all mediumtext;
  DECLARE v_needs_digest, v_is_always, v_is_covered boolean;
  DECLARE nodes CURSOR FOR
    SELECT n.type, n.no, n.role <> 'cascade',
           CONCAT('`', REPLACE(n.table_schema, '`', '``'), '`.`', REPLACE(n.table_name, '`', '``'), '`')
      FROM pinned_type t STRAIGHT_JOIN node n ON n.type = t.type WHERE t.fence = p_fence;

  CALL read_catalog(p_fence, v_since, v_tables, v_triggers);
  CALL needs_digest(p_fence, v_needs_digest, v_is_always);
  BEGIN
    DECLARE EXIT HANDLER FOR NOT FOUND BEGIN END;
    OPEN nodes;
    LOOP
      FETCH nodes INTO v_type, v_no, v_is_covered, v_name;
      SET v_one = NULL;
      IF v_is_covered THEN
        CALL choose_witness(p_fence, v_type, v_no, v_one);
      END IF;
      SET v_one = COALESCE(v_one, CONCAT('NOT EXISTS (SELECT 1 FROM ', v_name, ' WHERE false)'));   -- for its DDL
      CALL build_probe_sql(v_type, v_probe);
      SET v_all = CONCAT_WS(' AND ', v_all, v_one, IF(v_no = 0, v_probe, NULL));
    END LOOP;
  END;
  REPLACE INTO witness VALUES (p_fence, v_since, IF(v_needs_digest, NULL, v_tables), v_triggers,
                               CONCAT('SELECT ', COALESCE(NULLIF(v_all, ''), 'true'), ' INTO @lease_guard_result'));
END //

-- Why a sealed pin's basis has changed although no trigger said so, or NULL. After a harmless ALTER TABLE, each session
-- computes the digest once, and remembers in @lease_guard_compared that the rows were the same under that catalog.
--
-- @lease_guard_passed counts the session's transactions that have passed since the query was prepared. The first one's
-- snapshot may be older than the DDL, so it takes two. A savepoint tells the second from the first.
DROP PROCEDURE IF EXISTS lease_guard.check_witnesses //
CREATE PROCEDURE lease_guard.check_witnesses(p_fence bigint, p_digest char(64), OUT o_change text) SQL SECURITY INVOKER
this: BEGIN
  DECLARE v_since, v_before, v_after bigint;
  DECLARE v_passed int DEFAULT COALESCE(@lease_guard_passed, 0);
  DECLARE v_sealed_tables, v_sealed_triggers, v_query, v_tables, v_triggers, v_memo text;
  DECLARE v_needs_digest, v_is_always boolean DEFAULT false;

  SET @lease_guard_passed = 0;
  SELECT MAX(since), MAX(tables_hash), MAX(triggers_hash), MAX(SHA2(CONCAT(p_fence, p_digest, rows_sql), 256))
    INTO v_since, v_sealed_tables, v_sealed_triggers, v_query FROM witness WHERE fence = p_fence;
  IF v_query IS NOT NULL THEN
    BEGIN
      -- A column or table is gone or was rebuilt after the caller's snapshot, or the probe has failed. 1243: the
      -- session has dropped the statement.
      DECLARE EXIT HANDLER FOR 1045, 1054, 1142, 1143, 1146, 1243, 1267, 1356, 1412, 1449
        SET @lease_guard_query = NULL;
      IF NOT HEX(v_query) <=> HEX(@lease_guard_query) THEN
        SET v_passed = 0, @lease_guard_query = NULL;
        SELECT rows_sql INTO @lease_guard_sql FROM witness WHERE fence = p_fence;
        PREPARE lease_guard_witnesses FROM @lease_guard_sql;
        SET @lease_guard_query = v_query;
      END IF;
      /*!80000 SELECT MAX(variable_value) INTO v_before FROM performance_schema.session_status
                WHERE variable_name = 'Com_stmt_reprepare' */ /*M! DO 0 */;
      EXECUTE lease_guard_witnesses;
      /*!80000 SELECT MAX(variable_value) INTO v_after FROM performance_schema.session_status
                WHERE variable_name = 'Com_stmt_reprepare' */ /*M! DO 0 */;
      SET v_passed = IF(v_before = v_after, v_passed, 0);
      IF @lease_guard_result AND v_passed = 2 THEN
        SET @lease_guard_passed = 2;
        LEAVE this;
      ELSEIF @lease_guard_result THEN
        CALL read_catalog(p_fence, v_since, v_tables, v_triggers);
        SET v_memo = IF(v_triggers = v_sealed_triggers, SHA2(CONCAT(p_fence, p_digest, v_tables), 256), NULL);
      END IF;
    END;
  END IF;
  IF v_memo IS NULL OR v_before <> v_after
     OR (v_tables = v_sealed_tables OR HEX(v_memo) = HEX(@lease_guard_compared)) IS NOT TRUE THEN
    CALL find_change(p_fence, p_digest, o_change);
    IF o_change IS NOT NULL OR v_memo IS NULL THEN LEAVE this; END IF;
    CALL needs_digest(p_fence, v_needs_digest, v_is_always);
    SET @lease_guard_compared = IF(v_needs_digest, NULL, v_memo);
  END IF;
  IF v_after IS NOT NULL AND NOT v_is_always THEN
    BEGIN
      DECLARE EXIT HANDLER FOR 1305 SET v_passed = v_passed + 1;
      RELEASE SAVEPOINT lease_guard_passed;
    END;
    SAVEPOINT lease_guard_passed;
    SET @lease_guard_passed = GREATEST(v_passed, 1);
  END IF;
END //
