SET LOCAL ROLE lease_owner;

-- After a restore or a failover, the output topics can hold decisions that this database lacks. Their commands will be
-- decided again, in another order and under other fences, so what ended is taken from the topics first. One transaction
-- calls lease.begin_recovery, lease.add_lost_records for every such record, and lease.jump, which calls lease.recover.

-- The commands that need no grant, and so could act on a lease a second time.
CREATE OR REPLACE FUNCTION lease.can_be_superseded(p_command text) RETURNS boolean
LANGUAGE sql IMMUTABLE AS $$ SELECT p_command IN ('start', 'request', 'retry', 'cancel', 'dismiss', 'retire', 'pause', 'resume') $$;

-- Where to read: records numbered above `journal_number` lie at or after these offsets. Locks: bundles, the journal.
CREATE OR REPLACE FUNCTION lease.begin_recovery()
RETURNS TABLE (journal_number bigint, topics text[], partitions int[], offsets bigint[])
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  PERFORM lease.keep_schema();
  PERFORM lease.lock_bundles();
  PERFORM pg_advisory_xact_lock(1279611205, 1);
  SELECT p.topics, p.partitions, p.offsets INTO topics, partitions, offsets FROM lease.relay_progress p ORDER BY p.no DESC LIMIT 1;
  journal_number := coalesce((SELECT j.number FROM lease.journal j ORDER BY j.number DESC LIMIT 1), 0);
  RETURN NEXT;
END
$$;

-- p_records: values from lease.results, and after those from lease.state, which say less. A finished bundle stands for its
-- items; other records of bundles concern no name that will be used again. A state that this database has already was
-- only republished, as by a rebuild: its lease must not be listed as one that ended after the backup.
CREATE OR REPLACE FUNCTION lease.add_lost_records(p_records json) RETURNS void
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  INSERT INTO lease.lost_record
  SELECT r.number, r.kind, coalesce(item, r.lease), coalesce(r.generation, 1), n.state, CASE WHEN item IS NULL THEN r.fence END,
         r.min_fence, r.holder, CASE WHEN item IS NULL THEN r.claim_id END, r.since, r.attempt, r.step, n.command,
         lease.message_key(r.command ->> 'source', r.command ->> 'id'), r.outcome IS NOT NULL, r.digest, r.committing, r.code,
         CASE WHEN r.transfer IS NOT NULL THEN jsonb_build_object('transfer', r.transfer)
              WHEN r.outcome IN ('paused', 'resumed') THEN jsonb_build_object('is_paused', r.outcome = 'paused', 'cause', r.cause, 'operator', r.operator)
              WHEN r.outcome = 'finished' AND r.job IS NOT NULL THEN jsonb_strip_nulls(jsonb_build_object('result', lease.period_result(r.result::text)))
              WHEN r.outcome = 'dismissed' AND r.doubts_dismissed_by IS NOT NULL THEN jsonb_build_object('doubts_dismissed_by', r.doubts_dismissed_by) END
    FROM json_to_recordset(p_records) r (number bigint, outcome text, kind text, lease text, generation int, state text,
           fence bigint, min_fence bigint, holder text, claim_id uuid, since timestamptz, attempt int, step text, command json, result json,
           digest text, committing boolean, code text, transfer jsonb, cause text, operator jsonb, job text, doubts_dismissed_by text)
   CROSS JOIN LATERAL (
         SELECT CASE WHEN r.min_fence IS NOT NULL THEN nullif(r.state, 'absent') END AS state,
                split_part(r.command ->> 'type', '.', 2) AS command,
                lease.is_bundle(r.lease) AND NOT EXISTS (SELECT FROM lease.kind k WHERE k.kind = r.kind AND k.mode = 'run') AS is_bundle) n
    LEFT JOIN LATERAL json_array_elements_text(
                CASE WHEN n.is_bundle AND json_typeof(r.result -> 'finished') = 'array' THEN r.result -> 'finished' END) item ON true
   WHERE (r.number, r.kind, r.lease) IS NOT NULL AND (item IS NOT NULL OR NOT n.is_bundle)
     AND (n.state IS NOT NULL OR lease.can_be_superseded(n.command))
     AND (r.outcome IS NOT NULL OR (
           SELECT true FROM lease.lease l
            WHERE l.lease = r.lease AND l.kind = r.kind
              AND (l.state, l.fence, coalesce(l.generation, 1)) IS NOT DISTINCT FROM (r.state, r.fence, coalesce(r.generation, 1))) IS NULL)
  ON CONFLICT DO NOTHING;
