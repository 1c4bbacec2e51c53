-- $1 limit. A row for each job, or run without one, that has a problem; the oldest first. Its problem is that of the period for
-- which the others wait. Then how many periods have one, if several do, and the number of all such jobs.
SELECT kind, name, CASE WHEN bool_or(job IS NOT NULL) THEN 'true' END,
       (array_agg(problem ORDER BY problem = 'unknown_zone' DESC, problem IN ('late_change', 'unprotected'), problem = 'overdue',
                                   waits_for IS NOT NULL, since))[1],
       CASE WHEN count(DISTINCT lease) FILTER (WHERE lease <> job) > 1   -- lease.run_problems lists 31 of a backlog
            THEN count(DISTINCT lease) FILTER (WHERE lease <> job) || CASE WHEN count(DISTINCT lease) FILTER (WHERE lease <> job) >= 31 THEN '+' ELSE '' END END,
       floor(extract(epoch FROM statement_timestamp() - min(since)) * 1000)::bigint, count(*) OVER ()
  FROM (SELECT kind, coalesce(job, lease) AS name, job, lease, problem, since, waits_for FROM lease.run_problems
        UNION ALL SELECT kind, job, job, lease, problem, since, NULL FROM lease.release_problems) AS p
 GROUP BY kind, name
 ORDER BY bool_and(problem IN ('late_change', 'unprotected')), min(since), kind, name
 LIMIT $1::bigint
