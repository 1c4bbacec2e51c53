SELECT kind || '/' || lease AS subject, lease_until AS since,
       format('the lease of %s expired but has not been reaped: check that a coordinator is running', holder) AS cause,
       NULL AS command, lease.choice('to see whether commands are decided', 'leasectl lag') AS choices
  FROM lease.leases
 WHERE state = 'held' AND check_at <= statement_timestamp() - interval '10 seconds'
   AND lease_until <= statement_timestamp() - interval '10 seconds'
 ORDER BY check_at
