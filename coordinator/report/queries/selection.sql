-- $1 kind, $2 states with commas between, $3 name prefix, $4 limit
-- What a bulk retry, cancel or dismiss acts on: leases and items in bundles, but never a bundle itself or what was dismissed.
-- A transfer that an operator has stopped is left out too, because its retry would end the stop unless it is undecided.
SELECT q.lease, q.state, q.bundle
  FROM (SELECT l.lease, l.state, NULL AS bundle FROM lease.leases AS l WHERE l.kind = $1::text AND l.items IS NULL AND l.dismissed_at IS NULL
           AND l.lease NOT IN (SELECT t.lease FROM lease.dead_transfers AS t WHERE t.kind = $1::text AND t.code <> 'undecided' AND t.is_stopped)
        UNION ALL
        SELECT b.lease, b.state, b.bundle FROM lease.bundled_items AS b WHERE b.kind = $1::text AND $2::text ~ 'ready|held') AS q
 WHERE q.state = ANY (string_to_array($2::text, ',')) AND ($3::text IS NULL OR starts_with(q.lease, $3))
 ORDER BY q.bundle, q.lease
 LIMIT $4::bigint
