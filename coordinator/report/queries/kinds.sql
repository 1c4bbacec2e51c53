-- $1 limit. How many leases are how, by kind. Those that nobody holds are counted in an index alone.
SELECT kind,
       sum(count) FILTER (WHERE condition = 'held'),
       sum(count) FILTER (WHERE condition = 'lapsed'),
       sum(count) FILTER (WHERE condition = 'unfenced'),
       sum(count) FILTER (WHERE condition = 'covering'),
       sum(count) FILTER (WHERE condition = 'ready'),
       sum(count) FILTER (WHERE condition = 'free'),
       sum(count) FILTER (WHERE condition = 'dead'),
       sum(count) FILTER (WHERE condition = 'failed'),
       sum(count) FILTER (WHERE condition = 'finished'),
       sum(count) FILTER (WHERE condition = 'cancelled'),
       CASE WHEN bool_or(condition = 'paused') THEN 'true' END
  FROM (SELECT kind, state AS condition, count(*) AS count FROM lease.leases WHERE state <> 'held' GROUP BY kind, state
        UNION ALL
        SELECT kind, 'paused', 0 FROM lease.kinds WHERE is_paused
        UNION ALL
        SELECT kind, condition, count(*) FROM lease.leases WHERE state = 'held' GROUP BY kind, condition) AS counted
 GROUP BY kind
 ORDER BY kind
 LIMIT $1::bigint
