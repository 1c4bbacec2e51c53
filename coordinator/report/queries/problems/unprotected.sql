SELECT kind || '/' || lease AS subject, since, cause, command, choices
  FROM run_problem WHERE problem = 'unprotected' ORDER BY since, subject
