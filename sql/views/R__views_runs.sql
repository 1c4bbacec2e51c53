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

-- What keeps each run from finishing, and a command that is safe when pasted alone: it changes nothing, or lets the same
-- generation continue. start-over and close lack their confirmation here. A job's report is newer than its last attempt.
CREATE OR REPLACE VIEW lease.run_problems AS
  WITH owed AS MATERIALIZED (SELECT * FROM lease.owed_periods),
  attempts AS (
  SELECT CASE WHEN j.failures > 0 THEN 'failed' ELSE 'unfinished' END AS problem, j.kind, j.lease,
         coalesce(j.failed_at, j.unfinished_since) AS since,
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
                ' (' || left(e.error, 300) || ')', '; progress: ' || j.progress, ': ',
                CASE s.step
                  WHEN 'start-over' THEN CASE WHEN j.code = 'basis_changed' AND j.job IS NOT NULL AND c.after IS NULL
                                              THEN 'give the job a discard that undoes all of its writes, and its next call starts over. Or '
                                              ELSE '' END
                                         || 'discard its output and undo its other writes, then add --output-discarded to this command'
                                         || CASE WHEN j.job IS NULL THEN '' ELSE ', and --app-database URL' END
                                         || CASE WHEN j.job IS NULL OR j.code = 'basis_changed' OR c.after IS NOT NULL THEN ''
                                                 ELSE '. If the job can discard its output itself, add --discard instead' END
                  WHEN 'wait' THEN 'a later attempt is running'
                  WHEN 'timer' THEN coalesce('it waits for ' || o.waits_for, 'the job tries again at its next call')
                  WHEN 'call' THEN 'it goes on only when the job is called for this period. If the timer has moved on, call it by hand,'
                                   ' or ''leasectl close'' it'
                  WHEN 'recheck' THEN 'correct the cause, then ''leasectl retry'' it. It then starts over if what it reads or its version'
                                      ' has changed, and otherwise checks again'
                  WHEN 'reopen' THEN '''leasectl retry'' lets it go on; or ''leasectl '
                                     || CASE WHEN j.job IS NULL THEN 'dismiss' ELSE 'close' END || ''' it'
                  WHEN 'keep' THEN 'a new generation would repeat its effects, so ''leasectl retry'' it first, then run it again;'
                                   ' or ''leasectl dismiss'' it'
                  ELSE 'run it again, or ''leasectl dismiss'' it' END,
                CASE WHEN s.step = 'run' AND j.state = 'failed'
                  THEN '. To skip the effects that it has committed, ''leasectl retry'' it first' END,
                CASE WHEN (l.health).commit_generation < l.generation AND j.job IS NULL
                  THEN format('. Generation %s did not finish either: check for effects that were made twice',
                              (l.health).commit_generation) END) AS advice,
         format(CASE WHEN s.step = 'start-over' THEN 'leasectl start-over %s --actor NAME --reason TEXT'
                     WHEN s.step IN ('reopen', 'keep', 'recheck') THEN 'leasectl retry %s --actor NAME --reason TEXT'
                     WHEN s.step = 'run' THEN 'leasectl timeline %s'
                     ELSE 'leasectl show %s' END, lease.shell_word(j.kind || '/' || j.lease)) AS command,
         j.progress
    FROM lease.jobs j JOIN lease.lease l ON l.kind = j.kind AND l.lease = j.lease
    LEFT JOIN owed o ON o.kind = j.kind AND o.lease = j.lease
    LEFT JOIN lease.calendar c ON c.kind = j.kind AND c.job = j.job
   CROSS JOIN LATERAL (SELECT l.state = 'free' AND l.claim_id IS NOT NULL) a (has_expired)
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
     AND NOT EXISTS (SELECT FROM lease.period_report r WHERE r.lease = j.lease AND r.kind = j.kind))
  SELECT * FROM attempts
  UNION ALL
  SELECT CASE r.code WHEN 'changed' THEN 'late_change' WHEN 'foreign' THEN 'blocked' WHEN 'waiting' THEN 'owed' WHEN 'left' THEN 'owed'
                     ELSE r.code END,
         r.kind, r.lease, coalesce(o.due_at, r.since),
         CASE r.code
           WHEN 'changed' THEN concat('it has finished, but ', coalesce(r.cause, 'what it read has changed'), '. Settle the difference in a later',
                                      ' period, and ''leasectl dismiss'' it',
                                      CASE WHEN c.after IS NULL THEN '; or, to redo it, add --discard and --app-database URL to this command'
                                           ELSE '. Whatever it has sent still has the old amounts' END)
           WHEN 'foreign' THEN concat(coalesce(r.cause, 'its output has rows that the job did not write'), '. If they have paid the period in full,',
                                      ' add --paid-elsewhere and --app-database URL to this command. Otherwise delete them, and call the job again')
           WHEN 'blocked' THEN coalesce(r.cause, 'the job refuses to begin it: see its log')
           WHEN 'unprotected' THEN coalesce(r.cause, 'its chunks use a table that is not protected: see its log')
           WHEN 'waiting' THEN concat('at the job''s last call, ', coalesce(r.cause, 'it was not ready'), ': it is settled by the first call after that has changed.',
                                      ' If it never will, add --app-database URL, and --paid-elsewhere or --abandoned, to this command')
           ELSE concat('it was not ready', ' (' || r.cause || ')', ', and a later period has finished. Call the job for this period by',
                       ' hand, or add --app-database URL, and --paid-elsewhere or --abandoned, to this command') END,
         format(CASE r.code WHEN 'changed' THEN 'leasectl ' || CASE WHEN c.after IS NULL THEN 'start-over' ELSE 'dismiss' END
                                                || ' %s --actor NAME --reason TEXT'
                            WHEN 'blocked' THEN 'leasectl timeline %s'
                            WHEN 'unprotected' THEN 'leasectl dismiss %s --actor NAME --reason TEXT'
                            ELSE 'leasectl close %s --actor NAME --reason TEXT' END, lease.shell_word(r.kind || '/' || r.lease)), NULL
    FROM lease.period_report r LEFT JOIN owed o USING (kind, lease)
    LEFT JOIN lease.calendar c ON c.kind = r.kind AND c.job = r.job
   WHERE r.code <> 'waiting' OR coalesce(o.is_late, r.since < statement_timestamp() - interval '12 hours')
  UNION ALL
  SELECT 'owed', o.kind, o.lease, o.due_at,
         CASE WHEN o.state = 'held' THEN 'it is late, and an attempt is running'
              WHEN o.state IN ('cancelled', 'failed') THEN format('it is %s, and holds up later periods: ''leasectl retry'' or ''leasectl close'' it', o.state)
              WHEN o.waits_for IS NOT NULL THEN 'it waits for ' || o.waits_for
              WHEN (SELECT k.is_paused FROM lease.kind k WHERE k.kind = o.kind) THEN 'its kind is paused'
              ELSE 'no call has settled it: check the job''s timer and its log. If the job is gone, ''leasectl retire'' '
                   || lease.shell_word(o.kind || '/' || o.job) END,
         'leasectl jobs --kind ' || o.kind, NULL
    FROM owed o
   WHERE o.is_late AND (o.kind, o.lease) NOT IN (
           SELECT a.kind, a.lease FROM attempts a UNION ALL SELECT r.kind, r.lease FROM lease.period_report r
           UNION ALL SELECT r.kind, r.lease FROM lease.refused_start r)
  UNION ALL
  SELECT 'refused', r.kind, r.lease, r.since, 'its scheduled start was refused: ' || r.cause,
         coalesce('leasectl show ' || lease.shell_word(r.blocked_by), 'leasectl timeline ' || lease.shell_word(r.kind || '/' || r.lease)),
         NULL
    FROM lease.refused_start r
  UNION ALL
  SELECT 'overdue', j.kind, j.lease, j.due_at,
         coalesce('it last succeeded at ' || to_char(j.succeeded_at AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS"Z"'), 'no success is recorded')
           || ': check its scheduler, or ''leasectl retire'' it' COLLATE "default",   -- in the last branch, it sets the column's, which must not change
         CASE WHEN j.state IS NULL THEN 'leasectl jobs --kind ' || j.kind
              ELSE 'leasectl timeline ' || lease.shell_word(j.kind || '/' || j.lease) END, j.progress
    FROM lease.jobs j WHERE j.is_overdue;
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

GRANT EXECUTE ON FUNCTION lease.open_results TO lease_coordinator, lease_reader;
GRANT SELECT ON lease.owed_periods, lease.calendars, lease.run_problems, lease.run_work TO lease_coordinator, lease_reader;
RESET ROLE;
