SET LOCAL ROLE lease_owner;

-- A job's word on one of its periods, outside any attempt. It changes no lease, and tells the job the period's state.
-- Outcomes in order: malformed; reported. Locks: the job's calendar, then its reports.
DROP FUNCTION IF EXISTS lease.decide_report(lease.input, timestamptz);
CREATE OR REPLACE FUNCTION lease.decide_report(c lease.input, k lease.kind, p_at timestamptz) RETURNS lease.result
LANGUAGE plpgsql AS $$
DECLARE
  v_calendar lease.calendar := json_populate_record(NULL::lease.calendar, c.payload::json);
  l constant lease.lease := (SELECT x FROM lease.lease x WHERE x.kind = c.kind AND x.lease = c.subject);
  r lease.result := lease.unapplied(l, c, 'reported');
  v_finding constant text := lease.finding_in(c.why);
  v_dismissed_by text;
  v_doubts_dismissed_by text;
BEGIN
  IF c.code = 'deleter' AND k.mode = 'pool' THEN
    INSERT INTO lease.deleter VALUES (c.kind, c.why, p_at) ON CONFLICT (kind) DO UPDATE SET cause = c.why, started_at = p_at;
    RETURN r;
  ELSIF c.code = 'holds' AND k.mode = 'pool' THEN
    r.basis := lease.stopped_holds(c.kind, p_at);
    RETURN r;
  END IF;
  v_calendar.job := split_part(c.subject, '/', 1);
  r.field := CASE WHEN c.code IN ('deleter', 'holds') OR k.mode = 'pool' THEN 'code'
                  WHEN strpos(c.subject, '/') < 2 THEN 'subject'
                  WHEN v_calendar.every IS NULL THEN NULL
                  WHEN lease.first_day(v_calendar, v_calendar.first) IS NULL THEN 'first'
                  WHEN lease.first_day(v_calendar, v_calendar.next) IS NULL THEN 'next'
                  WHEN lease.is_zone(v_calendar.zone) IS NOT TRUE THEN 'zone' END;
  IF r.field IS NOT NULL THEN
    r.outcome := 'malformed';
    r.reason := 'out_of_range';
    r.state := NULL;
    r.basis := jsonb_build_object('detail', CASE
      WHEN r.field = 'code' THEN 'must be deleter or holds for a pool kind, and only for one'
      WHEN r.field = 'subject' THEN 'must be JOB/PERIOD'
      WHEN r.field = 'first' THEN format('must name a %s of the years 2000 to 2999, such as %s', v_calendar.every,
                                         CASE v_calendar.every WHEN 'month' THEN '2026-06' ELSE '2026-06-01' END)
      WHEN r.field = 'next' THEN 'must be a period of the calendar, spelled like the first'
      WHEN strpos(v_calendar.zone, '/') = 0 THEN 'must be UTC, or an area and a place such as Asia/Seoul'
      ELSE lease.lacking_zone_text(v_calendar.zone) END);
    RETURN r;
  END IF;
  IF c.code = 'lost' THEN
    PERFORM lease.note_remembered_fence(c.kind || '/' || v_calendar.job, (c.payload::json ->> 'highest_fence')::bigint, p_at);
    RETURN r;
  ELSIF c.code = 'new' THEN
    r.basis := lease.check_job_name(c, v_calendar.job, v_calendar.after, l.state, p_at);
    RETURN r;
  ELSIF c.code = 'unprepared' THEN
    PERFORM lease.note_failed_call(c, v_calendar.job, p_at);
    RETURN r;
  END IF;
  DELETE FROM lease.period_report x WHERE x.lease = v_calendar.job AND x.kind = c.kind AND x.code = 'unprepared';
  IF v_calendar.every IS NOT NULL THEN
    PERFORM lease.note_calendar(c.kind, v_calendar, p_at);
  END IF;
  IF v_calendar.after IS NOT NULL THEN
    INSERT INTO lease.follower AS x VALUES (c.kind, v_calendar.job, v_calendar.after)
    ON CONFLICT (job, kind) DO UPDATE SET after = EXCLUDED.after WHERE x.after <> EXCLUDED.after;
  ELSIF v_calendar.every IS NOT NULL THEN
    DELETE FROM lease.follower x WHERE x.job = v_calendar.job AND x.kind = c.kind;
  END IF;
  IF v_calendar.every IS NOT NULL AND coalesce(c.code, '') NOT IN ('changed', 'unprotected') THEN   -- one period at a time holds up the job
    DELETE FROM lease.period_report x
     WHERE x.kind = c.kind AND x.job = v_calendar.job AND x.code IN ('waiting', 'foreign', 'blocked') AND x.lease <> c.subject;
  END IF;
  IF c.code = 'waiting' AND v_finding = 'payouts_edited' THEN   -- No approval can end this wait.
    c.code := 'blocked';
  END IF;
  IF c.code = 'changed' AND c.again THEN
    v_dismissed_by := lease.find_answer(c);
    IF v_dismissed_by IS NULL AND coalesce(l.state, 'finished') = 'finished'
       AND NOT EXISTS (SELECT FROM lease.period_report x WHERE x.lease = c.subject AND x.kind = c.kind AND c.why = ANY (x.other_causes || x.cause)) THEN
      PERFORM lease.note_report(c, v_calendar.job, l.state, p_at);
    END IF;
  ELSIF c.code IN ('blocked', 'changed', 'unprotected') OR c.code IS NOT NULL AND coalesce(l.state, 'free') = 'free' THEN
    PERFORM lease.note_report(c, v_calendar.job, l.state, p_at);
  ELSIF c.code IS NULL AND v_finding IS NOT NULL THEN
    PERFORM lease.forget_finding(c.kind, c.subject, v_finding);
  ELSIF c.code IS NULL THEN
    DELETE FROM lease.period_report x WHERE x.lease = c.subject AND x.kind = c.kind AND x.code IN ('waiting', 'blocked');
  END IF;
  r.reason := c.why;
  -- A doubt that the release has found since a dismissal needs a dismissal of its own.
  IF NOT lease.is_late_doubt(c.why) OR lease.find_answer(c) IS NOT NULL THEN
    SELECT h.doubts_dismissed_by INTO v_doubts_dismissed_by FROM lease.period_history h WHERE h.lease = c.subject AND h.kind = c.kind;
  END IF;
  r.basis := nullif(jsonb_strip_nulls(jsonb_build_object('code', (l.health).code, 'doubts_dismissed_by', v_doubts_dismissed_by,
                                                         'dismissed_by', v_dismissed_by)), '{}');
  RETURN r;
