SELECT table_name AS subject, NULL AS since, finding || ': starts over its rows are busy' AS cause, NULL AS command,
       lease.choice('to let runs start again', remedy) AS choices
  FROM lease.stopping_findings() ORDER BY table_name
