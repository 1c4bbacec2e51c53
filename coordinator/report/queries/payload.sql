-- $1 kind, $2 lease, $3 limit
SELECT p.payload, p.result FROM lease.read_payload($1::text, $2::text) AS p LIMIT $3::bigint
