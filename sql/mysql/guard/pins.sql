-- A pin's life, apart from pin_rows. These procedures run under READ COMMITTED, in the transaction of calls.sql.

DROP PROCEDURE IF EXISTS lease_guard.read_server //
CREATE PROCEDURE lease_guard.read_server(OUT o_server varchar(64)) SQL SECURITY INVOKER
  SET o_server = CONCAT_WS('/', @@global.server_id /*!80000 , @@server_uuid */) //

-- A plain read. The state is `lost` unless this server has opened the pin for this grant. A server whose crash can lose
-- commits must also not have started since: the high bits of UUID_SHORT() are the time of its start.
DROP PROCEDURE IF EXISTS lease_guard.read_shared_verdict //
CREATE PROCEDURE lease_guard.read_shared_verdict(p_fence bigint, p_claim_id text, OUT o_state text, OUT o_detail text,
                                                 OUT o_digest text) SQL SECURITY INVOKER
BEGIN
  DECLARE v_server, v_start varchar(64);
  DECLARE v_late_edit text;

  CALL read_server(v_server);
  SET v_start = CONCAT(v_server, '@', UUID_SHORT() >> 24);
  /*M! SET STATEMENT innodb_snapshot_isolation = OFF FOR */
  SELECT MAX(IF(v.state = 'intact', COALESCE(p.ending, v.state), v.state)), MAX(v.detail), MAX(v.digest)
    INTO o_state, o_detail, o_digest
    FROM pin p JOIN verdict v ON v.fence = p.fence
   WHERE p.fence = p_fence AND p.claim_id = LOWER(p_claim_id) AND p.server IN (v_server, v_start);
  IF o_state IS NULL THEN
    SET o_state = 'lost', o_detail = 'this server has no such pin';
  ELSE
    -- With LIMIT and no upper bound, a locking read (SERIALIZABLE) leaves the gap before the next pin free.
    /*M! SET STATEMENT innodb_snapshot_isolation = OFF FOR */
    SELECT MAX(e.detail) INTO v_late_edit
      FROM (SELECT detail FROM late_edit WHERE no > 64 * p_fence ORDER BY no LIMIT 63) e;
    SET o_state = IF(v_late_edit IS NULL, o_state, 'changed'), o_detail = COALESCE(v_late_edit, o_detail);
  END IF;
END //

-- The same, with the late edits of the pin's annexes.
DROP PROCEDURE IF EXISTS lease_guard.read_verdict //
CREATE PROCEDURE lease_guard.read_verdict(p_fence bigint, p_claim_id text, OUT o_state text, OUT o_detail text,
                                          OUT o_digest text) SQL SECURITY INVOKER
BEGIN
  DECLARE v_late_edit text;

  CALL read_shared_verdict(p_fence, p_claim_id, o_state, o_detail, o_digest);
  IF NOT (o_state = 'lost' AND o_detail <=> 'this server has no such pin') THEN
    CALL find_late_edit(p_fence, false, v_late_edit);
    SET o_state = IF(v_late_edit IS NULL, o_state, 'changed'), o_detail = COALESCE(v_late_edit, o_detail);
  END IF;
END //

-- Gives a final state to those of the comma-separated pins that are intact. It does not wait, because the caller holds
-- locks that other pins need, and a result's transaction may hold a verdict for long.
DROP PROCEDURE IF EXISTS lease_guard.end_pins //
CREATE PROCEDURE lease_guard.end_pins(p_fences mediumtext, p_state text, p_detail text) SQL SECURITY INVOKER
BEGIN
  DECLARE v_fence bigint;
  DECLARE v_is_locked boolean;

  WHILE p_fences <> '' DO
    SET v_fence = SUBSTRING_INDEX(p_fences, ',', 1), p_fences = SUBSTRING(p_fences, LENGTH(v_fence) + 2);
    CALL try_verdict(v_fence, v_is_locked);
    IF NOT v_is_locked THEN
      SIGNAL SQLSTATE 'LE022' SET MESSAGE_TEXT = 'a transaction that has verified or met an earlier pin is still open';
    END IF;
    UPDATE verdict SET state = p_state, detail = p_detail, ended_at = UTC_TIMESTAMP(6)
     WHERE fence = v_fence AND state = 'intact';
    CALL copy_verdict(v_fence);
  END WHILE;
END //

-- Outcomes: stale, intact. Supersedes the run's earlier pins. Locks: the floor, their verdicts.
DROP PROCEDURE IF EXISTS lease_guard.begin_pin //
CREATE PROCEDURE lease_guard.begin_pin(p_fence bigint, p_claim_id text, p_run varbinary(1300), p_holder text,
                                       p_ttl_ms bigint, OUT o_outcome text, OUT o_detail text) SQL SECURITY INVOKER
