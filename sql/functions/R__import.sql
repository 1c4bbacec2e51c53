SET LOCAL ROLE lease_owner;

-- Which columns of a table say what, by role: id, status (both needed), owner, until, since, attempt. p_given overrides the usual
-- names; a usual one that the table lacks is left out. Part of lease.import_claims.
-- Errors: 42703 a column that was named is not there, or one that is needed.
CREATE OR REPLACE FUNCTION lease.claim_columns(p_table regclass, p_given jsonb) RETURNS jsonb
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
#variable_conflict use_column
DECLARE
  usual constant jsonb := '{"id": "id", "status": "status", "owner": "claim_owner", "until": "lease_until", "since": "updated_at", "attempt": "claim_fence"}';
  v_found jsonb; v_lacking text;
BEGIN
  SELECT jsonb_object_agg(u.role, u.name) FILTER (WHERE a.attname IS NOT NULL),
         min(u.role || ' (' || u.name || ')') FILTER (WHERE a.attname IS NULL AND (p_given ? u.role OR u.role IN ('id', 'status')))
    INTO v_found, v_lacking
    FROM jsonb_each_text(usual || coalesce(p_given, '{}')) AS u (role, name)
    LEFT JOIN pg_attribute a ON a.attrelid = p_table AND a.attname = u.name AND a.attnum > 0 AND NOT a.attisdropped;
  IF v_lacking IS NOT NULL THEN
    RAISE EXCEPTION '% has no column for %', p_table, v_lacking USING ERRCODE = '42703',
      HINT = 'Name the columns: p_columns => ''{"id": "cleanup_id", "status": "state"}''.';
  END IF;
  RETURN v_found;
END
$$;

