-- The journal's last number, how many decisions are not published (100000 at most), and the age of the oldest of them in ms
SELECT coalesce((SELECT number FROM lease.timeline ORDER BY number DESC LIMIT 1), 0), count(*),
       greatest(extract(epoch FROM clock_timestamp() - min(at)) * 1000, 0)::bigint
  FROM (SELECT at FROM lease.timeline WHERE number > (SELECT coalesce(max(published), 0) FROM lease.relay_status)
         ORDER BY number LIMIT 100000) AS unpublished
