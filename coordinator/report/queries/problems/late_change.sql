SELECT kind || '/' || lease AS subject, since, cause, command, lease.run_choices(remedy, kind, lease, job, command, code) AS choices, code
  FROM run_problem WHERE problem = 'late_change' ORDER BY since, subject, code
