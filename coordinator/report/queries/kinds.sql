-- $1 limit. How many runs or items are how, by kind.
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
       CASE WHEN bool_or(condition = 'paused') THEN 'true' END,
       string_agg(condition, ', ' ORDER BY condition) FILTER (WHERE is_estimate)
  FROM (SELECT kind, condition, is_estimate, items AS count FROM lease.lease_counts WHERE items > 0
        UNION ALL
        SELECT kind, 'paused', false, 0 FROM lease.kinds WHERE is_paused) AS counted
 GROUP BY kind
 ORDER BY kind
 LIMIT $1::bigint