END
$$;

-- The last published end of each lease. Retention may have removed the end of a generation that is unfinished here; if a
-- later one has begun, it counts as cancelled.
CREATE OR REPLACE VIEW lease.lost_endings AS
  SELECT DISTINCT ON (q.lease, q.kind) q.*
    FROM (SELECT r.number, r.kind, r.lease, r.generation, r.state, r.fence, r.min_fence, r.holder, r.claim_id, r.since, r.attempt, r.step
            FROM lease.lost_record r WHERE r.state IN ('finished', 'cancelled', 'failed', 'dead')
          UNION ALL
          SELECT 0, l.kind, l.lease, coalesce(l.generation, 1), 'cancelled', l.fence, l.fence + 1, NULL, NULL, l.since, l.attempt, l.step
            FROM lease.lost_record r JOIN lease.lease l USING (lease, kind)
           WHERE r.state IS NOT NULL AND l.ended_at IS NULL AND r.generation > coalesce(l.generation, 1)) q
   ORDER BY q.lease, q.kind, q.number DESC;

CREATE OR REPLACE FUNCTION lease.recovery_plan() RETURNS TABLE (finished bigint, cancelled bigint, failed bigint)
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  ANALYZE lease.lost_record;
  RETURN QUERY SELECT count(*) FILTER (WHERE e.state = 'finished'), count(*) FILTER (WHERE e.state = 'cancelled'),
                      count(*) FILTER (WHERE e.state IN ('failed', 'dead')) FROM lease.lost_endings e;
END
$$;

-- Notes what lease.mark_replays needs. A start that waited in the queue counts from its grant. A command that was
-- decided in several lost histories counts from the first.
CREATE OR REPLACE FUNCTION lease.note_replays() RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  INSERT INTO lease.lost_command
  SELECT r.message_key, coalesce(min(r.number) FILTER (WHERE r.state IS NOT NULL), min(r.number)) FROM lease.lost_record r
   WHERE r.message_key IS NOT NULL GROUP BY 1 HAVING bool_or(lease.can_be_superseded(r.command))
  ON CONFLICT DO NOTHING;
  INSERT INTO lease.recovered AS x (kind, lease, generation, ended_number, open_generation, lacks_payload, requested_by)
  SELECT r.kind, r.lease, e.generation,
         max(r.number) FILTER (WHERE r.is_result AND r.state IN ('finished', 'cancelled', 'failed', 'dead')),
         nullif(max(r.generation), e.generation),
         coalesce(e.state IN ('cancelled', 'dead') AND e.generation IS DISTINCT FROM l.generation AND k.mode IS DISTINCT FROM 'run', false),
         (array_agg(r.message_key ORDER BY r.number) FILTER (WHERE r.command = 'request' AND r.generation = e.generation))[1]
    FROM lease.lost_record r LEFT JOIN lease.lost_endings e USING (lease, kind) LEFT JOIN lease.kind k USING (kind)
    LEFT JOIN LATERAL (SELECT coalesce(o.generation, 1) AS generation FROM lease.lease o WHERE o.lease = r.lease AND o.kind = r.kind) l ON true
   WHERE r.state IS NOT NULL GROUP BY r.kind, r.lease, e.generation, e.state, l.generation, k.mode
  ON CONFLICT (lease, kind) DO UPDATE SET
    generation = coalesce(EXCLUDED.generation, x.generation), ended_number = greatest(EXCLUDED.ended_number, x.ended_number),
    open_generation = greatest(EXCLUDED.open_generation, x.open_generation),
    lacks_payload = EXCLUDED.lacks_payload OR x.lacks_payload AND EXCLUDED.generation IS NULL,
    requested_by = coalesce(EXCLUDED.requested_by, x.requested_by);
