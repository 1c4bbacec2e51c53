SET LOCAL ROLE lease_owner;

-- Keeps the history of jobs' periods from their journal rows. No grant depends on it. Callers hold the journal's lock, which
-- also guards these tables.

-- The documented fields of a finish's result. Any other result is a user's own, and must not fail the batch.
CREATE OR REPLACE FUNCTION lease.period_result(p_payload text) RETURNS jsonb
LANGUAGE plpgsql IMMUTABLE AS $$
DECLARE
  bytes_max constant int := 65536;
BEGIN
  RETURN (SELECT jsonb_object_agg(f.key, f.value)
            FROM jsonb_each(CASE WHEN octet_length(p_payload) <= bytes_max THEN p_payload END::jsonb) f
           WHERE f.key IN ('rows', 'totals') AND jsonb_typeof(f.value) = 'object'
              OR f.key IN ('doubts', 'accepted') AND jsonb_typeof(f.value) = 'array' AND f.value <> '[]'
              OR f.key = 'seal' AND f.value::text ~ '^"[0-9a-f]{64}"$'
              OR f.key = 'transfers' AND f.value ->> 'count' ~ '^[0-9]{1,18}$' AND f.value ->> 'prefix' LIKE '%/'
              OR f.key = 'version' AND f.value::text ~ '^-?[0-9]{1,18}$');
EXCEPTION WHEN data_exception OR statement_too_complex THEN
  RETURN NULL;
END
$$;

-- Ends the attempt that the row is about, or else records the row as an operator's action. Returns the time that this
-- adds to the period's work. A holder can still finish after its expiry.
CREATE OR REPLACE FUNCTION lease.note_attempt_end(j lease.journal, p_progress text) RETURNS interval
LANGUAGE plpgsql AS $$
DECLARE
  v_operator constant jsonb := CASE WHEN j.command IN ('resolve', 'cancel', 'retry') THEN j.payload::jsonb END;
  v_at constant timestamptz := CASE j.event WHEN 'lapsed' THEN least(j.lease_until, j.at) ELSE j.at END;
  a lease.period_attempt;
  v_since timestamptz;
BEGIN
  SELECT * INTO a FROM lease.period_attempt x WHERE x.lease = j.subject AND x.kind = j.kind ORDER BY x.number DESC LIMIT 1;
  IF a.attempt IS NOT NULL AND (a.outcome IS NULL OR a.outcome = 'lapsed' AND a.fence = j.fence AND v_operator IS NULL) THEN
    v_since := coalesce(a.ended_at, a.began_at);
  ELSE
    INSERT INTO lease.period_attempt (kind, lease, number, began_at) VALUES (j.kind, j.subject, j.number, j.at) RETURNING * INTO a;
  END IF;
  UPDATE lease.period_attempt x
     SET ended_at = v_at, actor = v_operator ->> 'actor', reason = left(coalesce(v_operator ->> 'reason', j.reason), 1000),
         outcome = CASE WHEN j.event = 'restated' THEN j.state
                        WHEN j.event = 'cancelled' AND j.reason = 'start_over' THEN 'started_over'
                        WHEN j.event = 'cancelled' AND lease.is_closed(j.basis ->> 'code') THEN j.basis ->> 'code'
                        ELSE j.event END,
         progress = CASE WHEN a.attempt IS NOT NULL THEN p_progress END,
         result = CASE WHEN j.command = 'finish' THEN lease.period_result(j.payload) END
   WHERE x.lease = a.lease AND x.kind = a.kind AND x.number = a.number;
  RETURN greatest(v_at - v_since, '0');
END
$$;

CREATE OR REPLACE FUNCTION lease.note_period_event(j lease.journal, p_job text, p_progress text) RETURNS void
LANGUAGE plpgsql AS $$
DECLARE
  attempts_kept constant int := 100;   -- a job that fails at each call of its timer adds hundreds a day
  p lease.period_history;
