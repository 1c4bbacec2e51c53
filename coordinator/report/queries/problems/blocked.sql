SELECT kind || '/' || lease AS subject, since, cause, command, choices
  FROM run_problem WHERE problem = 'blocked' ORDER BY since, subject
