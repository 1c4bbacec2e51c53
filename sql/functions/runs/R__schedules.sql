SET LOCAL ROLE lease_owner;

-- What is kept about runs that a timer starts, outside their leases: a job's expectation and calendar, which outlast
-- its periods; and the refusal of a start or a report on a period, whose lease may not exist. These tables are locked after
-- the leases.

-- The run's health after a start that was granted at p_at. The expectation of a period belongs to its job.
CREATE OR REPLACE FUNCTION lease.note_schedule(l lease.lease, c lease.input, p_at timestamptz) RETURNS lease.health
LANGUAGE plpgsql AS $$
DECLARE
  h lease.health := l.health;
BEGIN
  h.job := coalesce(c.job, h.job);
  IF h.job IS NULL THEN
    RETURN CASE WHEN c.expect_every_ms IS NULL THEN h ELSE lease.health_expecting(h, c.expect_every_ms, p_at) END;
  END IF;
  -- The attempt reports it again if it still holds.
  DELETE FROM lease.period_report r WHERE r.lease = h.job AND r.kind = l.kind;
  IF c.expect_every_ms IS NOT NULL THEN
    INSERT INTO lease.job AS j (kind, job, expect_every_ms, expected_since) VALUES (l.kind, h.job, c.expect_every_ms, p_at)
    ON CONFLICT (job, kind) DO UPDATE SET expect_every_ms = EXCLUDED.expect_every_ms
     WHERE j.expect_every_ms <> EXCLUDED.expect_every_ms;
  END IF;
  RETURN lease.health_expecting(h, NULL, p_at);
END
$$;

-- Adds what a consumer needs to a result that finishes a job's period, or withdraws its output. l is the period before
-- the command. docs/jobs/job-results.md has the fields.
CREATE OR REPLACE FUNCTION lease.about_period(r lease.result, l lease.lease, c lease.input) RETURNS lease.result
LANGUAGE plpgsql IMMUTABLE AS $$
DECLARE
  v_job constant text := split_part(l.lease, '/', 1);
  v_started_over constant text := CASE WHEN r.outcome = 'renewed' AND c.command = 'renew' THEN c.why END;
BEGIN
  IF r.outcome IN ('finished', 'cancelled') OR v_started_over IS NOT NULL THEN
    r.basis := coalesce(r.basis, '{}') || jsonb_strip_nulls(jsonb_build_object(
      'job', v_job, 'period', substr(l.lease, length(v_job) + 2), 'started_over', v_started_over,
      'by_operator', nullif(r.outcome = 'finished' AND c.command = 'resolve', false),
      'replaces', nullif(r.outcome = 'finished' AND ((l.health).succeeded_at IS NOT NULL OR (l.health).is_replaced), false)));
  END IF;
  RETURN r;
END
$$;

-- Ends the expectation, the calendar and the reports of the job that has this name, or of which this is a period. False
-- if there are none.
CREATE OR REPLACE FUNCTION lease.retire_job(l lease.lease) RETURNS boolean
LANGUAGE plpgsql AS $$
DECLARE
  v_job constant text := coalesce((l.health).job, l.lease);
  was_known boolean;
BEGIN
  DELETE FROM lease.job j WHERE j.kind = l.kind AND j.job = v_job;
  was_known := FOUND;
  DELETE FROM lease.calendar c WHERE c.kind = l.kind AND c.job = v_job;
  was_known := was_known OR FOUND;
  DELETE FROM lease.period_report r WHERE r.kind = l.kind AND r.job = v_job;
  RETURN was_known OR FOUND OR lease.has_history(l.kind, v_job);
END
$$;

-- Whether one of the locked leases has a refusal or a report, or can get one in this batch. One query for the batch
-- costs a fifth as much as lease.forget_refusal for each start and finish.
CREATE OR REPLACE FUNCTION lease.may_have_reports(p_inputs lease.input[], p_leases lease.lease[]) RETURNS boolean
LANGUAGE plpgsql AS $$
BEGIN
  RETURN EXISTS (SELECT FROM unnest(p_inputs) c WHERE c.scheduled OR c.job IS NOT NULL OR c.command = 'report')
      OR EXISTS (SELECT FROM unnest(p_leases) l
                  WHERE (l.health).job IS NOT NULL
                     OR (SELECT true FROM lease.refused_start r WHERE r.lease = l.lease AND r.kind = l.kind)
                     OR (SELECT true FROM lease.period_report r WHERE r.lease = l.lease AND r.kind = l.kind));
END
$$;

-- Also the report on a period or a job. False if there was neither.
CREATE OR REPLACE FUNCTION lease.forget_refusal(l lease.lease) RETURNS boolean
LANGUAGE plpgsql AS $$
DECLARE
  was_refused boolean;
