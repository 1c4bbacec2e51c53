SELECT subject, since, 'items are ready, but no worker claims them: start one, or check its log. While Kafka is unavailable, no claim arrives' AS cause, NULL AS command,
       lease.choice('to list the items that wait', 'leasectl ls --state ready --kind ' || subject) AS choices
  FROM lease.stalls WHERE problem = 'no_worker' AND since < statement_timestamp() - interval '1 minute' ORDER BY since, subject