END
$$;

-- A period's name without its date, such as acme- for acme-2026-06. NULL unless its digits are a date: 481 and 2026-47 may be the
-- numbers of batches, and may and june the names of tenants.
CREATE OR REPLACE FUNCTION lease.series_of(p_period text) RETURNS text
LANGUAGE sql IMMUTABLE AS $$
  SELECT nullif(regexp_replace(p_period,
    '(?<!\d)20\d\d([-./]?(0[1-9]|1[0-2])([-./]?[0-3]\d)?|[-./]?(W[0-5]?\d|Q[1-4]|H[12]))(?!\d)', ''), p_period)
$$;

-- A job's name belongs to the databases that have attempted its periods, until it is retired. Returns the latest of them if the
-- caller's is another. A database that has moved has the job's record, and does not ask. Periods whose names differ in more than
-- their dates, such as two tenants' acme-2026-06 and zenith-2026-06, never meet, so their databases may share the name. Of names
-- without dates nobody knows whether they will meet, so that is only reported.
CREATE OR REPLACE FUNCTION lease.check_job_name(c lease.input, p_job text, p_after text, p_state text, p_at timestamptz) RETURNS jsonb
LANGUAGE plpgsql AS $$
DECLARE
  v_own constant text := c.payload::json ->> 'place';
  v_series constant text := lease.series_of(substr(c.subject, length(p_job) + 2));
  v_owner constant text := (SELECT h.place FROM lease.period_history h
                             WHERE h.job = p_job AND h.kind = c.kind AND NOT h.is_retired AND h.place IS NOT NULL
                               AND lease.series_of(substr(h.lease, length(p_job) + 2)) IS NOT DISTINCT FROM v_series
                             ORDER BY h.place = v_own DESC, h.changed_at DESC LIMIT 1);
BEGIN
  IF (v_owner <> v_own) IS NOT TRUE THEN
    RETURN NULL;
  END IF;
  -- A follower needs the periods of its earlier job, whose name decides. So a restore may lack the follower's record.
  IF EXISTS (SELECT FROM lease.follower f WHERE f.job = p_job AND f.kind = c.kind AND f.after = p_after) THEN
    RETURN NULL;
  END IF;
  IF v_series IS NULL AND NOT EXISTS (SELECT FROM lease.period_history h
                                       WHERE h.lease = c.subject AND h.kind = c.kind AND NOT h.is_retired AND h.place <> v_own) THEN
    INSERT INTO lease.application_fault
    VALUES ('name_shared', c.kind || '/' || p_job, left(v_own, 400),
            format('the databases %s and %s both run a job of this name. If both ever have a period of one name, only the first pays it',
                   v_owner, v_own), p_at)
    ON CONFLICT DO NOTHING;
    RETURN NULL;
  END IF;
  IF p_state IS DISTINCT FROM 'finished' OR p_after IS NOT NULL THEN   -- otherwise the job reports finished_in_copy
    INSERT INTO lease.application_fault
    VALUES ('name_taken', c.kind || '/' || p_job, left(v_own, 400),
            format('the job in the database %s pays nobody, because its name belongs to a job in %s: stop it if it is a copy, and otherwise give it another name',
                   v_own, v_owner), p_at)
    ON CONFLICT DO NOTHING;
  END IF;
  RETURN jsonb_build_object('place', v_owner);
