-- What became of each file, and the calls for many references at once. It works as ../gate/fates.sql does, and follows outbox.sql.
--
-- Replacing a procedure would fail the application's calls, so leasehold_withdraw and leasehold_reference know nothing of the
-- quarantine. Instead, a waiting purge has the serial 0, for which they leave it alone.

DELIMITER //

CREATE TABLE IF NOT EXISTS leasehold_fate (
  kind       varchar(32) CHARACTER SET ascii COLLATE ascii_bin,
  name       varbinary(1200),
  fate       varchar(11) CHARACTER SET ascii NOT NULL,
  decided_at datetime(6) NOT NULL COMMENT 'UTC',
  reason     text,
  PRIMARY KEY (kind, name),
  KEY by_time (fate, decided_at)
) ENGINE = InnoDB ROW_FORMAT = DYNAMIC CHARACTER SET utf8mb4 COLLATE utf8mb4_bin //

-- Locks the keys in order, and makes each waiting purge a check that is due now. The caller removes the rows without a due_at.
CREATE PROCEDURE leasehold_outbox_lock_keys(p_kind varchar(32) CHARSET ascii COLLATE ascii_bin, p_keys longtext CHARSET utf8mb4)
SQL SECURITY INVOKER
BEGIN
  CALL leasehold_outbox_check_keys(p_kind, p_keys);
  /*M! SET STATEMENT innodb_snapshot_isolation = OFF FOR */
  INSERT INTO leasehold_outbox (kind, name)
  SELECT p_kind, k.item
    FROM JSON_TABLE(p_keys, '$[*]' COLUMNS (item varchar(1200) CHARSET utf8mb4 COLLATE utf8mb4_bin PATH '$')) k
   /*!80000 WHERE IF(@@transaction_isolation = 'READ-COMMITTED', (SELECT COUNT(*) FROM leasehold_outbox v WHERE v.kind = ''), 0) >= 0 */
   /*M! WHERE (SELECT COUNT(*) FROM leasehold_forwarder v WHERE v.kind = '') >= 0 */
   ORDER BY CAST(k.item AS BINARY)
  ON DUPLICATE KEY UPDATE payload = IF(serial <=> 0, NULL, payload), due_at = IF(serial <=> 0, UTC_TIMESTAMP(6), due_at);
END //

-- As leasehold_reference for each key. Returns the keys with their verdicts, in any order.
CREATE PROCEDURE leasehold_reference_all(p_kind varchar(32) CHARSET ascii COLLATE ascii_bin, p_keys longtext CHARSET utf8mb4)
SQL SECURITY INVOKER
BEGIN
  CALL leasehold_outbox_lock_keys(p_kind, p_keys);
  SELECT o.name,
         CASE WHEN o.serial IS NOT NULL THEN IF(o.has_begun, 'too_late', 'sent') WHEN o.due_at IS NULL THEN 'none' ELSE 'withdrawn' END AS verdict
    FROM (SELECT DISTINCT CAST(j.item AS BINARY) AS item
            FROM JSON_TABLE(p_keys, '$[*]' COLUMNS (item varchar(1200) CHARSET utf8mb4 COLLATE utf8mb4_bin PATH '$')) j) k
    STRAIGHT_JOIN leasehold_outbox o FORCE INDEX (PRIMARY) ON o.kind = p_kind AND o.name = k.item FOR UPDATE;
  DELETE o FROM (SELECT DISTINCT CAST(j.item AS BINARY) AS item
            FROM JSON_TABLE(p_keys, '$[*]' COLUMNS (item varchar(1200) CHARSET utf8mb4 COLLATE utf8mb4_bin PATH '$')) j) k
    STRAIGHT_JOIN leasehold_outbox o FORCE INDEX (PRIMARY) ON o.kind = p_kind AND o.name = k.item
   WHERE o.serial IS NULL;
END //

-- Those of the keys that have a row. It takes no lock.
CREATE PROCEDURE leasehold_queued(p_kind varchar(32) CHARSET ascii COLLATE ascii_bin, p_keys longtext CHARSET utf8mb4)
SQL SECURITY INVOKER
  SELECT o.name
    FROM (SELECT DISTINCT CAST(j.item AS BINARY) AS item
            FROM JSON_TABLE(p_keys, '$[*]' COLUMNS (item varchar(1200) CHARSET utf8mb4 COLLATE utf8mb4_bin PATH '$')) j) k
    STRAIGHT_JOIN leasehold_outbox o FORCE INDEX (PRIMARY) ON o.kind = p_kind AND o.name = k.item //

