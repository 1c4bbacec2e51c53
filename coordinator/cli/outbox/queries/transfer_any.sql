-- $1 kind, $2 a JSON array of keys. A row if one of them is a transfer. Those in bundles show only by their release.
SELECT 1 WHERE EXISTS (SELECT FROM json_array_elements_text($2::text::json) AS k (key),
                                   LATERAL (SELECT FROM lease.transfers WHERE kind = $1::text AND lease = k.key LIMIT 1) AS t)
            OR EXISTS (SELECT FROM lease.release_prefixes WHERE sends = $1)
