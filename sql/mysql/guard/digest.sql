-- The digest of the covered values, which tells attempts apart and reveals changes that fire no trigger.
-- It sums 128 bits of each row's SHA-256, so it depends neither on the order of rows nor on how they were split.

-- The FROM clause that yields, as t0, the guarded rows of the ids in @lease_guard_ids.
DROP PROCEDURE IF EXISTS lease_guard.build_roots_sql //
CREATE PROCEDURE lease_guard.build_roots_sql(p_type varchar(64), p_join text, OUT o_sql text) SQL SECURITY INVOKER
  SELECT CONCAT('JSON_TABLE(@lease_guard_ids, ''$[*]'' COLUMNS (id text CHARSET utf8mb4 PATH ''$'')) j ', p_join,
                ' `', REPLACE(table_schema, '`', '``'), '`.`', REPLACE(table_name, '`', '``'), '` t0 ON ', on_sql)
    INTO o_sql FROM node WHERE type = p_type AND no = 0 //

-- Encodes a node's row without ambiguity, and whatever the session's time zone. p_column_names NULL: all columns.
DROP PROCEDURE IF EXISTS lease_guard.build_row_sql //
CREATE PROCEDURE lease_guard.build_row_sql(
  p_schema varchar(64) CHARSET utf8mb3 COLLATE utf8mb3_bin, p_table varchar(64) CHARSET utf8mb3 COLLATE utf8mb3_bin,
  p_no int, p_column_names text, OUT o_sql mediumtext) SQL SECURITY INVOKER
  SELECT CONCAT('CONCAT_WS('','', ''', HEX(p_table), ''', ', GROUP_CONCAT(
           'COALESCE(',
           REPLACE(CASE WHEN data_type = 'timestamp' THEN 'UNIX_TIMESTAMP(?)'
                        WHEN data_type = 'float' THEN 'CONCAT(? + 0e0)'
                        WHEN data_type = 'json' OR character_octet_length > 1000 THEN 'SHA2(CAST(? AS BINARY), 256)'
                        ELSE 'HEX(CAST(? AS BINARY))' END,
                   '?', CONCAT('t', p_no, '.`', REPLACE(CONVERT(column_name USING utf8mb4), '`', '``'), '`')),
           ', ''-'')' ORDER BY HEX(column_name) SEPARATOR ', '), ')')
    INTO o_sql FROM information_schema.columns
   WHERE table_schema = p_schema AND table_name = p_table
     AND (p_column_names IS NULL OR JSON_CONTAINS(p_column_names, JSON_QUOTE(CONVERT(column_name USING utf8mb4)))) //

-- The statement that sums a part. A pin keeps it, so a column that is added during the run changes nothing.
DROP PROCEDURE IF EXISTS lease_guard.build_digest_sql //
CREATE PROCEDURE lease_guard.build_digest_sql(p_type varchar(64), p_is_whole boolean, OUT o_sql mediumtext)
SQL SECURITY INVOKER
BEGIN
  DECLARE v_no int;
  DECLARE v_schema, v_table, v_names text;
  DECLARE v_from, v_row, v_rows mediumtext;
  -- A guard of version 1 has no rules.
  DECLARE nodes CURSOR FOR
    SELECT n.no, n.table_schema, n.table_name, IF(n.no = 0 AND r.no IS NULL, n.column_names, r.digested)
      FROM node n LEFT JOIN node_rule r ON r.type = n.type AND r.no = n.no
     WHERE n.type = p_type AND n.role <> 'cascade' ORDER BY n.no;
  -- The LIMIT keeps the optimizer from merging the subquery, which would hash each row twice. Without the LEFT,
  -- the cast would spend an eighth of the time on a warning for each row.
  DECLARE EXIT HANDLER FOR NOT FOUND SET o_sql = CONCAT(
    'SELECT COALESCE(SUM(CAST(CONV(LEFT(d.hash, 16), 16, 10) AS UNSIGNED)), 0),',
    ' COALESCE(SUM(CAST(CONV(RIGHT(d.hash, 16), 16, 10) AS UNSIGNED)), 0)',
    ' INTO @lease_guard_high, @lease_guard_low FROM (', v_rows, ' LIMIT 9223372036854775807) d');

  OPEN nodes;
  LOOP
    FETCH nodes INTO v_no, v_schema, v_table, v_names;
    CALL build_rows_sql(p_type, v_no, p_is_whole, v_from);
    CALL build_row_sql(v_schema, v_table, v_no, v_names, v_row);
    IF v_row IS NULL THEN
      SIGNAL SQLSTATE 'LE022' SET MESSAGE_TEXT = 'a guarded table is being replaced';
    END IF;
    SET v_rows = CONCAT_WS(' UNION ALL ', v_rows, CONCAT(
      'SELECT CAST(LEFT(SHA2(', v_row, ', 256), 32) AS BINARY(32)) AS hash FROM ', v_from));
  END LOOP;
END //

-- Reads all covered rows, without locking them.
DROP PROCEDURE IF EXISTS lease_guard.compute_digest //
CREATE PROCEDURE lease_guard.compute_digest(p_fence bigint, OUT o_digest char(64)) SQL SECURITY INVOKER
BEGIN
  DECLARE v_hash binary(32);
  DECLARE v_sql mediumtext;
  DECLARE v_high, v_low decimal(65) DEFAULT 0;
  DECLARE parts CURSOR FOR SELECT hash FROM part WHERE fence = p_fence AND digest_sql IS NOT NULL;
  DECLARE EXIT HANDLER FOR NOT FOUND SET o_digest = SHA2(CONCAT(v_high, ',', v_low), 256), @lease_guard_ids = NULL;

  OPEN parts;
  LOOP
    FETCH parts INTO v_hash;
    SELECT ids, digest_sql INTO @lease_guard_ids, v_sql FROM part WHERE fence = p_fence AND hash = v_hash;
    CALL run_sql(v_sql);
    SET v_high = v_high + @lease_guard_high, v_low = v_low + @lease_guard_low;
  END LOOP;
END //

-- Why a sealed pin's basis has changed although no trigger said so, or NULL. Raises 40001 if the caller's snapshot
-- cannot tell, because OPTIMIZE TABLE looks like TRUNCATE to it.
DROP PROCEDURE IF EXISTS lease_guard.find_change //
CREATE PROCEDURE lease_guard.find_change(p_fence bigint, p_digest char(64), OUT o_change text) SQL SECURITY INVOKER
BEGIN
  DECLARE v_type, v_table, v_code, v_finding text;
  DECLARE v_digest char(64);
  DECLARE types CURSOR FOR SELECT type FROM pinned_type WHERE fence = p_fence;
  DECLARE EXIT HANDLER FOR 1054, 1146 SET o_change = 'a guarded column or table is gone';
  DECLARE EXIT HANDLER FOR 1412 SIGNAL SQLSTATE '40001'
    SET MYSQL_ERRNO = 1412, MESSAGE_TEXT = 'a guarded table was rebuilt after this transaction began; retry the transaction';

  BEGIN
    DECLARE EXIT HANDLER FOR NOT FOUND BEGIN END;
    OPEN types;
    WHILE o_change IS NULL DO
      FETCH types INTO v_type;
      CALL find_damage(v_type, v_table, v_code, v_finding);
      SET o_change = IF(v_code IS NULL, NULL, CONCAT_WS(': ', v_table, v_finding));
    END WHILE;
  END;
  IF o_change IS NULL THEN
    CALL compute_digest(p_fence, v_digest);
    SET o_change = IF(v_digest = p_digest, NULL, 'covered rows differ, after a change that fires no trigger');
  END IF;
END //
