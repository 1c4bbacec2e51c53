-- The newest first, so that old failures which nobody has dismissed hide no new one.
SELECT kind || '/' || lease AS subject, since, cause, command, choices
  FROM run_problem WHERE problem = 'failed' ORDER BY since DESC, subject