-- Brings work over that was claimed before fencing, from a table in which a claim is a status: some rows at a call, each once.
--
--   held      (IN_PROGRESS)       in progress under no grant: an operator's case while it has no expiry, never taken automatically. With
--                                 one (the table's own) it is left to its worker until then, and lapses
--   ready     (PENDING, RETRY)    waits to be claimed
--   finished  (DONE, COMPLETED)   final
--   dead                          final, its attempts spent
--
-- p_states maps the table's words to these four; p_columns names its columns (lease.claim_columns). The columns that say neither who
-- claimed nor how far it is become the item's payload; one called claim_token is left behind. A worker whose name will not do
-- as a holder is called unknown. What is held draws a fence that nobody is told as his: where the kind covers a resource, it
-- keeps others off that.
-- Returns how many rows became what; `covered`: left out, since somebody live covers the resource; `unnameable`: left out for good, its id
-- is none that a message could name. Call it again until nothing but these two is told; then take the old table away.
--
-- Errors: 42703 columns; 22023 no pool, a status that p_states does not know (nothing is done then), who or why missing.
-- Rights: with the caller's own, who may read the table and is a member of lease_owner; the coordinator may not.
-- Locks, in this order: resource rows, leases that are inserted, the journal's lock, which everybody waits for: call it on
-- its own, outside of a transaction block, with a p_limit that takes milliseconds.
CREATE OR REPLACE FUNCTION lease.import_claims(p_table regclass, p_actor text, p_reason text, p_kind text DEFAULT 'cleanup',
  p_columns jsonb DEFAULT NULL, p_states jsonb DEFAULT NULL, p_limit int DEFAULT 1000)
RETURNS TABLE (became text, rows bigint)
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET jit = off SET enable_hashjoin = off SET enable_mergejoin = off SET enable_sort = off AS $$
#variable_conflict use_column
DECLARE
  c constant jsonb := lease.claim_columns(p_table, p_columns);
  states constant jsonb := coalesce(p_states, '{"IN_PROGRESS": "held", "PENDING": "ready", "RETRY": "ready", "DONE": "finished", "COMPLETED": "finished"}');
  v_at constant timestamptz := clock_timestamp();
  v_kind lease.kind%ROWTYPE;
  v_status text; v_unnameable bigint; v_covered bigint; v_base bigint; v_drawn bigint; v_from text;
  v_source constant text := format('%s.%I', p_table, c ->> 'id');
  v_id_type constant text := (SELECT format_type(a.atttypid, a.atttypmod) FROM pg_attribute a WHERE a.attrelid = p_table AND a.attname = c ->> 'id');
  v_last text; v_count bigint; v_fill text;
BEGIN
  PERFORM lease.assert_server();
  SELECT * INTO v_kind FROM lease.kind k WHERE k.kind = p_kind AND k.mode = 'pool';
  IF NOT FOUND THEN
    RAISE EXCEPTION '% is not a pool kind', p_kind USING ERRCODE = '22023';
  ELSIF NOT lease.is_name(p_actor) OR coalesce(p_reason, '') !~ '^[^[:cntrl:]]+$' OR length(p_reason) > 500 THEN
    RAISE EXCEPTION 'p_actor (a valid holder name) and p_reason (one line of text) are required; both are recorded' USING ERRCODE = '22023';
  ELSIF EXISTS (SELECT FROM jsonb_each_text(states) s WHERE s.value NOT IN ('held', 'ready', 'finished', 'dead')) THEN
    RAISE EXCEPTION 'p_states must map to held, ready, finished or dead' USING ERRCODE = '22023';
  END IF;

  v_from := format('(SELECT t.%1$I AS id, t.%1$I::text COLLATE "C" AS lease, t.%2$I::text AS status, %3$s AS owner, %4$s AS until, %5$s AS since, %6$s AS attempt, '
                   '(t.*)::%9$s AS whole, ARRAY[%7$L, ''claim_token'', %8$s] AS left_out FROM %9$s AS t)',
    c ->> 'id', c ->> 'status', coalesce('t.' || quote_ident(c ->> 'owner'), 'NULL') || '::text',
    coalesce('t.' || quote_ident(c ->> 'until'), 'NULL') || '::timestamptz', coalesce('t.' || quote_ident(c ->> 'since'), 'NULL') || '::timestamptz',
    coalesce('t.' || quote_ident(c ->> 'attempt'), 'NULL') || '::bigint', c ->> 'status',
    format('%L, %L, %L', c ->> 'owner', c ->> 'until', c ->> 'attempt'), p_table);

  -- What comes now. A table of its own, so that each row is read once; it goes with the transaction.
  IF to_regclass('pg_temp.lease_import') IS NOT NULL THEN   -- IF EXISTS would say each time that it does not
    DROP TABLE pg_temp.lease_import;
  END IF;
  CREATE TEMPORARY TABLE lease_import (lease text COLLATE "C", state text, holder text, until timestamptz, since timestamptz, attempt int, payload text,
                                       fence bigint, resource text COLLATE "C", no bigint, place int GENERATED ALWAYS AS IDENTITY) ON COMMIT DROP;
  -- The rows after the id $6 that are not imported yet, and whose resource is ($7) or is not covered.
  v_fill := format($q$
    INSERT INTO pg_temp.lease_import (lease, state, holder, until, since, attempt, payload)
    SELECT r.lease, $1 ->> r.status, CASE WHEN lease.is_name(r.owner) THEN r.owner ELSE 'unknown' END,
           CASE WHEN isfinite(r.until) THEN r.until END, CASE WHEN isfinite(r.since) THEN r.since END,
           least(greatest(r.attempt, 0), $2)::int, CASE WHEN octet_length(payload) <= 65536 THEN payload END
      FROM (SELECT * FROM %s AS s WHERE $6 IS NULL OR s.id > $6::%s ORDER BY s.id OFFSET 0) r, concat(to_jsonb(r.whole) - r.left_out) payload
     WHERE (SELECT true FROM lease.lease l WHERE l.kind = $3 AND l.lease = r.lease) IS NULL
       AND (SELECT true FROM lease.bundled_item b WHERE b.kind = $3 AND b.lease = r.lease) IS NULL AND $1 ? r.status AND lease.is_name(r.lease)
       AND $7 = ($1 ->> r.status = 'held' AND (SELECT l.state = 'held' FROM lease.resource x JOIN lease.lease l ON l.fence = x.fence
                                                WHERE x.resource = $5 || '/' || r.lease) IS TRUE)
     LIMIT $4 $q$, v_from, v_id_type);
  -- Only the first call and the last ones read the whole table. The others continue after the previous call's last id.
  DELETE FROM lease.import_progress p WHERE p.source = v_source AND p.kind = p_kind RETURNING p.last_id, p.unnameable INTO v_last, v_unnameable;
  LOOP
    IF v_last IS NULL THEN
      EXECUTE format('SELECT min(coalesce(r.status, ''NULL'')) FILTER (WHERE NOT coalesce($1 ? r.status, false)), '
                     'count(*) FILTER (WHERE NOT lease.is_name(r.lease)) FROM %s AS r', v_from)
        INTO v_status, v_unnameable USING states;
      IF v_status IS NOT NULL THEN
        RAISE EXCEPTION '% has rows of status %, which p_states does not map', p_table, v_status USING ERRCODE = '22023',
          HINT = 'p_states => ''{"' || v_status || '": "held|ready|finished|dead", ...}'' with every status in the table.';
      END IF;
    END IF;
    EXECUTE v_fill USING states, v_kind.attempts_max, p_kind, p_limit, v_kind.covers, v_last, false;
    GET DIAGNOSTICS v_count = ROW_COUNT;
    EXIT WHEN v_count = p_limit OR v_last IS NULL;
    v_last := NULL;
    DELETE FROM pg_temp.lease_import;
  END LOOP;
  IF v_count = p_limit THEN
    INSERT INTO lease.import_progress SELECT v_source, p_kind, i.lease, v_unnameable FROM pg_temp.lease_import i ORDER BY i.place DESC LIMIT 1
    ON CONFLICT DO NOTHING;
  ELSIF v_kind.covers IS NOT NULL THEN
    EXECUTE v_fill USING states, v_kind.attempts_max, p_kind, p_limit - v_count, v_kind.covers, v_last, true;
  END IF;
  CREATE INDEX ON pg_temp.lease_import (lease);
  IF v_kind.bundle_max IS NOT NULL THEN
    PERFORM lease.lock_bundles();
    DELETE FROM pg_temp.lease_import i USING lease.bundled_item b WHERE b.kind = p_kind AND b.lease = i.lease;
  END IF;
  UPDATE pg_temp.lease_import i SET resource = v_kind.covers || '/' || i.lease, attempt = greatest(i.attempt, 1) WHERE i.state = 'held';

  -- Resources that somebody live covers keep their rows out; who lapsed over one of the others is overtaken.
  INSERT INTO lease.resource (resource) SELECT i.resource FROM pg_temp.lease_import i WHERE i.resource IS NOT NULL GROUP BY 1 ORDER BY 1
  ON CONFLICT (resource) DO UPDATE SET fence = NULL WHERE false;   -- only locks
  DELETE FROM pg_temp.lease_import i USING lease.resource x, lease.lease l
   WHERE x.resource = i.resource AND l.fence = x.fence AND l.state = 'held';
  GET DIAGNOSTICS v_covered = ROW_COUNT;
  UPDATE pg_temp.lease_import i SET fence = nextval('lease.fence') WHERE i.state = 'held';   -- behind the locks: a resource's fences only rise

  -- What came in between by another way stays as it is.
  WITH inserted AS (
  INSERT INTO lease.lease (kind, lease, state, holder, fence, since, lease_until, check_at, attempt, ready_at, ended_at, payload)
  SELECT p_kind, i.lease, i.state, CASE WHEN i.state = 'held' THEN i.holder END, i.fence, CASE WHEN i.state = 'held' THEN i.since END,
         CASE WHEN i.state = 'held' THEN i.until END, CASE WHEN i.state = 'held' THEN i.until END,
         CASE WHEN i.state = 'ready' THEN least(coalesce(i.attempt, 0), v_kind.attempts_max - 1) ELSE coalesce(i.attempt, 0) END,
         CASE WHEN i.state = 'ready' THEN v_at END, CASE WHEN i.state IN ('finished', 'dead') THEN v_at END, i.payload::json
    FROM pg_temp.lease_import i ORDER BY i.lease
  ON CONFLICT DO NOTHING RETURNING lease)
  UPDATE pg_temp.lease_import i SET no = q.no
    FROM (SELECT u.lease, row_number() OVER (ORDER BY u.lease) AS no FROM inserted u) q WHERE q.lease = i.lease;
  UPDATE lease.lease l SET overtaken = true
    FROM lease.resource x JOIN pg_temp.lease_import i USING (resource)
   WHERE i.no IS NOT NULL AND l.fence = x.fence AND l.state IN ('free', 'ready') AND l.claim_id IS NOT NULL AND NOT l.overtaken;
  UPDATE lease.resource x SET fence = i.fence FROM pg_temp.lease_import i WHERE i.no IS NOT NULL AND x.resource = i.resource;

  RETURN QUERY SELECT i.state, count(*) FROM pg_temp.lease_import i WHERE i.no IS NOT NULL GROUP BY 1
         UNION ALL SELECT * FROM (VALUES ('covered', v_covered), ('unnameable', v_unnameable)) q (became, rows) WHERE rows > 0;

  PERFORM pg_advisory_xact_lock(1279611205, 1);
  INSERT INTO lease.scan_start (scan, at) VALUES ('', '-infinity'), (p_kind, '-infinity');   -- imported expiry times may be in the past
  v_base := lease.next_numbers((SELECT count(*)::int FROM pg_temp.lease_import i WHERE i.no IS NOT NULL), NULL);
  v_drawn := lease.last_fence();
  INSERT INTO lease.journal (number, at, event, kind, subject, holder, fence, since, lease_until, min_fence, state, attempt, payload, changes_lease, is_grant)
  SELECT v_base + i.no, clock_timestamp(), 'imported', p_kind, i.lease, l.holder, i.fence, l.since, l.lease_until, coalesce(i.fence, v_drawn + 1), i.state,
         l.attempt, json_build_object('actor', p_actor, 'reason', p_reason, 'table', p_table::text)::text, true, false
    FROM pg_temp.lease_import i JOIN lease.lease l ON l.kind = p_kind AND l.lease = i.lease WHERE i.no IS NOT NULL;
  PERFORM pg_notify('lease_journal', q.last || ' ' || coalesce(floor(extract(epoch FROM q.until) * 1000)::bigint::text, ''))
     FROM (SELECT v_base + max(i.no) AS last, min(i.until) FILTER (WHERE i.state = 'held') AS until FROM pg_temp.lease_import i) q
    WHERE q.last IS NOT NULL;
END
$$;

RESET ROLE;
