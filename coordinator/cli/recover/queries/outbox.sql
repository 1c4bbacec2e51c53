-- $1 kind, $2 an outbox's origin, $3 its place. The members of struct outbox_facts, with times in microseconds.
WITH kin AS (SELECT * FROM lease.outbox_sources WHERE kind = $1::text AND origin = $2::text AND is_allowed)
SELECT (SELECT coalesce(max(mark), 0) FROM kin),
       (SELECT coalesce(extract(epoch FROM max(first_at)) * 1000000, 0)::bigint FROM kin WHERE place = $3::text AND problem IS NULL),
       (extract(epoch FROM greatest(i.installed_at, i.forgot_at)) * 1000000)::bigint
  FROM lease.installation i
