SET LOCAL ROLE lease_owner;

-- The basis of a generation: whether the guarded rows under its attempts have changed since the first one. Each such
-- grant has a row in lease.basis_grant. Its fence stays on the rows after the grant ends, and edits that meet it are
-- recorded in lease.admitted_edit. R__evidence.sql adds what the holders report.

CREATE OR REPLACE FUNCTION lease.is_watched(p_fence bigint) RETURNS boolean
LANGUAGE plpgsql STABLE AS $$
BEGIN
  RETURN EXISTS (SELECT FROM lease.basis_grant b WHERE b.fence = p_fence AND b.is_watched);
END
$$;

CREATE OR REPLACE FUNCTION lease.basis_fences(l lease.lease) RETURNS bigint[]
LANGUAGE plpgsql STABLE AS $$
BEGIN
  RETURN ARRAY(SELECT b.fence FROM lease.basis_grant b
                WHERE b.lease = l.lease AND b.kind = l.kind AND b.generation = coalesce(l.generation, 1) ORDER BY 1);
END
$$;

-- Registers the current grant. p_unguarded_before: types that the previous attempt covered without a guard.
CREATE OR REPLACE FUNCTION lease.watch_basis(l lease.lease, p_unguarded_before text[]) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  INSERT INTO lease.basis_grant (fence, kind, lease, generation, types)
  VALUES (l.fence, l.kind, l.lease, coalesce(l.generation, 1), l.guarded_types)
  ON CONFLICT (fence) DO UPDATE SET types = EXCLUDED.types;
  PERFORM lease.record_unknown_edits(u, ARRAY[l.fence]) FROM unnest(p_unguarded_before) u WHERE u = ANY (l.guarded_types);
END
$$;

-- The current attempt left nothing behind. If an earlier one did, the rows now carry this fence, so it stays watched.
CREATE OR REPLACE FUNCTION lease.discount_attempt(l lease.lease) RETURNS lease.lease
LANGUAGE plpgsql AS $$
BEGIN
  IF l.guarded AND lease.basis_fences(l) = ARRAY[l.fence] THEN
    DELETE FROM lease.basis_grant b WHERE b.fence = l.fence;
  END IF;
  IF l.attempt = 1 THEN
    l.unguarded_types := NULL;
  END IF;
  IF (l.health).commit_fence = l.fence THEN
    l.health := lease.without_work(l.health);
  END IF;
  l.evidence := lease.earlier_evidence(l.evidence);
  RETURN l;
END
$$;

-- Call before a later attempt takes rows. If another run has put its fence on one of them, edits since then went unseen.
CREATE OR REPLACE FUNCTION lease.check_rows_kept(l lease.lease, p_rows lease.named_rows[], p_tables text[]) RETURNS void
LANGUAGE plpgsql AS $$
DECLARE
  v_own constant bigint[] := lease.basis_fences(l);
  v_type text;
BEGIN
  IF v_own = '{}' OR l.state = 'held' AND v_own = ARRAY[l.fence] OR NOT lease.is_watched(v_own[1]) THEN
    RETURN;
  END IF;
  SELECT s.type INTO v_type
    FROM (SELECT r.type, unnest(lease.stamps_on(ROW('{}', ARRAY[r])::lease.targets)) AS fence FROM unnest(p_rows) r
          UNION ALL SELECT u, lease.table_fence(u) FROM unnest(p_tables) u) s
   WHERE s.fence > v_own[1] AND s.fence <> ALL (v_own) LIMIT 1;
  IF FOUND THEN
    PERFORM lease.record_unknown_edits(v_type, v_own[:1]);
    UPDATE lease.basis_grant b SET is_watched = false WHERE b.fence = v_own[1];
  END IF;
END
$$;

-- The fields `basis` and `earlier_commits` for an attempt in progress. There is no basis while nothing has been compared:
-- in the grant of a first attempt, or before the digest of a later one.
CREATE OR REPLACE FUNCTION lease.basis_so_far(l lease.lease) RETURNS jsonb
LANGUAGE plpgsql AS $$
DECLARE
  v_own constant bigint[] := lease.basis_fences(l);
  v_compared constant text := lease.compare_digests(l.evidence);
BEGIN
  RETURN nullif(jsonb_strip_nulls(jsonb_build_object(
    'basis', CASE WHEN EXISTS (SELECT FROM lease.admitted_edit e WHERE e.fence = ANY (v_own)) THEN 'changed'
                  WHEN v_compared IS NOT NULL THEN nullif(v_compared, 'unknown')
                  WHEN l.guarded AND (cardinality(v_own) > 1 OR (l.evidence).has_commits) THEN 'unchanged' END,
    'earlier_commits', (l.evidence).earlier_commits)), '{}');
END
$$;

-- What a grant, or the result of `begin`, says about the run's basis and resources. With `earlier_digest`, a holder can
-- answer in the form of digest that an earlier release has stored.
CREATE OR REPLACE FUNCTION lease.granted_basis(l lease.lease) RETURNS jsonb
LANGUAGE plpgsql AS $$
DECLARE
  v_basis jsonb := CASE WHEN l.guarded OR NOT l.evidence IS NULL THEN lease.basis_so_far(l) END;
