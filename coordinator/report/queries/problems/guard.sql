SELECT table_name AS subject, NULL AS since, finding || ': starts over its rows are busy' AS cause,
       CASE WHEN jsonb_array_length(choices) > 1 THEN 'SELECT * FROM lease.guard_findings' END AS command, choices
  FROM lease.stopping_findings() ORDER BY table_name
