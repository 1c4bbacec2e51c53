SELECT subject, since, format('at %s, %s', instance, detail) AS cause, NULL AS command,
       lease.choice('to see the backlog of each topic', 'leasectl lag') AS choices
  FROM lease.coordinator_faults WHERE problem = 'late_commands' ORDER BY since, subject
