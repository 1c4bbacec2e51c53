-- $1 one problem or NULL, $2 and $3 as in stuck_filter.sql, $4 limit.
-- The frame around the queries in problems/, which problems.c puts at the mark; see problems.h.
-- Of all problems, it gives the first five of each, and a row that says where the others are listed.
WITH run_problem AS MATERIALIZED (SELECT problem, kind, lease, job, since, cause, command, remedy, waits_for, code FROM lease.run_problems),
old_case AS MATERIALIZED (   -- a run that has just expired may be continued
  SELECT * FROM lease.open_cases
   WHERE what IN ('unfenced', 'extended') OR what = 'lapsed' AND state = 'free' AND claimed_at < statement_timestamp() - interval '1 minute'
   ORDER BY claimed_at LIMIT 1000),
found (rank, problem, severity, title, list, place, count, subject, since, cause, command, choices, code) AS (
/* problems */
),
ranked AS (   -- For an application, each job gets five rows, so that no other job hides its own.
  SELECT found.*, row_number() OVER (PARTITION BY rank, job ORDER BY place) AS turn
    FROM found, LATERAL (SELECT CASE WHEN $2::text IS NOT NULL AND problem IN (SELECT p.problem FROM run_problem p)
                                     THEN substring(subject FROM '^[^/]*/[^/]*') END) AS j (job)),
shown AS (
  SELECT rank, problem, severity, title, place, count, since, code,
         CASE WHEN is_rest THEN '...' ELSE subject END AS subject,
         CASE WHEN is_rest THEN 'more of these are not shown' ELSE cause END AS cause,
         CASE WHEN is_rest THEN coalesce(list, all_of_them) ELSE coalesce(command, choices -> 0 ->> 'command') END AS command,
         CASE WHEN is_rest THEN lease.choice('to list them', all_of_them) ELSE choices END AS choices, is_rest
    FROM ranked, LATERAL (SELECT $1::text IS NULL AND turn > 5, 'leasectl stuck --problem ' || problem) AS r (is_rest, all_of_them)
   WHERE $1::text IS NOT NULL OR turn <= 6
   ORDER BY rank, place LIMIT $4::bigint)
SELECT problem, subject, to_char(since AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"'),
       CASE WHEN since IS NOT NULL THEN greatest(0, floor(extract(epoch FROM statement_timestamp() - since) * 1000))::bigint END,
       CASE WHEN is_rest THEN cause ELSE lease.advice_text(cause, command, choices) END, command,
       severity, title, count, cause, choices, code
  FROM shown ORDER BY rank, place
