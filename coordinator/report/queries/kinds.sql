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
       string_agg(condition, ', ' ORDER BY condition) FILTER (WHERE is_estimate),
       sum(count) FILTER (WHERE condition = 'resting'),
       sum(count) FILTER (WHERE condition = 'needs_operator')
  FROM (SELECT kind, condition, is_estimate, items AS count FROM lease.count_leases(true) WHERE items > 0
        UNION ALL
        SELECT kind, 'needs_operator', false, count(*)
          FROM (SELECT kind FROM lease.leases WHERE state = 'dead' AND dismissed_at IS NULL ORDER BY ended_at LIMIT 100000) AS dead GROUP BY kind
        UNION ALL
        SELECT kind, 'paused', false, 0 FROM lease.kinds WHERE is_paused) AS counted
 GROUP BY kind
 ORDER BY kind
 LIMIT $1::bigint