BEGIN
  IF cardinality((l.evidence).earlier_digests) = 1 THEN
    v_basis := coalesce(v_basis, '{}') || jsonb_build_object('earlier_digest', (l.evidence).earlier_digests[1]);
  END IF;
  IF (l.health).commit_generation < l.generation THEN
    v_basis := coalesce(v_basis, '{}') || '{"unfinished_predecessor": true}';
  END IF;
  IF (l.health).is_reopened THEN
    v_basis := coalesce(v_basis, '{}') || '{"reopened": true}';
  END IF;
  IF (l.health).accepted_by IS NOT NULL AND l.attempt = 1 THEN
    v_basis := coalesce(v_basis, '{}') || jsonb_build_object('accepted_by', (l.health).accepted_by);
  END IF;
  RETURN lease.with_unguarded(v_basis, l.unguarded_types);
END
$$;

-- The edits of the generation's rows: at most a hundred of them, in 64 KB, oldest first. `edits` counts all.
CREATE OR REPLACE FUNCTION lease.basis_of(l lease.lease) RETURNS jsonb
LANGUAGE plpgsql STABLE AS $$
BEGIN
  RETURN (
    WITH edit AS (
           SELECT jsonb_build_object('resource', e.type || '/' || e.id, 'old', e.old, 'new', e.new, 'by', e.by, 'at', lease.utc(e.at))
                  || jsonb_strip_nulls(jsonb_build_object('table', e.related_table, 'fence', nullif(e.fence, l.fence))) AS change,
                  e.at, e.type, e.id
             FROM lease.admitted_edit e WHERE e.fence = ANY ((SELECT l.fence || lease.basis_fences(l))::bigint[])),
         told AS (
           SELECT q.change, q.no
             FROM (SELECT change, row_number() OVER w AS no, sum(octet_length(change::text)) OVER w AS size
                     FROM edit WINDOW w AS (ORDER BY at, type, id)) q
            WHERE q.no <= 100 AND q.size <= 65536)
    SELECT CASE WHEN NOT EXISTS (SELECT FROM edit) THEN jsonb_build_object('basis', 'unchanged')
                ELSE jsonb_build_object('basis', 'changed', 'edits', (SELECT count(*) FROM edit),
                                        'changes', coalesce((SELECT jsonb_agg(change ORDER BY no) FROM told), '[]')) END);
END
$$;

-- What the result of a finished run says about its basis and resources. p_found is the finish's `basis`.
CREATE OR REPLACE FUNCTION lease.final_basis(l lease.lease, p_found text) RETURNS jsonb
LANGUAGE plpgsql AS $$
DECLARE
  v_verdict constant text := lease.final_verdict(l.evidence, p_found);
  v_basis jsonb;
BEGIN
  IF l.guarded AND l.covered > 0 THEN
    PERFORM lease.record_damage(u, ARRAY[l.fence]) FROM unnest(lease.as_set(l.guarded_types)) u;
    v_basis := lease.basis_of(l);
    DELETE FROM lease.basis_grant b WHERE b.lease = l.lease AND b.kind = l.kind;
  END IF;
  IF v_verdict IS NOT NULL AND v_basis ->> 'basis' IS DISTINCT FROM 'changed' THEN
    v_basis := jsonb_build_object('basis', v_verdict);
  END IF;
  RETURN lease.with_unguarded(v_basis, l.unguarded_types);
END
$$;

-- The runs that must be told if edits of the type go unseen.
CREATE OR REPLACE FUNCTION lease.runs_watching(p_type text) RETURNS bigint[]
LANGUAGE plpgsql AS $$
BEGIN
  RETURN ARRAY(SELECT unnest(lease.runs_over(ARRAY[p_type]))
               UNION SELECT b.fence FROM lease.basis_grant b WHERE p_type = ANY (b.types) AND b.is_watched);
END
$$;

-- Part of lease.housekeep. Forgets generations that cannot finish, and stops recording edits for those that have some.
CREATE OR REPLACE FUNCTION lease.trim_bases() RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  DELETE FROM lease.basis_grant d WHERE d.fence = ANY (ARRAY(
    SELECT b.fence FROM lease.basis_grant b
     WHERE NOT EXISTS (SELECT FROM lease.lease l WHERE l.lease = b.lease AND l.kind = b.kind AND l.state <> 'finished'
                                                   AND coalesce(l.generation, 1) = b.generation)
       FOR UPDATE SKIP LOCKED));
  UPDATE lease.basis_grant d SET is_watched = false WHERE d.fence = ANY (ARRAY(
    SELECT b.fence FROM lease.basis_grant b
     WHERE b.is_watched AND EXISTS (SELECT FROM lease.admitted_edit e WHERE e.fence = b.fence) FOR UPDATE SKIP LOCKED));
END
$$;

RESET ROLE;
