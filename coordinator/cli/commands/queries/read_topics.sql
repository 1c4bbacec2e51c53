-- $1 topic prefix. The input topics that a coordinator has read, the renewals first.
SELECT t.topic
  FROM (SELECT 1, $1::text || 'lease.renewals' UNION ALL SELECT 2, $1::text || k.kind || '.events' FROM lease.kinds AS k) AS t (no, topic)
 WHERE EXISTS (SELECT FROM lease.partitions AS p WHERE p.topic = t.topic)
 ORDER BY t.no, t.topic
