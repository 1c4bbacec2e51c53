SELECT kind || '/' || lease AS subject, since, cause, command, lease.run_choices(remedy, kind, lease, job, command) AS choices
  FROM run_problem WHERE problem = 'overdue'
UNION ALL
SELECT kind || '/' || lease, since, format('%s has held it for longer than is normal for its kind, and still renews it: it may hang', holder), NULL,
       lease.choice('to see the lease', 'leasectl show ' || name)
       || lease.choice('if it hangs, and you cannot stop that process; a script is then stopped at its next renewal, and the work can start again',
                       format('leasectl release %s --fence %s --actor NAME --reason TEXT', name, fence))
       || lease.choice('if work of this kind normally takes so long; use 0 for work that never ends',
                       format('leasectl kind set %s --overdue-after %sh', kind,
                              2 * ceil(extract(epoch FROM statement_timestamp() - since) / 3600)))
  FROM lease.overdue_grants, lease.shell_word(kind || '/' || lease) AS name
 ORDER BY since, subject
