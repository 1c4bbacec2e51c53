-- Each job's oldest period first, so that one job's backlog hides no other job.
SELECT kind || '/' || lease AS subject, since, cause, command, lease.run_choices(remedy, kind, lease, job, command, code) AS choices, code
  FROM run_problem WHERE problem = 'owed'
 ORDER BY row_number() OVER (PARTITION BY kind, job ORDER BY lease) > 1, waits_for IS NOT NULL, since, subject