END
$$;

-- A finished period and a job collect their findings, one for each code. Any other report replaces the last.
CREATE OR REPLACE FUNCTION lease.note_report(c lease.input, p_job text, p_state text, p_at timestamptz) RETURNS void
LANGUAGE plpgsql AS $$
DECLARE
  v_finding constant text := lease.finding_in(c.why);
  v_patience constant interval := CASE WHEN c.code = 'waiting' AND v_finding = 'awaiting_approval'
    THEN coalesce((c.payload::json ->> 'approve_ms')::bigint * interval '1 ms', interval '7 days')
    WHEN c.code = 'waiting' AND v_finding = 'approval_skipped' THEN interval '0' END;
  v_cause constant text := CASE c.code WHEN 'unprotected'
    THEN concat(lease.without_finding(c.why), '. The total of ', c.subject, ' may be wrong already: check it', ' [' || v_finding || ']')
    ELSE c.why END;
BEGIN
  INSERT INTO lease.period_report AS x (kind, lease, job, code, since, cause, late_at)
  VALUES (c.kind, CASE c.code WHEN 'unprotected' THEN p_job ELSE c.subject END, p_job, c.code, p_at,
          CASE WHEN c.why IS NOT NULL THEN v_cause END, p_at + v_patience)
  ON CONFLICT (lease, kind) DO UPDATE SET code = EXCLUDED.code, cause = EXCLUDED.cause, reported_at = clock_timestamp(),
    other_causes = ARRAY(SELECT o FROM unnest(x.other_causes || x.cause) o
                          WHERE x.code = c.code AND c.code IN ('changed', 'unprotected') AND o IS NOT NULL
                            AND lease.finding_in(o) IS DISTINCT FROM v_finding),
    since = CASE WHEN v_patience IS NOT NULL AND x.late_at IS NULL THEN p_at
                 WHEN c.code = 'changed' AND x.code <> c.code THEN p_at
                 ELSE x.since END,
    late_at = CASE WHEN x.late_at IS NULL THEN p_at ELSE x.since END + v_patience
   WHERE (x.code, c.code, p_state) IS DISTINCT FROM ('changed', 'blocked', 'finished');   -- a copy's call must not hide that
END
$$;

-- A call has failed before it could report or start anything. If the job's calendar or that period is known, the period is
-- listed once it is late, so a passing fault raises no alarm. The failure then replaces what the period has waited for.
CREATE OR REPLACE FUNCTION lease.note_failed_call(c lease.input, p_job text, p_at timestamptz) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  INSERT INTO lease.period_report AS x
  SELECT c.kind, p_job, p_job, 'unprepared', p_at, c.why
   WHERE NOT EXISTS (SELECT FROM lease.calendar y WHERE y.job = p_job AND y.kind = c.kind)
     AND NOT EXISTS (SELECT FROM lease.period_history h WHERE h.lease = c.subject AND h.kind = c.kind)
  ON CONFLICT (lease, kind) DO UPDATE SET cause = EXCLUDED.cause WHERE x.code = 'unprepared';
  UPDATE lease.period_report x SET cause = 'the call failed: ' || c.why,
         late_at = CASE WHEN x.late_at > p_at + interval '1 hour' THEN p_at + interval '1 hour' ELSE x.late_at END
   WHERE x.kind = c.kind AND x.job = p_job AND x.code = 'waiting';
END
$$;

CREATE OR REPLACE FUNCTION lease.note_calendar(p_kind text, c lease.calendar, p_at timestamptz) RETURNS void
LANGUAGE plpgsql AS $$
DECLARE
  late_default_ms constant bigint := 12 * 3600 * 1000;
BEGIN
  INSERT INTO lease.calendar
  VALUES (p_kind, c.job, c.every, c.first, c.next, c.zone, coalesce(c.delay_ms, 0), coalesce(c.late_ms, late_default_ms), c.after, p_at)
  ON CONFLICT (job, kind) DO UPDATE SET
    every = EXCLUDED.every, first = EXCLUDED.first, next = EXCLUDED.next, zone = EXCLUDED.zone, delay_ms = EXCLUDED.delay_ms,
    late_ms = EXCLUDED.late_ms, after = EXCLUDED.after, reported_at = p_at;
END
$$;

RESET ROLE;
