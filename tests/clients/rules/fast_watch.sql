WITH lease_query AS NOT MATERIALIZED (
{query}
), lease_watched AS MATERIALIZED (
  TABLE lease_query
), lease_zone AS MATERIALIZED (
  SELECT current_setting('TimeZone') AS own, set_config('TimeZone', 'UTC', true)
    FROM (SELECT count(*) FROM lease_watched) whole
), lease_sums AS MATERIALIZED (
  SELECT concat_ws(' ', count(*), sum(hashtextextended(ROW(lease_watched.*)::text, 0))) AS sums
    FROM lease_zone, lease_watched
)
SELECT CASE WHEN current_setting('TimeZone') IN ('UTC', 'Etc/UTC')
  THEN (SELECT concat_ws(' ', count(*), sum(hashtextextended(ROW(lease_query.*)::text, 0)))
          FROM lease_query)
  ELSE (SELECT sums || left(set_config('TimeZone', own, true), 0) FROM lease_sums, lease_zone) END