BEGIN
  DECLARE v_until datetime(6) DEFAULT UTC_TIMESTAMP(6) + INTERVAL p_ttl_ms * 1000 MICROSECOND;
  DECLARE v_floor bigint;
  DECLARE v_pin bigint DEFAULT p_fence;
  DECLARE v_home varchar(64);
  DECLARE v_state, v_detail, v_digest, v_earlier, v_server, v_annexes text;
  DECLARE v_is_locked boolean;

  -- All databases need the floor, so it must not wait for its own annex while it has that.
  CALL read_home(v_home);
  SELECT GROUP_CONCAT(a.annex, ',' SEPARATOR '') INTO v_annexes
    FROM (SELECT annex FROM home WHERE table_schema = v_home
          UNION SELECT annex FROM fenced_table WHERE table_schema = v_home) a;
  CALL find_table_lock(v_annexes, v_is_locked);
  IF v_is_locked THEN
    SIGNAL SQLSTATE 'LE022' SET MESSAGE_TEXT = 'a guarded or fenced table is locked';
  END IF;
  SELECT fence INTO v_floor FROM fence_floor WHERE singleton = true FOR UPDATE;
  IF v_floor IS NULL THEN
    SIGNAL SQLSTATE '55000' SET MESSAGE_TEXT = 'lease_guard.fence_floor is empty: run leasectl guard add again';
  END IF;
  CALL find_pin(v_pin, p_claim_id, NULL);
  CALL read_verdict(v_pin, p_claim_id, v_state, v_detail, v_digest);
  IF v_state <> 'intact' THEN
    CALL number_pin(p_fence, p_claim_id, p_run, v_home, v_pin, o_detail);
  END IF;
  SET o_outcome = IF(o_detail IS NULL, 'intact', 'stale');
  IF o_outcome = 'intact' AND v_state <> 'intact' THEN
    SELECT GROUP_CONCAT(p.fence) INTO v_earlier
      FROM pin p JOIN verdict v ON v.fence = p.fence LEFT JOIN pin_home h ON h.fence = p.fence
     WHERE p.run = p_run AND v.ended_at IS NULL AND (h.home <> v_home) IS NOT TRUE;
    CALL end_pins(v_earlier, 'superseded', CONCAT('by fence ', p_fence));
    CALL read_server(v_server);
    IF @@innodb_flush_log_at_trx_commit NOT IN (1, 3) OR @@log_bin AND @@sync_binlog <> 1 THEN
      SET v_server = CONCAT(v_server, '@', UUID_SHORT() >> 24);
    END IF;
    INSERT INTO pin_home VALUES (v_pin, v_home, '');
    INSERT INTO pin VALUES (v_pin, LOWER(p_claim_id), p_run, p_holder, v_server, NULL);
    INSERT INTO verdict (fence, state) VALUES (v_pin, 'intact');
    INSERT INTO late_edit (no)
    SELECT 64 * v_pin + j.ord - 1
      FROM JSON_TABLE(CONCAT('[0', REPEAT(',0', 63), ']'), '$[*]' COLUMNS (ord FOR ORDINALITY)) j;
    INSERT INTO term (fence, until) VALUES (v_pin, '1000-01-01'), (v_pin, '9999-12-31');
    CALL add_terms(v_pin, v_until, ',');
    INSERT INTO pinned_key VALUES (v_pin, REPEAT(0x00, 16), NULL, false), (v_pin, REPEAT(0xFF, 16), NULL, false);
    CALL enter_fenced_annexes(v_pin, v_home);
  END IF;
END //

-- Outcomes in order: a final state, incomplete, unknown, intact with the digest. Locks: the slots, then the verdict.
DROP PROCEDURE IF EXISTS lease_guard.seal //
CREATE PROCEDURE lease_guard.seal(p_fence bigint, p_claim_id text, p_parts bigint, OUT o_outcome text,
                                  OUT o_detail text, INOUT io_stored bigint) SQL SECURITY INVOKER
this: BEGIN
  DECLARE v_parts int;
  DECLARE v_digest text;

  CALL read_verdict(p_fence, p_claim_id, o_outcome, o_detail, v_digest);
  SELECT COUNT(digest_sql) INTO v_parts FROM part WHERE fence = p_fence;
  IF o_outcome = 'intact' AND v_parts <> p_parts THEN
    SET o_outcome = 'incomplete', o_detail = CONCAT(v_parts, ' parts are pinned, not ', p_parts);
  ELSEIF o_outcome = 'intact' AND v_digest IS NULL THEN
    IF EXISTS (SELECT 1 FROM pending_slots WHERE fence = p_fence AND is_deferred) THEN
      CALL freeze_parts(p_fence, NULL, o_detail, io_stored);
      SET o_outcome = 'unknown';
      IF o_detail IS NOT NULL THEN LEAVE this; END IF;
    END IF;
    CALL record_witnesses(p_fence);
    CALL compute_digest(p_fence, v_digest);
    UPDATE verdict SET digest = v_digest WHERE fence = p_fence AND digest IS NULL;
    CALL copy_verdict(p_fence);
    CALL read_verdict(p_fence, p_claim_id, o_outcome, o_detail, v_digest);
  END IF;
  SET o_detail = IF(o_outcome = 'intact', v_digest, o_detail);
