SELECT kind || '/' || lease AS subject, since, cause, command, lease.run_choices(remedy, kind, lease, job, command, code) AS choices, code
  FROM run_problem AS r
 WHERE problem = 'unfinished' AND NOT EXISTS (SELECT FROM old_case AS c WHERE c.kind = r.kind AND c.lease = r.lease)
 ORDER BY since, subject
