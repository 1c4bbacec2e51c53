-- $1 kind, $2 a JSON array of [reference, payload as text].
SELECT count(lease_outbox.enqueue($1, e ->> 0, (e ->> 1)::jsonb)) FROM jsonb_array_elements($2::text::jsonb) AS e
