SELECT s.subject, s.since,
       concat('the topic is being rebuilt, with ', r.restated, ' leases so far. Topic gates admit nothing until it is complete') AS cause,
       NULL AS command, lease.choice('if the count does not rise, to check the coordinators and the topic', 'leasectl doctor') AS choices
  FROM lease.stalls AS s, (SELECT restated FROM lease.state_rebuilds ORDER BY rebuild DESC LIMIT 1) AS r
 WHERE s.problem = 'state_incomplete'
