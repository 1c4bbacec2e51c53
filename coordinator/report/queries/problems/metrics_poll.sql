SELECT subject, since, format('%s cannot read these metrics, so their alerts cannot fire: %s', instance, detail) AS cause,
       NULL AS command, lease.choice('to check the database', 'leasectl doctor') AS choices
  FROM lease.coordinator_faults WHERE problem = 'metrics_poll' ORDER BY since, subject