BEGIN
  DELETE FROM lease.refused_start r WHERE r.lease = l.lease AND r.kind = l.kind;
  was_refused := FOUND;
  DELETE FROM lease.period_report r WHERE r.lease = l.lease AND r.kind = l.kind;
  RETURN was_refused OR FOUND;
END
$$;

-- Without a calendar, the timer that has finished this period no longer names the earlier ones that were not ready.
-- Of those that only released their lease, the previous one is reported, so that a dismissal outlasts later successes.
CREATE OR REPLACE FUNCTION lease.note_left_behind(l lease.lease, p_at timestamptz) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  IF (l.health).job IS NULL OR EXISTS (SELECT FROM lease.calendar c WHERE c.job = (l.health).job AND c.kind = l.kind) THEN
    RETURN;
  END IF;
  UPDATE lease.period_report r SET code = 'left'
   WHERE r.kind = l.kind AND r.job = (l.health).job AND r.lease < l.lease AND r.code = 'waiting';
  INSERT INTO lease.period_report (kind, lease, job, code, since)
  SELECT x.kind, x.lease, (l.health).job, 'left', p_at
    FROM (SELECT * FROM lease.lease y WHERE y.lease < l.lease AND y.lease > (l.health).job || '/' AND y.kind = l.kind
           ORDER BY y.lease DESC LIMIT 1) x
   WHERE x.state = 'free' AND x.claim_id IS NULL AND (x.health).job IS NOT NULL
     AND (x.health).unfinished_since IS NULL AND (x.health).failed_at IS NULL AND (x.health).commit_generation IS NULL
  ON CONFLICT DO NOTHING;
END
$$;

-- Counts the run's last success, if it has one, for its job.
CREATE OR REPLACE FUNCTION lease.note_success(l lease.lease) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  IF (l.health).job IS NOT NULL THEN
    UPDATE lease.job j SET succeeded_at = greatest(j.succeeded_at, (l.health).succeeded_at)
     WHERE j.job = (l.health).job AND j.kind = l.kind;
  END IF;
END
$$;

-- The health of a run that has just ended as 'finished' or 'cancelled'.
DROP FUNCTION IF EXISTS lease.note_end(lease.lease, timestamptz);
CREATE OR REPLACE FUNCTION lease.note_end(l lease.lease, p_at timestamptz, p_may_have_report boolean DEFAULT true) RETURNS lease.health
LANGUAGE plpgsql AS $$
BEGIN
  l.health := lease.health_after(l.health, l.state, p_at);
  IF p_may_have_report THEN
    PERFORM lease.forget_refusal(l);
  END IF;
  IF (l.health).job IS NOT NULL THEN
    PERFORM lease.note_success(l);
    PERFORM lease.note_left_behind(l, p_at) WHERE l.state = 'finished';
  END IF;
  RETURN l.health;
END
$$;

-- Records why a scheduled start was refused and not queued. Behind a queued start of the same name, that one's blocker counts.
CREATE OR REPLACE FUNCTION lease.note_refusal(c lease.input, r lease.result, p_at timestamptz) RETURNS void
LANGUAGE plpgsql AS $$
DECLARE
  v_resource constant text := r.blocker ->> 'resource';
  v_other text := (r.blocker ->> 'kind') || '/' || (r.blocker ->> 'lease');
  v_cause text;
BEGIN
  IF v_other = c.kind || '/' || c.subject THEN
    v_other := (SELECT coalesce(w.held_by, nullif(w.behind, v_other)) FROM lease.line w
                 WHERE w.kind = c.kind AND w.lease = c.subject ORDER BY w.place LIMIT 1);
  END IF;
  v_cause := CASE
    WHEN r.basis ? 'detail' THEN r.basis ->> 'detail'
    WHEN r.outcome = 'unknown' THEN concat('a row is missing', ': ' || v_resource)
    WHEN r.reason = 'max_held' THEN 'its kind is at --max-held'
    WHEN r.reason = 'in_line' AND r.outcome = 'busy' THEN format('a parked edit of %s comes first', v_resource)
    WHEN r.reason = 'in_line' THEN concat('an earlier start is queued', ' for ' || v_resource, ', so it waits for ' || v_other)
    WHEN v_other IS NOT NULL THEN format('%s is using %s', v_other, coalesce(v_resource, 'its rows'))
    ELSE format('an open transaction is using %s', coalesce(v_resource, 'its rows')) END;
  INSERT INTO lease.refused_start AS x (kind, lease, job, since, refused_at, cause, blocked_by)
  VALUES (c.kind, c.subject, c.job, p_at, p_at, v_cause, v_other)
  ON CONFLICT (lease, kind) DO UPDATE SET
    job = coalesce(EXCLUDED.job, x.job), refused_at = p_at, cause = EXCLUDED.cause, blocked_by = EXCLUDED.blocked_by;
END
$$;

RESET ROLE;