BEGIN
  INSERT INTO lease.period_history AS h (kind, lease, job, state, changed_at) VALUES (j.kind, j.subject, p_job, 'free', j.at)
  ON CONFLICT (lease, kind) DO UPDATE SET changed_at = j.at RETURNING * INTO p;
  IF p.state = 'finished' AND j.state <> 'finished' THEN   -- it is settled anew
    p.began_at := NULL;
    p.worked := NULL;
    p.result := NULL;
  END IF;
  IF j.is_grant THEN
    p.attempts := p.attempts + 1;
    p.began_at := coalesce(p.began_at, j.at);
    p.is_retired := false;
    p.place := (SELECT l.payload ->> 'place' FROM lease.lease l WHERE l.lease = j.subject AND l.kind = j.kind);
    INSERT INTO lease.period_attempt (kind, lease, number, attempt, holder, fence, began_at)
    VALUES (j.kind, j.subject, j.number, p.attempts, j.holder, j.fence, j.at);
  ELSIF j.event = 'renewed' AND j.basis ? 'started_over' THEN
    UPDATE lease.period_attempt a SET started_over = j.basis ->> 'started_over'
     WHERE a.lease = j.subject AND a.kind = j.kind AND a.fence = j.fence AND a.started_over IS NULL;
    p.start_overs := p.start_overs + FOUND::int;
  ELSIF j.state <> 'held' THEN
    p.worked := nullif(coalesce(p.worked, '0') + lease.note_attempt_end(j, p_progress), '0');
    p.result := CASE WHEN j.command = 'finish' THEN lease.period_result(j.payload) END;
  END IF;
  UPDATE lease.period_history h
     SET state = j.state, code = j.basis ->> 'code', attempts = p.attempts, start_overs = p.start_overs, began_at = p.began_at,
         worked = p.worked, result = p.result, is_retired = p.is_retired, doubts_dismissed_by = NULL, place = p.place
   WHERE h.lease = j.subject AND h.kind = j.kind;
  IF p.result ? 'transfers' THEN
    INSERT INTO lease.arriving_release VALUES (j.kind, j.subject) ON CONFLICT (lease, kind) DO UPDATE SET count_at = NULL;
  END IF;
  DELETE FROM lease.period_attempt a
   WHERE a.lease = j.subject AND a.kind = j.kind AND a.result IS NULL
     AND a.number <= (SELECT x.number FROM lease.period_attempt x WHERE x.lease = j.subject AND x.kind = j.kind
                       ORDER BY x.number DESC OFFSET attempts_kept LIMIT 1);
END
$$;

-- Notes the journal's rows after p_number, whose leases are written. A period that a restore had lost has no job yet.
CREATE OR REPLACE FUNCTION lease.note_periods(p_number bigint) RETURNS void
LANGUAGE plpgsql AS $$
DECLARE
  periods_kept constant int := 10000;   -- of a job: 27 years of days
  e record;
BEGIN
  FOR e IN SELECT j, coalesce((l.health).job, split_part(j.subject, '/', 1)) AS job, (l.health).progress
             FROM lease.journal j
             LEFT JOIN LATERAL (SELECT x.health FROM lease.lease x WHERE x.lease = j.subject AND x.kind = j.kind LIMIT 1) l ON true
            WHERE j.number > p_number AND (j.changes_lease OR j.event = 'retired' OR j.basis ? 'started_over')
              AND ((l.health).job IS NOT NULL OR j.event = 'retired' AND strpos(j.subject, '/') = 0
                   OR j.event = 'restated' AND strpos(j.subject, '/') > 0
                      AND lease.has_history(j.kind, split_part(j.subject, '/', 1)))
            ORDER BY j.number LOOP
    IF (e.j).event = 'retired' THEN
      UPDATE lease.period_history h SET is_retired = true WHERE h.job = e.job AND h.kind = (e.j).kind AND NOT h.is_retired;
      CONTINUE;
    END IF;
    PERFORM lease.note_period_event(e.j, e.job, e.progress);
    IF (e.j).event = 'finished' THEN
      DELETE FROM lease.period_history h
       WHERE h.job = e.job AND h.kind = (e.j).kind AND h.state = 'finished'
         AND h.changed_at < (SELECT x.changed_at FROM lease.period_history x WHERE x.job = e.job AND x.kind = (e.j).kind
                              ORDER BY x.changed_at DESC OFFSET periods_kept - 1 LIMIT 1);
    END IF;
  END LOOP;
END
$$;

-- Whether the job has had a period since it was last retired.
CREATE OR REPLACE FUNCTION lease.has_history(p_kind text, p_job text) RETURNS boolean
LANGUAGE sql STABLE AS $$
  SELECT EXISTS (SELECT FROM lease.period_history h WHERE h.job = p_job AND h.kind = p_kind AND NOT h.is_retired)
$$;

-- Periods from before these tables existed. The newest get their attempts from the journal; that bounds the migration's time.
DO $$
DECLARE
  l record;
  j lease.journal;
BEGIN
  FOR l IN SELECT x.kind, x.lease, x.state, (x.health).job, (x.health).code, coalesce(x.ended_at, x.freed_at, x.since, now()) AS at,
                  row_number() OVER (ORDER BY x.since DESC NULLS LAST) AS age
             FROM lease.lease x
            WHERE (x.health).job IS NOT NULL
              AND NOT EXISTS (SELECT FROM lease.period_history h WHERE h.lease = x.lease AND h.kind = x.kind) LOOP
    IF l.age <= 500 THEN
      FOR j IN SELECT * FROM (SELECT * FROM lease.journal x WHERE x.subject = l.lease AND x.kind = l.kind AND x.changes_lease
                               ORDER BY x.number DESC LIMIT 20) newest ORDER BY number LOOP
        PERFORM lease.note_period_event(j, l.job, NULL);
      END LOOP;
    END IF;
    INSERT INTO lease.period_history (kind, lease, job, state, code, changed_at) VALUES (l.kind, l.lease, l.job, l.state, l.code, l.at)
    ON CONFLICT DO NOTHING;
  END LOOP;
END
$$;

RESET ROLE;
