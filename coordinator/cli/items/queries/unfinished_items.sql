-- $1 kind, $2 a JSON array of names. Those that have not finished: name, state, whether it can still finish, its last error, and
-- whether the kind is paused.
SELECT name, state, state IN ('ready', 'held'),
       coalesce(CASE WHEN state = 'dead' THEN (SELECT e.error FROM lease.errors AS e WHERE e.lease = name AND e.kind = $1 ORDER BY e.number DESC LIMIT 1) END, ''),
       coalesce((SELECT is_paused FROM lease.kinds WHERE kind = $1), false)
  FROM (SELECT n.name, coalesce((SELECT l.state FROM lease.leases AS l WHERE l.lease = n.name AND l.kind = $1),
                                (SELECT b.state FROM lease.bundled_items AS b WHERE b.lease = n.name AND b.kind = $1), 'unknown') AS state
          FROM json_array_elements_text($2::text::json) AS n (name) OFFSET 0) AS item
 WHERE state <> 'finished'
