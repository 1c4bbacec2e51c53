-- $1 the kinds of transfers, separated by commas, $2 the application, $3 its database. $4 and $5 are JSON arrays: the transfers
-- that its record has as unsent, and its sealed periods. $6 is the value of --despite.
-- Returns what stands in the way of a removal; see removal.c.
WITH unpaid AS (
  SELECT t.kind, t.lease, t.state, t.state = 'dropped' AS is_dropped FROM lease.transfers t
   WHERE t.kind = ANY (string_to_array($1::text, ',')) AND t.item_state IN ('ready', 'held', 'dead', 'cancelled') AND t.is_owed
     AND t.state <> 'sent'),
unexplained (lease) AS (
  SELECT json_array_elements_text($4::text::json) EXCEPT SELECT lease FROM unpaid),
unreleased AS (
  SELECT * FROM lease.unreleased_periods u WHERE u.kind || '/' || u.sealed IN (SELECT json_array_elements_text($5::text::json)))
SELECT (SELECT concat(min(format('%s/%s (%s)', kind, lease, state)), ', and ' || nullif(greatest(count(*) - 1, 0), 0) || ' more')
          FROM unpaid WHERE NOT is_dropped),
       (SELECT coalesce(string_agg(DISTINCT period, ','), '') FROM unpaid, substring(lease FROM '^[^/]*/[^/]*/[^/]*') AS period
         WHERE is_dropped AND period <> ALL (string_to_array($6::text, ','))),
       (SELECT coalesce(string_agg(s.application, ',' ORDER BY s.application), '') FROM lease.setups s
         WHERE s.database = $3::text AND s.application <> $2::text AND s.application <> ALL (string_to_array($6::text, ','))),
       (SELECT coalesce(min(lease), '') FROM unexplained),
       (SELECT coalesce(min(kind || '/' || lease), '') FROM unreleased),
       -- Without [transfers], a sealed job pays by other means, such as a batch file.
       (SELECT coalesce(string_agg(DISTINCT kind || '/' || job, ','), '') FROM unreleased
         WHERE lease IS NULL AND $1::text <> '' AND kind || '/' || job <> ALL (string_to_array($6::text, ','))),
       (SELECT coalesce(min(kind || '/' || lease), '') FROM lease.run_problems
         WHERE problem = 'late_change' AND kind || '/' || lease IN (SELECT json_array_elements_text($5::text::json)))
