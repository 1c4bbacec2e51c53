-- The open ones of the last day; of more than a thousand, the newest.
SELECT origin_topic AS subject, min(at) AS since,
       format('%s could not be identified (%s), the last at %s', CASE count(*) WHEN 1 THEN 'a message' ELSE count(*) || ' messages' END,
              reason, to_char(max(at) AT TIME ZONE 'UTC', 'HH24:MI:SS"Z"')) AS cause, NULL AS command,
       lease.choice('to list them', 'leasectl dlq ls --code ' || reason) AS choices
  FROM (SELECT * FROM lease.dead_letters ORDER BY number DESC LIMIT 1000) AS last
 WHERE state = 'open' AND at > statement_timestamp() - interval '1 day' GROUP BY origin_topic, reason ORDER BY 2, 1
