SELECT subject, since, 'the partition has no leader: restart a broker that holds an in-sync replica' AS cause, NULL AS command,
       lease.choice('to check the brokers', 'leasectl doctor') AS choices
  FROM lease.stalls WHERE problem = 'no_leader' ORDER BY since, subject
