-- A pin's expiry, and its renewal. These procedures run in the transaction of calls.sql.

-- Adds a term to each annex of the list, and deletes an old one there.
DROP PROCEDURE IF EXISTS lease_guard.add_term //
DROP PROCEDURE IF EXISTS lease_guard.add_terms //
CREATE PROCEDURE lease_guard.add_terms(p_fence bigint, p_until datetime(6), p_annexes text) SQL SECURITY INVOKER
BEGIN
  DECLARE v_one, v_found text;

  WHILE p_annexes <> '' DO
    SET v_one = LEFT(p_annexes, LOCATE(',', p_annexes)), p_annexes = SUBSTRING(p_annexes, LENGTH(v_one) + 1);
    CALL run_in_annexes(v_one, p_fence, CONCAT(
      'INSERT IGNORE INTO term^ (fence, until, run, holder) SELECT fence, ''', p_until, ''',',
      ' LEFT(CONVERT(run USING utf8mb4), 100), LEFT(holder, 100) FROM pin WHERE fence = ?'), v_found);
    CALL run_in_annexes(v_one, p_fence, CONCAT(
      'SELECT NULLIF(COUNT(*), 0) INTO @lease_guard_found FROM term^',
      ' WHERE fence = ? AND until = ''1000-01-01'' FOR UPDATE SKIP LOCKED'), v_found);
    IF v_found IS NOT NULL THEN
      CALL run_in_annexes(v_one, p_fence, CONCAT(
        'UPDATE term^ SET latest = ''', p_until, ''' WHERE fence = ? AND until = ''1000-01-01'''), v_found);
    END IF;
    CALL run_in_annexes(v_one, p_fence, CONCAT(
      'SELECT MAX(t.until) INTO @lease_guard_found FROM (SELECT until FROM term^ WHERE fence = ?',
      ' AND until BETWEEN ''1000-01-02'' AND ''', LEAST(p_until, UTC_TIMESTAMP(6)) - INTERVAL 1 MINUTE, '''',
      ' ORDER BY until LIMIT 1 FOR UPDATE SKIP LOCKED) t'), v_found);
    IF v_found IS NOT NULL THEN
      CALL run_in_annexes(v_one, p_fence, CONCAT('DELETE FROM term^ WHERE fence = ? AND until = ''', v_found, ''''), v_found);
    END IF;
  END WHILE;
END //

-- Outcomes: a final state, intact. An expired pin continues if nothing was edited meanwhile. Locks: none that a
-- rejected edit or a result's transaction holds.
--
-- Under LOCK TABLES only the shared term is extended. The rows may then thaw early, but verify finds an edit all the same.
-- A fenced table sees only the late edits of its own annex. If the pin has a guard in another (v_is_split), its terms must
-- therefore advance together, and not while an edit has found them expired: such an edit locks the term of the year 9999.
DROP PROCEDURE IF EXISTS lease_guard.renew //
CREATE PROCEDURE lease_guard.renew(p_fence bigint, p_claim_id text, p_ttl_ms bigint, OUT o_outcome text,
                                   OUT o_detail text) SQL SECURITY INVOKER
this: BEGIN
  DECLARE v_wanted datetime(6) DEFAULT UTC_TIMESTAMP(6) + INTERVAL p_ttl_ms * 1000 MICROSECOND;
  DECLARE v_until datetime(6);
  DECLARE v_annexes, v_digest, v_found text;
  DECLARE v_is_split, v_is_locked boolean;

  CALL read_shared_verdict(p_fence, p_claim_id, o_outcome, o_detail, v_digest);
  IF o_outcome <> 'intact' THEN LEAVE this; END IF;
  CALL lock_annexes(p_fence, v_annexes);
  SELECT MAX(until) INTO v_until FROM term WHERE fence = p_fence AND until < '9999-01-01';
  SELECT COUNT(*) > 0 INTO v_is_split FROM pinned_type t JOIN home h ON h.type = t.type JOIN fenced_table f
   WHERE t.fence = p_fence AND f.annex <> h.annex AND LOCATE(f.annex, v_annexes) > 0;
  CALL find_table_lock(v_annexes, v_is_locked);
  IF v_is_locked AND (v_is_split OR v_until <= UTC_TIMESTAMP(6)) THEN
    SIGNAL SQLSTATE 'LE022' SET MESSAGE_TEXT = 'a guarded or fenced table is locked';
  ELSEIF v_is_locked THEN
    CALL add_terms(p_fence, v_wanted, IF(v_wanted > v_until, ',', ''));
    LEAVE this;
  END IF;

  SET v_annexes = CONCAT(',', v_annexes);
  CALL read_verdict(p_fence, p_claim_id, o_outcome, o_detail, v_digest);
  CALL run_in_annexes(v_annexes, p_fence, CONCAT(
    'SELECT IF(MAX(until) <= UTC_TIMESTAMP(6), 1, NULL) INTO @lease_guard_found FROM term^',
    ' WHERE fence = ? AND until < ''9999-01-01'''), v_found);
  IF o_outcome = 'intact' AND v_found IS NOT NULL THEN
    CALL run_in_annexes(v_annexes, p_fence, CONCAT(
      'SELECT NULLIF(COUNT(*), 64) INTO @lease_guard_found FROM late_edit^ WHERE no BETWEEN 64 * ? AND 64 * ? + 63',
      ' /*!80000 FOR SHARE */ /*M! LOCK IN SHARE MODE */ SKIP LOCKED'), v_found);
    IF v_found IS NOT NULL THEN
      SIGNAL SQLSTATE 'LE022' SET MESSAGE_TEXT = 'the pin has expired, and an admitted edit is still open';
    END IF;
    CALL read_verdict(p_fence, p_claim_id, o_outcome, o_detail, v_digest);
  END IF;
  IF o_outcome <> 'intact' OR v_wanted <= v_until THEN LEAVE this; END IF;
  CALL add_terms(p_fence, v_wanted, v_annexes);
  IF v_is_split AND v_until <= UTC_TIMESTAMP(6) THEN
    CALL run_in_annexes(v_annexes, p_fence, CONCAT(
      'SELECT NULLIF(COUNT(*), 1) INTO @lease_guard_found FROM term^',
      ' WHERE fence = ? AND until = ''9999-12-31'' FOR UPDATE SKIP LOCKED'), v_found);
    CALL read_verdict(p_fence, p_claim_id, o_outcome, o_detail, v_digest);
    IF v_found IS NOT NULL OR o_outcome <> 'intact' THEN
      SIGNAL SQLSTATE 'LE022' SET MESSAGE_TEXT = 'the pin has expired, and an edit has met it';
    END IF;
  END IF;
END //
