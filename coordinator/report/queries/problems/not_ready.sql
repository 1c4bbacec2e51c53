SELECT instance AS subject, since, format('its check %s fails: %s', subject, detail) AS cause, NULL AS command,
       lease.choice('to check its setup, on its host', 'leasectl doctor') AS choices
  FROM lease.coordinator_faults WHERE problem = 'not_ready' ORDER BY since, instance
