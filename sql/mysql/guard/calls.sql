-- The calls that holders and operators make; see docs/tables/own-database.md. They run with the privileges of the login that
-- installed them. The other procedures run with the caller's, so EXECUTE on lease_guard.* gives access to no table.

-- Dynamic SQL exchanges values through user variables, whose names all begin with lease_guard_.
DROP PROCEDURE IF EXISTS lease_guard.run_sql //
CREATE PROCEDURE lease_guard.run_sql(p_sql longtext) SQL SECURITY INVOKER
BEGIN
  SET @lease_guard_sql = p_sql;
  PREPARE lease_guard_statement FROM @lease_guard_sql;
  EXECUTE lease_guard_statement;
  DEALLOCATE PREPARE lease_guard_statement;
END //

DROP PROCEDURE IF EXISTS lease_guard.require_argument //
CREATE PROCEDURE lease_guard.require_argument(p_is_valid boolean, p_rule text) SQL SECURITY INVOKER
BEGIN
  DECLARE v_message varchar(128) DEFAULT CONCAT('invalid argument: ', p_rule);

  IF p_is_valid IS NOT TRUE THEN
    SIGNAL SQLSTATE '22023' SET MESSAGE_TEXT = v_message;
  END IF;
END //

DROP PROCEDURE IF EXISTS lease_guard.require_grant //
CREATE PROCEDURE lease_guard.require_grant(p_fence bigint, p_claim_id text) SQL SECURITY INVOKER
  CALL require_argument(p_fence BETWEEN 1 AND 9007199254740991
                        AND LOWER(p_claim_id) REGEXP '^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$',
                        'a fence is 1 to 2^53 - 1, and a claim id is a UUID') //

-- Runs a call as a transaction of its own, restores the session's settings, and returns (outcome, detail). A lock that
-- is not granted within a second, a table that was just rebuilt, or LE022 makes it `busy`.
-- Inside a transaction it fails with 25001.
DROP PROCEDURE IF EXISTS lease_guard.transact //
CREATE PROCEDURE lease_guard.transact(p_call text, p_fence bigint, p_claim_id text, p_name text, p_text longtext,
                                      p_number bigint) SQL SECURITY INVOKER
BEGIN
  DECLARE v_outcome, v_detail text;
  DECLARE v_stored bigint DEFAULT 0;
  DECLARE v_row_wait bigint DEFAULT @@innodb_lock_wait_timeout;
  DECLARE v_table_wait bigint DEFAULT @@lock_wait_timeout;
  DECLARE v_list_size bigint unsigned DEFAULT @@group_concat_max_len;
  DECLARE v_is_safe boolean DEFAULT @@sql_safe_updates;

  SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
  START TRANSACTION READ WRITE;
  SET innodb_lock_wait_timeout = 1, lock_wait_timeout = 1, group_concat_max_len = 16000000, sql_safe_updates = 0;
  BEGIN
    DECLARE EXIT HANDLER FOR 1205, 1213, 1412, SQLSTATE 'LE022'
    BEGIN
      GET DIAGNOSTICS CONDITION 1 v_detail = MESSAGE_TEXT;
      ROLLBACK;
      SET v_outcome = 'busy';
    END;
    DECLARE EXIT HANDLER FOR SQLEXCEPTION
    BEGIN
      ROLLBACK;
      SET innodb_lock_wait_timeout = v_row_wait, lock_wait_timeout = v_table_wait, group_concat_max_len = v_list_size,
          sql_safe_updates = v_is_safe;
      RESIGNAL;
    END;

    IF p_call <> 'open' THEN
      CALL find_pin(p_fence, p_claim_id, NULL);
    END IF;
    CASE p_call
      WHEN 'open' THEN CALL begin_pin(p_fence, p_claim_id, p_name, p_text, p_number, v_outcome, v_detail);
      WHEN 'rows' THEN CALL build_pin(p_fence, p_claim_id, p_name, p_text, NULL, v_outcome, v_detail, v_stored);
      WHEN 'seal' THEN CALL build_pin(p_fence, p_claim_id, NULL, NULL, p_number, v_outcome, v_detail, v_stored);
      WHEN 'extend' THEN CALL renew(p_fence, p_claim_id, p_number, v_outcome, v_detail);
      WHEN 'close' THEN CALL end_pin(p_fence, p_claim_id, v_outcome, v_detail);
      WHEN 'revoke' THEN CALL revoke_run(p_name, v_outcome, v_detail);
      WHEN 'find' THEN CALL look_up_row(p_name, p_text, v_outcome);
    END CASE;
    COMMIT AND CHAIN;
    -- Purging keeps ahead of pinning, because a call may delete twice as many keys as it stored.
    IF p_call IN ('rows', 'close', 'revoke') OR v_stored > 0 THEN
      CALL tidy(5000 + 2 * v_stored);
    END IF;
    COMMIT;
  END;
  SET innodb_lock_wait_timeout = v_row_wait, lock_wait_timeout = v_table_wait, group_concat_max_len = v_list_size,
      sql_safe_updates = v_is_safe, @lease_guard_ids = NULL;
  SELECT v_outcome AS outcome, v_detail AS detail;
