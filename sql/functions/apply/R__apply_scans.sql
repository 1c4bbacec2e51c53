SET LOCAL ROLE lease_owner;

-- While any session holds an old snapshot, dead rows stay in the indexes on ready_at and check_at, and a search for the
-- first live one passes them all. lease.scan_start lets searches skip them. It changes only under the journal's lock.

CREATE OR REPLACE FUNCTION lease.scan_from(p_scan text) RETURNS timestamptz
LANGUAGE plpgsql STABLE AS $$
BEGIN
  RETURN coalesce((SELECT s.at FROM lease.scan_start s WHERE s.scan = p_scan ORDER BY s.no DESC LIMIT 1), '-infinity');
END
$$;

-- Moves the starts back to the leases that this transaction wrote.
CREATE OR REPLACE FUNCTION lease.rewind_scans(p_leases lease.lease[], p_events lease.decision[]) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  IF NOT EXISTS (SELECT FROM lease.scan_start) THEN
    RETURN;
  END IF;
  INSERT INTO lease.scan_start (scan, at)
  SELECT s.scan, min(s.at)
    FROM (SELECT u.kind, u.ready_at, u.check_at FROM unnest(p_leases) u
          UNION ALL SELECT (e.lease).kind, (e.lease).ready_at, (e.lease).check_at FROM unnest(p_events) e) l,
         LATERAL (VALUES (l.kind, l.ready_at), ('', l.check_at)) s (scan, at)
   WHERE s.at IS NOT NULL GROUP BY s.scan HAVING min(s.at) < lease.scan_from(s.scan);
END
$$;

-- Where a search from the current start finds its first row, or p_at.
CREATE OR REPLACE FUNCTION lease.first_in_scan(p_scan text, p_at timestamptz) RETURNS timestamptz
LANGUAGE plpgsql AS $$
DECLARE
  v_from constant timestamptz := lease.scan_from(p_scan);
BEGIN
  IF p_scan = '' THEN
    RETURN coalesce((SELECT l.check_at FROM lease.lease l WHERE l.check_at BETWEEN v_from AND p_at ORDER BY 1 LIMIT 1), p_at);
  END IF;
  RETURN coalesce((SELECT l.ready_at FROM lease.lease l
                    WHERE l.kind = p_scan AND l.state = 'ready' AND l.ready_at BETWEEN v_from AND p_at ORDER BY 1 LIMIT 1), p_at);
END
$$;

CREATE OR REPLACE FUNCTION lease.entries_scanned() RETURNS bigint
LANGUAGE sql AS $$
  SELECT pg_stat_get_xact_tuples_returned('lease.lease_ready'::regclass)
       + pg_stat_get_xact_tuples_returned('lease.lease_to_check'::regclass)
$$;

-- Moves a start forward if its search passes many dead rows. p_scanned: entries_scanned before the caller's own
-- searches. Locks: the journal, only in that case.
CREATE OR REPLACE FUNCTION lease.advance_scans(p_scanned bigint, p_at timestamptz) RETURNS void
LANGUAGE plpgsql AS $$
DECLARE
  dead_max constant int := 2000;   -- passing so many costs about as much as the commit that skips them
  v_scan text;
  v_scanned bigint;
  v_first timestamptz;
BEGIN
  IF lease.entries_scanned() - p_scanned < dead_max THEN
    RETURN;
  END IF;
  FOR v_scan IN SELECT '' UNION ALL SELECT k.kind FROM lease.kind k WHERE k.mode = 'pool' LOOP
    v_scanned := lease.entries_scanned();
    v_first := lease.first_in_scan(v_scan, p_at);
    CONTINUE WHEN lease.entries_scanned() - v_scanned < dead_max OR v_first = lease.scan_from(v_scan);
    PERFORM pg_advisory_xact_lock(1279611205, 1);
    INSERT INTO lease.scan_start (scan, at) VALUES (v_scan, lease.first_in_scan(v_scan, p_at));
  END LOOP;
END
$$;

RESET ROLE;
