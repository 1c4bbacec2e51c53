SET LOCAL ROLE lease_owner;

-- What keeps each run from finishing, and a command that is safe when pasted alone: it changes nothing, or lets the same
-- generation continue. start-over lacks its confirmation here.
CREATE OR REPLACE VIEW lease.run_problems AS
  SELECT CASE WHEN j.failures > 0 THEN 'failed' ELSE 'unfinished' END AS problem, j.kind, j.lease,
         coalesce(j.failed_at, j.unfinished_since) AS since,
         concat(CASE WHEN s.step = 'start-over' THEN CASE j.code
                  WHEN 'basis_changed' THEN 'its rows changed after an attempt that may have committed'
                  WHEN 'record_lost' THEN 'it had finished, but the application''s database has no complete record of it'
                  WHEN 'outside_chunks' THEN 'it committed outside its chunks'
                  ELSE 'an operator began to start it over, and the command did not complete' END
                WHEN j.state = 'cancelled' THEN 'it was cancelled'
                WHEN j.failures > 0 THEN 'it failed ' || CASE j.failures WHEN 1 THEN 'once' ELSE j.failures || ' times' END
                ELSE 'an attempt that may have committed did not finish' END,
                ' (' || left(e.error, 300) || ')', '; progress: ' || j.progress, ': ',
                CASE s.step
                  WHEN 'start-over' THEN 'discard its output, then add --output-discarded to this command'
                                         || CASE WHEN j.job IS NULL THEN '' ELSE ', and --app-database URL' END
                  WHEN 'wait' THEN 'a later attempt is running'
                  WHEN 'timer' THEN 'the job tries again at its next call'
                  WHEN 'reopen' THEN '''leasectl retry'' lets it go on; or ''leasectl dismiss'' it'
                  WHEN 'keep' THEN 'a new generation would repeat its effects, so ''leasectl retry'' it first, then run it again;'
                                   ' or ''leasectl dismiss'' it'
                  ELSE 'run it again, or ''leasectl dismiss'' it' END,
                CASE WHEN s.step = 'run' AND j.state = 'failed'
                  THEN '. To skip the effects that it has committed, ''leasectl retry'' it first' END,
                CASE WHEN (l.health).commit_generation < l.generation AND j.job IS NULL
                  THEN format('. Generation %s did not finish either: check for effects that were made twice',
                              (l.health).commit_generation) END) AS advice,
         format(CASE WHEN s.step = 'start-over' THEN 'leasectl start-over %s --actor NAME --reason TEXT'
                     WHEN s.step IN ('reopen', 'keep') THEN 'leasectl retry %s --actor NAME --reason TEXT'
                     WHEN s.step = 'run' THEN 'leasectl timeline %s'
                     ELSE 'leasectl show %s' END, lease.shell_word(j.kind || '/' || j.lease)) AS command,
         j.progress
    FROM lease.jobs j JOIN lease.lease l ON l.kind = j.kind AND l.lease = j.lease
    LEFT JOIN LATERAL (SELECT x.error FROM lease.errors x WHERE j.failures > 0 AND x.lease = j.lease AND x.kind = j.kind
                        ORDER BY x.number DESC LIMIT 1) e ON true
   CROSS JOIN LATERAL (
         SELECT CASE WHEN j.code <> 'blocked' THEN 'start-over'
                     WHEN j.state = 'held' THEN 'wait'
                     WHEN j.state = 'cancelled' OR j.state = 'failed' AND j.job IS NOT NULL THEN 'reopen'
                     WHEN j.job IS NOT NULL THEN 'timer'
                     WHEN j.unfinished_since IS NOT NULL AND l.attempt > 0 THEN 'keep'
                     ELSE 'run' END) s (step)
   WHERE j.failures > 0 OR j.unfinished_since IS NOT NULL AND (j.state <> 'held' OR j.unfinished_since < l.since)
  UNION ALL
  SELECT 'refused', r.kind, r.lease, r.since, 'its scheduled start was refused: ' || r.cause,
         coalesce('leasectl show ' || lease.shell_word(r.blocked_by), 'leasectl timeline ' || lease.shell_word(r.kind || '/' || r.lease)),
         NULL
    FROM lease.refused_start r
  UNION ALL
  SELECT 'overdue', j.kind, j.lease, j.due_at,
         coalesce('it last succeeded at ' || to_char(j.succeeded_at AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS"Z"'), 'no success is recorded')
           || ': check its scheduler, or ''leasectl retire'' it',
         CASE WHEN j.state IS NULL THEN 'leasectl jobs --kind ' || j.kind
              ELSE 'leasectl timeline ' || lease.shell_word(j.kind || '/' || j.lease) END, j.progress
    FROM lease.jobs j WHERE j.is_overdue;
COMMENT ON VIEW lease.run_problems IS 'Runs that are failed, unfinished, refused or overdue, with advice.';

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
