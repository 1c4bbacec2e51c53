-- $1 kind, $2 a JSON array of keys, $3 a serial. The items of those keys, and those that were sent after that serial.
-- An item that was not granted has the grant of an earlier request for its key, if that one was sent after the serial too.
SELECT i.lease, i.serial, i.state,
       to_char(coalesce(i.granted_at, CASE WHEN i.earlier_serial > $3::text::bigint THEN i.earlier_granted_at END) AT TIME ZONE 'UTC',
               'YYYY-MM-DD"T"HH24:MI:SS.US"Z"')
  FROM (SELECT o.* FROM json_array_elements_text($2::text::json) AS k (key),
                        LATERAL (SELECT * FROM lease.outbox_items WHERE kind = $1::text AND lease = k.key LIMIT 1) AS o
        UNION
        SELECT * FROM lease.outbox_items WHERE kind = $1::text AND serial > $3::text::bigint AND $3::text::bigint < 9223372036854775807) AS i
 ORDER BY i.bundle, i.lease
