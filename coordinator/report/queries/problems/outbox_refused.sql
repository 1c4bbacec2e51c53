SELECT subject, since, cause, 'SELECT * FROM lease.outbox_sources' AS command,
       lease.choice('to see the rows and their remedies', 'leasectl stuck --problem outbox_refused') AS choices
  FROM lease.outbox_problems WHERE problem = 'outbox_refused' ORDER BY subject