END
$$;

-- Notes what the lost attempts of each run's last generation read and committed: their work in another database is not lost.
CREATE OR REPLACE FUNCTION lease.note_evidence() RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  UPDATE lease.recovered x
     SET evidence_generation = q.generation,
         evidence = lease.add_earlier(CASE WHEN x.evidence_generation = q.generation THEN x.evidence END,
                                      ROW(NULL, NULL, NULL, q.digests, q.has_commits, NULL)::lease.evidence)
    FROM (SELECT DISTINCT ON (r.lease, r.kind) r.lease, r.kind, r.generation,
                 array_agg(DISTINCT r.digest) FILTER (WHERE r.digest IS NOT NULL) AS digests, bool_or(r.committing) AS has_commits
            FROM lease.lost_record r WHERE r.digest IS NOT NULL OR r.committing
           GROUP BY 1, 2, 3 ORDER BY r.lease, r.kind, r.generation DESC) q
   WHERE x.lease = q.lease AND x.kind = q.kind;
END
$$;

-- Ends the leases as the topics say, and journals each as `restated`: its result has been published already.
CREATE OR REPLACE FUNCTION lease.recover(p_at timestamptz) RETURNS void
LANGUAGE plpgsql SET work_mem = '64MB' AS $$
DECLARE
  v_events lease.decision[];
  v_last bigint;
  part record;
  pending lease.pending_rerun;
