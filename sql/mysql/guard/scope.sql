-- Which guard a name means, and which rows a pin of it covers.

-- A name is <type>@<database>, or a type that only one database guards. Returns the guard's key, or else the cause.
DROP PROCEDURE IF EXISTS lease_guard.find_guard //
CREATE PROCEDURE lease_guard.find_guard(p_name text, OUT o_key varchar(64), OUT o_cause text) SQL SECURITY INVOKER
BEGIN
  DECLARE v_homes int;
  DECLARE v_example text;

  SELECT MAX(g.guard_key), COUNT(DISTINCT g.table_schema), CONCAT(MIN(g.table_schema), ' and ', MAX(g.table_schema))
    INTO o_key, v_homes, v_example FROM guards g
   WHERE CAST(p_name AS BINARY) IN (CAST(g.type AS BINARY), CAST(g.name AS BINARY));
  IF v_homes > 1 THEN
    SET o_key = NULL, o_cause = CONCAT(v_homes, ' databases guard ', p_name, ', such as ', v_example,
                                       ': connect to one of them, with a client of 0.4.0 or later');
  ELSEIF o_key IS NULL THEN
    SET o_cause = CONCAT('no guard has the type ', LEFT(p_name, 200));
  END IF;
END //

-- The FROM clause that yields a node's rows as t<no>. A pin of the whole table has every row of an owned node, also
-- one whose link is NULL or leads nowhere, so the joins begin at the last such node on the way.
DROP PROCEDURE IF EXISTS lease_guard.build_rows_sql //
CREATE PROCEDURE lease_guard.build_rows_sql(p_type varchar(64), p_no int, p_is_whole boolean, OUT o_sql mediumtext)
SQL SECURITY INVOKER
BEGIN
  IF p_is_whole THEN
    SELECT CONCAT('`', REPLACE(o.table_schema, '`', '``'), '`.`', REPLACE(o.table_name, '`', '``'), '` t', o.no,
                  SUBSTRING(n.joins_sql, CHAR_LENGTH(o.joins_sql) + 1))
      INTO o_sql FROM node n JOIN node o ON o.type = n.type AND o.is_owned
     WHERE n.type = p_type AND n.no = p_no AND LEFT(n.joins_sql, CHAR_LENGTH(o.joins_sql)) = o.joins_sql
     ORDER BY o.no DESC LIMIT 1;
  ELSE
    CALL build_roots_sql(p_type, 'STRAIGHT_JOIN', o_sql);
    SELECT CONCAT(o_sql, joins_sql) INTO o_sql FROM node WHERE type = p_type AND no = p_no;
  END IF;
END //
