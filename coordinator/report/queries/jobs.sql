-- $1 kind or NULL, $2 limit. Problems first. A refused start or an owed period may have no lease.
-- The limit takes each job's first rows before any job's later ones, so that no backlog hides another job.
WITH problem AS MATERIALIZED (
  SELECT DISTINCT ON (kind, lease) kind, lease, job, problem, since, cause, command, remedy, waits_for, code FROM lease.run_problems
   WHERE problem IN ('unfinished', 'blocked', 'owed', 'doubted', 'late_change', 'unprotected', 'unknown_zone') ORDER BY kind, lease, problem, code),
stopped AS MATERIALIZED (   -- the oldest period of each release whose transfers do not get through
  SELECT DISTINCT ON (kind, job) kind, job AS lease, problem,
         format('the transfers of %s do not get through: see ''leasectl stuck''', substr(lease, length(job) + 2)) AS cause
    FROM lease.release_problems ORDER BY kind, job, since),
known AS (
  SELECT kind, lease, coalesce(j.job, r.job, c.job, CASE WHEN p.problem <> 'unfinished' THEN p.job END) AS job,
         CASE WHEN j.is_overdue THEN 'overdue' WHEN p.problem <> 'unfinished' THEN p.problem WHEN j.failures > 0 THEN 'failed'
              WHEN r.cause IS NOT NULL THEN 'refused'
              ELSE coalesce(p.problem, CASE WHEN c.job IS NOT NULL THEN held_up.problem END, stopped.problem, 'ok') END AS health,
         lease = coalesce(j.job, c.job) OR p.problem = 'unprotected' AS is_job, coalesce(j.succeeded_at, c.succeeded_at) AS succeeded_at,
         j.expect_every_ms, j.due_at, j.failures, j.failed_at, j.progress, j.code, r.cause AS refusal, p.cause, p.command, p.code AS finding,
         CASE WHEN p.problem <> 'unknown_zone' THEN p.since END AS since,   -- which no dismissal ends
         CASE WHEN p.problem <> 'unfinished' THEN p.remedy END AS remedy, p.waits_for, j.is_overdue IS TRUE AS is_overdue,
         (j.failures > 0 OR r.cause IS NOT NULL OR p.problem IS NOT NULL OR stopped.problem IS NOT NULL) IS TRUE AS has_problem,
         stopped.cause AS stoppage
    FROM (SELECT * FROM lease.jobs WHERE (kind, lease) NOT IN (SELECT kind, lease FROM lease.awaited_approvals)) AS j
    FULL JOIN lease.refused_starts AS r USING (kind, lease)
    FULL JOIN (SELECT kind, job AS lease, job, k.succeeded_at FROM lease.calendars AS x FULL JOIN lease.known_jobs AS k USING (kind, job)
                WHERE x.every IS NOT NULL OR NOT k.is_retired) AS c USING (kind, lease)
    FULL JOIN problem AS p USING (kind, lease)
    LEFT JOIN (SELECT kind, job AS lease, min(problem) AS problem FROM problem WHERE problem IN ('blocked', 'owed') GROUP BY 1, 2) AS held_up
         USING (kind, lease)
    LEFT JOIN stopped USING (kind, lease)
   WHERE $1::text IS NULL OR kind = $1),
shown AS (
  SELECT *, row_number() OVER (ORDER BY is_overdue DESC, has_problem DESC, of_job, kind, lease) AS place
    FROM (SELECT *, row_number() OVER (PARTITION BY kind, coalesce(job, lease), has_problem ORDER BY lease) AS of_job FROM known) AS k
   ORDER BY place LIMIT $2::bigint)
SELECT kind || '/' || lease,
       kind,
       lease,
       health,
       CASE WHEN is_job THEN 'job' ELSE coalesce(l.state, 'absent') END,
       to_char(succeeded_at AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"'),
       expect_every_ms,
       to_char(due_at AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"'),
       coalesce(failures, 0),
       to_char(failed_at AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"'),
       coalesce(lease.advice_text(cause, command, a.choices), a.error, stoppage),
       CASE WHEN remedy IS NULL THEN coalesce(a.error, stoppage) ELSE cause END,
       job,
       progress,
       code,
       refusal,
       to_char(since AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"'),
       CASE health WHEN 'late_change' THEN nullif(finding, health) END,
       CASE health WHEN 'late_change' THEN lease.seen_token(kind, lease, NULL) END,
       CASE WHEN waits_for IS NULL THEN a.choices END
  FROM shown AS s
  LEFT JOIN LATERAL (SELECT x.state, x.state = 'free' AND x.claim_id IS NOT NULL AS has_expired FROM lease.leases AS x
                      WHERE x.kind = s.kind AND x.lease = s.lease LIMIT 1) AS l ON true
 CROSS JOIN LATERAL (
       SELECT CASE WHEN remedy IS NOT NULL THEN lease.run_choices(remedy, kind, lease, job, command, finding) END,
              CASE WHEN failures > 0 AND l.has_expired THEN 'the lease expired'
                   WHEN failures > 0 THEN (SELECT x.error FROM lease.errors AS x WHERE x.lease = s.lease AND x.kind = s.kind
                                            ORDER BY x.number DESC LIMIT 1) END OFFSET 0) AS a (choices, error)
 ORDER BY place = $2::bigint, is_overdue DESC, has_problem DESC, kind, lease   -- the caller drops the row at the limit
