SELECT kind || '/' || lease AS subject, since, cause, command, choices
  FROM run_problem WHERE problem = 'late_change' ORDER BY since, subject
