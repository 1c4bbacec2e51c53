-- $1 kind, $2 a JSON array of keys, $3 a serial. The items of those keys, and those that were sent after that serial.
-- An item that was not granted has the grant of an earlier request for its key, if that one was sent after the serial too.
-- A verdict on a transfer has no serial, and its time is from another clock, so it counts from an hour earlier.
-- An item that an adoption has brought along has no serial either, until the outbox requests it.
SELECT i.lease, i.serial, i.state,
       to_char(coalesce(i.granted_at, CASE WHEN i.earlier_serial > $3::text::bigint THEN i.earlier_granted_at END) AT TIME ZONE 'UTC',
               'YYYY-MM-DD"T"HH24:MI:SS.US"Z"')
  FROM (SELECT o.* FROM json_array_elements_text($2::text::json) AS k (key),
                        LATERAL (SELECT * FROM lease.outbox_items WHERE kind = $1::text AND lease = k.key LIMIT 1) AS o
        UNION
        SELECT t.kind, t.lease, coalesce(o.serial, 0), coalesce(o.state, l.state), o.granted_at, o.bundle, o.earlier_serial, o.earlier_granted_at
          FROM lease.resolved_transfers AS t
          LEFT JOIN lease.outbox_items AS o ON o.kind = t.kind AND o.lease = t.lease
          LEFT JOIN lease.leases AS l ON l.kind = t.kind AND l.lease = t.lease
         WHERE t.kind = $1::text AND extract(epoch FROM t.resolved_at + interval '1 hour') * 1000000 > $3::text::bigint
           AND coalesce(o.state, l.state) IS NOT NULL
        UNION
        SELECT * FROM lease.outbox_items WHERE kind = $1::text AND serial > $3::text::bigint AND $3::text::bigint < 9223372036854775807) AS i
 ORDER BY i.bundle, i.lease
