-- What leasectl tells operators from this database. sql/mysql/guard/reports.sql has the same calls.

-- The open transactions of expired pins that block edits of a row, or with the id '*' of any row of the type; with NULL, of
-- any type. `remedy` ends the session.
CREATE OR REPLACE FUNCTION lease_guard.find_open_results(p_type text, p_id text)
RETURNS TABLE (run text, holder text, fence bigint, session text, remedy text)
LANGUAGE sql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
  SELECT o.kind || '/' || o.lease, o.holder, o.fence, o.session,
         coalesce('SELECT pg_terminate_backend(' || o.pid || ')', 'SELECT * FROM pg_prepared_xacts')
    FROM lease.open_results() o, lease.find_guard(p_type) g
   WHERE p_type IS NULL OR o.fence = ANY (CASE p_id WHEN '*' THEN lease.runs_over(ARRAY[g.key])
                                                    ELSE lease.side_stamps(g.key, ARRAY[p_id]) END)
$$;

-- The first edits that were admitted after a pin of the run had expired. Values are left out: the caller may not read them.
CREATE OR REPLACE FUNCTION lease_guard.find_late_edits(p_run text) RETURNS TABLE (edit text)
LANGUAGE sql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
  SELECT format('%s/%s was edited by %s at %s', split_part(e.type, '@', 1), e.id, e.by, lease.utc(e.at))
    FROM lease.pin p JOIN lease.admitted_edit e USING (fence) WHERE p.run = p_run ORDER BY e.at, e.type, e.id LIMIT 20
$$;

GRANT EXECUTE ON FUNCTION lease_guard.find_open_results, lease_guard.find_late_edits TO PUBLIC;
