-- $1 the kinds of transfers, separated by commas, $2 the application, $3 its database. $4 and $5 are JSON arrays: the transfers
-- that its record has as unsent, and its sealed periods. Returns what stands in the way of a removal; see removal.c.
WITH unpaid AS (
  SELECT t.kind, t.lease, t.state, t.state = 'dropped' AS is_dropped FROM lease.transfers t
   WHERE t.kind = ANY (string_to_array($1::text, ',')) AND t.item_state IN ('ready', 'held', 'dead', 'cancelled') AND t.is_owed),
unexplained (lease) AS (
  SELECT json_array_elements_text($4::text::json) EXCEPT SELECT lease FROM unpaid)
SELECT (SELECT concat(min(format('%s/%s (%s)', kind, lease, state)), ', and ' || nullif(greatest(count(*) - 1, 0), 0) || ' more')
          FROM unpaid WHERE NOT is_dropped),
       (SELECT count(*) FROM unpaid WHERE is_dropped),
       (SELECT coalesce(min(s.application), '') FROM lease.setups s WHERE s.database = $3::text AND s.application <> $2::text),
       (SELECT coalesce(min(lease), '') FROM unexplained),
       (SELECT coalesce(min(u.kind || '/' || u.lease), '') FROM lease.unreleased_periods u
         WHERE u.kind || '/' || u.sealed IN (SELECT json_array_elements_text($5::text::json)))
