SELECT kind || '/' || lease AS subject, since, cause, command, lease.run_choices(remedy, kind, lease, job, command) AS choices
  FROM run_problem WHERE problem = 'unknown_zone' ORDER BY since, subject