END //

-- Locks a verdict in order to end the pin. If a transaction is in the way, it first commits the ending, so that no later
-- one passes verify. The rows stay frozen until the verdict is written, because the open transaction may still commit.
DROP PROCEDURE IF EXISTS lease_guard.lock_verdict //
CREATE PROCEDURE lease_guard.lock_verdict(p_fence bigint, p_ending text) SQL SECURITY INVOKER
BEGIN
  DECLARE v_is_locked boolean;
  DECLARE v_annexes, v_none text;

  CALL try_verdict(p_fence, v_is_locked);
  IF NOT v_is_locked THEN
    UPDATE pin SET ending = IF(ending = 'revoked', ending, p_ending) WHERE fence = p_fence;
    CALL lock_annexes(p_fence, v_annexes);
    CALL run_in_annexes(v_annexes, p_fence,
      'UPDATE pin p STRAIGHT_JOIN pin^ c ON c.fence = p.fence SET c.ending = p.ending WHERE p.fence = ?', v_none);
    COMMIT AND CHAIN;
    BEGIN
      DECLARE EXIT HANDLER FOR 1205, 1213 SET v_is_locked = false;
      CALL run_in_annexes(CONCAT(',', v_annexes), p_fence,
        'SELECT COUNT(state) INTO @lease_guard_found FROM verdict^ WHERE fence = ? FOR UPDATE', v_none);
      CALL try_verdict(p_fence, v_is_locked);
    END;
  END IF;
  IF NOT v_is_locked THEN
    SIGNAL SQLSTATE 'LE022' SET MESSAGE_TEXT = 'an open transaction is in the way; later ones are refused';
  END IF;
END //

-- Outcomes: unchanged, or another final state. A pin that was never sealed has no basis, so it is lost.
-- Locks: the verdict, so it waits for open results and admitted edits. If the pin expires during the digest, edits wait.
DROP PROCEDURE IF EXISTS lease_guard.end_pin //
CREATE PROCEDURE lease_guard.end_pin(p_fence bigint, p_claim_id text, OUT o_outcome text, OUT o_detail text)
SQL SECURITY INVOKER
BEGIN
  DECLARE v_digest, v_change text;
  DECLARE v_is_open, v_is_revoked boolean;

  SELECT COUNT(*) INTO v_is_open FROM verdict WHERE fence = p_fence AND state = 'intact';
  CALL read_verdict(p_fence, p_claim_id, o_outcome, o_detail, v_digest);
  IF v_is_open AND o_outcome IN ('intact', 'ended', 'revoked') THEN
    CALL lock_verdict(p_fence, 'ended');
    IF v_digest IS NOT NULL AND o_outcome <> 'revoked' THEN
      CALL find_change(p_fence, v_digest, v_change);
    END IF;
    SELECT COUNT(*) INTO v_is_revoked FROM pin WHERE fence = p_fence AND ending = 'revoked';
    UPDATE verdict
       SET state = CASE WHEN v_is_revoked THEN 'revoked' WHEN v_digest IS NULL THEN 'lost'
                        WHEN v_change IS NULL THEN 'ended' ELSE 'changed' END,
           detail = IF(v_digest IS NULL, 'the pin was closed before it was sealed', v_change),
           ended_at = UTC_TIMESTAMP(6)
     WHERE fence = p_fence AND state = 'intact';
    CALL copy_verdict(p_fence);
    CALL read_verdict(p_fence, p_claim_id, o_outcome, o_detail, v_digest);
  END IF;
  SET o_outcome = IF(o_outcome = 'ended', 'unchanged', o_outcome);
END //

-- Outcomes: revoked, none. Locks: the verdict, so it waits for open results.
DROP PROCEDURE IF EXISTS lease_guard.revoke_run //
CREATE PROCEDURE lease_guard.revoke_run(p_run varbinary(1300), OUT o_outcome text, OUT o_detail text)
SQL SECURITY INVOKER
BEGIN
  DECLARE v_fence bigint;

  CALL find_run(p_run, v_fence);
  IF v_fence IS NOT NULL THEN
    CALL lock_verdict(v_fence, 'revoked');
  END IF;
  UPDATE verdict SET state = 'revoked', detail = CONCAT('by ', USER()), ended_at = UTC_TIMESTAMP(6)
   WHERE fence = v_fence AND state = 'intact';
  SET o_detail = NULLIF(ROW_COUNT(), 0);
  SET o_outcome = IF(o_detail IS NULL, 'none', 'revoked');
  CALL copy_verdict(v_fence);
END //
