-- $1 kind, $2 job, $3 periods, $4 limit. What the job's page plots: title, period and value, by plot and then by period.
-- Of the last finished periods: the duration in ms, and the first five totals and row counts that are numbers.
WITH last AS (
  SELECT * FROM lease.periods WHERE kind = $1::text AND job = $2::text AND state IN ('finished', 'sending', 'doubted', 'late_change')
     AND lease = ANY ((SELECT lease.latest_periods($1, $2, NULL, $3::text::bigint, 0))::text[])
   ORDER BY period DESC LIMIT $3::text::bigint),
figure (place, title, period, value) AS (
  SELECT 0, 'Duration', period, floor(extract(epoch FROM duration) * 1000)::text FROM last
  UNION ALL
  SELECT 1, 'Total ' || f.key, period, f.value FROM last, jsonb_each_text(totals) AS f
  UNION ALL
  SELECT 2, 'Rows in ' || f.key, period, f.value FROM last, jsonb_each_text(rows) AS f)
SELECT title, period, value
  FROM (SELECT *, dense_rank() OVER (ORDER BY place, title) AS plot FROM figure WHERE value ~ '^-?[0-9]{1,30}([.][0-9]{1,30})?$') AS f
 WHERE plot <= 6 ORDER BY plot, period LIMIT $4::bigint