END //

DROP PROCEDURE IF EXISTS lease_guard.open_pin //
CREATE PROCEDURE lease_guard.open_pin(p_fence bigint, p_claim_id text, p_run text, p_holder text, p_ttl_ms bigint)
BEGIN
  CALL require_grant(p_fence, p_claim_id);
  CALL require_argument(LENGTH(p_run) BETWEEN 1 AND 1300 AND LENGTH(p_holder) BETWEEN 1 AND 1300,
                        'a run and a holder have 1 to 1300 bytes');
  CALL require_argument(p_ttl_ms BETWEEN 0 AND 31622400000, 'ttl_ms is 0 to 366 days');
  CALL transact('open', p_fence, p_claim_id, p_run, p_holder, p_ttl_ms);
END //

DROP PROCEDURE IF EXISTS lease_guard.pin_rows //
CREATE PROCEDURE lease_guard.pin_rows(p_fence bigint, p_claim_id text, p_type text, p_ids longtext)
BEGIN
  CALL require_grant(p_fence, p_claim_id);
  CALL require_argument(p_type IS NOT NULL, 'the type is NULL');
  CALL require_argument(
    IF(JSON_VALID(p_ids), JSON_TYPE(p_ids) = 'ARRAY' AND JSON_LENGTH(p_ids) <= 10000, p_ids IS NULL),
    'ids is a JSON array of at most 10000 strings, or NULL for the whole table');
  CALL transact('rows', p_fence, p_claim_id, p_type, p_ids, NULL);
END //

DROP PROCEDURE IF EXISTS lease_guard.seal_pin //
CREATE PROCEDURE lease_guard.seal_pin(p_fence bigint, p_claim_id text, p_parts bigint)
BEGIN
  CALL require_grant(p_fence, p_claim_id);
  CALL require_argument(p_parts >= 0, 'parts is the number of pin_rows calls');
  CALL transact('seal', p_fence, p_claim_id, NULL, NULL, p_parts);
END //

DROP PROCEDURE IF EXISTS lease_guard.extend_pin //
CREATE PROCEDURE lease_guard.extend_pin(p_fence bigint, p_claim_id text, p_ttl_ms bigint)
BEGIN
  CALL require_grant(p_fence, p_claim_id);
  CALL require_argument(p_ttl_ms BETWEEN 0 AND 31622400000, 'ttl_ms is 0 to 366 days');
  CALL transact('extend', p_fence, p_claim_id, NULL, NULL, p_ttl_ms);
END //

DROP PROCEDURE IF EXISTS lease_guard.close_pin //
CREATE PROCEDURE lease_guard.close_pin(p_fence bigint, p_claim_id text)
BEGIN
  CALL require_grant(p_fence, p_claim_id);
  CALL transact('close', p_fence, p_claim_id, NULL, NULL, NULL);
END //

DROP PROCEDURE IF EXISTS lease_guard.revoke_pin //
CREATE PROCEDURE lease_guard.revoke_pin(p_run text)
BEGIN
  CALL require_argument(LENGTH(p_run) BETWEEN 1 AND 1300, 'a run has 1 to 1300 bytes');
  CALL transact('revoke', NULL, NULL, p_run, NULL, NULL);
END //