BEGIN
  IF NOT EXISTS (SELECT FROM lease.lost_record) THEN
    RETURN;
  END IF;
  ANALYZE lease.lost_record;
  FOR part IN
    SELECT b.kind, b.bundle, array_agg(b.lease) AS names FROM lease.lost_endings e JOIN lease.bundled_item b USING (lease, kind)
     WHERE b.bundle IS NOT NULL GROUP BY 1, 2
  LOOP
    v_events := lease.extract_items(part.kind, part.bundle, part.names, p_at);
    PERFORM lease.append_events(lease.next_numbers(cardinality(v_events), p_at), p_at, v_events) WHERE v_events IS NOT NULL;
  END LOOP;
  PERFORM lease.note_replays();
  PERFORM lease.note_evidence();

  DELETE FROM lease.pending_rerun p USING lease.lost_endings e JOIN lease.lease l USING (lease, kind)
   WHERE p.lease = e.lease AND p.kind = e.kind AND e.generation > coalesce(l.generation, 1);   -- it has run

  v_last := lease.next_numbers((SELECT count(*) FROM lease.lost_endings)::int, p_at);
  WITH ending AS MATERIALIZED (SELECT * FROM lease.lost_endings),
       ended AS (
         INSERT INTO lease.lease AS l (kind, lease, generation, state, fence, holder, claim_id, since, attempt, step, ended_at)
         SELECT e.kind, e.lease, e.generation, e.state,
                -- Two independently promoted standbys can have issued one fence to different leases.
                CASE WHEN count(*) OVER (PARTITION BY e.fence) = 1 AND NOT EXISTS (
                  SELECT FROM lease.lease o WHERE o.fence = e.fence AND (o.kind, o.lease) <> (e.kind, e.lease)) THEN e.fence END,
                CASE WHEN e.state = 'finished' THEN e.holder END, CASE WHEN e.state = 'finished' THEN e.claim_id END,
                e.since, coalesce(e.attempt, 0), e.step, p_at
           FROM ending e
         ON CONFLICT (lease, kind) DO UPDATE SET
           generation = EXCLUDED.generation, state = EXCLUDED.state, fence = EXCLUDED.fence, holder = EXCLUDED.holder,
           claim_id = EXCLUDED.claim_id, since = EXCLUDED.since, attempt = EXCLUDED.attempt, step = EXCLUDED.step,
           ended_at = EXCLUDED.ended_at, lease_until = NULL, ttl_ms = NULL, covering = NULL, ready_at = NULL, check_at = NULL,
           freed_at = NULL, dismissed_at = NULL, payload = CASE WHEN coalesce(l.generation, 1) = EXCLUDED.generation THEN l.payload END)
  INSERT INTO lease.journal (number, at, event, reason, kind, subject, generation, state, fence, min_fence, holder, claim_id,
                             since, attempt, step, changes_lease, is_grant)
  SELECT v_last + row_number() OVER (ORDER BY e.number), p_at, 'restated', 'recovered', e.kind, e.lease, e.generation, e.state, e.fence,
         coalesce(e.min_fence, lease.last_fence() + 1), e.holder, e.claim_id, e.since, e.attempt, e.step, true, false
    FROM ending e;
  UPDATE lease.lease l SET health = lease.without_work(l.health)   -- also if a later generation has ended otherwise
   WHERE NOT l.health IS NULL AND (l.lease, l.kind) IN (SELECT r.lease, r.kind FROM lease.lost_record r WHERE r.state = 'finished');
  UPDATE lease.lease l SET health = lease.health_after(l.health, e.state, coalesce(e.since, p_at))
    FROM lease.lost_endings e JOIN lease.kind k USING (kind) WHERE k.mode = 'run' AND l.lease = e.lease AND l.kind = e.kind;
  UPDATE lease.lease l SET health = lease.with_lost_commits(l, p_at)
   WHERE (l.lease, l.kind) IN (SELECT r.lease, r.kind FROM lease.lost_record r WHERE r.committing);
  UPDATE lease.lease l SET health = lease.health_with_code(l.health, q.code, p_at)
    FROM (SELECT DISTINCT ON (r.lease, r.kind) r.* FROM lease.lost_record r WHERE r.code IS NOT NULL OR r.committing
           ORDER BY r.lease, r.kind, r.number DESC) q
   WHERE l.lease = q.lease AND l.kind = q.kind AND coalesce(l.generation, 1) = q.generation AND l.state <> 'finished';
  PERFORM lease.forget_refusal(l), lease.note_success(l)
     FROM lease.lost_endings e JOIN lease.kind k USING (kind) JOIN lease.lease l USING (lease, kind) WHERE k.mode = 'run';
  FOR pending IN SELECT p.* FROM lease.pending_rerun p JOIN lease.lost_endings e USING (lease, kind) LOOP
    v_events := lease.begin_rerun(pending, p_at);
    PERFORM lease.append_events(lease.next_numbers(1, p_at), p_at, v_events) WHERE v_events IS NOT NULL;
  END LOOP;
  PERFORM lease.recover_attempts(p_at);
  PERFORM lease.note_periods(v_last);
  PERFORM lease.recover_results();
  PERFORM lease.note_decision(e.kind, e.lease, p_at) FROM lease.lost_endings e JOIN lease.kind k USING (kind)
    WHERE k.mode = 'run' AND strpos(e.lease, '/') > 0;
  PERFORM lease.recover_transfers(p_at);
  PERFORM lease.set_pause(q.kind, (q.facts -> 'is_paused')::boolean, q.facts ->> 'cause', q.facts #>> '{operator,actor}', q.facts #>> '{operator,reason}')
     FROM (SELECT DISTINCT ON (r.kind) r.kind, r.facts FROM lease.lost_record r WHERE r.facts ? 'is_paused' ORDER BY r.kind, r.number DESC) q;
  DELETE FROM lease.lost_record;
  DELETE FROM lease.scan_start;
END
$$;

GRANT EXECUTE ON FUNCTION lease.begin_recovery, lease.add_lost_records, lease.recovery_plan TO lease_coordinator;
RESET ROLE;
