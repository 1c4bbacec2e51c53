-- The newest first, so that old failures which nobody has dismissed hide no new one.
SELECT kind || '/' || lease AS subject, since, cause, command, lease.run_choices(remedy, kind, lease, job, command, code) AS choices, code
  FROM run_problem WHERE problem = 'failed' ORDER BY since DESC, subject
