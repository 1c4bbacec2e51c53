-- Among the newest decisions, which bounds the cost.
SELECT 'holders' AS subject, min(at) FILTER (WHERE event = 'stale') AS since,
       format('%s of the last %s commands came from replaced holders, so work is repeated: look for workers that pause, or raise their TTL',
              count(*) FILTER (WHERE event = 'stale'), count(*)) AS cause, NULL AS command,
       lease.choice('to see when they came', 'leasectl stats --since 15m') AS choices
  FROM (SELECT at, event, command FROM lease.timeline ORDER BY number DESC LIMIT 2000) AS last
 WHERE command IS NOT NULL AND at > statement_timestamp() - interval '15 minutes'
HAVING count(*) FILTER (WHERE event = 'stale') > greatest(count(*) * 0.05, 4)