DROP PROCEDURE IF EXISTS lease_guard.find_row //
CREATE PROCEDURE lease_guard.find_row(p_type text, p_id text)
BEGIN
  CALL require_argument(p_type IS NOT NULL AND p_id IS NOT NULL, 'the type or the id is NULL');
  CALL transact('find', NULL, NULL, p_type, p_id, NULL);
END //

-- Raises LE101 unless the pin is intact, sealed and unexpired. Locks: the verdict and a term, shared, so that until the
-- caller commits no edit is admitted and no successor can pin. An error does not end a MySQL transaction, so the
-- handler does, and begins a read-only one: a caller that ignores the error still cannot write.
DROP PROCEDURE IF EXISTS lease_guard.verify //
CREATE PROCEDURE lease_guard.verify(p_fence bigint, p_claim_id text, p_compares boolean)
BEGIN
  DECLARE v_is_in_transaction boolean DEFAULT true;
  DECLARE v_state, v_detail, v_digest, v_change text;
  DECLARE v_until datetime(6);
  DECLARE v_message varchar(128);
  DECLARE EXIT HANDLER FOR SQLEXCEPTION
  BEGIN
    IF v_is_in_transaction THEN
      ROLLBACK;
      START TRANSACTION READ ONLY;
    END IF;
    RESIGNAL;
  END;

  BEGIN   -- a savepoint outlives its statement only in a transaction
    DECLARE EXIT HANDLER FOR 1305 SET v_is_in_transaction = false;
    SAVEPOINT lease_guard_probe;
    RELEASE SAVEPOINT lease_guard_probe;
  END;
  CALL require_grant(p_fence, p_claim_id);
  CALL require_argument(p_compares IS NOT NULL, 'compare is true or false');
  CALL find_pin(p_fence, p_claim_id, NULL);

  -- A snapshot that does not show the seal may have shown rows from before they were frozen.
  CALL read_shared_verdict(p_fence, p_claim_id, v_state, v_detail, v_digest);
  IF v_state = 'intact' AND v_digest IS NULL THEN
    SET v_state = 'incomplete', v_detail = 'the pin was not sealed when this transaction began';
  ELSEIF v_state = 'intact' THEN
    IF p_compares THEN
      CALL check_witnesses(p_fence, v_digest, v_change);
    END IF;
    SET v_state = 'lost';
    /*M! SET STATEMENT innodb_snapshot_isolation = OFF FOR */
    SELECT state, detail INTO v_state, v_detail FROM verdict WHERE fence = p_fence LOCK IN SHARE MODE;
    /*M! SET STATEMENT innodb_snapshot_isolation = OFF FOR */
    SELECT until INTO v_until FROM term FORCE INDEX (PRIMARY)
     WHERE fence = p_fence AND until > UTC_TIMESTAMP(6) LIMIT 1 LOCK IN SHARE MODE;
    IF v_state = 'intact' AND (v_until < '9999-01-01') IS NOT TRUE THEN
      /*M! SET STATEMENT innodb_snapshot_isolation = OFF FOR */
      SELECT COALESCE(ending, 'expired'), IF(ending IS NULL, 'the pin was not extended in time', NULL)
        INTO v_state, v_detail FROM pin WHERE fence = p_fence LOCK IN SHARE MODE;
    ELSEIF v_state = 'intact' THEN
      CALL find_late_edit(p_fence, true, v_detail);
      /*M! SET STATEMENT innodb_snapshot_isolation = OFF FOR */
      SELECT COALESCE(MAX(e.detail), v_detail, v_change) INTO v_detail
        FROM (SELECT detail FROM late_edit WHERE no > 64 * p_fence ORDER BY no LIMIT 63 LOCK IN SHARE MODE) e;
      SET v_state = IF(v_detail IS NULL, 'intact', 'changed');
    END IF;
  END IF;
  IF v_state <> 'intact' THEN
    SET v_message = LEFT(CONCAT_WS(': ', v_state, v_detail), 128);
    CALL read_verdict(p_fence, p_claim_id, v_state, v_detail, v_digest);   -- a late edit is the better cause
    SET v_message = IF(v_state = 'changed', LEFT(CONCAT_WS(': ', v_state, v_detail), 128), v_message);
    SIGNAL SQLSTATE 'LE101' SET MESSAGE_TEXT = v_message;
  END IF;
  CALL outlast_prepare(p_fence);
END //
