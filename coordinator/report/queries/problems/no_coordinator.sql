SELECT subject, since, 'no coordinator reaches both Kafka and PostgreSQL' AS cause, NULL AS command,
       lease.choice('to check both from a coordinator''s host', 'leasectl doctor') AS choices
  FROM lease.stalls WHERE problem = 'no_coordinator'
