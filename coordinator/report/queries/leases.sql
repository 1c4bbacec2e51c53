-- $1 kind, $2 state, $3 condition, $4 holder, $5 lapses within so many ms, $6 name prefix, $7 those behind this one (kind/lease; not with $5), $8 limit; null: not asked for
-- State by state, since the index by state, kind and lease then gives the first ones of each at once, however many there are.
SELECT l.kind || '/' || l.name,
       l.kind,
       l.name,
       l.state,
       CASE WHEN l.is_resting THEN 'resting' ELSE l.condition END,
       l.holder,
       l.fence,
       l.claim_id,
       l.remaining_ms,
       to_char(l.lease_until AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"'),
       to_char(l.since AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"'),
       l.attempt,
       l.step,
       greatest(l.resources_covered, (l.kind IN (SELECT k.kind FROM lease.kinds AS k WHERE k.covers IS NOT NULL))::int),
       to_char(l.ready_at AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"'),
       CASE WHEN l.overtaken THEN 'true' ELSE 'false' END,
       to_char(l.ended_at AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"'),
       CASE WHEN NOT l.is_resting THEN to_char(l.dismissed_at AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"') END,
       CASE WHEN l.state IN ('dead', 'failed') THEN
         (SELECT e.error FROM lease.errors AS e WHERE e.lease = l.name AND e.kind = l.kind ORDER BY e.number DESC LIMIT 1) END
  FROM unnest(ARRAY['free', 'ready', 'held', 'finished', 'failed', 'dead', 'cancelled']) AS s (state)
 CROSS JOIN LATERAL (
       SELECT *
         FROM (SELECT x.lease AS name, x.* FROM lease.leases AS x
               UNION ALL   -- a search by name also finds items in bundles
               SELECT b.lease, x.*
                 FROM lease.kinds AS k
                CROSS JOIN LATERAL (   -- the first names of the kind, and no more
                      SELECT i.lease, i.bundle FROM lease.bundled_items AS i
                       WHERE i.kind = k.kind AND i.lease >= $6 AND i.lease < $6 || chr(1114111) AND i.bundle IS NOT NULL
                         AND (SELECT true FROM lease.leases AS y   -- asked once, before any item is read
                               WHERE y.state = s.state AND y.kind = k.kind AND y.lease > '~bundle/' AND y.lease < '~bundle0' LIMIT 1)
                         AND i.lease > CASE WHEN k.kind = split_part($7, '/', 1) THEN substr($7, strpos($7, '/') + 1) ELSE '' END
                         AND (SELECT y.state = coalesce($2, CASE WHEN $3 IN ('held', 'covering', 'lapsed', 'unfenced') THEN 'held' ELSE $3 END, y.state)
                                     AND y.condition = coalesce($3, y.condition) AND ($4::text IS NULL OR y.holder = $4)
                                FROM lease.leases AS y WHERE y.kind = i.kind AND y.lease = i.bundle)
                       ORDER BY i.lease LIMIT CASE WHEN $5::text IS NULL THEN $8::bigint END) AS b
                 JOIN lease.leases AS x ON x.kind = k.kind AND x.lease = b.bundle
                WHERE $6::text IS NOT NULL AND k.bundle_max IS NOT NULL AND k.kind = coalesce($1, k.kind)
                  AND ($7::text IS NULL OR k.kind >= split_part($7, '/', 1) COLLATE "C")
                  AND s.state IN ('ready', 'held', 'finished')) AS q
        -- A state that was asked for is repeated here, so that the planner knows how rare it is.
        WHERE q.state = coalesce($2::text, CASE WHEN $3::text IN ('held', 'covering', 'lapsed', 'unfenced') THEN 'held'
                                                WHEN $3 = 'resting' THEN 'dead' ELSE $3 END, s.state)
          AND ($1::text IS NULL OR q.kind = $1)
          AND ($3::text IS NULL OR CASE WHEN q.is_resting THEN 'resting' ELSE q.condition END = $3)
          AND ($4::text IS NULL OR q.holder = $4)
          AND ($6::text IS NULL OR q.name >= $6 AND q.name < $6 || chr(1114111))
          AND ($7::text IS NULL OR (q.kind, q.name) > (split_part($7, '/', 1), substr($7, strpos($7, '/') + 1)))
          -- The reaper looks at a lease no later than at its expiry, and by that time there is an index.
          AND ($3::text IS DISTINCT FROM 'lapsed' OR q.check_at <= statement_timestamp())
          AND ($5::text IS NULL OR (q.check_at <= statement_timestamp() + $5::bigint * interval '1 ms' AND q.condition IN ('held', 'covering') AND q.remaining_ms <= $5::bigint))
        ORDER BY CASE WHEN $5::text IS NOT NULL THEN q.lease_until END, q.kind, q.name
        LIMIT $8::bigint) AS l
 WHERE ($2::text IS NULL OR s.state = $2)
   AND ($3::text IS NULL OR s.state = CASE WHEN $3 IN ('held', 'covering', 'lapsed', 'unfenced') THEN 'held' WHEN $3 = 'resting' THEN 'dead' ELSE $3 END)
   AND ($5::text IS NULL OR s.state = 'held')
 ORDER BY CASE WHEN $5::text IS NOT NULL THEN l.lease_until END, l.kind, l.name
 LIMIT $8::bigint
