SELECT kind AS subject, min(ended_at) AS since,
       format('%s died, most recently %s/%s; ''leasectl show'' gives the errors',
              CASE count(*) WHEN 1 THEN 'an item' WHEN 1000 THEN '1000 or more items' ELSE count(*) || ' items' END, kind,
              (array_agg(lease ORDER BY ended_at DESC))[1]) AS cause, NULL AS command,
       lease.choice('to list what a retry would run again', format('leasectl retry --kind %s --dry-run', kind)) AS choices
  FROM (SELECT l.* FROM lease.kinds AS k,   -- a thousand of each kind, so that none hides another
               LATERAL (SELECT * FROM lease.dead_items WHERE kind = k.kind LIMIT 1000) AS l) AS last
 GROUP BY kind ORDER BY 2, 1
