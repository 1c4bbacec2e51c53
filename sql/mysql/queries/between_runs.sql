-- Precedes a replacement of procedures, and stops it while any database's pin is live. MySQL replaces one only by dropping
-- it first: a call in between would fail its run, whose client would then thaw the rows. It needs nothing installed.

SET @lease_guard_cause = NULL, @lease_guard_sql = IF(
  EXISTS (SELECT 1 FROM information_schema.routines WHERE routine_schema = 'lease_guard' AND routine_name = 'refuse'),
  'SELECT CONCAT(''replacing procedures could fail a live run; repeat this after the end of '',
                 MIN(CONVERT(p.run USING utf8mb4))) INTO @lease_guard_cause
     FROM lease_guard.verdict v JOIN lease_guard.pin p ON p.fence = v.fence JOIN lease_guard.term t ON t.fence = v.fence
    WHERE v.ended_at IS NULL AND t.until > UTC_TIMESTAMP(6) AND t.until < ''9999-01-01''',
  'DO 0') //
PREPARE lease_guard_statement FROM @lease_guard_sql //
EXECUTE lease_guard_statement //
SET @lease_guard_sql = IF(@lease_guard_cause IS NULL, 'DO 0', 'CALL lease_guard.refuse(@lease_guard_cause)') //
PREPARE lease_guard_statement FROM @lease_guard_sql //
EXECUTE lease_guard_statement //
DEALLOCATE PREPARE lease_guard_statement //
