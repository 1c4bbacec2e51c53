-- The case of a run that may have committed has the remedy of that run.
SELECT c.kind || '/' || c.lease AS subject,
       CASE WHEN what <> 'lapsed' THEN claimed_at   -- only the journal keeps the expiry of a reaped run
            ELSE (SELECT t.lease_until FROM lease.timeline AS t WHERE t.subject = c.lease AND t.kind = c.kind AND t.event = 'lapsed'
                   ORDER BY t.number DESC LIMIT 1) END AS since,
       CASE what WHEN 'lapsed' THEN format('%s stopped renewing, and the run was not restarted%s', holder,
                                           coalesce('; ' || r.cause, ': start it again or resolve it'))
                 ELSE format('claimed by %s before fencing: an operator must resolve it', holder) END AS cause, r.command,
       coalesce(lease.run_choices(r.remedy, c.kind, c.lease, r.job, r.command),
                lease.choice('to see the evidence, and how to resolve it', 'leasectl cases ' || name)
                || CASE what WHEN 'lapsed' THEN lease.choice('to skip the effects that a recurring run has committed, before you start it',
                                                             format('leasectl retry %s --actor NAME --reason TEXT', name))
                             ELSE '[]' END) AS choices
  FROM old_case AS c
 CROSS JOIN lease.shell_word(c.kind || '/' || c.lease) AS name
  LEFT JOIN run_problem AS r ON r.kind = c.kind AND r.lease = c.lease AND (r.problem = 'unfinished' OR r.problem = 'failed' AND r.job IS NOT NULL)
 ORDER BY 2, 1
