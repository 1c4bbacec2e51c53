SELECT kind || '/' || lease AS subject, since, cause, command, choices
  FROM run_problem WHERE problem = 'refused' ORDER BY since, subject
