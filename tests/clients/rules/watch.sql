WITH lease_watched AS MATERIALIZED (
{query}
), lease_zone AS MATERIALIZED (
  SELECT current_setting('TimeZone') AS own, set_config('TimeZone', 'UTC', true)
    FROM (SELECT count(*) FROM lease_watched) whole
), lease_sums AS MATERIALIZED (
  SELECT concat_ws(' ', count(*),
           sum(('x' || substr(hash, 1, 16))::bit(64)::bigint), sum(('x' || substr(hash, 17, 16))::bit(64)::bigint),
           sum(('x' || substr(hash, 33, 16))::bit(64)::bigint), sum(('x' || substr(hash, 49, 16))::bit(64)::bigint)) AS sums
    FROM (SELECT encode(sha256(convert_to(ROW(lease_watched.*)::text, 'UTF8')), 'hex') AS hash
            FROM lease_zone, lease_watched OFFSET 0) hashes
)
SELECT sums, set_config('TimeZone', own, true) FROM lease_sums, lease_zone
