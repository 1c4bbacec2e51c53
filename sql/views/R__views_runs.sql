SET LOCAL ROLE lease_owner;

-- What keeps each run from finishing. `command` is safe when pasted alone: it changes nothing, or lets the same generation
-- continue, because start-over and close lack their confirmation there. A job's report is newer than its last attempt.
-- `remedy` names the choices of lease.run_choices, and `code` the finding. A run has a row for each of its findings.
-- Of a job's late periods that have not begun, only a month of days is listed.
CREATE OR REPLACE VIEW lease.run_problems AS
  WITH owed AS MATERIALIZED (
  SELECT c.kind, c.job, p.lease COLLATE "C", p.state, p.due_at, p.is_late, p.waits_for, p.is_cut
    FROM lease.calendar c, lease.unsettled_periods(c, statement_timestamp(), 31) p),
  attempts AS (
  SELECT CASE WHEN j.failures > 0 THEN 'failed' ELSE 'unfinished' END AS problem, j.kind, j.lease, j.job,
         coalesce(j.failed_at, j.unfinished_since) AS since, j.progress, CASE s.step WHEN 'timer' THEN o.waits_for END AS waits_for,
         concat(CASE WHEN s.step = 'start-over' THEN CASE j.code
                  WHEN 'basis_changed' THEN CASE WHEN j.job IS NULL THEN 'its rows changed after an attempt that may have committed'
                                                 ELSE 'what it has committed cannot be continued' END
                  WHEN 'record_lost' THEN 'the application''s database has lost its record'
                  WHEN 'outside_chunks' THEN 'it committed outside its chunks'
                  ELSE 'an operator began to start it over, and the command did not complete' END
                WHEN s.step = 'kept' THEN 'what it has committed can be neither continued nor discarded'
                WHEN s.step = 'unsendable' THEN 'it releases nothing'
                WHEN j.state = 'cancelled' THEN 'it was cancelled'
                WHEN s.step = 'recheck' THEN 'its result is wrong'
                WHEN j.failures > 0 THEN 'it failed ' || CASE j.failures WHEN 1 THEN 'once' ELSE j.failures || ' times' END
                                         || CASE WHEN a.has_expired THEN ', and then an attempt stopped renewing' ELSE '' END
                WHEN (l.health).commit_generation IS NULL AND j.job IS NOT NULL THEN 'an operator has reopened it, and it has not finished since'
                ELSE 'an attempt that may have committed did not finish' END,
                ' (' || left(lease.without_finding(e.error), 300) || ')', '; progress: ' || j.progress,
                ': ' || CASE s.step
                  WHEN 'start-over' THEN CASE WHEN c.after IS NOT NULL THEN 'it may have sent money, so keep its rows'
                                              WHEN j.code = 'basis_changed' AND j.job IS NOT NULL
                                              THEN 'give the job a discard that undoes all of its writes, and its next call starts over' END
                  WHEN 'wait' THEN 'a later attempt is running'
                  WHEN 'timer' THEN coalesce('it waits for ' || o.waits_for, concat('the job tries again at its next call',
                    CASE WHEN j.failures > 0 AND c.after IS NULL
                      THEN '. If your fix changes its results, raise its version, or committed chunks keep the old ones' END))
                  WHEN 'call' THEN 'it goes on only when the job is called for this period. If the timer has moved on, call it by hand'
                  WHEN 'recheck' THEN 'correct the cause. After a retry, it starts over if what it reads or its version has changed, and'
                                      ' otherwise checks again'
                  WHEN 'keep' THEN 'a new generation would repeat its effects, so retry it before you run it again'
                  WHEN 'run' THEN 'run it again' END,
                CASE WHEN (l.health).commit_generation < l.generation AND j.job IS NULL
                  THEN format('. Generation %s did not finish either: check for effects that were made twice',
                              (l.health).commit_generation) END) AS cause,
         format(CASE WHEN s.step = 'start-over' AND c.after IS NULL THEN 'leasectl start-over %s --actor NAME --reason TEXT'
                     WHEN s.step IN ('reopen', 'keep', 'recheck') THEN 'leasectl retry %s --actor NAME --reason TEXT'
                     WHEN s.step = 'run' THEN 'leasectl timeline %s'
                     ELSE 'leasectl show %s' END, lease.shell_word(j.kind || '/' || j.lease)) AS command,
         CASE s.step
           WHEN 'kept' THEN '{change_undone,accept_change,rest_paid}'
           WHEN 'unsendable' THEN lease.remedy_of(NULL, '{rows_back,earlier_code,paid_elsewhere,redo_earlier}',
                ARRAY(SELECT jsonb_array_elements_text(h.result -> 'doubts') FROM lease.period_history h
                       WHERE h.lease = c.after || substr(j.lease, length(j.job) + 1) AND h.kind = j.kind), true)::text
           WHEN 'start-over' THEN CASE WHEN j.code = 'record_lost' AND c.after IS NOT NULL THEN '{recover,rest_paid}'
                                       WHEN j.code = 'record_lost' AND j.job IS NOT NULL THEN '{recover,discard,undone_in_application}'
                                       WHEN c.after IS NOT NULL AND j.code = 'basis_changed' THEN '{accept_change,rest_paid}'
                                       WHEN c.after IS NOT NULL THEN '{rest_paid}'
                                       WHEN j.job IS NOT NULL AND j.code <> 'basis_changed' THEN '{discard,undone_in_application}'
                                       WHEN j.job IS NOT NULL THEN '{undone_in_application,accept_change}'
                                       WHEN (l.health).has_pin THEN '{undone_in_application}'
                                       ELSE '{undone}' END
           WHEN 'recheck' THEN '{recheck}'
           WHEN 'reopen' THEN CASE WHEN j.job IS NULL THEN '{go_on,leave}' ELSE '{go_on,paid_elsewhere,abandon}' END
           WHEN 'keep' THEN '{keep_effects,leave}'
           WHEN 'run' THEN CASE j.state WHEN 'failed' THEN '{see_history,keep_effects,leave}' ELSE '{see_history,leave}' END
           WHEN 'call' THEN '{see_progress,paid_elsewhere,abandon}'
           ELSE '{see_progress}' END AS remedy,
         CASE WHEN s.step IN ('start-over', 'kept', 'unsendable', 'recheck') THEN j.code END AS code
    FROM lease.jobs j JOIN lease.lease l ON l.kind = j.kind AND l.lease = j.lease
    LEFT JOIN owed o ON o.kind = j.kind AND o.lease = j.lease
    LEFT JOIN lease.follower c ON c.kind = j.kind AND c.job = j.job
   CROSS JOIN LATERAL (SELECT l.state = 'free' AND l.claim_id IS NOT NULL) a (has_expired)
    LEFT JOIN LATERAL (SELECT x.error FROM lease.errors x WHERE j.failures > 0 AND NOT a.has_expired AND x.lease = j.lease AND x.kind = j.kind
                        ORDER BY x.number DESC LIMIT 1) e ON true
   CROSS JOIN LATERAL (
         SELECT CASE WHEN j.code IN ('basis_changed', 'record_lost', 'outside_chunks', 'starting_over') THEN 'start-over'
                     WHEN j.state = 'held' THEN 'wait'
                     WHEN j.state = 'free' AND j.code = 'must_keep' THEN 'kept'
                     WHEN j.state = 'free' AND j.code = 'unsendable' THEN 'unsendable'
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
                     WHEN 'unprepared' THEN 'blocked' ELSE r.code END,
         r.kind, r.lease, r.job, coalesce(o.due_at, r.since), NULL, NULL,
         CASE r.code
           WHEN 'changed' THEN concat(CASE WHEN h.is_closed THEN 'it was closed, but ' ELSE 'it has finished, but ' END,
                                      coalesce(f.cause, 'what it read has changed'),
                                      CASE WHEN h.is_closed THEN '. This job sends nothing for it: settle whatever is owed in a later period'
                                           WHEN c.after IS NOT NULL
                                           THEN '. Whatever it has sent still has the old amounts: settle the difference in a later period' END)
           WHEN 'foreign' THEN coalesce(f.cause, 'its output has rows that the job did not write')
           WHEN 'blocked' THEN coalesce(f.cause, 'the job refuses to begin it: see its log')
           WHEN 'unprepared' THEN concat('its call failed before it began a period, so it pays nobody', ': ' || f.cause)
           WHEN 'unprotected' THEN coalesce(f.cause, 'its chunks use a table that is not protected: see its log')
           WHEN 'waiting' THEN concat('at the job''s last call, ', coalesce(f.cause, 'it was not ready'),
                                      ': a later call settles it, once that no longer holds')
           ELSE concat('it was not ready', ' (' || f.cause || ')', ', and a later period has finished. Call the job for this period by hand') END,
         format(CASE r.code WHEN 'changed' THEN 'leasectl ' || CASE WHEN 'redo' = ANY (m.remedy) THEN 'start-over %s'
                                                                   ELSE 'dismiss %s --seen ' || lease.seen_token(r.kind, r.lease, NULL) END
                                                || ' --actor NAME --reason TEXT'
                            WHEN 'blocked' THEN 'leasectl timeline %s'
                            WHEN 'unprepared' THEN 'leasectl apply --help'
                            WHEN 'unprotected' THEN 'leasectl dismiss %s --actor NAME --reason TEXT'
                            ELSE 'leasectl close %s --actor NAME --reason TEXT' END, lease.shell_word(r.kind || '/' || r.lease)),
         m.remedy::text, coalesce(f.code, CASE r.code WHEN 'foreign' THEN 'foreign_rows' WHEN 'unprepared' THEN 'first_call_failed' END)
    FROM (SELECT DISTINCT kind, job, code FROM lease.period_report) g
   CROSS JOIN LATERAL (   -- no more than a job can have periods, whatever names it has reported on
         SELECT * FROM lease.period_report x
          WHERE x.lease >= g.job || CASE WHEN g.code IN ('unprotected', 'unprepared') THEN '' ELSE '/' END AND x.lease < g.job || '0'
            AND (x.kind, x.job, x.code) = (g.kind, g.job, g.code) ORDER BY x.lease LIMIT 10000) r
    LEFT JOIN owed o ON o.kind = r.kind AND o.lease = r.lease
    LEFT JOIN lease.follower c ON c.kind = r.kind AND c.job = r.job
    -- A doubt rules out a choice even after its dismissal, because a redo would still repeat what the discard leaves.
    LEFT JOIN LATERAL (SELECT x.state = 'cancelled', ARRAY(SELECT jsonb_array_elements_text(x.result -> 'doubts'))
                         FROM lease.period_history x
                        WHERE r.code = 'changed' AND x.lease = r.lease AND x.kind = r.kind LIMIT 1) h (is_closed, doubts) ON true
   CROSS JOIN LATERAL (SELECT lease.without_finding(m), lease.finding_in(m) FROM unnest(r.other_causes || r.cause) m) f (cause, code)
   CROSS JOIN lease.remedy_of(CASE WHEN r.code NOT IN ('unprotected', 'left') THEN f.code END,
         CASE r.code WHEN 'changed' THEN '{settled_later,redo}' WHEN 'foreign' THEN '{rows_have_paid,delete_rows}'
                     WHEN 'blocked' THEN '{see_history}' WHEN 'unprotected' THEN '{hide}' WHEN 'unprepared' THEN '{set_up,retire}'
                     ELSE '{follow,paid_elsewhere,abandon}' END::text[],
         r.other_causes || r.cause || h.doubts
           || ARRAY(SELECT jsonb_array_elements_text(e.result -> 'doubts') FROM lease.period_history e
                     WHERE f.code = 'payouts_edited' AND e.lease = c.after || substr(r.lease, length(r.job) + 1) AND e.kind = r.kind),
         c.after IS NOT NULL) m (remedy)
   WHERE r.code <> 'waiting'
      OR coalesce(r.late_at <= statement_timestamp(), o.is_late, r.since < statement_timestamp() - interval '12 hours')
         -- A follower is not late while its earlier job works on the period or is listed for a failed attempt at it,
         -- or before its own timer can have fired again.
         AND (r.late_at IS NOT NULL OR NOT coalesce((
               SELECT e.state = 'held' OR e.state = 'finished' AND e.ended_at > statement_timestamp() - interval '1 hour'
                      OR e.state = 'free' AND (e.health).failures > 0
                 FROM lease.lease e WHERE e.lease = c.after || substr(r.lease, length(r.job) + 1) AND e.kind = r.kind), false))),
  late AS (
  SELECT 'owed', o.kind, o.lease, o.job, o.due_at, NULL, CASE s.step WHEN 'wait' THEN o.waits_for END,
         CASE s.step WHEN 'running' THEN 'it is late, and an attempt is running'
                     WHEN 'reopen' THEN format('it is %s, and holds up later periods', o.state)
                     WHEN 'wait' THEN 'it waits for ' || o.waits_for
                     WHEN 'paused' THEN 'its kind is paused'
                     ELSE 'no call has settled it: check the job''s timer and its log' END
           || CASE WHEN o.is_cut THEN '. The later periods that it owes are not listed here, but by ''leasectl jobs JOB''' ELSE '' END,
         'leasectl jobs --kind ' || o.kind,
         CASE s.step WHEN 'reopen' THEN '{go_on,paid_elsewhere,abandon}' WHEN 'timer' THEN '{see_jobs,retire}' ELSE '{see_jobs}' END,
         NULL
    FROM owed o
   CROSS JOIN LATERAL (
         SELECT CASE WHEN o.state = 'held' THEN 'running' WHEN o.state IN ('cancelled', 'failed') THEN 'reopen'
                     WHEN o.waits_for IS NOT NULL THEN 'wait'
                     WHEN (SELECT k.is_paused FROM lease.kind k WHERE k.kind = o.kind) THEN 'paused' ELSE 'timer' END) s (step)
   WHERE o.is_late AND NOT EXISTS (SELECT FROM lease.period_report r WHERE r.lease = o.lease AND r.kind = o.kind)
     AND NOT EXISTS (SELECT FROM lease.period_report r WHERE r.lease = o.waits_for AND r.kind = o.kind AND r.code = 'waiting'
                                                         AND r.late_at > statement_timestamp())   -- for its approval
     AND NOT EXISTS (SELECT FROM lease.refused_start r WHERE r.lease = o.lease AND r.kind = o.kind)
     AND (o.state IS NULL OR NOT EXISTS (SELECT FROM attempts a WHERE a.lease = o.lease AND a.kind = o.kind))),
  doubted AS (
  SELECT 'doubted', h.kind, h.lease, h.job, h.changed_at, NULL, NULL,
         'it has finished, but no money is released, because ' || lease.without_finding(d.doubt),
         'leasectl jobs ' || lease.shell_word(h.kind || '/' || h.job),
         CASE WHEN lease.finding_in(d.doubt) IN ('redo_pays_carried', 'redo_pays_corrected')
                THEN CASE WHEN m.remedy = '{}' THEN '{differences_booked}' ELSE '{input_restored,differences_booked}' END
              WHEN lease.finding_in(d.doubt) = 'redo_overpays'
                THEN CASE WHEN m.remedy = '{}' THEN '{other_money}' ELSE '{same_money,other_money}' END
              WHEN lease.finding_in(d.doubt) = 'paid_before' THEN '{other_money}'
              WHEN lease.finding_in(d.doubt) IN ('restore_differs', 'may_be_paid')
                THEN lease.remedy_of(lease.finding_in(d.doubt), NULL, a.doubts, false)::text
              WHEN m.remedy = '{}' THEN '{writes_confirmed}'
              WHEN lease.finding_in(d.doubt) = 'redo_other_rates' THEN '{input_restored,amounts_right}'
              ELSE '{amounts_right,redo}' END, lease.finding_in(d.doubt)
    FROM lease.period_history h, LATERAL (SELECT ARRAY(SELECT jsonb_array_elements_text(h.result -> 'doubts'))) a (doubts),
         lease.remedy_of(NULL, '{redo}', a.doubts, false) m (remedy), unnest(a.doubts[:10]) d (doubt)
   WHERE h.result ?& '{seal,doubts}' AND h.doubts_dismissed_by IS NULL),
  unreleased AS (
  SELECT 'owed', u.kind, u.job, u.job, u.since, NULL, NULL,
         format('it has sealed its periods since %s, but no release has ever been called for it, so none of their money is sent: '
                'schedule the release. If %s pays by other means, remove [transfers] from its set-up file, and apply the file',
                substr(u.first_lease, length(u.job) + 2), u.application),
         'leasectl jobs --kind ' || u.kind, '{see_jobs,retire}', NULL
    FROM lease.jobs_without_release() u),
  zones AS (
  SELECT 'unknown_zone', c.kind, c.job, c.job, c.reported_at, NULL, NULL,
         'its calls are refused, and its late periods are not found, because ' || lease.lacking_zone_text(c.zone),
         'SELECT name FROM pg_timezone_names ORDER BY name', '{see_zones,retire}', NULL
    FROM lease.calendar c WHERE NOT lease.is_zone(c.zone)),
  refused AS (
  SELECT 'refused', r.kind, r.lease, r.job, r.since, NULL, NULL, 'its scheduled start was refused: ' || r.cause,
         coalesce('leasectl show ' || lease.shell_word(r.blocked_by), 'leasectl timeline ' || lease.shell_word(r.kind || '/' || r.lease)),
         '{see_blocker}', NULL
    FROM lease.refused_start r),
  overdue AS (
  SELECT 'overdue', j.kind, j.lease, j.job, j.due_at, j.progress, NULL,
         coalesce('it last succeeded at ' || to_char(j.succeeded_at AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS"Z"'), 'no success is recorded')
           || ': check its scheduler',
         CASE WHEN j.state IS NULL THEN 'leasectl jobs --kind ' || j.kind
              ELSE 'leasectl timeline ' || lease.shell_word(j.kind || '/' || j.lease) END,
         CASE WHEN j.state IS NULL THEN '{see_jobs,retire}' ELSE '{see_history,retire}' END, NULL
    FROM lease.jobs j WHERE j.is_overdue)
  -- A replaced view must keep the collations of its columns.
  SELECT p.problem, p.kind, p.lease, p.since, lease.advice_text(p.cause, p.command, r.choices) COLLATE "default" AS advice,
         p.command COLLATE "C", p.progress, p.job COLLATE "C", p.cause COLLATE "default", r.choices, p.waits_for COLLATE "C",
         p.remedy::text[], coalesce(p.code, p.problem) COLLATE "C" AS code
    FROM (TABLE attempts UNION ALL TABLE reports UNION ALL TABLE late UNION ALL TABLE doubted UNION ALL TABLE zones
          UNION ALL TABLE unreleased UNION ALL TABLE refused UNION ALL TABLE overdue) p,
         LATERAL (SELECT lease.run_choices(p.remedy::text[], p.kind, p.lease, p.job, p.command, p.code)) r (choices)
   -- To close the release's period also answers whether it was paid.
   WHERE p.code IS DISTINCT FROM 'may_be_paid' OR NOT EXISTS (
           SELECT FROM lease.follower f JOIN lease.period_history h ON h.lease = f.job || substr(p.lease, length(p.job) + 1) AND h.kind = f.kind
            WHERE f.after = p.job AND f.kind = p.kind HAVING bool_and(h.code IS NOT NULL AND h.code IN ('paid_elsewhere', 'abandoned')));
COMMENT ON VIEW lease.run_problems IS 'Runs that are failed, unfinished, refused or overdue, periods that are blocked, owed, doubted or changed, and jobs that are unprotected or whose zone is unknown, with advice.';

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
GRANT SELECT ON lease.run_problems, lease.run_work TO lease_coordinator, lease_reader;
RESET ROLE;
