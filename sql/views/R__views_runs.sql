SET LOCAL ROLE lease_owner;

-- The periods that jobs with a calendar have not settled. One that lies before a settled period has no due_at, and is late.
CREATE OR REPLACE VIEW lease.owed_periods AS
  SELECT c.kind, p.lease, c.job, l.state, p.due_at,
         coalesce(p.due_at + c.late_ms * interval '1 ms' < statement_timestamp(), true) AS is_late,
         nullif(min(p.lease) OVER (PARTITION BY c.kind, c.job), p.lease) AS waits_for
    FROM lease.calendar c
   CROSS JOIN LATERAL (
         SELECT (c.job || '/' || d.period) COLLATE "C", d.due_at FROM lease.due_periods(c, statement_timestamp()) d
         UNION ALL
         SELECT o.lease, NULL
           FROM (SELECT j.lease FROM lease.jobs j WHERE j.kind = c.kind AND j.job = c.job
                 UNION SELECT r.lease FROM lease.period_report r WHERE r.kind = c.kind AND r.job = c.job) o
          WHERE o.lease >= c.job || '/' || c.first AND o.lease < c.job || '/' || c.next
            AND length(o.lease) = length(c.job || '/' || c.first)) p (lease, due_at)
    LEFT JOIN LATERAL (SELECT x.state, (x.health).code FROM lease.lease x WHERE x.lease = p.lease AND x.kind = c.kind LIMIT 1) l ON true
   WHERE l.state IS DISTINCT FROM 'finished' AND coalesce(l.code, '') NOT IN ('paid_elsewhere', 'abandoned');
COMMENT ON VIEW lease.owed_periods IS 'The periods that are due and neither finished nor closed, of each job with a calendar.';

CREATE OR REPLACE VIEW lease.calendars AS
  SELECT c.kind, c.job, c.every, c.first, c.zone, c.delay_ms, c.late_ms, c.after, c.reported_at FROM lease.calendar c;
COMMENT ON VIEW lease.calendars IS 'The calendar of each job, as it last reported it.';

-- The two ways to close a period. p_name is quoted for a shell.
CREATE OR REPLACE FUNCTION lease.closing_choices(p_name text) RETURNS jsonb
LANGUAGE sql IMMUTABLE SET search_path = pg_catalog, pg_temp AS $$
  SELECT lease.choice('if it was paid in full by other means, so that the job must skip it for good',
                      'leasectl close ' || p_name || ' --paid-elsewhere --app-database URL --actor NAME --reason TEXT')
      || lease.choice('if it must never be paid',
                      'leasectl close ' || p_name || ' --abandoned --app-database URL --actor NAME --reason TEXT')
$$;