-- The fates are read with locks, because the caller's snapshot may be older than they are.
CREATE PROCEDURE leasehold_confirm(p_kind varchar(32) CHARSET ascii COLLATE ascii_bin, p_keys longtext CHARSET utf8mb4, p_seconds double)
SQL SECURITY INVOKER
BEGIN
  DECLARE v_since datetime(6) DEFAULT UTC_TIMESTAMP(6) - INTERVAL CAST(p_seconds * 1000000 AS SIGNED) MICROSECOND;
  CALL leasehold_outbox_lock_keys(p_kind, p_keys);
  SELECT o.name
    FROM (SELECT DISTINCT CAST(j.item AS BINARY) AS item
            FROM JSON_TABLE(p_keys, '$[*]' COLUMNS (item varchar(1200) CHARSET utf8mb4 COLLATE utf8mb4_bin PATH '$')) j) k
    STRAIGHT_JOIN leasehold_outbox o FORCE INDEX (PRIMARY) ON o.kind = p_kind AND o.name = k.item
    LEFT JOIN leasehold_fate f FORCE INDEX (PRIMARY) ON f.kind = p_kind AND f.name = o.name
   WHERE o.has_begun OR f.fate = 'deleted' AND f.decided_at >= v_since LOCK IN SHARE MODE;
  DELETE o FROM (SELECT DISTINCT CAST(j.item AS BINARY) AS item
            FROM JSON_TABLE(p_keys, '$[*]' COLUMNS (item varchar(1200) CHARSET utf8mb4 COLLATE utf8mb4_bin PATH '$')) j) k
    STRAIGHT_JOIN leasehold_outbox o FORCE INDEX (PRIMARY) ON o.kind = p_kind AND o.name = k.item
   WHERE o.due_at IS NULL;
END //

-- The lock comes before the removal, because a search for a missing row would lock a gap.
CREATE PROCEDURE leasehold_remember(
  p_kind varchar(32) CHARSET ascii COLLATE ascii_bin, p_keys longtext CHARSET utf8mb4, p_fate varchar(11) CHARSET ascii,
  p_reason text CHARSET utf8mb4) SQL SECURITY INVOKER
BEGIN
  IF p_fate = 'restored' THEN
    CALL leasehold_outbox_lock_keys(p_kind, p_keys);
    DELETE o FROM (SELECT DISTINCT CAST(j.item AS BINARY) AS item
            FROM JSON_TABLE(p_keys, '$[*]' COLUMNS (item varchar(1200) CHARSET utf8mb4 COLLATE utf8mb4_bin PATH '$')) j) k
      STRAIGHT_JOIN leasehold_outbox o FORCE INDEX (PRIMARY) ON o.kind = p_kind AND o.name = k.item
     WHERE NOT o.is_sent;
  END IF;
  INSERT INTO leasehold_fate (kind, name, fate, decided_at, reason)
  SELECT p_kind, k.item, p_fate, UTC_TIMESTAMP(6), p_reason
    FROM JSON_TABLE(p_keys, '$[*]' COLUMNS (item varchar(1200) CHARSET utf8mb4 COLLATE utf8mb4_bin PATH '$')) k
   ORDER BY CAST(k.item AS BINARY)
  ON DUPLICATE KEY UPDATE fate = p_fate, decided_at = UTC_TIMESTAMP(6), reason = p_reason;
END //

-- The plain read spares the usual call all locks.
CREATE PROCEDURE leasehold_outbox_forget_fates() SQL SECURITY INVOKER
BEGIN
  DECLARE v_before datetime(6) DEFAULT UTC_TIMESTAMP(6) - INTERVAL 400 DAY;
  DECLARE v_old int;
  SELECT COUNT(*) INTO v_old
    FROM (SELECT 1 FROM leasehold_fate WHERE fate IN ('kept', 'restored', 'deleted') AND decided_at < v_before LIMIT 1000) q;
  IF v_old > 0 THEN
    DELETE FROM leasehold_fate WHERE fate IN ('kept', 'restored', 'deleted') AND decided_at < v_before
     ORDER BY fate, decided_at, kind, name LIMIT v_old;
  END IF;
END //

DELIMITER ;
