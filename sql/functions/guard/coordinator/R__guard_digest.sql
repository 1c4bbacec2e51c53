SET LOCAL ROLE lease_owner;

-- The digest of a run's guarded rows, by which a job compares its attempts. In another database, the pin has one.

-- One query for each table of the run's guards, and the ids to pass to it. Raises LE101 as lease_guard.verify does.
CREATE OR REPLACE FUNCTION lease_guard.digest_queries(p_fence bigint, p_claim_id text)
RETURNS TABLE (member text, query text, ids text[])
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  g lease.guarded;
  v_is_whole boolean;
BEGIN
  PERFORM lease_guard.verify(p_fence, p_claim_id, false);
  FOR g IN SELECT x.* FROM lease.guarded x JOIN lease.guard_run l ON x.type = ANY (l.types) WHERE l.fence = p_fence LOOP
    IF NOT g.has_side_rows THEN
      RAISE EXCEPTION 'a job cannot read %, whose guard has a fence column: run leasectl guard convert %', g.type, g.type
        USING ERRCODE = 'LE020';
    END IF;
    v_is_whole := lease.table_fence(g.type) IS NOT DISTINCT FROM p_fence;
    ids := ARRAY(SELECT r.id FROM lease.side_row r WHERE NOT v_is_whole AND r.type = g.type AND r.fence = p_fence);
    RETURN QUERY SELECT concat_ws(' ', m.type, m.no) COLLATE "default", lease.text_of_digest(m, v_is_whole), ids
                   FROM lease.guard_member m WHERE m.type = g.type;
  END LOOP;
END
$$;

-- It reads with the caller's privileges, so it reveals nothing about rows that the caller may not read.
CREATE OR REPLACE FUNCTION lease_guard.digest_rows(p_fence bigint, p_claim_id text) RETURNS text
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET datestyle = 'ISO, YMD' SET timezone = 'UTC'
SET intervalstyle = postgres SET extra_float_digits = 1 SET bytea_output = hex SET lc_monetary = 'C' SET jit = off AS $$
DECLARE
  q record;
  v_part text;
  v_all text := '';
BEGIN
  FOR q IN SELECT * FROM lease_guard.digest_queries(p_fence, p_claim_id) x ORDER BY x.member COLLATE "C" LOOP
    EXECUTE q.query INTO v_part USING q.ids;
    v_all := concat(v_all, q.member, ' ', v_part, ',');
  END LOOP;
  RETURN encode(sha256(convert_to(v_all, 'UTF8')), 'hex');
END
$$;
GRANT EXECUTE ON FUNCTION lease_guard.digest_queries, lease_guard.digest_rows TO PUBLIC;

RESET ROLE;
