-- $1 a JSON array of objects with `kind` and `name`. Those that the coordinator does not have as transfers, as a JSON array.
SELECT coalesce(json_agg(e), '[]') FROM json_array_elements($1::text::json) e
 WHERE NOT EXISTS (SELECT FROM lease.transfers t WHERE t.kind = e ->> 'kind' AND t.lease = e ->> 'name')