-- What keeps each run from finishing. `command` is safe when pasted alone: it changes nothing, or lets the same generation
-- continue, because start-over and close lack their confirmation there. A job's report is newer than its last attempt.
CREATE OR REPLACE VIEW lease.run_problems AS
  WITH owed AS MATERIALIZED (SELECT * FROM lease.owed_periods),
  attempts AS (
  SELECT CASE WHEN j.failures > 0 THEN 'failed' ELSE 'unfinished' END AS problem, j.kind, j.lease, j.job,
         coalesce(j.failed_at, j.unfinished_since) AS since, j.progress, CASE s.step WHEN 'timer' THEN o.waits_for END AS waits_for,
         concat(CASE WHEN s.step = 'start-over' THEN CASE j.code
                  WHEN 'basis_changed' THEN CASE WHEN j.job IS NULL THEN 'its rows changed after an attempt that may have committed'
                                                 ELSE 'what it has committed cannot be continued' END
                  WHEN 'record_lost' THEN 'the application''s database has lost its record'
                  WHEN 'outside_chunks' THEN 'it committed outside its chunks'
                  ELSE 'an operator began to start it over, and the command did not complete' END
                WHEN j.state = 'cancelled' THEN 'it was cancelled'
                WHEN s.step = 'recheck' THEN 'its result is wrong'
                WHEN j.failures > 0 THEN 'it failed ' || CASE j.failures WHEN 1 THEN 'once' ELSE j.failures || ' times' END
                                         || CASE WHEN a.has_expired THEN ', and then an attempt stopped renewing' ELSE '' END
                WHEN (l.health).commit_generation IS NULL AND j.job IS NOT NULL THEN 'an operator has reopened it, and it has not finished since'
                ELSE 'an attempt that may have committed did not finish' END,
                ' (' || left(e.error, 300) || ')', '; progress: ' || j.progress,
                ': ' || CASE s.step
                  WHEN 'start-over' THEN CASE WHEN j.code = 'basis_changed' AND j.job IS NOT NULL AND c.after IS NULL
                                              THEN 'give the job a discard that undoes all of its writes, and its next call starts over' END
                  WHEN 'wait' THEN 'a later attempt is running'
                  WHEN 'timer' THEN coalesce('it waits for ' || o.waits_for, 'the job tries again at its next call')
                  WHEN 'call' THEN 'it goes on only when the job is called for this period. If the timer has moved on, call it by hand'
                  WHEN 'recheck' THEN 'correct the cause. After a retry, it starts over if what it reads or its version has changed, and'
                                      ' otherwise checks again'
                  WHEN 'keep' THEN 'a new generation would repeat its effects, so retry it before you run it again'
                  WHEN 'run' THEN 'run it again' END,
                CASE WHEN (l.health).commit_generation < l.generation AND j.job IS NULL
                  THEN format('. Generation %s did not finish either: check for effects that were made twice',
                              (l.health).commit_generation) END) AS cause,
         CASE WHEN s.step = 'start-over' THEN 'leasectl start-over ' || name || who
              WHEN s.step IN ('reopen', 'keep', 'recheck') THEN retry
              WHEN s.step = 'run' THEN 'leasectl timeline ' || name
              ELSE 'leasectl show ' || name END AS command,
         CASE s.step
           WHEN 'start-over' THEN
             CASE WHEN j.job IS NOT NULL AND j.code <> 'basis_changed' AND c.after IS NULL
                  THEN lease.choice('if the job can discard its output itself',
                                    format('leasectl start-over %s --discard --app-database URL%s', name, who),
                                    'the period''s output, at the job''s next call')
                  ELSE '[]' END
             || lease.choice(CASE WHEN c.after IS NULL THEN 'once you have discarded its output and undone its other writes'
                                  ELSE 'if it has sent nothing that you cannot take back, once you have undone all of its writes' END,
                             format('leasectl start-over %s --output-discarded%s%s', name,
                                    CASE WHEN j.job IS NOT NULL OR (l.health).has_pin THEN ' --app-database URL' END, who),
                             'the record of what it has done, so whatever you left is done twice')
           WHEN 'recheck' THEN lease.choice('once you have corrected the cause', retry, 'the period''s output, if it starts over')
           WHEN 'reopen' THEN lease.choice('to let it go on', retry)
                              || CASE WHEN j.job IS NULL THEN lease.choice('to leave it unfinished', dismiss) ELSE lease.closing_choices(name) END
           WHEN 'keep' THEN lease.choice('to let its next run skip the effects that it has committed', retry)
                            || lease.choice('to leave it unfinished', dismiss)
           WHEN 'run' THEN lease.choice('to see its attempts', 'leasectl timeline ' || name)
                           || CASE WHEN j.state = 'failed' THEN lease.choice('to let its next run skip the effects that it has committed', retry)
                                   ELSE '[]' END
                           || lease.choice('to leave it as it is', dismiss)
           ELSE lease.choice('to see how far it came', 'leasectl show ' || name)
                || CASE s.step WHEN 'call' THEN lease.closing_choices(name) ELSE '[]' END END AS choices
    FROM lease.jobs j JOIN lease.lease l ON l.kind = j.kind AND l.lease = j.lease
    LEFT JOIN owed o ON o.kind = j.kind AND o.lease = j.lease
    LEFT JOIN lease.calendar c ON c.kind = j.kind AND c.job = j.job
   CROSS JOIN LATERAL (SELECT l.state = 'free' AND l.claim_id IS NOT NULL) a (has_expired)
   CROSS JOIN LATERAL (SELECT lease.shell_word(j.kind || '/' || j.lease), ' --actor NAME --reason TEXT' OFFSET 0) n (name, who)
   CROSS JOIN LATERAL (SELECT 'leasectl retry ' || name || who, 'leasectl dismiss ' || name || who) w (retry, dismiss)
    LEFT JOIN LATERAL (SELECT x.error FROM lease.errors x WHERE j.failures > 0 AND NOT a.has_expired AND x.lease = j.lease AND x.kind = j.kind
                        ORDER BY x.number DESC LIMIT 1) e ON true
   CROSS JOIN LATERAL (
         SELECT CASE WHEN j.code IN ('basis_changed', 'record_lost', 'outside_chunks', 'starting_over') THEN 'start-over'
                     WHEN j.state = 'held' THEN 'wait'
                     WHEN j.state = 'failed' AND j.code = 'check_failed' THEN 'recheck'
                     WHEN j.state = 'cancelled' OR j.state = 'failed' AND j.job IS NOT NULL THEN 'reopen'
                     WHEN o.lease IS NOT NULL THEN 'timer'
                     WHEN j.job IS NOT NULL THEN 'call'
                     WHEN j.unfinished_since IS NOT NULL AND l.attempt > 0 THEN 'keep'
                     ELSE 'run' END) s (step)
   WHERE (j.failures > 0 OR j.unfinished_since IS NOT NULL AND (j.state <> 'held' OR j.unfinished_since < l.since AND l.attempt > 1))
     AND NOT EXISTS (SELECT FROM lease.period_report r WHERE r.lease = j.lease AND r.kind = j.kind)),
  reports AS (
  SELECT CASE r.code WHEN 'changed' THEN 'late_change' WHEN 'foreign' THEN 'blocked' WHEN 'waiting' THEN 'owed' WHEN 'left' THEN 'owed'
                     ELSE r.code END,
         r.kind, r.lease, r.job, coalesce(o.due_at, r.since), NULL, NULL,
         CASE r.code
           WHEN 'changed' THEN concat('it has finished, but ', coalesce(r.cause, 'what it read has changed'),
                                      CASE WHEN c.after IS NOT NULL
                                           THEN '. Whatever it has sent still has the old amounts: settle the difference in a later period' END)
           WHEN 'foreign' THEN coalesce(r.cause, 'its output has rows that the job did not write')
           WHEN 'blocked' THEN coalesce(r.cause, 'the job refuses to begin it: see its log')
           WHEN 'unprotected' THEN coalesce(r.cause, 'its chunks use a table that is not protected: see its log')
           WHEN 'waiting' THEN concat('at the job''s last call, ', coalesce(r.cause, 'it was not ready'),
                                      ': it is settled by the first call after that has changed')
           ELSE concat('it was not ready', ' (' || r.cause || ')', ', and a later period has finished. Call the job for this period by hand') END,
         CASE r.code WHEN 'changed' THEN CASE WHEN c.after IS NULL THEN 'leasectl start-over ' ELSE 'leasectl dismiss ' END || name || who
                     WHEN 'blocked' THEN 'leasectl timeline ' || name
                     WHEN 'unprotected' THEN 'leasectl dismiss ' || name || who
                     ELSE 'leasectl close ' || name || who END,
         CASE r.code
           WHEN 'changed' THEN lease.choice('once you have settled the difference in a later period', 'leasectl dismiss ' || name || who)
                               || CASE WHEN c.after IS NULL
                                       THEN lease.choice('to redo it', format('leasectl start-over %s --discard --app-database URL%s', name, who),
                                                         'the period''s output, at the job''s next call')
                                       ELSE '[]' END
           WHEN 'foreign' THEN lease.choice('if those rows have paid the period in full',
                                            format('leasectl close %s --paid-elsewhere --app-database URL%s', name, who))
                               || lease.choice('if they have paid nothing, delete them and call the job again; then check it', periods)
           WHEN 'blocked' THEN lease.choice('to see what the job has reported', 'leasectl timeline ' || name)
           WHEN 'unprotected' THEN lease.choice('to hide this until the job''s next attempt', 'leasectl dismiss ' || name || who)
           ELSE lease.choice('if the job will settle it, to follow that', periods) || lease.closing_choices(name) END
    FROM lease.period_report r LEFT JOIN owed o USING (kind, lease)
    LEFT JOIN lease.calendar c ON c.kind = r.kind AND c.job = r.job
   CROSS JOIN LATERAL (SELECT lease.shell_word(r.kind || '/' || r.lease), ' --actor NAME --reason TEXT',
                              'leasectl jobs ' || lease.shell_word(r.kind || '/' || r.job)) n (name, who, periods)
   WHERE r.code <> 'waiting' OR coalesce(o.is_late, r.since < statement_timestamp() - interval '12 hours')),
  late AS (
  SELECT 'owed', o.kind, o.lease, o.job, o.due_at, NULL, CASE s.step WHEN 'wait' THEN o.waits_for END,
         CASE s.step WHEN 'running' THEN 'it is late, and an attempt is running'
                     WHEN 'reopen' THEN format('it is %s, and holds up later periods', o.state)
                     WHEN 'wait' THEN 'it waits for ' || o.waits_for
                     WHEN 'paused' THEN 'its kind is paused'
                     ELSE 'no call has settled it: check the job''s timer and its log' END, jobs,
         CASE s.step
           WHEN 'reopen' THEN lease.choice('to let it go on', 'leasectl retry ' || lease.shell_word(o.kind || '/' || o.lease) || who)
                              || lease.closing_choices(lease.shell_word(o.kind || '/' || o.lease))
           WHEN 'timer' THEN lease.choice('to see its last success', jobs)
                             || lease.choice('if the job is gone for good', 'leasectl retire ' || lease.shell_word(o.kind || '/' || o.job) || who)
           ELSE lease.choice('to see the jobs of its kind', jobs) END
    FROM owed o
   CROSS JOIN LATERAL (
         SELECT CASE WHEN o.state = 'held' THEN 'running' WHEN o.state IN ('cancelled', 'failed') THEN 'reopen'
                     WHEN o.waits_for IS NOT NULL THEN 'wait'
                     WHEN (SELECT k.is_paused FROM lease.kind k WHERE k.kind = o.kind) THEN 'paused' ELSE 'timer' END,
                'leasectl jobs --kind ' || o.kind, ' --actor NAME --reason TEXT') s (step, jobs, who)
   WHERE o.is_late AND (o.kind, o.lease) NOT IN (
           SELECT a.kind, a.lease FROM attempts a UNION ALL SELECT r.kind, r.lease FROM lease.period_report r
           UNION ALL SELECT r.kind, r.lease FROM lease.refused_start r)),
  refused AS (
  SELECT 'refused', r.kind, r.lease, r.job, r.since, NULL, NULL, 'its scheduled start was refused: ' || r.cause, look,
         lease.choice('to see what was in its way', look)
    FROM lease.refused_start r,
         LATERAL (SELECT coalesce('leasectl show ' || lease.shell_word(r.blocked_by),
                                  'leasectl timeline ' || lease.shell_word(r.kind || '/' || r.lease))) n (look)),
  overdue AS (
  SELECT 'overdue', j.kind, j.lease, j.job, j.due_at, j.progress, NULL,
         coalesce('it last succeeded at ' || to_char(j.succeeded_at AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS"Z"'), 'no success is recorded')
           || ': check its scheduler', look,
         lease.choice('to see what it last did', look)
           || lease.choice('if it is gone for good', format('leasectl retire %s --actor NAME --reason TEXT', name))
    FROM lease.jobs j, LATERAL (SELECT lease.shell_word(j.kind || '/' || j.lease)) n (name),
         LATERAL (SELECT CASE WHEN j.state IS NULL THEN 'leasectl jobs --kind ' || j.kind ELSE 'leasectl timeline ' || name END) w (look)
   WHERE j.is_overdue)
  -- A replaced view must keep the collations of its columns.
  SELECT p.problem, p.kind, p.lease, p.since, lease.advice_text(p.cause, p.command, p.choices) COLLATE "default" AS advice,
         p.command COLLATE "C", p.progress, p.job COLLATE "C", p.cause COLLATE "default", p.choices, p.waits_for COLLATE "C"
    FROM (TABLE attempts UNION ALL TABLE reports UNION ALL TABLE late UNION ALL TABLE refused UNION ALL TABLE overdue) p;
COMMENT ON VIEW lease.run_problems IS 'Runs that are failed, unfinished, refused or overdue, periods that are blocked, owed or changed, and unprotected jobs, with advice.';

-- `fences`: of the attempts that may have written the present output, as far as the journal goes back. Those are all
-- attempts of a period, and otherwise those of the last generation that had any.
CREATE OR REPLACE VIEW lease.run_work AS
  SELECT l.kind, l.lease, (l.health).job, (l.health).progress, (l.health).code, (l.health).has_pin IS TRUE AS has_pin,
         (l.health).commit_generation IS NOT NULL AS has_commits,
         ARRAY(SELECT g.fence
                 FROM (SELECT j.fence, rank() OVER (ORDER BY coalesce(j.generation, 1) DESC) AS age FROM lease.journal j
                        WHERE j.subject = l.lease AND j.kind = l.kind AND j.is_grant) g
                WHERE g.age = 1 OR (l.health).job IS NOT NULL
               UNION SELECT l.fence WHERE l.fence IS NOT NULL
               UNION SELECT (l.health).commit_fence
                      WHERE (l.health).commit_generation = coalesce(l.generation, 1) AND (l.health).commit_fence IS NOT NULL) AS fences
    FROM lease.lease l JOIN lease.kind k USING (kind) WHERE k.mode = 'run';
COMMENT ON VIEW lease.run_work IS 'What is known about the work of each run.';

GRANT EXECUTE ON FUNCTION lease.open_results, lease.closing_choices TO lease_coordinator, lease_reader;
GRANT SELECT ON lease.owed_periods, lease.calendars, lease.run_problems, lease.run_work TO lease_coordinator, lease_reader;
RESET ROLE;
